//! `--fallback-music`: what a party plays until it has music of its own.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use jam_commands::common::hosted::folders::MusicFolder;
use jam_files::names;
use jam_listener::options::Options;
use jam_listener::print::text;

use super::args::HostArgs;
use super::folder::State;
use super::sources;

const ONLY_LINKS: &str = "has no songs (Jam does not follow its links to other folders)";

/// Puts the fallback in place of the named folders, if the party would otherwise be silent.
///
/// It never replaces the music of an earlier run, whose drive may only be away.
pub(super) fn apply(options: &Options, args: &mut HostArgs, earlier: &State) {
    let Some(word) = args.fallback_music.take() else { return };
    let fallback = MusicFolder::split(word.as_os_str());
    if takes_music_from_elsewhere(args) || has_own_music(earlier, &fallback) {
        return;
    }

    let mut reasons = Vec::new();
    for named in &args.folders {
        // `Sources::ask` reports a folder that is wrong in any other way.
        let Ok(folder) = sources::parse_folder(named) else { return };
        let problem = match has_song(&folder.path) {
            Ok(false) if has_link_to_folder(&folder.path) => ONLY_LINKS,
            Ok(false) => "has no songs",
            Err(error) if error.kind() == ErrorKind::NotFound => "does not exist",
            Ok(true) | Err(_) => return,
        };
        reasons.push(format!("{} {problem}", text::path(&folder.path)));
    }
    if reasons.is_empty() {
        reasons.push("no music folder was named".to_owned());
    }

    let reason = reasons.join(" and ");
    options.output().warn(&format!("{reason}, so Jam plays {}", text::path(&fallback.path)));
    args.folders = vec![word];
    args.fallback_reason = Some(reason);
}

fn takes_music_from_elsewhere(args: &HostArgs) -> bool {
    let has_party = args.join.is_some() || args.rejoin || args.recover || args.restore.is_some();
    has_party || args.add || args.subsonic.is_some()
}

/// The fallback is recognized by its name, since its folder may have moved.
fn has_own_music(state: &State, fallback: &MusicFolder) -> bool {
    let mut names = state.music.iter().map(|word| MusicFolder::split(word).source_name());
    state.is_joined || state.subsonic.is_some() || names.any(|name| name != fallback.source_name())
}

/// Stops at the first file that is named like a song. Like a scan, it follows no link to a folder.
fn has_song(folder: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if names::is_litter(&entry.file_name()) {
            continue;
        }

        let path = entry.path();
        let is_found = if entry.file_type()?.is_dir() {
            has_song(&path)?
        } else {
            path.extension().is_some_and(names::is_audio_extension)
        };
        if is_found {
            return Ok(true);
        }
    }
    Ok(false)
}

fn has_link_to_folder(folder: &Path) -> bool {
    let Ok(entries) = fs::read_dir(folder) else { return false };
    entries.flatten().map(|entry| entry.path()).any(|path| path.is_symlink() && path.is_dir())
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_a_visible_audio_file_counts_as_a_song() -> io::Result<()> {
        let music = tempfile::tempdir()?;
        fs::create_dir_all(music.path().join("Owls/Night"))?;
        std::os::unix::fs::symlink(".", music.path().join("loop"))?;
        for name in ["desktop.ini", "Owls/cover.jpg", "Owls/._01.mp3"] {
            fs::write(music.path().join(name), "")?;
        }
        assert!(!has_song(music.path())?);
        assert!(has_link_to_folder(music.path()));
        assert!(!has_link_to_folder(&music.path().join("Owls")));

        fs::write(music.path().join("Owls/Night/01.FLAC"), "")?;
        assert!(has_song(music.path())?);
        Ok(())
    }

    #[test]
    fn a_fallback_that_has_moved_is_not_the_partys_own_music() {
        let fallback = MusicFolder::split("bundled=/new/tunes".as_ref());
        let after = |word: &str| State { music: vec![word.into()], ..State::default() };

        assert!(!has_own_music(&after("bundled=/old/tunes"), &fallback));
        assert!(has_own_music(&after("/ann/tunes"), &fallback));
        assert!(has_own_music(&State { is_joined: true, ..State::default() }, &fallback));
    }
}
