//! Seeded controls that suit a player's state.

use crate::{Control, DJS, GUESTS, Person, Player, Repeat, Song, Source, split_mix};

/// A seeded sequence of choices.
#[derive(Clone, Debug)]
pub struct Random {
    seed: u64,
    drawn: u64,
}

impl Random {
    /// The same seed gives the same sequence.
    pub fn new(seed: u64) -> Self {
        Self { seed: split_mix(seed, 1), drawn: 0 }
    }

    /// A number from 0 to `bound - 1`.
    pub fn below(&mut self, bound: usize) -> usize {
        self.drawn += 1;
        (split_mix(self.seed, self.drawn) % bound as u64) as usize
    }

    /// True with a probability of 1 in `times`.
    pub fn one_in(&mut self, times: usize) -> bool {
        self.below(times) == 0
    }

    /// Starts a list. `albums` are the library, whose songs count up in list order.
    pub fn start(&mut self, albums: &[Vec<Song>]) -> Control {
        let (source, songs) = match self.below(4) {
            0 => (Source::Library, albums.concat()),
            1 => (Source::Chosen, self.songs(albums, 1)),
            _ => (Source::Album, self.pick(albums)),
        };
        let first = self.index(songs.len());
        let seed = if self.one_in(3) { self.seed() } else { 0 };

        Control::Start {
            now: source != Source::Library || !self.one_in(3),
            source,
            songs,
            first,
            seed,
        }
    }

    /// Any control, and a person with the right to it. The player may still refuse it.
    pub fn control(&mut self, player: &Player, albums: &[Vec<Song>]) -> (Person, Control) {
        let rows = player.upcoming();
        let library = albums.concat();
        let has_song = player.current.is_some();
        let has_rows = !rows.is_empty();
        let requests = player.queue.requests.len();
        let is_library = player.queue.list.as_ref().is_some_and(|list| list.is_endless);

        let dj = self.pick(&DJS);
        let song = self.pick(&library);
        let at = self.index(rows.len().max(1));
        let anybody = if self.one_in(4) { dj } else { self.pick(&GUESTS) };
        let author = rows.get(at).map(|row| row.by).filter(|by| GUESTS.contains(by)).unwrap_or(dj);
        // Without a bound, requests would pile up and the list would never play.
        let takes_requests = requests < self.pick(&[0, 1, 4, 30]);

        // The ranges are percentages. A control that does not suit the state is drawn again.
        match self.below(100) {
            0..4 => (dj, self.start(albums)),
            4 => (dj, Control::Radio(song, self.one_in(2))),
            5..14 if takes_requests => (anybody, Control::Request(vec![song], false)),
            14..17 if takes_requests => (anybody, Control::Request(self.songs(albums, 2), false)),
            17 if takes_requests => (dj, Control::Request(self.songs(albums, 1), true)),
            18..21 if is_library => {
                let new = library[library.len() - 1] + 1..;
                (dj, Control::Scan(new.take(1 + self.below(20)).collect()))
            }
            // Playback.
            21..38 if has_song => (dj, Control::End),
            38..47 if has_song => (dj, Control::Skip),
            47 if has_song => (dj, Control::RemoveCurrent),
            48..57 => (dj, Control::Previous),
            57..60 => (dj, Control::Shuffle(self.seed())),
            60..62 => (dj, Control::Shuffle(0)),
            62..67 => (
                dj,
                Control::Repeat(self.pick(&[
                    Repeat::Off,
                    Repeat::Off,
                    Repeat::All,
                    Repeat::All,
                    Repeat::One,
                ])),
            ),
            // Edits, votes and settings.
            67..71 if has_rows => (dj, Control::Play(at)),
            71..74 if has_rows => (author, Control::Remove(at)),
            74..77 if has_rows => (author, Control::RemoveGroup(at)),
            77..83 if has_rows => {
                (dj, Control::Move(at, (!self.one_in(6)).then(|| self.index(rows.len()))))
            }
            83..88 if requests > 0 => {
                (anybody, Control::Upvote(self.below(requests), !self.one_in(4)))
            }
            88..93 if has_song => (self.pick(&GUESTS), Control::Vote(!self.one_in(4))),
            93..95 => (dj, Control::Clear),
            95..98 => (dj, Control::UndoClear),
            98 => (DJS[0], Control::FairTurns(!self.one_in(3))),
            99 => (DJS[0], Control::Limit(self.pick(&[None, Some(1), Some(3), Some(10)]))),
            _ => self.control(player, albums),
        }
    }

    /// Prefers both ends, where lists wrap and queues begin.
    fn index(&mut self, count: usize) -> usize {
        let near = self.below(count.min(3));
        let any = self.below(count);
        self.pick(&[near, near, any, any, count - 1 - near])
    }

    fn songs(&mut self, albums: &[Vec<Song>], count_min: usize) -> Vec<Song> {
        let album = self.pick(albums);
        let more = self.pick(&[0, 1, 3, 12]);
        (0..count_min + more).map(|_| self.pick(&album)).collect()
    }

    fn seed(&mut self) -> u64 {
        1 + self.below(usize::MAX) as u64
    }

    fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }
}
