//! The one gain at which the files of an album are queued.
//!
//! A node measures a song when it is uploaded, and the first song must have its gain before the
//! others arrive. So as many are uploaded ahead as there is time for, and an estimate stands for
//! the rest.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::time::Duration;

use jam_files::layout::{self, Implied};
use jam_files::names;
use jam_listener::error::Failure;
use jam_listener::songs::order::Plan;
use jam_media::{Details, Limits};
use jam_proto::loudness::Gain;
use jam_proto::time::Flicks;
use tokio::time::Instant;

use super::{Adding, Ready, Song};
use crate::common::add_items::AddItems;
use crate::common::view::View;

/// For an album that plays at once. It is enough to learn that the cluster has all of its songs.
const PATIENCE_MIN: Duration = Duration::from_secs(1);
/// For one that waits behind others. Nobody sees it in the queue meanwhile.
const PATIENCE_MAX: Duration = Duration::from_secs(60);
/// Of a CD's sector, which is the unit of time in a cue sheet.
const SECTOR_BYTES: u64 = 2352;

/// How one command finds its albums, and how long each may wait for its uploads.
pub(super) struct Albums {
    /// All songs are from one cue sheet, whatever their files say.
    is_one: bool,
    patience: Duration,
}

/// The songs of one album that are still to be queued. A song by itself has no gain.
#[derive(Default)]
pub(super) struct Survey<'a> {
    left: usize,
    /// The first of them.
    brought: VecDeque<Result<Ready<'a>, Failure>>,
    gain: Option<Gain>,
}

/// What tells one album from the next.
struct Name {
    /// In lower case, and without a disc.
    title: String,
    /// Empty if the song does not say.
    artist: String,
}

impl Albums {
    pub(super) fn new(named: &[PathBuf], args: &AddItems, view: &View) -> Self {
        let queue = view.room.queue_at(view.now());
        let length = queue.iter().fold(Flicks::ZERO, |sum, entry| sum + entry.length());
        let secs_left = (length - view.current().position).0 / Flicks::from_secs(1).0;
        // Half, since an upload may take longer than expected.
        let spare = Duration::from_secs(u64::try_from(secs_left / 2).unwrap_or(0));
        let patience = match (args.flags.now, args.next) {
            (true, _) => PATIENCE_MIN,
            // These are queued only once all are uploaded.
            (false, true) => Duration::MAX,
            (false, false) => spare.clamp(PATIENCE_MIN, PATIENCE_MAX),
        };
        let is_one = matches!(named, [sheet] if names::is_cue_sheet(sheet.as_os_str()));
        Self { is_one, patience }
    }

    /// How many of `places` are from the album of the first one; at least 1.
    fn first_length(&self, plan: &Plan, places: &[usize]) -> usize {
        if self.is_one || places.len() == 1 {
            return places.len();
        }
        let mut names = places.iter().map_while(|place| Name::of(plan, *place));
        let Some(mut album) = names.next() else { return 1 };
        1 + names.take_while(|name| album.admits(name)).count()
    }
}

impl Adding<'_> {
    /// Begins the album that `places` start with.
    pub(super) async fn survey<'p>(&mut self, plan: &'p Plan, places: &[usize]) -> Survey<'p> {
        let album = &places[..self.albums.first_length(plan, places)];
        let mut survey = Survey { left: album.len(), ..Survey::default() };
        if album.len() == 1 {
            return survey;
        }
        let began = Instant::now();
        let total_bytes: u64 = album.iter().map(|place| bytes(plan, *place)).sum();
        let mut done_bytes = 0;
        let mut is_known = true;
        for &place in album {
            let song = self.bring(plan, place).await;
            done_bytes += bytes(plan, place);
            let has_failed = song.is_err();
            is_known &= song.as_ref().is_ok_and(|song| song.uploaded.bytes_sent == 0);
            survey.brought.push_back(song);
            // Asking for songs that the cluster has is quick, so that goes on until the time is up.
            let factor = if is_known { 1.0 } else { total_bytes as f64 / done_bytes.max(1) as f64 };
            let expected_s = began.elapsed().as_secs_f64() * factor;
            if has_failed || expected_s > self.albums.patience.as_secs_f64() {
                break;
            }
        }
        let songs = survey.brought.iter().flatten();
        let measured = songs.filter_map(|song| song.uploaded.track.loudness.as_ref()).map(Gain::of);
        let estimate = (survey.brought.len() < album.len()).then_some(Gain::ESTIMATE);
        survey.gain = measured.chain(estimate).min();
        survey
    }
}

