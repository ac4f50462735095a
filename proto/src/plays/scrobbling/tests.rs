use super::*;
use crate::wire::log::v1::SealedSecret;

const ANN: PersonId = PersonId([1; 16]);

fn server(url: &str) -> NewScrobbler {
    let token = Some(SealedSecret { key: 7, sealed: vec![1] });
    NewScrobbler { is_lastfm: url == LASTFM_URL, url: url.into(), token, ..Default::default() }
}

fn song(title: &str, artist: &str) -> ItemDetails {
    ItemDetails { title: title.into(), artist: artist.into(), ..Default::default() }
}

fn settle(all: &mut Scrobbling, scrobbler: u64, listen: u64, kind: Outcome) {
    let outcome = ScrobbleOutcome {
        person: ANN.to_wire(),
        scrobbler,
        listen,
        kind: Some(kind),
        ..Default::default()
    };
    all.settle(&outcome).expect("an outcome");
}

#[test]
fn a_new_token_keeps_waiting_listens_and_ignores_the_old_tokens_refusal() -> Result<(), Denial> {
    let mut all = Scrobbling::default();
    let old = all.add(ANN, &server(LISTENBRAINZ_URL))?;
    all.queue(ANN, Listen::default());
    let listen = all.last_id;

    settle(&mut all, old, listen, Outcome::Refused("no".into()));
    settle(&mut all, old, listen, Outcome::Delayed("late".into()));
    assert_eq!(all.of(ANN)[0].describe().problem, "no");
    assert!(all.phrased_notice(ANN).is_some_and(|notice| notice.english.contains("ListenBrainz")));

    let new = all.add(ANN, &server(LISTENBRAINZ_URL))?;
    settle(&mut all, old, listen, Outcome::Refused("no".into()));
    assert_eq!(all.of(ANN)[0].describe().state, "connected");

    for _ in 0..2 {
        settle(&mut all, new, listen, Outcome::SentUnix(5));
    }
    assert_eq!(all.of(ANN)[0].describe().sent, 1);
    assert_eq!(all.waiting, 0);
    Ok(())
}

#[test]
fn an_account_has_four_services_and_a_full_queue_counts_what_it_drops() -> Result<(), Denial> {
    let mut all = Scrobbling::default();
    for url in ["http://a", "http://b", "http://c", "http://d", "http://a"] {
        all.add(ANN, &server(url))?;
    }
    assert!(all.add(ANN, &server("http://e")).is_err());

    for at_unix in 0..WAITING_MAX as i64 + 2 {
        all.queue(ANN, Listen { at_unix, ..Listen::default() });
    }
    let first = &all.of(ANN)[0];
    assert_eq!(first.waiting.values().next().map(|listen| listen.at_unix), Some(2));
    assert_eq!(first.describe().dropped, 2);
    assert_eq!(all.waiting, SCROBBLERS_MAX * WAITING_MAX);

    all.forget(ANN);
    assert_eq!(all.waiting, 0);
    Ok(())
}

#[test]
fn the_backlog_of_others_leaves_a_connection_its_minimum() -> Result<(), Denial> {
    let mut all = Scrobbling { waiting: ALL_WAITING_MAX, ..Scrobbling::default() };
    all.add(ANN, &server(LISTENBRAINZ_URL))?;
    for _ in 0..2 * WAITING_MIN {
        all.queue(ANN, Listen::default());
    }
    assert_eq!(all.of(ANN)[0].waiting.len(), WAITING_MIN);
    Ok(())
}

#[test]
fn only_lastfm_leaves_out_short_songs() -> Result<(), Denial> {
    let mut all = Scrobbling::default();
    all.add(ANN, &server(LISTENBRAINZ_URL))?;
    all.add(ANN, &server(LASTFM_URL))?;
    for length_ms in [30_000, 30_001] {
        all.queue(ANN, Listen { length_ms, ..Listen::default() });
    }
    assert_eq!(Vec::from_iter(all.all().map(|scrobbler| scrobbler.waiting.len())), [2, 1]);
    Ok(())
}

#[test]
fn a_listen_has_only_tags_that_the_services_accept() {
    let release_mbid = "bf9e91ea-8029-4a04-a26a-224e00a83266".to_owned();
    let tagged = ItemDetails { recording_mbid: "n/a".into(), release_mbid, ..song("Ebb\0", "Ada") };
    let listen = listen_of(&tagged).expect("a listen");
    assert_eq!(listen.title, "Ebb");
    assert_eq!(listen.recording_mbid, "");
    assert_eq!(listen.release_mbid, tagged.release_mbid);

    let episode = ItemDetails { spoken: Some(Default::default()), ..song("News", "Ada") };
    for unsent in [song("track01", ""), song(" ", "Ada"), song("A", "[Unknown Artist]"), episode] {
        assert_eq!(listen_of(&unsent), None);
    }
}

#[test]
fn a_song_is_due_after_half_of_it_or_four_minutes() {
    let due = |length_ms| due_after_ms(&Listen { length_ms, ..Listen::default() });
    assert_eq!([20_000, 200_000, 600_000, 0].map(due), [10_000, 100_000, 240_000, 240_000]);
}
