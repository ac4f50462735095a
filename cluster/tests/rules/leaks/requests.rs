//! Makes requests that ask for the private things, by their ids, names and hashes.

use std::collections::BTreeMap;

use jam_proto::level::FeatureLevel;
use prost::Message;
use protox::prost_reflect::{self, DynamicMessage, FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Map, Value};

/// Every parameter by which a Subsonic method names something.
pub const SUBSONIC_QUERY: &str = "c=test&id=<id>&songId=<id>&query=quokka&type=newest\
    &username=Pia&name=Mine&action=get&rating=3&position=1&artist=quokka&title=quokka";

/// The values of each word in angle brackets.
#[derive(Clone)]
pub struct Targets(BTreeMap<&'static str, Vec<String>>);

impl Targets {
    pub fn new() -> Self {
        let mut targets = Self(BTreeMap::new());
        targets.add("<flag>", ["false", "true"]);
        // A watcher that names a revision gets the events since then.
        targets.add("<revision>", ["0", "1"]);
        targets.add("<type>", ["", "song", "album", "artist", "playlist"]);
        targets.add("<words>", ["quokka", "wombat"]);
        targets.add("<room>", [""]);
        targets.add("<id>", ["", "likes"]);
        targets
    }

    pub fn add(&mut self, word: &'static str, values: impl IntoIterator<Item = impl ToString>) {
        let known = self.0.entry(word).or_default();
        known.extend(values.into_iter().map(|value| value.to_string()));
        known.sort();
        known.dedup();
    }

    pub fn values(&self, word: &str) -> &[String] {
        &self.0[word]
    }

    /// The template with each combination of its words' values. `<request>` is random.
    pub fn expand(&self, template: &str) -> Vec<String> {
        let mut texts = vec![template.to_owned()];
        for (word, values) in self.0.iter().filter(|(word, _)| template.contains(**word)) {
            let fill =
                |text: &String| Vec::from_iter(values.iter().map(|it| text.replace(word, it)));
            texts = texts.iter().flat_map(fill).collect();
        }

        let random = || hex::encode(rand::random::<[u8; 16]>());
        texts.iter().map(|text| text.replace("<request>", &random())).collect()
    }
}

/// A template for a message in JSON. Bytes are hexadecimal.
pub fn template(message: &MessageDescriptor) -> String {
    let mut fields = Vec::new();
    for field in message.fields() {
        let Some(value) = value_for(&field) else { continue };
        let value = if field.is_list() { format!("[{value}]") } else { value };
        fields.push(format!("\"{}\":{value}", field.name()));
    }
    format!("{{{}}}", fields.join(","))
}

fn value_for(field: &FieldDescriptor) -> Option<String> {
    let text = match (field.kind(), field.name()) {
        // An optional flag is a setting to change.
        (Kind::Bool, _) if !field.supports_presence() => return Some("<flag>".to_owned()),
        (Kind::Uint64, "after_revision") => return Some("<revision>".to_owned()),
        (Kind::Uint32, "level") => return Some(FeatureLevel::CURRENT.to_string()),
        (Kind::Uint32, "limit") => return Some("100".to_owned()),
        (Kind::Uint32, "kbps") => return Some("0".to_owned()),
        (Kind::Bytes, "id") | (Kind::Bytes | Kind::String, "track") => "<track>",
        (Kind::Bytes, "hash") => "<hash>",
        (Kind::Bytes | Kind::String, "person" | "owner") => "<person>",
        (Kind::String, "id" | "ids" | "playlist" | "within" | "target" | "key" | "cover") => "<id>",
        (Kind::String, "room") => "<room>",
        (Kind::String, "type") => "<type>",
        (Kind::String, "words") => "<words>",
        (Kind::String, "request") => "<request>",
        (Kind::String, "user") => "Pia",
        (Kind::String, "name" | "text") => "Mine",
        _ => return None,
    };
    Some(format!("\"{text}\""))
}

/// An expanded [`template`] as protobuf.
pub fn encode(descriptor: &MessageDescriptor, json: &str) -> Vec<u8> {
    let fields: Map<String, Value> = serde_json::from_str(json).expect(json);
    let mut message = DynamicMessage::new(descriptor.clone());
    for (name, value) in &fields {
        let field = descriptor.get_field_by_name(name).expect("a field of the message");
        message.set_field(&field, convert(&field.kind(), value));
    }
    message.encode_to_vec()
}

fn convert(kind: &Kind, value: &Value) -> prost_reflect::Value {
    use prost_reflect::Value as To;
    let number = || value.as_u64().expect("a number");
    match (kind, value) {
        (_, Value::Array(values)) => To::List(values.iter().map(|it| convert(kind, it)).collect()),
        (_, Value::Bool(flag)) => To::Bool(*flag),
        (Kind::Bytes, Value::String(text)) => To::Bytes(hex::decode(text).expect("hex").into()),
        (_, Value::String(text)) => To::String(text.clone()),
        (Kind::Uint32, _) => To::U32(number() as u32),
        _ => To::U64(number()),
    }
}
