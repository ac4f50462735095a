//! Finds the common gain at which the files of an album are queued.
//!
//! A node measures a song when it is uploaded, but the first song needs its gain before the others
//! arrive. So as many songs are uploaded ahead as there is time for, and an estimate is used for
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

/// The time for uploading ahead if an album plays at once. It is enough to learn that the cluster
/// already has all of its songs.
const AHEAD_TIME_MIN: Duration = Duration::from_secs(1);
/// The limit of that time for an album that waits behind other songs. Nobody sees it in the queue
/// meanwhile.
const AHEAD_TIME_MAX: Duration = Duration::from_secs(60);
/// The size of a CD's sector, which is the unit of time in a cue sheet.
const SECTOR_BYTES: u64 = 2352;

/// How one command finds its albums, and how long each may wait for its uploads.
pub(super) struct Albums {
    /// Whether all songs are from one cue sheet. They are then one album, whatever their tags say.
    is_one_album: bool,
    /// How long the songs of an album may be uploaded before the first is queued.
    ahead_time: Duration,
}

/// The songs of one album that are still to be queued.
#[derive(Default)]
pub(super) struct CurrentAlbum<'a> {
    songs_left: usize,
    /// The first of those songs, which were transferred ahead.
    transferred: VecDeque<Result<Ready<'a>, Failure>>,
    /// It is `None` for a song that is added by itself.
    gain: Option<Gain>,
}

/// The tags that distinguish one album from the next.
struct AlbumName {
    /// The title in lower case, without a disc number.
    title: String,
    /// The album artist, or an empty text if the song has none.
    artist: String,
}

impl Albums {
    /// `typed` are the paths on the command line.
    pub(super) fn new(typed: &[PathBuf], args: &AddItems, view: &View) -> Self {
        let queue = view.room.queue_at(view.now());
        let length = queue.iter().fold(Flicks::ZERO, |sum, entry| sum + entry.length());
        let secs_left = (length - view.current().position).0 / Flicks::from_secs(1).0;
        // Only half of the remaining music is used, since an upload may take longer than expected.
        let spare = Duration::from_secs(u64::try_from(secs_left / 2).unwrap_or(0));

        let ahead_time = if args.flags.now {
            AHEAD_TIME_MIN
        } else if args.next {
            // These songs are queued only after all of them are uploaded.
            Duration::MAX
        } else {
            spare.clamp(AHEAD_TIME_MIN, AHEAD_TIME_MAX)
        };
        let is_one_album = matches!(typed, [sheet] if names::is_cue_sheet(sheet.as_os_str()));
        Self { is_one_album, ahead_time }
    }

    /// How many consecutive songs at the start of `indexes` are from the same album. It is at least
    /// 1.
    fn first_album_len(&self, plan: &Plan, indexes: &[usize]) -> usize {
        if self.is_one_album || indexes.len() == 1 {
            return indexes.len();
        }

        let mut names = indexes.iter().map_while(|index| AlbumName::of(plan, *index));
        let Some(mut album) = names.next() else { return 1 };
        1 + names.take_while(|name| album.accepts(name)).count()
    }
}

impl Adding<'_> {
    /// Begins the album that `indexes` start with: transfers as many of its songs as there is time
    /// for, and chooses its gain.
    pub(super) async fn begin_album<'p>(
        &mut self,
        plan: &'p Plan,
        indexes: &[usize],
    ) -> CurrentAlbum<'p> {
        let indexes = &indexes[..self.albums.first_album_len(plan, indexes)];
        let mut album = CurrentAlbum { songs_left: indexes.len(), ..CurrentAlbum::default() };
        if indexes.len() == 1 {
            return album;
        }

        let began = Instant::now();
        let total_bytes: u64 = indexes.iter().map(|index| upload_bytes(plan, *index)).sum();
        let mut done_bytes = 0;
        let mut cluster_had_all = true;
        for &index in indexes {
            let song = self.transfer(plan, index).await;
            done_bytes += upload_bytes(plan, index);
            let has_failed = song.is_err();
            let cluster_had_it = song.as_ref().is_ok_and(|song| song.uploaded.bytes_sent == 0);
            cluster_had_all = cluster_had_all && cluster_had_it;
            album.transferred.push_back(song);

            // Asking for songs that the cluster has is quick, so that goes on until the time is up.
            // Uploads stop as soon as the whole album is expected to take too long.
            let factor =
                if cluster_had_all { 1.0 } else { total_bytes as f64 / done_bytes.max(1) as f64 };
            let expected_secs = began.elapsed().as_secs_f64() * factor;
            if has_failed || expected_secs > self.albums.ahead_time.as_secs_f64() {
                break;
            }
        }

        // A failed transfer stays in the list, and is reported when its turn comes.
        let songs = album.transferred.iter().flatten();
        let measured = songs.filter_map(|song| song.uploaded.track.loudness.as_ref()).map(Gain::of);
        let estimate = (album.transferred.len() < indexes.len()).then_some(Gain::ESTIMATE);
        album.gain = measured.chain(estimate).min();
        album
    }
}

