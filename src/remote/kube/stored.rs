//! An object as etcd stores it. The API accepts the same encodings, so banister decodes only the fields in [`super::schema`],
//! and sends all others back byte for byte.

use std::fmt;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Map, Value, json};

use super::{
    client::JSON,
    schema::{self, Field, Type},
};
use crate::remote::{
    SecretBytes,
    etcd::protobuf::{self, Field as Wire, bytes_field, number_field},
};

const MAGIC: &[u8] = b"k8s\0";
const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";
/// The key under which a message keeps its undecoded fields, in base64.
const REST: &str = "$protobuf";

#[derive(Clone, PartialEq, Eq)]
pub struct StoredObject {
    /// It is always a JSON object whose `metadata` is one too.
    pub json: Value,
    is_protobuf: bool,
}

/// It can be a Secret.
impl fmt::Debug for StoredObject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StoredObject({})", self.kind())
    }
}

impl StoredObject {
    /// `None` if the value is encrypted, or no object.
    pub fn decode(value: &[u8]) -> Option<Self> {
        let object = match value.strip_prefix(MAGIC) {
            None => Self { json: serde_json::from_slice(value).ok()?, is_protobuf: false },
            Some(envelope) => {
                let text = |field| str::from_utf8(protobuf::bytes(protobuf::bytes(envelope, 1)?, field)?).ok();
                let mut json = json!({ "apiVersion": text(1)?, "kind": text(2)? });
                json.as_object_mut()?.extend(decode_message(protobuf::bytes(envelope, 2)?, schema::of(text(2)?))?);
                Self { json, is_protobuf: true }
            }
        };
        (object.json["metadata"].is_object() && !object.api_version().is_empty()).then_some(object)
    }

    /// The media type and the body of a request.
    pub(super) fn encode(&self) -> (&'static str, SecretBytes) {
        if !self.is_protobuf {
            return (JSON, super::bytes(&self.json));
        }
        let kind = [bytes_field(1, self.api_version().as_bytes()), bytes_field(2, self.kind().as_bytes())].concat();
        let message = encode_message(&self.json, schema::of(self.kind()));
        (PROTOBUF, SecretBytes::new([MAGIC, &bytes_field(1, &kind), &bytes_field(2, &message)].concat()))
    }

    pub fn api_version(&self) -> &str {
        self.json["apiVersion"].as_str().unwrap_or_default()
    }

    pub fn kind(&self) -> &str {
        self.json["kind"].as_str().unwrap_or_default()
    }

    pub fn is_secret(&self) -> bool {
        self.kind() == "Secret"
    }

    /// Whether [`Self::json`] is the whole object, as the API would print it.
    pub fn is_decoded(&self) -> bool {
        !self.is_protobuf || !self.json.to_string().contains(&format!("\"{REST}\":"))
    }

    /// Whether a text occurs in any of its fields.
    pub fn mentions(&self, text: &str) -> bool {
        memchr::memmem::find(self.encode().1.expose(), text.as_bytes()).is_some()
    }
}

fn decode_message(mut message: &[u8], fields: &[Field]) -> Option<Map<String, Value>> {
    let (mut known, mut rest) = (Map::new(), Vec::new());
    while !message.is_empty() {
        let before = message;
        let (number, wire) = protobuf::next_field(&mut message)?;
        let Some(&(_, name, of)) = fields.iter().find(|(own, ..)| u64::from(*own) == number) else {
            rest.extend_from_slice(&before[..before.len() - message.len()]);
            continue;
        };
        match (of, wire) {
            (Type::List(of), _) => known.entry(name).or_insert(json!([])).as_array_mut()?.push(decode(wire, *of)?),
            (Type::Map(of), Wire::Bytes(entry)) => {
                let key = str::from_utf8(protobuf::bytes(entry, 1)?).ok()?;
                known.entry(name).or_insert(json!({}))[key] =
                    decode(Wire::Bytes(protobuf::bytes(entry, 2).unwrap_or_default()), *of)?;
            }
            // Kubernetes also stores the empty values that its JSON omits.
            (Type::Text | Type::Time, Wire::Bytes([])) | (Type::Number, Wire::Number(0)) => {}
            _ => drop(known.insert(name.into(), decode(wire, of)?)),
        }
    }
    known.extend((!rest.is_empty()).then(|| (REST.into(), STANDARD.encode(rest).into())));
    Some(known)
}

