//! All that a key can do: one table for the default keys, the names in `config.toml`, and the help.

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

    /// The one so many tabs to the right. After the last one comes the first.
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

/// Where songs go in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Shift {
    Up,
    Down,
    /// Right behind the current song.
    Next,
}

/// A change of what sounds, for everybody.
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
        matches!(self, Self::Go(_) | Self::Mark | Self::Choose | Self::Add | Self::AddNext)
            || matches!(self, Self::Radio | Self::Similar | Self::Upvote | Self::RemoveGroup)
            || matches!(
                self,
                Self::Download
                    | Self::Remove
                    | Self::Shift(_)
                    | Self::Notes
                    | Self::Like
                    | Self::Unlike
                    | Self::ToPlaylist
            )
    }
}

/// An action, its name in `config.toml`, its default keys, and what the help says of it.
pub(super) type Binding = (Action, &'static str, &'static [&'static str], &'static str);

/// All actions, under the headings of the help.
pub(super) const GROUPS: [(&str, &[Binding]); 4] = [
    ("The music, for everybody", MUSIC),
    ("The queue, for everybody", QUEUE),
    ("Lists", LISTS),
    ("For you", OWN),
];

const MUSIC: &[Binding] = &[
    (Action::Control(Control::Toggle), "toggle", &["space", "p"], "pause or play"),
    (Action::Control(Control::Skip), "skip", &["n", ">"], "next song"),
    (Action::Control(Control::Back), "back", &["b", "<"], "previous song"),
    (Action::Control(Control::Vote), "vote", &["v"], "vote to skip"),
    (Action::WithdrawVote, "withdraw-vote", &["V"], "withdraw that vote"),
    (Action::Control(Control::Rewind), "rewind", &["left"], "10 s back"),
    (Action::Control(Control::Forward), "forward", &["right"], "10 s ahead"),
    (Action::PreviousChapter, "previous-chapter", &["["], "previous chapter"),
    (Action::NextChapter, "next-chapter", &["]"], "next chapter"),
    (Action::Control(Control::Repeat), "repeat", &["r"], "repeat all, one, off"),
];

const QUEUE: &[Binding] = &[
    (Action::Add, "add", &["a"], "add"),
    (Action::AddNext, "add-next", &["A"], "add as the next song"),
    (Action::Remove, "remove", &["d", "delete"], "remove"),
    (Action::RemoveGroup, "remove-group", &["X"], "take back its album"),
    (Action::Upvote, "upvote", &["U"], "upvote, or withdraw it"),
    (Action::Shift(Shift::Up), "move-up", &["K"], "move up"),
    (Action::Shift(Shift::Down), "move-down", &["J"], "move down"),
    (Action::Shift(Shift::Next), "move-next", &["t"], "move to the top"),
    (Action::Choose, "choose", &["enter"], "play now, add, or open"),
    (Action::Control(Control::Shuffle), "shuffle", &["S"], "shuffle on or off"),
    (Action::Radio, "radio", &["R"], "start a radio"),
    (Action::Undo, "undo", &["u"], "undo your last edit"),
    (Action::Invite, "invite", &["i"], "invite guests"),
];

const LISTS: &[Binding] = &[
    (Action::Go(Motion::Up), "up", &["up", "k"], "up"),
    (Action::Go(Motion::Down), "down", &["down", "j"], "down"),
    (Action::Go(Motion::PageUp), "page-up", &["pageup", "ctrl-u"], "a page up"),
    (Action::Go(Motion::PageDown), "page-down", &["pagedown", "ctrl-d"], "a page down"),
    (Action::Go(Motion::First), "first", &["g", "home"], "to the start"),
    (Action::Go(Motion::Last), "last", &["G", "end"], "to the end"),
    (Action::Mark, "mark", &["x"], "mark, to edit several"),
    (Action::Search, "search", &["/"], "search"),
    (Action::Cancel, "cancel", &["esc"], "clear marks and search"),
    (Action::Files, "files", &["f"], "files, or the cluster"),
    (Action::Parent, "parent", &["backspace"], "parent folder"),
    (Action::Download, "download", &["D"], "download"),
    (Action::Similar, "similar", &["~"], "similar music"),
    (Action::Mixes, "mixes", &["M"], "your mixes"),
    (Action::Notes, "notes", &["N"], "show notes"),
    (Action::Like, "like", &["l"], "like or follow"),
    (Action::Unlike, "unlike", &["L"], "unlike or unfollow"),
    (Action::ToPlaylist, "to-playlist", &["P"], "add to a playlist"),
];

const OWN: &[Binding] = &[
    (Action::Show(View::Now), "now", &["1"], "Now"),
    (Action::Show(View::Queue), "queue", &["2"], "Queue"),
    (Action::Show(View::People), "people", &["3"], "People"),
    (Action::Show(View::Library), "library", &["4"], "Library"),
    (Action::Show(View::Health), "health", &["5"], "Health"),
    (Action::NextView, "next-view", &["tab"], "next view"),
    (Action::PreviousView, "previous-view", &["backtab"], "previous view"),
    (Action::Louder, "louder", &["+", "="], "louder"),
    (Action::Softer, "softer", &["-", "_"], "softer"),
    (Action::Mute, "mute", &["m"], "mute"),
    (Action::Speakers, "speakers", &["o"], "choose the speaker"),
    (Action::Lyrics, "lyrics", &["y"], "enlarge the lyrics"),
    (Action::Command, "command", &[":"], "run a jam command"),
    (Action::Help, "help", &["?"], "these keys"),
    (Action::Redraw, "redraw", &["ctrl-l"], "redraw the screen"),
    (Action::Suspend, "suspend", &["ctrl-z"], "suspend"),
    (Action::Quit, "quit", &["q"], "quit"),
];

/// All of them, in the order of the help.
pub(super) fn bindings() -> impl Iterator<Item = &'static Binding> {
    GROUPS.into_iter().flat_map(|(_, bindings)| bindings)
}
