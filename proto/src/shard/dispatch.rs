//! Hands each change without a session to the library or to its feature, with that one's context.
//!
//! One match gives a `LibraryChange` both its level and its effect, so a new kind does not compile
//! until it has both.

use super::answers::{Answer, IntoAnswer, Proposal};
use super::contexts::{CoreEditor, with_playlists, with_plays, with_schedules};
use super::features::{
    app_passwords, cursors, episodes, live, loudness, lyrics, orders, positions, radio, regions,
    schedules, scrobbling, stations,
};
use super::rooms::RoomEditor;
use super::{Applied, Outcome, Shard, Times, library};
use crate::command::Rejection;
use crate::level::FeatureLevel;
use crate::wire::log::v1 as log;

/// A change, bound to the code that applies it.
struct Routed<'a> {
    level: FeatureLevel,
    apply: Box<Apply<'a>>,
}

type Apply<'a> = dyn FnOnce(&mut Shard, Option<&log::Caller>, Times) -> Applied + 'a;

impl Shard {
    pub(super) fn change_library(&mut self, change: &log::LibraryChange, times: Times) -> Applied {
        (route(change).apply)(self, change.caller.as_ref(), times)
    }

    pub(super) fn change_playlists(
        &mut self,
        change: &log::PlaylistChange,
        times: Times,
    ) -> Applied {
        self.answer_once(change.caller.as_ref(), times, &|shard, proposal| {
            let Self { core, features, .. } = shard;
            let answer = with_playlists(core, features, |it, cx| it.apply(cx, change, proposal))?;
            Ok(answer.into_answer())
        })
    }

    pub(super) fn change_speakers(
        &mut self,
        change: &log::SpeakersChange,
        times: Times,
    ) -> Applied {
        self.answer_once(change.caller.as_ref(), times.without_lead(), &|shard, proposal| {
            shard.with_controllers(|all, rooms| all.speakers.apply(rooms, change, proposal))?;
            Ok(Answer::default())
        })
    }

    pub(super) fn change_plays(&mut self, change: &log::PlaysChange, times: Times) -> Applied {
        self.answer_once(change.caller.as_ref(), times, &|shard, proposal| {
            let Self { core, features, .. } = shard;
            let answer = with_plays(core, features, |it, cx| it.apply(cx, change, proposal))?;
            Ok(answer.into_answer())
        })
    }
}

/// The level that a change needs.
pub(super) fn level(change: &log::LibraryChange) -> FeatureLevel {
    route(change).level
}

/// This is one long table, so that the compiler checks that it is complete.
fn route(change: &log::LibraryChange) -> Routed<'_> {
    use library::Change;
    use log::library_change::Kind;
    const LIBRARY: FeatureLevel = FeatureLevel::LIBRARY;

    let Some(kind) = &change.kind else { return to_library(Change::Missing) };
    match kind {
        Kind::SetSource(it) => to_library(Change::SetSource(it)),
        Kind::Folder(it) => to_library(Change::Folder(it)),
        Kind::IndexFiles(it) => to_library(Change::IndexFiles(it)),
        Kind::Configure(it) => to_library(Change::Configure(it)),
        Kind::RegroupItems(it) => to_library(Change::RegroupItems(it)),
        Kind::SetCopy(it) => to_library(Change::SetCopy(it)),
        Kind::EvictCopies(it) => to_library(Change::EvictCopies(it)),
        Kind::KeepUpload(it) => to_library(Change::KeepUpload(it)),
        Kind::RemoveItems(it) => to_library(Change::RemoveItems(it)),

        Kind::CreateAppPassword(it) => answered(LIBRARY, move |shard, proposal| {
            app_passwords::create(&mut shard.core.people, it, proposal.sender)
        }),
        Kind::RevokeAppPassword(id) => answered(LIBRARY, move |shard, proposal| {
            app_passwords::revoke(&mut shard.core.people, *id, proposal.sender)
        }),
        Kind::ChangeScrobbling(it) => answered(scrobbling::level(it), move |shard, proposal| {
            shard.features.scrobbling.apply(it, proposal.sender)
        }),
        Kind::ChangeStations(it) => answered(stations::level(it), move |shard, proposal| {
            shard.features.stations.apply(it, proposal.sender)
        }),
        Kind::ChangeSchedule(it) => answered(schedules::level(it), move |shard, proposal| {
            let Shard { core, features, .. } = shard;
            with_schedules(core, features, |schedules, cx| schedules.apply(cx, it, proposal))
        }),
        Kind::ChangeLive(it) => answered(live::level(it), move |shard, proposal| {
            shard.with_controllers(|all, rooms| all.live.apply(rooms, it, proposal))
        }),
        Kind::StoreMixes(it) => answered(LIBRARY, move |shard, proposal| {
            shard.core.library.radio.store_mixes(it, proposal.sender)
        }),
        Kind::ChangeParty(it) => route_party(it),

        Kind::QueueItem(it) => {
            in_rooms(LIBRARY, move |rooms, proposal| cursors::queue_item(rooms, it, proposal))
        }
        Kind::Refill(it) => {
            in_rooms(LIBRARY, move |rooms, proposal| cursors::refill(rooms, it, proposal))
        }
        Kind::ChangeRoom(it) => in_rooms(LIBRARY, move |rooms, proposal| {
            radio::change_room_and_radio(rooms, it, proposal)
        }),
        Kind::PickSong(it) => {
            in_rooms(LIBRARY, move |rooms, proposal| radio::pick_song(rooms, it, proposal))
        }
        Kind::SetFeatures(it) => {
            in_rooms(LIBRARY, move |rooms, _| radio::set_audio_features(rooms, it))
        }
        Kind::KeepEpisode(it) => in_rooms(LIBRARY, move |rooms, proposal| {
            episodes::keep_episode(rooms, it, proposal.sender)
        }),
        Kind::RemoveEpisodes(it) => in_rooms(LIBRARY, move |rooms, proposal| {
            Ok(episodes::remove_episodes(rooms, it, proposal.sender))
        }),
        Kind::SetPosition(it) => {
            in_rooms(LIBRARY, move |rooms, proposal| positions::set_position(rooms, it, proposal))
        }
        Kind::ResumeEntry(it) => {
            in_rooms(LIBRARY, move |rooms, proposal| positions::resume_entry(rooms, it, proposal))
        }
        Kind::SetRegions(it) => {
            in_rooms(LIBRARY, move |rooms, proposal| regions::set_regions(rooms, it, proposal))
        }
        Kind::ChangeOrder(it) => in_rooms(orders::level(it), move |rooms, proposal| {
            rooms.with_orders(|orders, cx| orders.change_order(cx, it, proposal))
        }),
        Kind::OpenSources(it) => in_rooms(FeatureLevel::HOUSEHOLD, move |rooms, proposal| {
            rooms.with_guest_access(|access, cx| access.open_sources(cx, it, proposal))
        }),

        Kind::SetDeferred(it) => unanswered(FeatureLevel::HOUSEHOLD, move |shard, times| {
            let cx = &mut CoreEditor(&mut shard.core);
            shard.features.deferred.apply(cx, it, times).ok().map(Applied::only)
        }),
        Kind::SetLoudness(it) => unanswered(FeatureLevel::MASTERED, move |shard, _| {
            let track = loudness::set_loudness(shard.track_table(), it)?;
            Some(Applied::only(Outcome::Track(track)))
        }),
        Kind::SetLyrics(it) => {
            unanswered(LIBRARY, move |shard, _| lyrics::set_lyrics(shard.track_table(), it).ok())
        }
    }
}

