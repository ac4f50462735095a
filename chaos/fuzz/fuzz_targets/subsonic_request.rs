//! A Subsonic request of any bytes: reading it never panics, and none of its text becomes markup in
//! an answer.
#![no_main]

use jam_subsonic::{Element, Format, Parameters};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let mut parameters = Parameters::default();
    if parameters.read(&[b"id=".as_slice(), bytes].concat()).is_err() {
        return;
    }
    let _ = (parameters.login(), parameters.format(), parameters.flag("id"));
    if let Ok(Some(number)) = parameters.decimal("id") {
        assert!(number.is_finite() && number >= 0.0);
    }
    let markup = |text: &str| {
        let song = Element::new().text("title", text).text("value", text);
        let xml = Format::Xml.write(Ok(song.named("song")));
        xml.matches(|letter| letter < ' ' || "<>\"".contains(letter)).collect::<String>()
    };
    assert_eq!(markup(&parameters.all("id").concat()), markup(""));
});
