use std::ops::Range;

use super::*;

const MOMENTS_PER_S: usize = 10;
const ORIGINAL_BYTES_PER_S: f64 = 32_000.0;
/// It carries three segments of the rendition in 3 s, so an obstacle is a reason for 9 s.
const LINK_BYTES_PER_S: f64 = 15_000.0;

fn song(rendition_since_secs: Option<u64>) -> Due {
    let rendition = |secs| Rendition { bytes_per_s: 3000.0, since: Duration::from_secs(secs) };
    Due::Song {
        original_bytes_per_s: ORIGINAL_BYTES_PER_S,
        rendition: rendition_since_secs.map(rendition),
    }
}

/// A minute on a slow link, in which the listener is silent during these seconds.
fn silent_in(secs: Range<usize>) -> Vec<Moment> {
    let moment = |index: usize| Moment {
        at: Duration::from_millis(100 * index as u64),
        has_sounded: !secs.contains(&(index / MOMENTS_PER_S)),
        holds_due_sound: false,
        due: song(Some(0)),
        link_bytes_per_s: LINK_BYTES_PER_S,
        disturbance: None,
    };
    (0..60 * MOMENTS_PER_S).map(moment).collect()
}

fn during(moments: &mut [Moment], secs: Range<usize>, change: impl Fn(&mut Moment)) {
    for moment in &mut moments[secs.start * MOMENTS_PER_S..secs.end * MOMENTS_PER_S] {
        change(moment);
    }
}

/// Makes an obstacle that ends at second 30.
fn obstruct(moments: &mut [Moment], reason: Reason) {
    match reason {
        Reason::NoRendition => {
            during(moments, 0..30, |moment| moment.due = song(None));
            during(moments, 30..60, |moment| moment.due = song(Some(30)));
        }
        Reason::LinkTooSlow => during(moments, 20..30, |moment| moment.link_bytes_per_s = 2000.0),
        Reason::LinkSlowed => during(moments, 0..30, |moment| moment.link_bytes_per_s = 1e6),
        Reason::LinkFailed => during(moments, 20..30, |moment| moment.link_bytes_per_s = 0.0),
        other => moments[30 * MOMENTS_PER_S].disturbance = Some(other),
    }
}

fn reasons(moments: &[Moment]) -> Vec<Option<Reason>> {
    check(moments).expect("each silence has a reason").0.into_keys().collect()
}

fn complaint(moments: &[Moment]) -> String {
    check(moments).expect_err("a silence has no reason").to_string()
}

#[test]
fn one_silent_second_on_a_link_that_carries_the_rendition_is_found() {
    assert!(complaint(&silent_in(30..31)).contains("without a reason"));
    assert_eq!(reasons(&silent_in(0..8)), [Some(Reason::Joined)]);
}

#[test]
fn an_obstacle_is_a_reason_only_until_a_player_can_have_recovered() {
    let obstacles = [
        Reason::Command,
        Reason::NoRendition,
        Reason::LinkTooSlow,
        Reason::LinkSlowed,
        Reason::LinkFailed,
    ];
    for reason in obstacles {
        let mut prompt = silent_in(30..38);
        obstruct(&mut prompt, reason);
        assert_eq!(reasons(&prompt), [Some(reason)]);

        let mut late = silent_in(30..41);
        obstruct(&mut late, reason);
        assert!(complaint(&late).contains("without a reason"), "{reason:?}");
    }
}

#[test]
fn a_room_that_plays_nothing_is_a_reason() {
    let mut moments = silent_in(20..40);
    during(&mut moments, 20..30, |moment| moment.due = Due::Paused);
    during(&mut moments, 30..40, |moment| moment.due = Due::Nothing);
    assert_eq!(reasons(&moments), [Some(Reason::Paused), Some(Reason::EmptyQueue)]);
}

#[test]
fn a_missing_rendition_is_no_reason_on_a_link_that_carries_the_original() {
    let mut moments = silent_in(30..40);
    during(&mut moments, 0..60, |moment| moment.due = song(None));
    assert_eq!(reasons(&moments), [Some(Reason::NoRendition)]);

    during(&mut moments, 0..60, |moment| moment.link_bytes_per_s = 1e6);
    assert!(complaint(&moments).contains("without a reason"));
}

#[test]
fn a_failed_link_is_no_reason_for_a_player_that_holds_the_song() {
    let mut moments = silent_in(25..26);
    obstruct(&mut moments, Reason::LinkFailed);
    assert_eq!(reasons(&moments), [Some(Reason::LinkFailed)]);

    during(&mut moments, 25..26, |moment| moment.holds_due_sound = true);
    assert!(complaint(&moments).contains("at hand"));
}
