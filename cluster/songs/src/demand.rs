//! Computes which renditions listeners need now or soon. This module does no I/O.
//!
//! A phone may join a room at any moment, and a link may slow down, so the song that plays has the
//! lowest bitrate. All else waits until a listener of the room fetches renditions.

use std::collections::BTreeMap;

use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};

use super::queued::{PAUSE, soonest_first};

/// The bitrate that is kept ready: enough for a first phone to start with, also on a slow link.
const STANDBY_KBPS: u32 = jam_media::LADDER_KBPS[0];
/// A song gets the standby bitrate this long before it starts, plus an eighth of its length, which
/// a slow machine needs to encode it.
const STANDBY_AHEAD: Flicks = Flicks::from_secs(20);
/// How many songs after the current one are considered. `jam join` fetches three, so each is ready
/// before it is asked for.
const SONGS_AHEAD: usize = 4;
/// The current song, and the one that a skip starts.
const IMMINENT_SONGS: usize = 2;

/// A song that should have renditions.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Need {
    pub(crate) track: TrackId,
    /// The highest bitrate that it should have, in kbit/s.
    pub(crate) kbps_max: u32,
}

/// Needs are met in the order of these fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Ranked {
    purpose: Purpose,
    starts_in: Flicks,
    need: Need,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Purpose {
    /// Without the rendition, a slow link may be silent at any moment.
    Sound,
    /// The rendition is a better one, or is needed only later.
    Reserve,
}

/// The needs of all rooms, the most urgent first. A song may appear twice. `wanted_kbps` has the
/// rooms in which a listener fetches renditions.
pub(crate) fn needs(
    state: &Shard,
    now: SharedTime,
    wanted_kbps: &BTreeMap<RoomCode, u32>,
) -> Vec<Need> {
    let of_room = |(code, room)| in_room(room, now, wanted_kbps.get(code).copied());
    let mut needs: Vec<_> = state.rooms().flat_map(of_room).collect();
    needs.sort_unstable();
    needs.into_iter().map(|ranked| ranked.need).collect()
}

/// Every bitrate of every queued song.
pub(crate) fn everything(state: &Shard) -> Vec<Need> {
    soonest_first(state).into_iter().map(|track| Need { track, kbps_max: u32::MAX }).collect()
}

/// Lists the renditions that a room's current and next songs need, each with the time until it
/// starts. `wanted_kbps` is `None` if no listener of the room fetches renditions.
fn in_room(room: &Room, now: SharedTime, wanted_kbps: Option<u32>) -> Vec<Ranked> {
    let now = now.max(room.last_effective());
    let sounding = room.at(now);
    let following = room.next_after(now, SONGS_AHEAD).into_iter().map(|(_, entry)| entry);

    // Somebody who listens to a paused room is about to play it.
    let is_active = sounding.playing || wanted_kbps.is_some();
    let delay = if is_active { Flicks::ZERO } else { PAUSE };
    let mut offset = Flicks::ZERO - sounding.position;

    let mut needs = Vec::new();
    for (index, entry) in sounding.entry.into_iter().chain(following).enumerate() {
        let length = Flicks::from_frames(entry.frames, entry.sample_rate);
        let mut add = |purpose, kbps_max| {
            let need = Need { track: entry.track, kbps_max };
            needs.push(Ranked { purpose, starts_in: delay + offset, need });
        };

        // Encoding is assumed to run at eight times the speed of playback.
        let encoding_time = Flicks(length.0 / 8);
        let is_near = offset <= STANDBY_AHEAD + encoding_time;
        let is_one_skip_away = wanted_kbps.is_some() && index < IMMINENT_SONGS;
        if is_near || is_one_skip_away {
            add(if is_active { Purpose::Sound } else { Purpose::Reserve }, STANDBY_KBPS);
        }
        if let Some(kbps) = wanted_kbps {
            add(Purpose::Reserve, kbps);
        }
        offset += length;
    }
    needs
}

#[cfg(test)]
mod tests {
    use jam_proto::command::{Command, RoomCommand};
    use jam_proto::ids::{EntryId, SessionId};
    use jam_proto::wire::log::v1 as log;
    use jam_proto::wire::log::v1::log_entry::Op;
    use jam_proto::wire::v1::Track;

    use super::*;

    fn code() -> RoomCode {
        RoomCode::parse("ABCD-EFGH-JKMN").expect("a code")
    }

    /// A room with eight songs of four minutes, which plays from the instant 0 if `plays`.
    fn party(plays: bool) -> Shard {
        let mut shard = Shard::default();
        let session = SessionId([1; 16]);
        let mut apply = |op| shard.apply(1, &log::LogEntry { op: Some(op), ..Default::default() });
        let user = "ann".to_owned();
        apply(Op::OpenSession(log::OpenSession {
            session: session.to_wire(),
            user,
            ..Default::default()
        }));

        let mut commands = vec![Command::Create { name: "Attic".to_owned() }];
        for track in (1..=8).map(|number| TrackId([number; 32])) {
            let id = track.to_wire();
            let frames = 240 * 48_000;
            let sample_rate = 48_000;
            let song = Some(Track { id, frames, sample_rate, bytes: 1, ..Default::default() });
            apply(Op::RegisterTrack(log::RegisterTrack { track: song, ..Default::default() }));
            commands.push(Command::Enqueue { track, next: false, title: String::new() });
        }
        commands.extend(plays.then_some(Command::Play { entry: Some(EntryId(1)) }));

        for (number, command) in (1..).zip(commands) {
            apply(Op::Command(RoomCommand { session, number, room: code(), command }.to_wire()));
        }
        shard
    }

    fn needed(shard: &Shard, secs: i64, wanted_kbps: Option<u32>) -> Vec<(u8, u32)> {
        let wanted = wanted_kbps.map(|kbps| (code(), kbps)).into_iter().collect();
        let all = needs(shard, SharedTime(Flicks::from_secs(secs).0), &wanted);
        all.into_iter().map(|need| (need.track.0[0], need.kbps_max)).collect()
    }

    #[test]
    fn without_a_listener_only_the_current_or_imminent_song_gets_the_lowest_bitrate() {
        assert_eq!(needed(&party(false), 1000, None), [(1, 24)]);
        let shard = party(true);
        assert_eq!(needed(&shard, 180, None), [(1, 24)]);
        assert_eq!(needed(&shard, 200, None), [(1, 24), (2, 24)]);
        assert_eq!(needed(&shard, 250, None), [(2, 24)]);
        assert_eq!(needed(&shard, 3000, None), []);
    }

    #[test]
    fn a_listener_gets_the_lowest_bitrate_of_two_songs_and_then_the_next_songs_up_to_its_own() {
        let from = |first: u8, kbps: u32| {
            let mut expected = vec![(first, 24), (first + 1, 24)];
            expected.extend((first..first + 5).map(|song| (song, kbps)));
            expected
        };

        let shard = party(true);
        assert_eq!(needed(&shard, 250, Some(160)), from(2, 160));
        assert_eq!(needed(&shard, 0, Some(24)), from(1, 24));
        assert_eq!(needed(&party(false), 0, Some(160)), from(1, 160));
    }
}
