//! The actions that keys can trigger. One table gives their default keys, their names in
//! `config.toml`, and their help.

/// One of the five views.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum View {
    Now,
    Queue,
    People,
    Library,
    Health,
}

impl View {
    /// In the order of their tabs.
    pub const ALL: [Self; 5] = [Self::Now, Self::Queue, Self::People, Self::Library, Self::Health];

    pub fn name(self) -> &'static str {
        ["Now", "Queue", "People", "Library", "Health"][self as usize]
    }

    /// The view that is `tabs` tabs to the right. It wraps around after the last one.
    pub fn ahead(self, tabs: usize) -> Self {
        Self::ALL[(self as usize + tabs) % Self::ALL.len()]
    }
}

/// A move of the cursor in a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Motion {
    Up,
    Down,
    PageUp,
    PageDown,
    First,
    Last,
}

/// A move of songs within the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shift {
    Up,
    Down,
    /// To the position right after the current song.
    Next,
}

/// A playback control, which affects everybody in the room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Control {
    Toggle,
    Skip,
    Back,
    Vote,
    Rewind,
    Forward,
    Shuffle,
    Repeat,
}

/// What a key does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Control(Control),
    Add,
    AddNext,
    Remove,
    RemoveGroup,
    Upvote,
    WithdrawVote,
    Shift(Shift),
    Choose,
    Mark,
    Undo,
    Invite,
    NextChapter,
    PreviousChapter,
    Notes,
    Go(Motion),
    Search,
    Files,
    Parent,
    Download,
    Like,
    Unlike,
    ToPlaylist,
    Radio,
    Similar,
    Mixes,
    Cancel,
    Show(View),
    NextView,
    PreviousView,
    Louder,
    Softer,
    Mute,
    Speakers,
    Lyrics,
    Command,
    Help,
    Redraw,
    Suspend,
    Quit,
}

impl Action {
    /// Whether its effect depends on the rows of the view's list.
    pub fn needs_rows(self) -> bool {
        matches!(
            self,
            Self::Go(_)
                | Self::Mark
                | Self::Choose
                | Self::Add
                | Self::AddNext
                | Self::Radio
                | Self::Similar
                | Self::Upvote
                | Self::RemoveGroup
                | Self::Download
                | Self::Remove
                | Self::Shift(_)
                | Self::Notes
                | Self::Like
                | Self::Unlike
                | Self::ToPlaylist
        )
    }
}

pub(super) struct Binding {
    pub action: Action,
    /// The action's name in `config.toml`.
    pub name: &'static str,
    pub default_keys: &'static [&'static str],
    /// The action's description in the help.
    pub help: &'static str,
}

/// A section of the help.
pub(super) struct Group {
    pub heading: &'static str,
    pub bindings: &'static [Binding],
}

/// All actions, under the headings of the help.
pub(super) const GROUPS: [Group; 4] = [
    Group { heading: "The music, for everybody", bindings: MUSIC },
    Group { heading: "The queue, for everybody", bindings: QUEUE },
    Group { heading: "Lists", bindings: LISTS },
    Group { heading: "For you", bindings: OWN },
];

const MUSIC: &[Binding] = &[
    bind(Action::Control(Control::Toggle), "toggle", &["space", "p"], "pause or play"),
    bind(Action::Control(Control::Skip), "skip", &["n", ">"], "next song"),
    bind(Action::Control(Control::Back), "back", &["b", "<"], "previous song"),
    bind(Action::Control(Control::Vote), "vote", &["v"], "vote to skip"),
    bind(Action::WithdrawVote, "withdraw-vote", &["V"], "withdraw that vote"),
    bind(Action::Control(Control::Rewind), "rewind", &["left"], "10 s back"),
    bind(Action::Control(Control::Forward), "forward", &["right"], "10 s ahead"),
    bind(Action::PreviousChapter, "previous-chapter", &["["], "previous chapter"),
    bind(Action::NextChapter, "next-chapter", &["]"], "next chapter"),
    bind(Action::Control(Control::Repeat), "repeat", &["r"], "repeat all, one, off"),
];

