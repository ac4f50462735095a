//! What people type to name music: an id, or words that are searched among any tags.
#![no_main]

use jam_proto::library::Selection;
use jam_proto::order::RowId;
use jam_search::{Closeness, Document, Id, Index, Options, Query, Rule};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|texts: [&str; 4]| {
    let [typed, title, artist, album] = texts;
    if let Some(selection) = Selection::parse(typed) {
        assert_eq!(Selection::parse(&selection.to_string()), Some(selection));
    }
    if let Some(row) = RowId::parse(typed) {
        assert_eq!(RowId::parse(&row.to_string()), Some(row));
    }
    let (mut index, id) = (Index::default(), Id { kind: 0, key: 1 });
    let mut rule = Rule::default();
    rule.close_bias = Some(u8::MAX);
    let rules = [Some(rule)];
    let mut loose = Options::new(&rules, 10);
    loose.closeness = Closeness::Loose;
    for query in [Query::new(typed), Query::lenient(typed), Query::new(title)] {
        index.put_with_keywords(id, &Document { title, artist, album, class: 0 }, album);
        assert!(index.search_with(&query, loose).total <= 1);
        assert!(index.search(&query, &[Some(0)], 10).total <= 1);
        assert_eq!(index.search(&query, &[None], 10).total, 0);
        index.remove(id);
        assert_eq!(index.search(&query, &[Some(0)], 10).total, 0);
    }
});
