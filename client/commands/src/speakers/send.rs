//! Sends a room's sound to another speaker, and finds out whether that has taken it.

use jam_listener::error::Failure;
use jam_listener::listener::speaker::request_id;
use jam_listener::net::connection::{ClusterConnection, NodeClient};
use jam_listener::options::Options;
use jam_listener::print::{speakers, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{self as wire, HouseSpeaker, Speaker, SpeakerList};
use tokio::time::timeout;

use super::list::is_same;
use super::sharing;

/// Asks a speaker to take the sound. If somebody else is using it, the user must agree first.
pub(super) async fn ask(
    options: &Options,
    cluster: &mut ClusterConnection,
    house: Option<&HouseSpeaker>,
    request: &wire::SendSoundRequest,
) -> Result<SpeakerList, Failure> {
    let mut send = async |request: &wire::SendSoundRequest| {
        cluster.extend(options.deadline);
        let call = async |node: NodeClient, _| node.speakers().send(request.clone()).await;
        cluster.edit("the hand-off", &mut false, call).await
    };

    // Only the cluster knows whether a busy speaker already plays this room.
    let reply = send(request).await;
    let is_refused = reply.as_ref().is_err_and(|failure| failure.code() == ErrorCode::NotAllowed);
    match house {
        Some(house) if is_refused && house.is_busy && !request.take_over => {
            sharing::confirm_takeover(options, house)?;
            let takeover = wire::SendSoundRequest {
                take_over: true,
                request: request_id(),
                ..request.clone()
            };
            send(&takeover).await
        }
        _ => reply,
    }
}

/// A speaker that has the sound.
pub(super) struct Taken {
    pub speaker: Speaker,
    /// The house speakers of the same list.
    pub house: Vec<HouseSpeaker>,
}

/// Returns when a speaker has taken the sound. `reply` is the list with which the cluster has
/// accepted the request.
pub(super) async fn confirm(
    options: &Options,
    cluster: &mut ClusterConnection,
    reply: SpeakerList,
    to: &Speaker,
    room: &str,
) -> Result<Taken, Failure> {
    // A speaker that stays with somebody else already plays this room, which only members see.
    let is_hidden = speakers::in_house(to, &reply.house)
        .is_some_and(|house| !house.user.is_empty() && !house.is_yours && house.room.is_empty());
    let shown_room = if is_hidden { "" } else { room };

    // The request has been accepted, so after any failure of this wait the outcome is unknown.
    let name = text::clean(&to.name);
    cluster.extend(options.deadline);
    match timeout(options.deadline, wait_for_answer(cluster, reply, to)).await {
        Ok(Ok(list)) => outcome(list, to, shown_room),
        Ok(Err(failure)) => Err(unanswered(&name, Some(failure))),
        Err(_) => Err(unanswered(&name, None)),
    }
}

/// Judges a hand-off by a list in which it is no longer pending. The speaker's number of takes
/// proves nothing, because a void answer raises that too.
fn outcome(mut list: SpeakerList, to: &Speaker, room: &str) -> Result<Taken, Failure> {
    let name = text::clean(&to.name);
    let is_listed = list.speakers.iter().any(|row| is_same(row, to))
        || speakers::in_house(to, &list.house).is_some_and(|house| house.is_running);
    if !is_listed {
        let last = format!("{name} has lost contact, and may have the sound when it returns");
        return Err(Failure::Unknown { what: "the hand-off".into(), last });
    }

    // A bridge in its own room has a silent row, which would hide its entry as a house speaker.
    list.speakers.retain(|row| row.sounds);
    let has_sound = |row: &Speaker| is_same(row, to) && row.room == room && row.sounds;
    let Some(speaker) = speakers::rows(&list).into_iter().find(has_sound) else {
        let why = format!("{name} did not take the sound; see `jam speakers`");
        return Err(Failure::refused(ErrorCode::Invalid, why));
    };
    Ok(Taken { speaker, house: list.house })
}

/// The failure of a hand-off whose wait ended with `cause`, or ran out of time.
fn unanswered(speaker_name: &str, cause: Option<Failure>) -> Failure {
    let last = match cause {
        Some(cause) if cause.code() != ErrorCode::Timeout => cause.to_string(),
        _ => format!("{speaker_name} is not ready yet, and a browser may need a tap first"),
    };
    Failure::Unknown { what: "the hand-off".into(), last }
}

/// Watches the list of speakers until `to` has no pending request to take a room, and returns that
/// list.
async fn wait_for_answer(
    cluster: &mut ClusterConnection,
    mut list: SpeakerList,
    to: &Speaker,
) -> Result<SpeakerList, Failure> {
    let is_pending = |speaker: &Speaker| is_same(speaker, to) && !speaker.asked_room.is_empty();
    while list.speakers.iter().any(is_pending) {
        let request =
            wire::WatchSpeakersRequest { speaker: String::new(), revision: list.revision };
        let next = cluster
            .ask("the hand-off", async |node, _| node.speakers().watch(request.clone()).await)
            .await?;
        list = std::cmp::max_by_key(list, next, |list| list.revision);
    }
    Ok(list)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn den() -> Speaker {
        Speaker { id: "run".into(), house: "den".into(), ..Default::default() }
    }

    fn validated(speakers: Vec<Speaker>, house: Vec<HouseSpeaker>) -> Result<(), Failure> {
        outcome(SpeakerList { speakers, house, ..Default::default() }, &den(), "party").map(drop)
    }

    #[test]
    fn a_hand_off_has_succeeded_only_if_the_speaker_sounds_in_that_room() {
        let after = |room: &str, sounds| {
            validated(vec![Speaker { room: room.into(), sounds, take: 1, ..den() }], Vec::new())
        };

        assert!(after("party", true).is_ok());
        assert!(after("other", true).is_err_and(|it| it.code() == ErrorCode::Invalid));
        assert!(after("party", false).is_err_and(|it| it.code() == ErrorCode::Invalid));
    }

    #[test]
    fn a_bridge_that_is_back_in_its_own_room_has_the_sound() {
        let bridge = HouseSpeaker {
            id: "den".into(),
            user: "ann".into(),
            room: "party".into(),
            is_running: true,
            ..Default::default()
        };
        assert!(validated(vec![den()], vec![bridge]).is_ok());
    }

    #[test]
    fn the_outcome_is_unknown_if_the_speaker_has_left_the_list() {
        assert!(matches!(validated(Vec::new(), Vec::new()), Err(Failure::Unknown { .. })));
    }

    #[test]
    fn only_a_timeout_is_blamed_on_the_speaker() {
        let after =
            |code| unanswered("kitchen", Some(Failure::refused(code, "the cause"))).to_string();
        assert!(after(ErrorCode::Timeout).contains("kitchen is not ready"));
        assert!(after(ErrorCode::LoggedOut).contains("the cause"));
    }
}