impl<'a> CurrentAlbum<'a> {
    pub(super) fn is_done(&self) -> bool {
        self.songs_left == 0
    }

    /// Goes on to the next song, and returns it if it was transferred ahead.
    pub(super) fn advance(&mut self) -> Option<Result<Ready<'a>, Failure>> {
        self.songs_left -= 1;
        self.transferred.pop_front()
    }

    pub(super) fn with_gain(&self, song: Ready<'a>) -> Song<'a> {
        Song::Uploaded(Box::new(Ready { album_gain: self.gain, ..song }))
    }
}

impl AlbumName {
    /// Takes the name from a song's cue sheet, its tags or its path. It is `None` for a song
    /// without an album, and for a file that can't be read, which its upload reports.
    fn of(plan: &Plan, index: usize) -> Option<Self> {
        let path = std::path::absolute(&plan.files[index]).ok().filter(|path| path.is_file())?;
        if let Some(track) = plan.tracks.get(&index) {
            let of_image = || Self::new(&path.to_string_lossy(), "");
            return Self::new(&track.details.album, "").or_else(of_image);
        }

        let limits = Limits { secs_max: u64::MAX };
        let tags = match jam_media::read_header(jam_media::file(&path).ok()?, limits) {
            Ok(header) => header.details,
            Err(refusal) if refusal.is_not_a_song() => return None,
            // The file may be converted, and is then still a part of its album.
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

    /// Whether the next song is from this album. If the album has no artist yet, it takes that of
    /// the song.
    fn accepts(&mut self, next: &Self) -> bool {
        if self.artist.is_empty() {
            self.artist.clone_from(&next.artist);
        }
        self.title == next.title && (next.artist.is_empty() || next.artist == self.artist)
    }
}

/// A song's size, for estimating how long its upload takes. The last track of a disc image has no
/// known end, so it counts as the whole image.
fn upload_bytes(plan: &Plan, index: usize) -> u64 {
    match plan.tracks.get(&index).filter(|track| track.end > track.start) {
        Some(track) => u64::from(track.end - track.start) * SECTOR_BYTES,
        None => std::fs::metadata(&plan.files[index]).map_or(0, |file| file.len()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A WAV file of one silent frame.
    const WAV: &[u8] = b"RIFF\x26\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data\x02\0\0\0\0\0";

    #[test]
    fn an_album_spans_its_discs_and_songs_that_lack_its_artist() {
        let name = |title, artist| AlbumName::new(title, artist).expect("a title");
        let mut album = name("Night Live (Disc 1)", "");
        assert!(album.accepts(&name("Night Live (Disc 1)", "Owls")));
        assert!(album.accepts(&name("Night live (Disc 2)", "")));
        assert!(!album.accepts(&name("Night Live", "Bats")));
        assert!(!album.accepts(&name("Day", "Owls")));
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

        let albums = Albums { is_one_album: false, ahead_time: AHEAD_TIME_MIN };
        let indexes = [0, 1, 2, 3, 4];
        assert_eq!(
            [0, 2, 3].map(|start| albums.first_album_len(&plan, &indexes[start..])),
            [2, 1, 1]
        );
    }
}
