//! Carries `--listen`, `--public-url` and `--allow-fetch` into another data folder of this machine,
//! and names the music that stays behind.
//!
//! As for the second folder, only the host's account shows that the party is the same. It is known
//! after the login, so the node has to start again with the flags. They are not applied on a guess,
//! because `--allow-fetch` opens this machine's network to the party's accounts.

use std::fs;
use std::path::PathBuf;

use jam_commands::common::hosted::folders::MusicFolder;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;

use super::folder::{Folder, STATE, State, read_state};
use super::listen::{Listen, Reach};
use super::{banner, defaults};

/// Takes over what this data folder has not chosen itself, and returns whether the node has to
/// start again for that. Call this once the host has logged in.
pub(super) async fn inherit(options: &Options, folder: &Folder) -> Result<bool, Failure> {
    let others = defaults::neighbors(options, folder);
    let Some(earlier) = last_used(folder, &others) else { return Ok(false) };

    let mut state = folder.state();
    let mut flags = take_flags(&mut state, &earlier);
    flags.extend(take_listen(&mut state, &earlier));
    let music = music_left_behind(&state, &earlier);
    if flags.is_empty() && music.is_empty() {
        return Ok(false);
    }
    state.has_mentioned_earlier_music |= !music.is_empty();
    folder.update(|saved| *saved = state)?;

    if !flags.is_empty() {
        let text = format!(
            "This party keeps {}, which it had on this machine before. The value `none` clears a flag, and `default` the address.",
            flags.join(" and ")
        );
        banner::notice(options, "settings_kept", &text).await;
    }
    if !music.is_empty() {
        let text = format!(
            "This machine no longer shares {} with this party. `{} --add DIR` shares a folder again, and a start with \
             `--subsonic URL` a server.",
            music.join(", "),
            options.host_command(&folder.path)
        );
        banner::notice(options, "music_not_shared", &text).await;
    }
    Ok(!flags.is_empty())
}

/// The state of the other data folder in which the host's party ran last.
fn last_used(folder: &Folder, others: &[PathBuf]) -> Option<State> {
    let host = folder.state().person;
    let mut found = Vec::new();
    for other in others.iter().filter(|other| **other != folder.path) {
        // A damaged state is reported when its own folder is opened.
        let Ok(Some(state)) = read_state(other) else { continue };
        if state.person == host {
            let used = fs::metadata(other.join(STATE)).and_then(|file| file.modified()).ok();
            found.push((used, state));
        }
    }
    found.into_iter().max_by_key(|(used, _)| *used).map(|(_, state)| state)
}

/// Returns the flags that `state` has gained, as they would be typed.
fn take_flags(state: &mut State, earlier: &State) -> Vec<String> {
    let mut taken = Vec::new();
    let (Some(own), Some(before)) = (&mut state.last_run, &earlier.last_run) else { return taken };

    if !state.has_chosen_public_url && own.public_url.is_empty() && !before.public_url.is_empty() {
        own.public_url.clone_from(&before.public_url);
        taken.push(format!("`--public-url {}`", text::clean(&own.public_url.join(","))));
    }
    if !state.has_chosen_allow_fetch && own.allow_fetch.is_empty() && !before.allow_fetch.is_empty()
    {
        own.allow_fetch.clone_from(&before.allow_fetch);
        taken.push(format!("`--allow-fetch {}`", text::clean(&own.allow_fetch.join(","))));
    }
    taken
}

/// Returns the flag, if `state` has gained it. Loopback does not follow, since it would cut this
/// machine off from the one that it has joined. The port stays, since both folders may be running.
fn take_listen(state: &mut State, earlier: &State) -> Option<String> {
    if state.chosen_listen().is_some() {
        return None;
    }
    let before = earlier.chosen_listen()?;
    if before.reach() != Reach::OneNetwork || !before.is_available() {
        return None;
    }

    let mut address = before.address();
    address.set_port(state.last_run.as_ref()?.listen.port());
    state.listen = Some(Listen::Exactly(address));
    Some(format!("`--listen {address}`"))
}

/// The earlier sources that the user has to be told of. They do not follow by themselves, since
/// somebody else may run the party now, and its state may be from before their restrictions.
fn music_left_behind(state: &State, earlier: &State) -> Vec<String> {
    if state.has_mentioned_earlier_music {
        return Vec::new();
    }

    let own: Vec<_> = state.music.iter().map(|word| MusicFolder::split(word).path).collect();
    let folders = earlier.music.iter().map(|word| MusicFolder::split(word).path);
    let missing = folders.filter(|path| !own.iter().any(|shared| path.starts_with(shared)));
    let mut names: Vec<_> = missing.map(|path| text::path(&path)).collect();
    if earlier.subsonic.is_some() && state.subsonic.is_none() {
        names.push("its Subsonic server".to_owned());
    }
    names
}

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use serde_json::{Value, json};

    use super::*;

    fn state_json(person: &str, public_url: &[&str], allow_fetch: &[&str]) -> Value {
        let listen = "0.0.0.0:7700";
        let run = json!({"listen": listen, "public_url": public_url, "allow_fetch": allow_fetch});
        json!({"person": person, "last_run": run})
    }

    fn state(public_url: &[&str], allow_fetch: &[&str]) -> State {
        serde_json::from_value(state_json("01", public_url, allow_fetch)).expect("a state")
    }

    #[test]
    fn flags_are_taken_once_and_only_where_the_user_has_not_chosen() {
        let earlier = state(&["http://nas.lan"], &["radio.lan"]);

        let mut fresh = state(&[], &[]);
        let both = ["`--public-url http://nas.lan`", "`--allow-fetch radio.lan`"];
        assert_eq!(take_flags(&mut fresh, &earlier), both);
        assert!(take_flags(&mut fresh, &earlier).is_empty());

        let mut chosen = State { has_chosen_allow_fetch: true, ..state(&["http://new.lan"], &[]) };
        assert!(take_flags(&mut chosen, &earlier).is_empty());
    }

    #[test]
    fn only_a_data_folder_with_the_same_host_counts() {
        let home = tempfile::tempdir().expect("a folder");
        let data_folder = |name: &str, person: &str| {
            let path = home.path().join(name);
            fs::create_dir(&path).expect("a folder");
            fs::write(path.join(STATE), state_json(person, &[], &[name]).to_string())
                .expect("a state");
            path
        };
        let folder = Folder::open(&data_folder("now", "01")).expect("a data folder");

        let mut others = vec![folder.path.clone(), data_folder("unrelated", "02")];
        assert!(last_used(&folder, &others).is_none());

        others.push(data_folder("before", "01"));
        let run = last_used(&folder, &others).and_then(|state| state.last_run).expect("a run");
        assert_eq!(run.allow_fetch, ["before"]);
    }

    #[test]
    fn music_that_was_not_named_again_is_mentioned_once() {
        let with_music = |folders: &[&str]| State {
            music: folders.iter().map(OsString::from).collect(),
            ..State::default()
        };
        let earlier = with_music(&["/ann/Music", "live=/usb/Tapes"]);

        let mut own = with_music(&["/ann"]);
        assert_eq!(music_left_behind(&own, &earlier), ["/usb/Tapes"]);

        own.has_mentioned_earlier_music = true;
        assert!(music_left_behind(&own, &earlier).is_empty());
    }
}
