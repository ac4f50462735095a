//! Makes a script of a file in `client/web/languages`. Only the build script uses this.

use std::collections::BTreeMap;

/// The script that gives the page these translations. It names each by a hash, because the page
/// already has the English texts.
pub fn script(file: &str) -> Result<String, String> {
    let translations: BTreeMap<String, String> =
        serde_json::from_str(file).map_err(|error| error.to_string())?;

    let mut keys = BTreeMap::new();
    let mut entries = Vec::new();
    for (key, text) in &translations {
        let id = text_id(key);
        if let Some(other) = keys.insert(id, key) {
            return Err(format!("{key:?} and {other:?} have the same hash; reword one"));
        }
        // Weblate leaves a missing text empty.
        if !text.is_empty() {
            entries.push(format!("\"{id:x}\":{}", serde_json::Value::from(text.as_str())));
        }
    }
    Ok(format!("jamLanguage.texts = {{{}}};\n", entries.join(",")))
}

/// FNV-1a of the UTF-16 units, as in `client/web/choose-language.js`.
fn text_id(key: &str) -> u32 {
    const OFFSET_BASIS: u32 = 0x811c_9dc5;
    const PRIME: u32 = 0x0100_0193;
    key.encode_utf16().fold(OFFSET_BASIS, |hash, unit| (hash ^ u32::from(unit)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `client/web/tests/page/language.test.js` expects the same hash.
    #[test]
    fn a_script_has_the_translations_without_the_english_texts() {
        let made = script(r#"{"Who’s here": "Wer ist \"da\"", "Missing": ""}"#).expect("a script");
        assert_eq!(made.trim_end(), r#"jamLanguage.texts = {"e4c57a5f":"Wer ist \"da\""};"#);
    }

    #[test]
    fn nested_keys_or_keys_of_one_hash_fail_the_build() {
        assert!(script(r#"{"Done": {"": "Fertig."}}"#).is_err());
        assert!(script(r#"{"costarring": "a", "liquid": "b"}"#).is_err());
    }
}
