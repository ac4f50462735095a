//! Rooms as stories: each file in `stories/` is a script with what it printed.
//!
//! A line that is not indented is a step, or a comment if it begins with `#`. The indented lines
//! under a step are its output. `UPDATE_EXPECT=1 cargo test -p jam-proto --test stories` rewrites
//! them: review the diff before you commit it. After every step, a client that only applies events
//! and a node that was restored from a snapshot must equal the story's node.
//!
//! Times are seconds of shared time. These steps set the scene:
//!
//! - `track TITLE M:SS[.mmm]|FRAMESf RATE [ALBUM [LUFS DBTP [ARTIST]]]` commits a track.
//! - `forget TITLE [SECONDS]` forgets a track if nobody has needed it since then.
//! - `lead SECONDS` sets how far ahead commands take effect. It is 0.4 at first.
//! - `term N` sets the leader's term. It is 0 at first.
//! - `in ROOM` selects the room. It is `kitchen` at first.
//!
//! These steps are a user's:
//!
//! - `TIME USER open [from PLACE]` opens a session, from an address that PLACE stands for.
//! - `TIME USER COMMAND…` sends a command with the session's next number. The commands are
//!   `create NAME`, `enqueue TITLE [next]`, `enqueue TITLE called NAME`, `remove N`,
//!   `move N before N`, `move N last`, `clear`, `play N`, `pause N`, `seek N M:SS`, `skip N`,
//!   `back N`, `rename NAME`, `jump N`, `shuffle SEED`, `repeat off|all|one`,
//!   `vote N among PEOPLE`, `note N [WORD…]`, `set SETTING VALUE`, `role USER ROLE`,
//!   `kick|ban|unban USER` and `close`. An N of `-` names no entry.
//! - `TIME USER again` repeats the last command.
//! - `TIME USER numbered K COMMAND…` sends a command with the number K.
//!
//! The leader proposes `TIME raise LEVEL`, `TIME epoch N floor SECONDS [term N]`,
//! `TIME unheard REVISION`, `TIME replace PLACE [HOLDER]`, `TIME lost TITLE`, `TIME heard` and
//! `TIME expire REVISION used TIME`. With `TIME plan [with an old player]` it takes the next step
//! of a crossfade, for songs with 2 s of silence at either end.
//!
//! The queries of a room are `sounds TIME`, `tail TIME`, `level TIME`, `queue TIME`, `gains TIME`,
//! `next TIME`, `history [TIME]`, `rules TIME`, `who` and `name`.
#![allow(clippy::disallowed_methods, clippy::unwrap_used)] // it reads files; a wrong script may panic

mod world;

use std::path::PathBuf;

use expect_test::expect_file;
use world::World;

fn run_story(name: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/stories").join(name);
    let script = std::fs::read_to_string(&path).unwrap();
    let mut world = World::default();
    let mut reported = String::new();
    for line in script.lines().filter(|line| !line.starts_with("  ")) {
        reported.push_str(line);
        reported.push('\n');
        if line.trim().is_empty() || line.starts_with('#') {
            continue;
        }
        for printed in world.step(line) {
            reported.push_str(&format!("  {printed}\n"));
        }
        world.check(line);
    }
    expect_file![path].assert_eq(&reported);
}

macro_rules! stories {
    ($($name:ident)*) => {
        $(#[test]
        fn $name() {
            run_story(concat!(stringify!($name), ".txt"));
        })*

        #[test]
        fn every_story_is_told() {
            let mut files: Vec<String> = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/stories"))
                .unwrap()
                .map(|file| file.unwrap().file_name().into_string().unwrap())
                .collect();
            files.sort();
            let mut reported = vec![$(concat!(stringify!($name), ".txt")),*];
            reported.sort();
            assert_eq!(files, reported);
        }
    };
}

stories! {
    life_of_a_queue
    roles_and_bans
    what_guests_may_do
    votes
    notes
    fair_turns
    one_rule_for_turns
    rooms_end
    albums_and_gains
    what_songs_are_called
    two_who_skip_at_once
    skips_of_far_listeners
    across_a_songs_end
    retries
    pause_seek_play
    ends_by_time_alone
    forgetting
    editing_the_queue
    back
    played_out_of_turn
    shuffled
    all_songs_again
    one_song_again
    announced_and_late
    a_lead_that_falls
    a_new_epoch
    a_clock_far_ahead
    odd_rates_for_days
    nobody_listens
    refusals
    another_name
    tracks_and_nodes
    sessions_and_origins
    lost_songs
    lost_replacements
    forged_epochs
    the_last_epoch
    bounds
    crossfade
    skips_that_fade
}