/// Two features share this message.
fn route_party(party: &log::ChangeParty) -> Routed<'_> {
    use log::change_party::Kind;
    match &party.kind {
        Some(Kind::Wish(text)) => answered(FeatureLevel::DAILY, move |shard, proposal| {
            shard.features.wishes.wish(&shard.core, party, text, proposal.sender)
        }),
        Some(Kind::RemoveWishes(it)) => answered(FeatureLevel::DAILY, move |shard, proposal| {
            shard.features.wishes.remove_wishes(&shard.core, party, &it.ids, proposal.sender)
        }),
        Some(Kind::LastSong(_)) | None => in_rooms(FeatureLevel::DAILY, move |rooms, proposal| {
            rooms.with_evenings(|evenings, cx| evenings.apply(cx, party, proposal))
        }),
    }
}

fn to_library(change: library::Change<'_>) -> Routed<'_> {
    answered(change.level(), move |shard, proposal| {
        library::Catalog::new(&mut shard.core, &mut shard.features).apply(change, proposal)
    })
}

/// A change whose answer is kept for retries. The rules for automatic songs are then restored in
/// the rooms that it has edited.
fn answered<'a, A: IntoAnswer>(
    level: FeatureLevel,
    change: impl Fn(&mut Shard, Proposal<'_>) -> Result<A, Rejection> + 'a,
) -> Routed<'a> {
    let apply = move |shard: &mut Shard, caller: Option<&log::Caller>, times: Times| {
        let mut applied = shard.answer_once(caller, times, &|shard, proposal| {
            change(shard, proposal).map(A::into_answer)
        });
        shard.room_editor().settle_picks(&mut applied, times);
        applied
    };
    Routed { level, apply: Box::new(apply) }
}

/// As [`answered`], for a change whose context is built from a [`RoomEditor`].
fn in_rooms<'a, A: IntoAnswer>(
    level: FeatureLevel,
    change: impl Fn(&mut RoomEditor<'_>, Proposal<'_>) -> Result<A, Rejection> + 'a,
) -> Routed<'a> {
    answered(level, move |shard, proposal| change(&mut shard.room_editor(), proposal))
}

/// A change that only nodes propose, and that may be repeated. `None`: it has no outcome.
fn unanswered<'a>(
    level: FeatureLevel,
    change: impl FnOnce(&mut Shard, Times) -> Option<Applied> + 'a,
) -> Routed<'a> {
    let apply = move |shard: &mut Shard, _: Option<&log::Caller>, times: Times| {
        change(shard, times).unwrap_or_else(|| Applied::only(Outcome::Nothing))
    };
    Routed { level, apply: Box::new(apply) }
}
