//! Numbered batches of plays.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::web_api::site::{SONG, Site};

#[test]
fn a_batch_counts_once() -> Result<()> {
    let site = Site::start(1, &[])?;
    let song = site.cluster.jam(&["library", "add", SONG])?["id"].clone();
    let bea = super::app::register(&site)?.bearer();
    let play = |at_unix: i64| json!({"id": song, "at_unix": at_unix});
    let send = |who: &str, sender: &str, number: u64, plays: Vec<Value>| {
        site.post(
            "/web/api/Offline/Record",
            who,
            &json!({"sender": sender, "number": number, "plays": plays}),
        )
    };
    for (sender, number, recorded) in
        [("a", 1, 2), ("a", 1, 0), ("a", 2, 2), ("a", 1, 0), ("b", 1, 2)]
    {
        let plays = vec![play(0), play(i64::MAX), json!({"id": "song-999"})];
        assert_eq!(send(&bea, sender, number, plays)?.json()?["recorded"], recorded);
    }
    let guest = site.enter("Sam", "guest")?.bearer();
    for (who, number, count, code) in
        [(&bea, 0, 1, "invalid"), (&bea, 3, 101, "limit"), (&guest, 1, 1, "forbidden")]
    {
        assert_eq!(send(who, "a", number, vec![play(0); count])?.header("jam-error"), Some(code));
    }
    site.post("/web/api/Plays/Privacy", &bea, &json!({"history": false}))?.json()?;
    assert_eq!(send(&bea, "a", 3, vec![play(0)])?.json()?["recorded"], 0);

    let recent = site.post("/web/api/Plays/Recent", &bea, &json!({}))?.json()?;
    let newest = recent["plays"][0]["played_unix"].as_u64().context("a play")?;
    assert!(recent["total"] == 6 && recent["plays"][0]["room"] == "", "{recent}");
    assert!(newest <= std::time::UNIX_EPOCH.elapsed()?.as_secs(), "no play lies in the future");
    Ok(())
}
