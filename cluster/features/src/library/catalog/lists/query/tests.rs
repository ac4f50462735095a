use jam_proto::error_code::ErrorCode;
use jam_proto::library::{Group, GroupKind};
use jam_proto::wire::v1::Arrangement;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::{Order, Query};

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_filter_is_accepted_exactly_if_it_is_within_the_limits(
        words in prop::collection::vec("[b-d]{1,26}", 0..20),
        rating_min in 0..7u32,
        year_min in 0..4u32,
        year_max in 0..4u32,
    ) {
        let typed = words.join(" ").to_uppercase();
        let fits = words.len() <= 16 && typed.len() <= 200 && rating_min <= 5;
        let arrangement =
            Arrangement { words: typed, rating_min, year_min, year_max, ..Arrangement::default() };

        let parsed = Query::parse("song", "", "", &arrangement);
        prop_assert_eq!(parsed.is_ok(), fits && (year_max == 0 || year_min <= year_max));

        if let Ok(Query { filter, .. }) = parsed {
            prop_assert_eq!(&filter.words, &words);
            prop_assert_eq!(filter.rating_min, rating_min);
            let passes = |year: u32| filter.years.as_ref().is_none_or(|years| years.contains(&year));
            // 0 is a song without a year.
            prop_assert_eq!(passes(0), year_min == 0 && year_max == 0);
            for year in 1..5u32 {
                prop_assert_eq!(passes(year), year >= year_min && (year_max == 0 || year <= year_max));
            }
        }
    }

    #[test]
    fn roles_and_the_default_order_depend_on_the_list(
        kind in "song|album|artist|genre",
        scope in prop::option::of(prop::sample::select(vec![GroupKind::Album, GroupKind::Artist, GroupKind::Genre])),
        key in 1..u64::MAX,
        role in "(main|guest)?",
    ) {
        let within = scope.map(|kind| Group { kind, key }.to_string()).unwrap_or_default();
        let parsed = Query::parse(&kind, &within, &role, &Arrangement::default());

        let has_roles = kind == "artist" || (kind == "album" && scope == Some(GroupKind::Artist));
        prop_assert_eq!(parsed.is_ok(), role.is_empty() || has_roles);
        if let Ok(query) = parsed {
            prop_assert_eq!(query.order == Order::Position, kind == "song" && scope.is_some());
            prop_assert_eq!(query.contents.is_main, (!role.is_empty()).then_some(role == "main"));
        }
    }

    #[test]
    fn an_unknown_name_in_any_field_is_invalid(
        field in 0..5usize,
        unknown in "(genre-|playlist-)?.{0,16}!",
        words in ".{0,8}",
    ) {
        let mut fields = ["artist", "", "", "", ""].map(str::to_owned);
        fields[field] = unknown;
        let [kind, within, role, order, genre] = fields;
        let arrangement = Arrangement { order, genre, words, ..Arrangement::default() };

        let parsed = Query::parse(&kind, &within, &role, &arrangement);
        let is_invalid = matches!(&parsed, Err(error) if error.code() == ErrorCode::Invalid);
        prop_assert!(is_invalid);
    }
}
