//! Reads and writes single fields of a protobuf message, by their numbers.

/// Value in a protobuf message.
enum Field<'a> {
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
    loop {
        let key = varint(&mut message)?;
        let number = varint(&mut message)?;
        let value = match key & 7 {
            0 => Field::Number(number),
            2 => Field::Bytes(message.split_off(..usize::try_from(number).ok()?)?),
            _ => return None,
        };
        if key >> 3 == wanted {
            return Some(value);
        }
    }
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

fn keyed_varint(key: u8, mut number: u64) -> Vec<u8> {
    let mut bytes = vec![key];
    while number >= 0x80 {
        bytes.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    bytes.push(number.to_le_bytes()[0]);
    bytes
}

/// A number in a protobuf message.
pub fn number_field(field: u8, number: i64) -> Vec<u8> {
    keyed_varint(field << 3, number.cast_unsigned())
}

/// A text or a message in a protobuf message.
pub fn bytes_field(field: u8, bytes: &[u8]) -> Vec<u8> {
    [&keyed_varint(field << 3 | 2, bytes.len() as u64), bytes].concat()
}
