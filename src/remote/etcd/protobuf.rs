//! Reads and writes single fields of a protobuf message, by their numbers.

/// Value in a protobuf message.
#[derive(Clone, Copy)]
pub enum Field<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

pub fn bytes(message: &[u8], wanted: u64) -> Option<&[u8]> {
    if let Field::Bytes(bytes) = field(message, wanted)? { Some(bytes) } else { None }
}

pub fn number(message: &[u8], wanted: u64) -> Option<u64> {
    if let Field::Number(number) = field(message, wanted)? { Some(number) } else { None }
}

fn field(mut message: &[u8], wanted: u64) -> Option<Field<'_>> {
    std::iter::from_fn(|| next_field(&mut message)).find_map(|(number, value)| (number == wanted).then_some(value))
}

/// Removes the first field from a message, and returns it with its number.
pub fn next_field<'a>(message: &mut &'a [u8]) -> Option<(u64, Field<'a>)> {
    let key = varint(message)?;
    let number = varint(message)?;
    let value = match key & 7 {
        0 => Field::Number(number),
        2 => Field::Bytes(message.split_off(..usize::try_from(number).ok()?)?),
        _ => return None,
    };
    Some((key >> 3, value))
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let byte = *bytes.split_off_first()?;
        value |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(value);
        }
    }
    None
}

fn keyed_varint(key: u64, number: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    for mut number in [key, number] {
        while number >= 0x80 {
            bytes.push(number.to_le_bytes()[0] | 0x80);
            number >>= 7;
        }
        bytes.push(number.to_le_bytes()[0]);
    }
    bytes
}

/// A number in a protobuf message.
pub fn number_field(field: u8, number: i64) -> Vec<u8> {
    keyed_varint(u64::from(field) << 3, number.cast_unsigned())
}

/// A text or a message in a protobuf message.
pub fn bytes_field(field: u8, bytes: &[u8]) -> Vec<u8> {
    [&keyed_varint(u64::from(field) << 3 | 2, bytes.len() as u64), bytes].concat()
}
