use csv::{QuoteStyle, Terminator, WriterBuilder};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::decode_text;

const CODE: &str = "DEA120600001";

/// The holders of [`CODE`], with their thousandths of it.
fn read(bytes: &[u8]) -> Vec<(String, u64)> {
    let shares = parse(&decode_text(bytes)).unwrap_or_else(|why| panic!("{why}: {bytes:?}"));
    let sum: u64 = shares[CODE].iter().map(|share| share.parts).sum();
    shares[CODE].iter().map(|share| (share.holder.clone(), share.parts * 1000 / sum)).collect()
}

fn refusal(rows: &str) -> String {
    parse(&format!("ISRC,Holder,Share\n{rows}")).expect_err(rows).to_string()
}

#[test]
fn spreadsheets_and_people_give_the_same_shares() {
    let expected = [("Blue, Inc".to_owned(), 625), ("Zoë".to_owned(), 375)];
    let plain = "ISRC,Holder,Share\nDEA120600001,\"Blue, Inc\",62.5\nDEA120600001,Zoë,37.5\n";
    for text in [
        plain,
        "\u{feff}isrc;HOLDER;Share (%)\r\nDEA120600001;Blue, Inc;62,5\r\nDEA120600001;Zoë;37,5\r\n;;\r\n",
        "sep=;\nRoyalties 2026\n\n%;Title;Rights holder;ISRC\n62,5 %;A;Blue, Inc;de-a12-06-00001\n37.5%;A;Zoe\u{308};DE A12 06 00001",
        "ISRC\tPayee\tSplit\rDEA120600001\tBlue,\u{a0}Inc\t0.625\r \rDEA120600001\tZoë\t0.375\rTotal\t\t1",
        "ISRC, Holder, Share,\n,,(%)\nDEA120600001, \"Blue,  Inc\", 5/8,\nISRC,Holder,Share\nDEA120600001, Zoë, 3/8,",
        "ISRC|Holder|Share\nDEA120600001|Blue, Inc|6.25E+01\nDEA120600001|Zoë\0|３７.５\nDEA120600001|Nobody|0",
    ] {
        assert_eq!(read(text.as_bytes()), expected, "{text}");
    }

    let latin: Vec<u8> = plain.chars().map(|it| it as u8).collect();
    assert_eq!(read(&latin), expected);
    let wide: Vec<u8> =
        format!("\u{feff}{plain}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(read(&wide), expected);
}

#[test]
fn rounded_thirds_are_thirds() {
    for third in ["33", "33.3", "33.333", "0.33", "1/3"] {
        let rows = ["A", "B", "C"].map(|holder| format!("{CODE},{holder},{third}\n")).concat();
        let shares = read(format!("ISRC,Holder,Share\n{rows}").as_bytes());
        assert_eq!(Vec::from_iter(shares.iter().map(|it| it.1)), [333; 3], "{third}");
    }
}

#[test]
fn a_row_that_is_unclear_is_named() {
    for (rows, expected) in [
        ("", "it has no shares"),
        ("DEA120600001,A,50\nDEA120600001,B,49", "DEA120600001 add up to 99;"),
        ("DEA120600001,A,100\nDEA120600001,A,100", "add up to 200;"),
        ("DEA120600001,A,100\nDEA120600002,A,1", "DEA120600002 add up to 1;"),
        ("DEA120600001,A,0.5%\nDEA120600001,B,0.5%", "add up to 1;"),
        ("DEA120600001,A,0", "add up to 0;"),
        ("DEA120600001,A,62,5", "row 2: it has more cells"),
        ("DEA120600001,A,50\n,B,50", "row 3: '' is not an ISRC"),
        ("DEA12060001,A,100", "row 2: 'DEA12060001' is not an ISRC"),
        ("DEA120600001;A;100", "row 2: 'DEA120600001;A;100' is not an ISRC"),
        ("DEA120600001,,100", "row 2: a share of DEA120600001 has no holder"),
        ("DEA120600001,\"A,100\nDEA120600002,B,100", "row 2: a quotation mark"),
        ("DEA120600001,A,NaN", "row 2: 'NaN' is not a share"),
        ("DEA120600001,A,-5", "is not a share"),
        ("DEA120600001,A,1/0", "is not a share"),
        ("DEA120600001,A", "'' is not a share"),
    ] {
        assert!(refusal(rows).contains(expected), "{rows}: {}", refusal(rows));
    }
    assert_eq!(parse("ISRC,Share\nDEA120600001,100"), Err(SharesError::NoHeader));
}

#[test]
fn an_open_quotation_mark_in_another_column_hides_no_recording() {
    let text = "ISRC,Holder,Share,Title\nDEA120600001,A,100,\"Open\nDEA120600002,B,100,Next";
    assert!(parse(text).is_err_and(|why| why.to_string().contains("row 2: a quotation mark")));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn what_a_spreadsheet_writes_is_read_back(
        holders in vec(("[A-Zé][a-z,;\"|]{0,8}", 1..2_000_u64), 1..5),
        delimiter in proptest::sample::select(DELIMITERS.to_vec()),
        line_end in proptest::sample::select(vec![b'\r', b'\n']),
        quotes_all in any::<bool>(),
        has_decimal_comma in any::<bool>(),
    ) {
        let mut hundredths = holders;
        let rest = 10_000 - hundredths.iter().map(|it| it.1).sum::<u64>();
        hundredths.push(("Rest".to_owned(), rest));

        let mut writer = WriterBuilder::new()
            .delimiter(delimiter)
            .terminator(Terminator::Any(line_end))
            .quote_style(if quotes_all { QuoteStyle::Always } else { QuoteStyle::Necessary })
            .from_writer(Vec::new());
        writer.write_record(["Share", "ISRC", "Holder"])?;
        let point = if has_decimal_comma { ',' } else { '.' };
        for (holder, share) in &hundredths {
            let share = format!("{}{point}{:02}", share / 100, share % 100);
            writer.write_record([share.as_str(), CODE, holder.as_str()])?;
        }

        let shares = parse(&decode_text(&writer.into_inner().expect("memory")))?;
        let read = shares[CODE].iter().map(|it| (it.holder.clone(), it.parts * 100 / PERCENT));
        prop_assert_eq!(Vec::from_iter(read), hundredths);
    }

    #[test]
    fn whatever_is_accepted_has_a_holder_for_each_recording(
        rows in "((DEA120600001|x|),(A|\"|),(100|50|0|%|/|-|e9)[\n,]){0,6}",
    ) {
        for own in parse(&format!("ISRC,Holder,Share\n{rows}")).unwrap_or_default().values() {
            prop_assert!(!own.is_empty());
            prop_assert!(own.iter().all(|share| share.parts > 0 && !share.holder.is_empty()));
        }
    }
}
