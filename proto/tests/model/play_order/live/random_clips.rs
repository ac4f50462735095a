//! A clip at a random point of a random story. Afterwards, the room must be like a twin that has
//! got the same commands and no clip.

use jam_proto::command::Command;
use jam_proto::event::Repeat;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Random, Song};
use log::change_schedule::Kind as ScheduleChange;

use super::clips::{BELL, CHIME, SPEECH, hear_a_part, ring, upload_clips};
use crate::play_order::jam::{ANN, Jam, code};
use crate::play_order::schedules::{DUE, weekly};

/// How many songs must be the same after the clip.
const SONGS_COMPARED: usize = 5;

/// What happens while the clip plays.
#[derive(Clone, Copy, Debug)]
enum Meanwhile {
    Nothing,
    OtherClip,
    Play,
    Alarm,
    RepeatOff,
    RepeatOne,
    Clear,
    Shuffle,
    LastSong,
}

const MEANWHILE: [Meanwhile; 9] = [
    Meanwhile::Nothing,
    Meanwhile::OtherClip,
    Meanwhile::Play,
    Meanwhile::Alarm,
    Meanwhile::RepeatOff,
    Meanwhile::RepeatOne,
    Meanwhile::Clear,
    Meanwhile::Shuffle,
    Meanwhile::LastSong,
];

impl Jam {
    /// Works on copies of the room, so the story goes on as it was. Returns whether there was a
    /// song to interrupt.
    pub fn check_a_clip(&self, random: &mut Random) -> bool {
        let meanwhile = MEANWHILE[random.below(MEANWHILE.len())];
        let clip = match meanwhile {
            // A room refuses to repeat while it has an entry that is as short as the chime.
            Meanwhile::RepeatOne => BELL,
            _ => [BELL, CHIME][random.below(2)],
        };
        let about = format!("after clip {clip} with {meanwhile:?}");

        let mut jam = self.clone();
        jam.catch_up();
        if jam.waiting_at().0.is_none() {
            return false;
        }
        upload_clips(&mut jam);
        assert_eq!(jam.schedule(ANN, ScheduleChange::SaveTime(weekly("start")), DUE - 60), Ok(()));
        let was_playing = jam.room().is_playing();
        if was_playing {
            hear_a_part(&mut jam);
        }

        if random.one_in(4) {
            check_previous(jam.clone(), clip);
        }

        let mut twin = jam.clone();
        let (song, before) = twin.waiting_at();
        assert_eq!(ring(&mut jam, ANN, clip), Ok(()), "{about}");
        assert_eq!(jam.waiting_at(), (Some(clip), Flicks::ZERO), "{about}");
        meanwhile.apply(&mut jam, &mut twin);
        if !matches!(meanwhile, Meanwhile::RepeatOne) {
            jam.hear_clip();
        }

        let (resumed, position) = jam.waiting_at();
        assert_eq!(resumed, song, "the song {about}");
        let is_back = (before..before + Flicks::from_secs(1)).contains(&position);
        assert!(is_back, "{before:?} became {position:?} {about}");
        assert_eq!(jam.room().is_playing(), twin.room().is_playing(), "playing {about}");
        assert_eq!(jam.room().repeat(), twin.room().repeat(), "repeat {about}");

        if was_playing {
            hear_a_part(&mut jam);
            let plays = jam.shard.guest_access().plays_seen_by(
                jam.shard.core(),
                jam.shard.plays(),
                None,
                &code(),
            );
            let heard_ms = Vec::from_iter(plays.iter().map(|play| play.heard_ms));
            assert_eq!(heard_ms, [40_000], "the plays {about}");
        }
        assert_eq!(jam.listen(SONGS_COMPARED), twin.listen(SONGS_COMPARED), "the songs {about}");
        true
    }

    /// The leader looks just before the end, since a chime is shorter than its usual lead.
    fn hear_clip(&mut self) {
        let end = self.room().at(self.now).until.expect("a clip that plays");
        self.now = self.now.max(end - Flicks::from_millis(200));
        self.end_interruptions();
        self.now = self.now.max(end);
    }
}

/// *Previous* ends a clip for good, unless there is no song to return to.
fn check_previous(mut jam: Jam, clip: Song) {
    assert_eq!(ring(&mut jam, ANN, clip), Ok(()));
    if jam.send(ANN, Command::Back { entry: jam.entry() }).is_ok() {
        jam.catch_up();
        let songs = jam.songs();
        assert!(!songs.contains(&clip), "clip {clip} waits after Previous: {songs:?}");
    }
}

impl Meanwhile {
    fn apply(self, jam: &mut Jam, twin: &mut Jam) {
        if matches!(self, Self::OtherClip) {
            assert_eq!(ring(jam, ANN, SPEECH), Ok(()));
        }
        for jam in [jam, twin] {
            let answer = match self {
                Self::Nothing | Self::OtherClip => Ok(()),
                Self::Play => jam.send(ANN, Command::Play { entry: jam.entry() }),
                Self::Alarm => jam.fire(0),
                Self::RepeatOff => jam.send(ANN, Command::Repeat { repeat: Repeat::Off }),
                Self::RepeatOne => jam.send(ANN, Command::Repeat { repeat: Repeat::One }),
                Self::Clear => jam.send(ANN, Command::Clear),
                Self::Shuffle => jam.send(ANN, Command::Shuffle { seed: 7 }),
                Self::LastSong => {
                    jam.last_song(true);
                    Ok(())
                }
            };
            assert_eq!(answer, Ok(()), "{self:?}");
        }
    }
}