impl<'a> Survey<'a> {
    pub(super) fn is_done(&self) -> bool {
        self.left == 0
    }

    /// Goes on to the next song, and returns it if it was brought ahead.
    pub(super) fn advance(&mut self) -> Option<Result<Ready<'a>, Failure>> {
        self.left -= 1;
        self.brought.pop_front()
    }

    pub(super) fn levelled(&self, song: Ready<'a>) -> Song<'a> {
        Song::Uploaded(Box::new(Ready { album_gain: self.gain, ..song }))
    }
}

impl Name {
    /// From a song's cue sheet, its tags or its path. Reads the file's header.
    fn of(plan: &Plan, place: usize) -> Option<Self> {
        let path = std::path::absolute(&plan.files[place]).ok().filter(|path| path.is_file())?;
        if let Some(track) = plan.tracks.get(&place) {
            let of_image = || Self::new(&path.to_string_lossy(), "");
            return Self::new(&track.details.album, "").or_else(of_image);
        }
        let limits = Limits { secs_max: u64::MAX };
        let tags = match jam_media::read_header(jam_media::file(&path).ok()?, limits) {
            Ok(header) => header.details,
            Err(refusal) if refusal.is_not_a_song() => return None,
            // It may be converted, and then keeps its place in the album.
            Err(_) => Details::default(),
        };
        Self::new(&tags.album, &tags.album_artist).or_else(|| {
            // Without track numbers, a folder may hold any songs.
            let implied = Some(Implied::by(&path)).filter(|implied| implied.number > 0)?;
            Self::new(&implied.album, "")
        })
    }

    fn new(title: &str, artist: &str) -> Option<Self> {
        let title = layout::split_disc(title).map_or(title, |(title, _)| title);
        let name = Self { title: title.to_lowercase(), artist: artist.to_lowercase() };
        (!title.is_empty()).then_some(name)
    }

    /// Whether the next song is from this album, whose artist it may be the first to name.
    fn admits(&mut self, next: &Self) -> bool {
        if self.artist.is_empty() {
            self.artist.clone_from(&next.artist);
        }
        self.title == next.title && (next.artist.is_empty() || next.artist == self.artist)
    }
}

/// What the time of a song's upload grows with. The last track of an image counts as all of it.
fn bytes(plan: &Plan, place: usize) -> u64 {
    match plan.tracks.get(&place).filter(|track| track.end > track.start) {
        Some(track) => u64::from(track.end - track.start) * SECTOR_BYTES,
        None => std::fs::metadata(&plan.files[place]).map_or(0, |file| file.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A WAV file of one silent frame.
    const WAV: &[u8] = b"RIFF\x26\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data\x02\0\0\0\0\0";

    #[test]
    fn an_album_spans_its_discs_and_songs_that_lack_its_artist() {
        let name = |title, artist| Name::new(title, artist).expect("a title");
        let mut album = name("Night Live (Disc 1)", "");
        assert!(album.admits(&name("Night Live (Disc 1)", "Owls")));
        assert!(album.admits(&name("Night live (Disc 2)", "")));
        assert!(!album.admits(&name("Night Live", "Bats")));
        assert!(!album.admits(&name("Day", "Owls")));
    }

    #[test]
    fn untagged_files_are_an_album_if_they_are_numbered() {
        let root = tempfile::tempdir().expect("a temporary folder");
        let mut plan = Plan::default();
        for name in [
            "Owls/Night/CD1/01 Intro.wav",
            "Owls/Night/CD2/01 Encore.wav",
            "Owls/Day/01 Dawn.wav",
            "Party/Hit.wav",
            "Party/Other hit.wav",
        ] {
            let path = root.path().join(name);
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("made");
            std::fs::write(&path, WAV).expect("written");
            plan.files.push(path);
        }
        let albums = Albums { is_one: false, patience: PATIENCE_MIN };
        let places = [0, 1, 2, 3, 4];
        assert_eq!([0, 2, 3].map(|at| albums.first_length(&plan, &places[at..])), [2, 1, 1]);
    }
}
