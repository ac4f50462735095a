//! Podcast feeds, OPML files and chapter files of any bytes.
#![no_main]

use jam_fuzz::panics_may_be_caught;
use jam_podcasts::{chapters, feed, opml, target};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let url = target::parse("https://feeds.example/s3cr3t").expect("a URL");
    let feed = panics_may_be_caught(|| feed::parse(bytes, &[], &url).map(|(feed, _)| feed));
    for episode in feed.unwrap_or_default().episodes {
        let text = format!("{} {}", episode.title, episode.notes.replace('\n', " "));
        assert!(!text.contains(char::is_control) && !text.contains("s3cr3t"));
        assert!(episode.audio_url.starts_with("http"));
    }
    if let Ok(feeds) = opml::parse(bytes) {
        assert!((1..=opml::FEEDS_MAX).contains(&feeds.len()));
    }
    assert!(chapters::of_json(bytes).len() <= chapters::CHAPTERS_MAX);
});
