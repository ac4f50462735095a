//! The colours of the screen. The built-in themes use the terminal's own 16, so they fit a light
//! background and a dark one.

use std::collections::BTreeMap;

use ratatui::style::{Color, Style};

/// How many colours a terminal shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Depth {
    None,
    Sixteen,
    Indexed,
    True,
}

impl Depth {
    /// Detects the depth from `NO_COLOR`, `COLORTERM` and `TERM`. `variable` returns an empty
    /// string for one that is not set.
    pub fn of(variable: impl Fn(&str) -> String) -> Self {
        if !variable("NO_COLOR").is_empty() {
            Self::None
        } else if ["truecolor", "24bit"].contains(&&*variable("COLORTERM")) {
            Self::True
        } else if variable("TERM").contains("256color") {
            Self::Indexed
        } else {
            Self::Sixteen
        }
    }
}

/// The styles, named by their purpose. No information is conveyed by colour alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Theme {
    pub depth: Depth,
    /// For the current song and for headings.
    pub accent: Style,
    /// For less important text.
    pub muted: Style,
    pub good: Style,
    /// For edits that are pending or have an unknown outcome.
    pub warning: Style,
    pub bad: Style,
}

impl Theme {
    /// Looks the name up among the `custom` themes, which override colours of `calm`, and then
    /// among the built-in ones.
    ///
    /// # Errors
    /// A sentence about a theme, a part or a colour that does not exist.
    pub fn named(
        name: &str,
        custom: &BTreeMap<String, BTreeMap<String, String>>,
        depth: Depth,
    ) -> Result<Self, String> {
        let theme = match (custom.get(name), name) {
            (Some(colours), _) => Self::coloured(Color::Cyan, depth).with(colours)?,
            (None, "calm") => Self::coloured(Color::Cyan, depth),
            (None, "ember") => Self::coloured(Color::LightRed, depth),
            (None, "mono") => Self::mono(),
            (None, _) => {
                return Err(format!(
                    "there is no theme '{name}'; use calm, ember or mono, or add [themes.{name}]"
                ));
            }
        };
        Ok(if depth == Depth::None { Self::mono() } else { theme })
    }

    fn coloured(accent: Color, depth: Depth) -> Self {
        let plain = Style::new();
        Self {
            depth,
            accent: plain.fg(accent),
            muted: plain.dim(),
            good: plain.green(),
            warning: plain.yellow(),
            bad: plain.red(),
        }
    }

    fn mono() -> Self {
        let plain = Style::new();
        Self {
            depth: Depth::None,
            accent: plain,
            muted: plain.dim(),
            good: plain,
            warning: plain.italic(),
            bad: plain.bold(),
        }
    }

    /// Overrides the theme's colours with the configured ones. An unknown part or colour is an
    /// error.
    fn with(mut self, colours: &BTreeMap<String, String>) -> Result<Self, String> {
        for (part, colour) in colours {
            let style = match &**part {
                "accent" => &mut self.accent,
                "muted" => &mut self.muted,
                "good" => &mut self.good,
                "warning" => &mut self.warning,
                "bad" => &mut self.bad,
                _ => {
                    return Err(format!(
                        "a theme has no '{part}'; use accent, muted, good, warning or bad"
                    ));
                }
            };

            let Ok(parsed) = colour.parse::<Color>() else {
                return Err(format!(
                    "'{colour}' is not a colour; use a name such as light-blue, 0 to 255, or #rrggbb"
                ));
            };
            *style = Style::new().fg(parsed);
        }
        Ok(self)
    }
}

#[cfg(test)]
mod tests {
    use jam_listener::options::ScreenTables;

    use super::*;

    fn theme(name: &str, colours: &str, depth: Depth) -> Result<Theme, String> {
        let tables: ScreenTables =
            toml::from_str(&format!("[themes.own]\n{colours}")).expect("TOML");
        Theme::named(name, &tables.themes, depth)
    }

    #[test]
    fn a_custom_theme_changes_the_colours_that_it_names() {
        let own =
            theme("own", "accent = '#ff8800'\nbad = 'light-blue'", Depth::True).expect("valid");
        let colours = [own.accent.fg, own.bad.fg, own.good.fg];
        assert_eq!(colours, [Color::Rgb(255, 136, 0), Color::LightBlue, Color::Green].map(Some));
        assert_eq!(theme("own", "accent = 'red'", Depth::None), Ok(Theme::mono()));
    }

    #[test]
    fn an_invalid_theme_is_explained() {
        let why = |name, colours| theme(name, colours, Depth::None).err().unwrap_or_default();
        assert!(why("loud", "").starts_with("there is no theme 'loud'"));
        assert!(why("own", "akzent = 'red'").starts_with("a theme has no 'akzent'"));
        assert!(why("own", "accent = 'rot'").starts_with("'rot' is not a colour"));
    }
}
