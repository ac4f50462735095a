//! Maps keys to actions. The `[keys]` table of `config.toml` overrides the defaults.

use std::collections::BTreeMap;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use jam_listener::options::Keys;

use super::action::{Action, bindings};

/// This key always quits, regardless of the bindings, and also while text is being typed.
pub(super) const INTERRUPT: &str = "ctrl-c";

/// The names of the keys that are not characters, other than `f1` to `f12`.
const NAMED: &str = "space enter esc tab backtab backspace delete insert left right up down home end pageup pagedown";

pub(super) struct Keymap {
    bound: Vec<BoundKey>,
}

struct BoundKey {
    /// The key's name, as [`name`] returns it.
    key: String,
    action: Action,
}

impl Keymap {
    /// An action that is in `overrides` gets only the keys given there, and other actions lose
    /// those keys.
    ///
    /// # Errors
    /// A sentence about an action or a key that does not exist, or a key with two actions.
    pub fn new(overrides: &BTreeMap<String, Keys>) -> Result<Self, String> {
        let mut keymap = Self { bound: Vec::new() };
        for (name, keys) in overrides {
            let Some(binding) = bindings().find(|binding| binding.name == name) else {
                let names: Vec<&str> = bindings().map(|binding| binding.name).collect();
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
                keymap.bound.push(BoundKey { key: key.clone(), action: binding.action });
            }
        }

        for binding in bindings().filter(|binding| !overrides.contains_key(binding.name)) {
            for &key in binding.default_keys {
                if keymap.action(key).is_none() {
                    keymap.bound.push(BoundKey { key: key.to_owned(), action: binding.action });
                }
            }
        }
        Ok(keymap)
    }

    /// The action of the key with this name.
    pub fn action(&self, key: &str) -> Option<Action> {
        self.bound.iter().find(|bound| bound.key == key).map(|bound| bound.action)
    }

    /// The keys of an action, as they are shown on the screen.
    pub fn keys(&self, action: Action) -> impl Iterator<Item = &str> {
        let keys = self.bound.iter().filter(move |bound| bound.action == action);
        keys.map(|bound| match bound.key.as_str() {
            "left" => "←",
            "right" => "→",
            "up" => "↑",
            "down" => "↓",
            key => key,
        })
    }

    /// The action's first key followed by `label`, or `None` if the action has no key.
    pub fn hint(&self, action: Action, label: &str) -> Option<String> {
        let key = self.keys(action).next()?;
        Some(format!("{key} {label}"))
    }
}

/// A key's name in `config.toml`, such as `n`, `J`, `space`, `ctrl-n` or `alt-left`.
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
    let is_character = base.trim().chars().count() == 1;
    let is_named = NAMED.split(' ').any(|name| name == base);
    if is_function || is_character || is_named {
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

    use super::super::action::{Binding, Control, GROUPS, Group};
    use super::*;
    use crate::keys::HELP;

    fn keymap(keys: &str) -> Result<Keymap, String> {
        Keymap::new(&toml::from_str::<ScreenTables>(&format!("[keys]\n{keys}")).expect("TOML").keys)
    }

    #[test]
    fn every_default_is_a_key_and_has_one_action() {
        let keymap = keymap("").expect("the defaults");
        for binding in bindings() {
            for key in binding.default_keys {
                assert_eq!((check_name(key), keymap.action(key)), (Ok(()), Some(binding.action)));
            }
        }
    }

    #[test]
    fn every_action_is_in_the_manual() {
        let manual = include_str!("../../../../docs/reference/commands.md");
        for Binding { name, .. } in bindings() {
            assert!(manual.contains(&format!("`{name}`")), "{name}");
        }
    }

    /// The rows of the web app's list of shortcuts. Each is one line, such as
    /// `N: { label: t('Next song'), … },`.
    fn web_shortcuts() -> String {
        let script = include_str!("../../../web/views/player/shortcuts.js");
        let (_, rest) = script.split_once("const SHORTCUTS = {\n").expect("the list");
        let (list, _) = rest.split_once("\n};").expect("its end");

        let mut rows = String::new();
        for line in list.lines() {
            let (key, rest) = line.split_once(": { label: t('").expect("a key");
            let (label, _) = rest.split_once("'), ").expect("a label");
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
        for Group { heading, bindings } in GROUPS {
            page += &format!("\n| {heading} | Default keys | Name in `config.toml` |\n");
            page += "| --- | --- | --- |\n";
            for Binding { name, default_keys, help, .. } in bindings {
                page += &format!("| {help} | `{}` | `{name}` |\n", default_keys.join("`, `"));
            }
        }

        page += "\n### Keys of `jam host` and `--plain`\n\n";
        page += &format!("```text\n{}\n```\n", HELP.join("\n"));
        page += "\n### Keys of the web app\n\n| Key | Action |\n| --- | --- |\n";
        page += &web_shortcuts();

        expect_file!["../../../../docs/reference/commands.md"].assert_eq(&page);
    }

    #[test]
    fn configured_keys_override_the_defaults() {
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
    fn an_invalid_binding_is_explained() {
        let why = |keys| keymap(keys).err().unwrap_or_default();
        assert!(why("skop = 'n'").starts_with("there is no action 'skop'; use toggle, skip"));
        assert!(why("skip = 'strg-n'").starts_with("there is no key 'strg-n'"));
        assert_eq!(why("back = 'z'\nskip = 'z'"), "'z' is taken; give 'skip' another key");
    }
}
