use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

use super::*;

fn parameters(encoded: &str) -> Parameters {
    let mut all = Parameters::default();
    all.read(encoded.as_bytes()).expect("few parameters");
    all
}

fn as_json(answer: Result<Element, Error>) -> Value {
    let mut whole: Value = serde_json::from_str(&Format::Json.write(answer)).expect("JSON");
    whole["subsonic-response"].take()
}

#[test]
fn prose_is_a_child_in_xml_and_a_text_in_json() {
    let answer =
        Element::new().prose_if_any("biography", "R&B").prose_if_any("notes", "").named("info");
    assert!(
        Format::Xml
            .write(Ok(answer.clone()))
            .contains("<info><biography>R&amp;B</biography></info>")
    );
    assert_eq!(as_json(Ok(answer))["info"], json!({"biography": "R&B"}));
}

#[test]
fn xml_and_json_have_the_same_content() {
    let genre = Element::new().text("value", "R&B").number("songCount", 2);
    let answer = Element::new()
        .list("genre", vec![genre])
        .numbers("versions", vec![1, 2])
        .list("none", Vec::new())
        .text_if_any("empty", "")
        .time("created", Some(86_400))
        .named("all");

    let xml = r#"<all created="1970-01-02T00:00:00.000Z"><genre songCount="2">R&amp;B</genre><versions>1</versions><versions>2</versions></all></subsonic-response>"#;
    assert!(Format::Xml.write(Ok(answer.clone())).ends_with(xml));

    let json = json!({"genre": [{"value": "R&B", "songCount": 2}], "versions": [1, 2], "none": [], "created": "1970-01-02T00:00:00.000Z"});
    assert_eq!(as_json(Ok(answer))["all"], json);

    let failed = as_json(Err(Error::missing("id")));
    assert_eq!((&failed["status"], &failed["error"]["code"]), (&json!("failed"), &json!(10)));
}

#[test]
fn a_request_needs_exactly_one_kind_of_credentials() {
    assert!(parameters("u=a&p=b&t=&s=").login() == Ok(Login::Password("a", "b")));
    assert!(parameters("u=a&t=b&s=c\r\n").login() == Ok(Login::Token("a", "b", "c")));
    assert!(parameters("\u{feff}apiKey=k").login() == Ok(Login::ApiKey("k")));

    for (query, code) in
        [("", 10), ("u=a", 10), ("u=a&t=b", 10), ("apiKey=k&u=a", 43), ("u=a&p=b&t=c&s=d", 43)]
    {
        let error = parameters(query).login().err();
        assert_eq!(error.map(|error| error.code as u8), Some(code), "{query}");
    }
}

#[test]
fn invalid_values_and_too_many_parameters_are_refused() {
    let all = parameters("a=-1&b=NaN&c=True&d=1.5&f=jsonp");
    assert!(all.number::<u32>("a").is_err() && all.flag("a").is_err() && all.format().is_err());
    assert!(all.decimal("a").is_err() && all.decimal("b").is_err());
    assert_eq!((all.flag("c"), all.decimal("d")), (Ok(Some(true)), Ok(Some(1.5))));
    assert!(Parameters::default().read("a&".repeat(25_001).as_bytes()).is_err());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn values_keep_their_text_and_order(values in prop::collection::vec("(?s)(.|[&=+% ]){1,12}", 0..8)) {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs(values.iter().flat_map(|value| [("id", value), ("other", value)]));
        let read = parameters(&form.finish());
        prop_assert_eq!(read.all("id"), values);
    }

    #[test]
    fn any_text_is_escaped_in_both_formats(text in "(?s)(.|[<>&\"'\\x00-\\x1f\u{ffff}]){0,40}") {
        let answer = Element::new().text("title", &text).named("song");
        prop_assert_eq!(&as_json(Ok(answer.clone()))["song"]["title"], &json!(text));

        let xml = Format::Xml.write(Ok(answer));
        let (_, rest) = xml.split_once("<song title=\"").expect("the attribute");
        let (written, end) = rest.split_once('"').expect("its end");
        prop_assert_eq!(end, "/></subsonic-response>");
        prop_assert!(!written.contains(|letter| letter < ' ' || letter == '<'));

        let is_forbidden = |letter| {
            letter < ' ' && !"\t\n\r".contains(letter) || "\u{fffe}\u{ffff}".contains(letter)
        };
        let read = quick_xml::escape::unescape(written).expect("valid references");
        prop_assert_eq!(read, text.replace(is_forbidden, "\u{fffd}"));
    }
}
