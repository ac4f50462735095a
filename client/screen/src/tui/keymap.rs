//! Which key does what: the defaults, and the `[keys]` of `config.toml` over them.

use std::collections::BTreeMap;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use jam_listener::options::Keys;

use super::action::{Action, bindings};

/// Ends `jam` whatever is bound, also while text is typed.
pub(super) const INTERRUPT: &str = "ctrl-c";

/// Keys that are no character, besides `f1` to `f12`.
const NAMED: &str = "space enter esc tab backtab backspace delete insert left right up down home end pageup pagedown";

/// Keys by their names, and what each does.
pub(super) struct Keymap(Vec<(String, Action)>);

impl Keymap {
    /// An action in `own` has those keys only, and other actions lose them.
    ///
    /// # Errors
    /// A sentence about an action or a key that does not exist, or a key with two actions.
    pub fn new(own: &BTreeMap<String, Keys>) -> Result<Self, String> {
        let mut keymap = Self(Vec::new());
        for (name, keys) in own {
            let Some((action, ..)) = bindings().find(|binding| binding.1 == name) else {
                let names: Vec<&str> = bindings().map(|binding| binding.1).collect();
                return Err(format!("there is no action '{name}'; use {}", names.join(", ")));
            };
            let keys = match keys {
                Keys::One(key) => std::slice::from_ref(key),
                Keys::Many(keys) => keys,
            };
            for key in keys {
                check_name(key)?;
                if keymap.action(key).is_some() || key == INTERRUPT {
                    return Err(format!("'{key}' is taken; give '{name}' another key"));
                }
                keymap.0.push((key.clone(), *action));
            }
        }
        for (action, _, keys, _) in bindings().filter(|binding| !own.contains_key(binding.1)) {
            for key in *keys {
                if keymap.action(key).is_none() {
                    keymap.0.push(((*key).to_owned(), *action));
                }
            }
        }
        Ok(keymap)
    }

    /// What the key of this name does.
    pub fn action(&self, key: &str) -> Option<Action> {
        self.0.iter().find(|(name, _)| name == key).map(|(_, action)| *action)
    }

    /// The keys of an action, as people are shown them.
    pub fn keys(&self, action: Action) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(_, bound)| *bound == action).map(|(key, _)| match &**key {
            "left" => "←",
            "right" => "→",
            "up" => "↑",
            "down" => "↓",
            key => key,
        })
    }

    /// The first of them, followed by `what` it does. `None`: the action has no key.
    pub fn hint(&self, action: Action, what: &str) -> Option<String> {
        Some(format!("{} {what}", self.keys(action).next()?))
    }
}

/// What `config.toml` calls a key: `n`, `J`, `space`, `ctrl-n`, `alt-left`.
pub(super) fn name(key: &KeyEvent) -> String {
    let held = |modifier, prefix| if key.modifiers.contains(modifier) { prefix } else { "" };
    let base = match key.code {
        KeyCode::Char(' ') => "space".to_owned(),
        KeyCode::Char(letter) => letter.to_string(),
        KeyCode::F(number) => format!("f{number}"),
        code => format!("{code:?}").to_lowercase(),
    };
    format!("{}{}{base}", held(KeyModifiers::CONTROL, "ctrl-"), held(KeyModifiers::ALT, "alt-"))
}

fn check_name(key: &str) -> Result<(), String> {
    let base = key.strip_prefix("ctrl-").unwrap_or(key);
    let base = base.strip_prefix("alt-").unwrap_or(base);
    let is_function = (1..=12).any(|number| base == format!("f{number}"));
    if is_function || base.trim().chars().count() == 1 || NAMED.split(' ').any(|it| it == base) {
        return Ok(());
    }
    Err(format!(
        "there is no key '{key}'; use a character, f1 to f12, or one of: {NAMED}; ctrl- or alt- may come before it"
    ))
}

#[cfg(test)]
mod tests {
    use expect_test::expect_file;
    use jam_listener::options::ScreenTables;

    use super::super::action::{Control, GROUPS};
    use super::*;
    use crate::keys::HELP;

    fn keymap(keys: &str) -> Result<Keymap, String> {
        Keymap::new(&toml::from_str::<ScreenTables>(&format!("[keys]\n{keys}")).expect("TOML").keys)
    }

    #[test]
    fn every_default_is_a_key_and_has_one_action() {
        let keymap = keymap("").expect("the defaults");
        for (action, _, keys, _) in bindings() {
            for key in *keys {
                assert_eq!((check_name(key), keymap.action(key)), (Ok(()), Some(*action)));
            }
        }
    }

    #[test]
    fn every_action_is_in_the_manual() {
        let manual = include_str!("../../../../docs/reference/commands.md");
        bindings()
            .for_each(|(_, name, ..)| assert!(manual.contains(&format!("`{name}`")), "{name}"));
    }

    /// The rows of the web app's list of shortcuts. Each is one line, such as
    /// `N: ['Next song', …],`.
    fn web_shortcuts() -> String {
        let script = include_str!("../../../web/views/player/shortcuts.js");
        let (_, rest) = script.split_once("const SHORTCUTS = {\n").expect("the list");
        let (list, _) = rest.split_once("\n};").expect("its end");
        let mut rows = String::new();
        for line in list.lines() {
            let (key, rest) = line.split_once(": ['").expect("a key");
            let (label, _) = rest.split_once("', ").expect("a label");
            rows += &format!("| `{}` | {label} |\n", key.trim().trim_matches('\''));
        }
        rows
    }

    /// `UPDATE_EXPECT=1` rewrites the end of the page. A test in `jam-cli` writes the commands
    /// before it.
    #[test]
    fn the_reference_has_every_key() {
        const HEADING: &str = "### Keys of the full screen\n";
        let reference = include_str!("../../../../docs/reference/commands.md");
        let (before, _) = reference.split_once(HEADING).expect("the heading");
        let mut page = format!("{before}{HEADING}");
        for (group, bindings) in GROUPS {
            page += &format!("\n| {group} | Default keys | Name in `config.toml` |\n");
            page += "| --- | --- | --- |\n";
            for (_, name, keys, about) in bindings {
                page += &format!("| {about} | `{}` | `{name}` |\n", keys.join("`, `"));
            }
        }
        page += "\n### Keys of `jam host` and `--plain`\n\n";
        page += &format!("```text\n{}\n```\n", HELP.join("\n"));
        page += "\n### Keys of the web app\n\n| Key | Action |\n| --- | --- |\n";
        page += &web_shortcuts();
        expect_file!["../../../../docs/reference/commands.md"].assert_eq(&page);
    }

    #[test]
    fn own_keys_take_the_place_of_the_defaults() {
        let keymap = keymap("skip = ['d', 'ctrl-n']\nquit = []").expect("valid");
        let pressed = name(&KeyEvent::new(KeyCode::Char('n'), KeyModifiers::CONTROL));
        let skip = Some(Action::Control(Control::Skip));
        assert_eq!(
            [&pressed, "d", "n", "q"].map(|key| keymap.action(key)),
            [skip, skip, None, None]
        );
        assert_eq!(keymap.hint(Action::Remove, "removes").as_deref(), Some("delete removes"));
    }

    #[test]
    fn mistakes_are_named() {
        let why = |keys| keymap(keys).err().unwrap_or_default();
        assert!(why("skop = 'n'").starts_with("there is no action 'skop'; use toggle, skip"));
        assert!(why("skip = 'strg-n'").starts_with("there is no key 'strg-n'"));
        assert_eq!(why("back = 'z'\nskip = 'z'"), "'z' is taken; give 'skip' another key");
    }
}
