//! What people type to name music: an id, or words that are searched among any tags.
#![no_main]

use jam_proto::library::Selection;
use jam_proto::order::RowId;
use jam_search::{Document, Id, Index, Query};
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
    for query in [Query::new(typed), Query::lenient(typed), Query::new(title)] {
        index.put(id, &Document { title, artist, album, class: 0 });
        assert!(index.search(&query, &[Some(0)], 10).total <= 1);
        assert_eq!(index.search(&query, &[None], 10).total, 0);
        index.remove(id);
        assert_eq!(index.search(&query, &[Some(0)], 10).total, 0);
    }
});
