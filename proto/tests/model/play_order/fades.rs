//! The leader's plans for a room that fades. They must not affect the order of its songs.

use jam_proto::command::Command;
use jam_proto::crossfade::{self, Audible, Fade, Neighbours, Step};
use jam_proto::event::Entry;
use jam_proto::rules::Setting;
use jam_proto::time::Flicks;
use jam_reference::Random;

use super::jam::{ANN, Jam, code};

/// The silence at each end of every song.
const SILENCE: Flicks = Flicks::from_millis(500);

impl Jam {
    /// Now and then changes the setting, and mostly does what the leader would do for it.
    pub fn disturb_with_fades(&mut self, random: &mut Random) {
        if self.room().settings().crossfade().is_none() || random.one_in(10) {
            let secs = 1 + random.below(crossfade::SECS_MAX.into()) as u8;
            let setting = Setting::Crossfade(if random.one_in(5) { None } else { Some(secs) });
            self.send(ANN, Command::Configure(setting)).expect("the owner may set it");
        }

        let has_old_player = random.one_in(8);
        let step =
            crossfade::next_step(self.room(), self.shard.library(), self.now, has_old_player);
        let audible = |entry: &Entry| Audible { from: SILENCE, until: entry.length() - SILENCE };
        let fade = match step {
            Step::Keep => return,
            Step::Withdraw => None,
            Step::Plan(songs) => {
                let gapless = songs.gapless(|_| 0);
                Some(songs.overlap(gapless, audible(&songs.outgoing), audible(&songs.incoming)))
            }
        };

        self.apply(crossfade::operation(&code(), fade));

        // The order's upkeep follows every entry, and may put another song next. The leader then
        // plans again.
        let expected = fade.filter(|fade| self.is_between_neighbours(fade));
        assert_eq!(self.room().planned_fade(), expected, "the room takes the leader's plan");
    }

    fn is_between_neighbours(&self, fade: &Fade) -> bool {
        Neighbours::at(self.room(), self.shard.library(), self.now).is_some_and(|songs| {
            songs.outgoing.id == fade.outgoing && songs.incoming.id == fade.incoming
        })
    }
}