fn decode(wire: Wire<'_>, of: Type) -> Option<Value> {
    Some(match (of, wire) {
        (Type::Number, Wire::Number(number)) => number.cast_signed().into(),
        (Type::Flag, Wire::Number(number)) => (number != 0).into(),
        (Type::Text, Wire::Bytes(bytes)) => str::from_utf8(bytes).ok()?.into(),
        (Type::Bytes, Wire::Bytes(bytes)) => STANDARD.encode(bytes).into(),
        (Type::Time, Wire::Bytes(time)) => {
            jiff::Timestamp::from_second(protobuf::number(time, 1)?.cast_signed()).ok()?.to_string().into()
        }
        (Type::Json, Wire::Bytes(raw)) => serde_json::from_slice(protobuf::bytes(raw, 1).unwrap_or(b"{}")).ok()?,
        (Type::Message(fields), Wire::Bytes(message)) => decode_message(message, fields)?.into(),
        _ => return None,
    })
}

fn encode_message(value: &Value, fields: &[Field]) -> Vec<u8> {
    let mut message: Vec<_> =
        fields.iter().filter_map(|&(number, name, of)| encode(number, value.get(name)?, of)).flatten().collect();
    message.extend(value[REST].as_str().and_then(|rest| STANDARD.decode(rest).ok()).unwrap_or_default());
    message
}

fn encode(number: u8, value: &Value, of: Type) -> Option<Vec<u8>> {
    let bytes = match of {
        Type::Number => return Some(number_field(number, value.as_i64()?)),
        Type::Flag => return Some(number_field(number, value.as_bool()?.into())),
        Type::List(of) => {
            return Some(value.as_array()?.iter().filter_map(|one| encode(number, one, *of)).flatten().collect());
        }
        Type::Map(of) => {
            let entry = |(key, one): (&String, &Value)| {
                Some(bytes_field(number, &[bytes_field(1, key.as_bytes()), encode(2, one, *of)?].concat()))
            };
            return Some(value.as_object()?.iter().filter_map(entry).flatten().collect());
        }
        Type::Text => value.as_str()?.into(),
        Type::Bytes => STANDARD.decode(value.as_str()?).ok()?,
        Type::Time => number_field(1, value.as_str()?.parse::<jiff::Timestamp>().ok()?.as_second()),
        Type::Json => bytes_field(1, value.to_string().as_bytes()),
        Type::Message(fields) => value.is_object().then(|| encode_message(value, fields))?,
    };
    Some(bytes_field(number, &bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(spec: &[u8]) -> Vec<u8> {
        let label = bytes_field(11, &[bytes_field(1, b"empty"), bytes_field(2, b"")].concat());
        let metadata = [bytes_field(1, b"web"), label].concat();
        let kind = [bytes_field(1, b"v1"), bytes_field(2, b"Service")].concat();
        [MAGIC, &bytes_field(1, &kind), &bytes_field(2, &[bytes_field(1, &metadata), bytes_field(2, spec)].concat())]
            .concat()
    }

    #[test]
    fn an_edit_keeps_the_fields_that_are_not_decoded() {
        let unknown = [number_field(20, 0), bytes_field(200, b"future")].concat();
        let port = |node_port: &[u8]| bytes_field(1, &[node_port, &number_field(3, 80)].concat());
        let stored = service(&[port(&number_field(5, 30080)), bytes_field(18, b"10.96.0.7"), unknown.clone()].concat());
        let mut object = StoredObject::decode(&stored).unwrap();
        assert_eq!(object.json["metadata"], json!({ "name": "web", "labels": { "empty": "" } }));
        assert_eq!(object.json["spec"]["clusterIPs"], json!(["10.96.0.7"]));
        assert_eq!(object.encode().1.expose(), stored);
        object.json["spec"]["clusterIPs"].take();
        object.json["spec"]["ports"][0]["nodePort"].take();
        assert_eq!(object.encode().1.expose(), service(&[port(&[]), unknown].concat()));
        assert!(!object.is_decoded() && object.mentions("future"));
    }

    #[test]
    fn a_damaged_value_is_no_object() {
        let stored = service(&bytes_field(3, b"10.96.0.7"));
        assert!((0..stored.len()).all(|end| StoredObject::decode(&stored[..end]).is_none()));
        assert!(StoredObject::decode(br#"{"apiVersion":"v1","metadata":7}"#).is_none());
    }
}