const QUEUE: &[Binding] = &[
    bind(Action::Add, "add", &["a"], "add"),
    bind(Action::AddNext, "add-next", &["A"], "add as the next song"),
    bind(Action::Remove, "remove", &["d", "delete"], "remove"),
    bind(Action::RemoveGroup, "remove-group", &["X"], "take back its album"),
    bind(Action::Upvote, "upvote", &["U"], "upvote, or withdraw it"),
    bind(Action::Shift(Shift::Up), "move-up", &["K"], "move up"),
    bind(Action::Shift(Shift::Down), "move-down", &["J"], "move down"),
    bind(Action::Shift(Shift::Next), "move-next", &["t"], "move to the top"),
    bind(Action::Choose, "choose", &["enter"], "play now, add, or open"),
    bind(Action::Control(Control::Shuffle), "shuffle", &["S"], "shuffle on or off"),
    bind(Action::Radio, "radio", &["R"], "start a radio"),
    bind(Action::Undo, "undo", &["u"], "undo your last edit"),
    bind(Action::Invite, "invite", &["i"], "invite guests"),
];

const LISTS: &[Binding] = &[
    bind(Action::Go(Motion::Up), "up", &["up", "k"], "up"),
    bind(Action::Go(Motion::Down), "down", &["down", "j"], "down"),
    bind(Action::Go(Motion::PageUp), "page-up", &["pageup", "ctrl-u"], "a page up"),
    bind(Action::Go(Motion::PageDown), "page-down", &["pagedown", "ctrl-d"], "a page down"),
    bind(Action::Go(Motion::First), "first", &["g", "home"], "to the start"),
    bind(Action::Go(Motion::Last), "last", &["G", "end"], "to the end"),
    bind(Action::Mark, "mark", &["x"], "mark, to edit several"),
    bind(Action::Search, "search", &["/"], "search"),
    bind(Action::Cancel, "cancel", &["esc"], "clear marks and search"),
    bind(Action::Files, "files", &["f"], "files, or the cluster"),
    bind(Action::Parent, "parent", &["backspace"], "parent folder"),
    bind(Action::Download, "download", &["D"], "download"),
    bind(Action::Similar, "similar", &["~"], "similar music"),
    bind(Action::Mixes, "mixes", &["M"], "your mixes"),
    bind(Action::Notes, "notes", &["N"], "show notes"),
    bind(Action::Like, "like", &["l"], "like or follow"),
    bind(Action::Unlike, "unlike", &["L"], "unlike or unfollow"),
    bind(Action::ToPlaylist, "to-playlist", &["P"], "add to a playlist"),
];

const OWN: &[Binding] = &[
    bind(Action::Show(View::Now), "now", &["1"], "Now"),
    bind(Action::Show(View::Queue), "queue", &["2"], "Queue"),
    bind(Action::Show(View::People), "people", &["3"], "People"),
    bind(Action::Show(View::Library), "library", &["4"], "Library"),
    bind(Action::Show(View::Health), "health", &["5"], "Health"),
    bind(Action::NextView, "next-view", &["tab"], "next view"),
    bind(Action::PreviousView, "previous-view", &["backtab"], "previous view"),
    bind(Action::Louder, "louder", &["+", "="], "louder"),
    bind(Action::Softer, "softer", &["-", "_"], "softer"),
    bind(Action::Mute, "mute", &["m"], "mute"),
    bind(Action::Speakers, "speakers", &["o"], "choose the speaker"),
    bind(Action::Lyrics, "lyrics", &["y"], "enlarge the lyrics"),
    bind(Action::Command, "command", &[":"], "run a jam command"),
    bind(Action::Help, "help", &["?"], "these keys"),
    bind(Action::Redraw, "redraw", &["ctrl-l"], "redraw the screen"),
    bind(Action::Suspend, "suspend", &["ctrl-z"], "suspend"),
    bind(Action::Quit, "quit", &["q"], "quit"),
];

/// All bindings, in the order of the help.
pub(super) fn bindings() -> impl Iterator<Item = &'static Binding> {
    GROUPS.into_iter().flat_map(|group| group.bindings)
}

const fn bind(
    action: Action,
    name: &'static str,
    default_keys: &'static [&'static str],
    help: &'static str,
) -> Binding {
    Binding { action, name, default_keys, help }
}
