//! `jam` in a real terminal, provided by util-linux's `script`.

use std::io::{Read, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use crate::fake::FakeNode;
use crate::user::User;

/// A terminal in which a shell runs some commands.
struct Terminal {
    shell: Child,
    keys: ChildStdin,
    shown: ChildStdout,
    /// The output since the last read.
    rest: String,
}

impl Terminal {
    /// `$jam` in the commands is the program, with its user and servers.
    fn open(user: &User, commands: &str, variables: &[(&str, &str)]) -> Self {
        let jam = env!("CARGO_BIN_EXE_jam");
        let begin = format!("set -m\njam='{jam} --user ann --servers {}'\n", user.servers);
        let file = user.file("commands.sh", format!("{begin}{commands}\n").as_bytes());
        let mut shell = Command::new("script");
        shell.args(["--quiet", "--flush", "--return", "--command", &format!("bash {file}")]);
        shell.arg("/dev/null").env_clear().env("PATH", "/usr/bin:/bin").env("SHELL", "/bin/bash");
        shell.env("TERM", "xterm").env("JAM_STATE_DIR", user.path().join("state"));
        shell.env("JAM_CACHE_DIR", user.path().join("cache")).envs(variables.iter().copied());
        let shell = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut shell = shell.spawn().expect("util-linux is there");
        let keys = shell.stdin.take().expect("piped");
        let shown = shell.stdout.take().expect("piped");
        Self { shell, keys, shown, rest: String::new() }
    }

    fn press(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).and_then(|()| self.keys.flush()).expect("it reads");
    }

    /// Reads until this text is shown, and returns the output before it. The commands exit by
    /// themselves, so this can't hang.
    fn until(&mut self, wanted: &str) -> String {
        let mut bytes = Vec::new();
        loop {
            if let Some((before, after)) = self.rest.split_once(wanted) {
                let (before, after) = (before.to_owned(), after.to_owned());
                self.rest = after;
                return before;
            }
            let mut some = [0; 4096];
            let count = self.shown.read(&mut some).expect("it is open");
            assert!(count > 0, "{wanted:?} never came, but {:?}", self.rest);
            bytes.extend(&some[..count]);
            // A character may come in two parts.
            let whole = match std::str::from_utf8(&bytes) {
                Ok(text) => text.len(),
                Err(error) => error.valid_up_to(),
            };
            let text: Vec<u8> = bytes.drain(..whole).collect();
            self.rest += std::str::from_utf8(&text).expect("looked at just now");
        }
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        let _ = self.shell.kill();
        let _ = self.shell.wait();
    }
}

const EVENING: &str = "stty cols 80 rows 24
tty
$jam join --plain --output none --for 60s
echo \"left with $?, $(stty -a | grep -o '.icanon')\"
fg
echo \"ended with $?\"";

#[tokio::test(flavor = "multi_thread")]
async fn a_terminal_session_shows_the_room_and_handles_keys() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    user.room().await;
    user.jam(&["add", &user.file("one.mp3", b"song one")]).await;
    let mut terminal = Terminal::open(&user, EVENING, &[]);
    let ended = tokio::task::spawn_blocking(move || {
        terminal.until("/dev/pts/");
        let device = format!("/dev/pts/{}", terminal.until("\r\n"));
        terminal.until("Friday · volume 100% · ? for keys\r\n");
        terminal.until("\u{1b}[31m! no node answers");
        // Keys that affect all listeners are edits and apply in order. Nothing was played before
        // the first song.
        terminal.press(" b");
        terminal.until("! nothing was played");
        terminal.press("?");
        terminal.until("Ctrl-Z suspend");
        terminal.press("?-");
        terminal.until("volume 95% · ? for keys\r\n");
        let resized = Command::new("stty").args(["-F", &device, "cols", "30"]).status();
        assert!(resized.expect("coreutils are there").success());
        terminal.until("volume 95% · ?\r\n");
        terminal.press("\u{1a}");
        terminal.until("left with 148,  icanon");
        terminal.until("volume 95% · ?\r\n");
        terminal.press("q");
        terminal.until("left the room: ");
        terminal.until("ended with 0");
    });
    ended.await.expect("all of it was shown");
    let status = user.jam(&["status"]).await.json();
    assert_eq!(status["playing"], true, "the first key started the music");
}

#[tokio::test(flavor = "multi_thread")]
async fn text_that_is_pasted_into_the_live_block_presses_no_keys() {
    const MARK_PASTES: &str = "\u{1b}[?2004h";
    const STOP_MARKING: &str = "\u{1b}[?2004l";
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    user.room().await;
    let commands = "stty cols 80 rows 24\n$jam join --plain --output none --for 60s";
    let mut terminal = Terminal::open(&user, commands, &[]);

    let ended = tokio::task::spawn_blocking(move || {
        let start = terminal.until("volume 100%");
        assert!(start.contains(MARK_PASTES), "{start:?}");

        terminal.press("\u{1b}[200~jam queue\u{1b}[201~-");
        terminal.until("volume 95%");
        terminal.press("q");
        terminal.until(STOP_MARKING);
    });
    ended.await.expect("all of it was shown");
}

#[tokio::test(flavor = "multi_thread")]
async fn colours_are_used_on_terminals_or_on_request() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    user.room().await;
    let commands = "$jam frobnicate\n$jam rooms\necho done";
    for (variables, has_colours) in [(&[][..], true), (&[("NO_COLOR", "1")], false)] {
        let mut terminal = Terminal::open(&user, commands, variables);
        let shown = tokio::task::spawn_blocking(move || terminal.until("done"));
        let shown = shown.await.expect("it ends");
        assert!(shown.contains("there is no command 'frobnicate'"), "{shown}");
        assert_eq!(shown.contains('\u{1b}'), has_colours, "{shown:?}");
        // A terminal shows which room the prefix of a name has matched.
        let mut terminal = Terminal::open(&user, "$jam use fri\necho done", variables);
        let shown = tokio::task::spawn_blocking(move || terminal.until("done"));
        assert!(shown.await.expect("it ends").contains("Friday"));
    }
}
