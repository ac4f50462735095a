//! A headless Chromium with one page, which plays on a sound card that records.

use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::{monotonic_ns, wait_until};
use jam_chaos::sound::alignment::Recording;
use jam_chaos::sound::card::Card;
use rustix::process::{Pid, Signal, geteuid, kill_process_group};
use serde_json::Value;

use super::driver::Driver;

/// A name of this machine on which a page is as insecure as on a LAN.
pub const INSECURE_HOST: &str = "jam.example";

const FLAGS: [&str; 13] = [
    "--headless",
    "--accept-lang=en-US",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-first-run",
    "--password-store=basic",
    "--remote-debugging-port=0",
    "--window-size=500,900",
    // The card is a plugin that writes files, which Chromium's sandbox for sound forbids.
    "--disable-features=AudioServiceSandbox,AudioServiceOutOfProcess",
    "--alsa-output-device=default",
    // No other name is looked up.
    "--host-resolver-rules=MAP jam.example 127.0.0.1,MAP * ~NOTFOUND,EXCLUDE 127.0.0.1,EXCLUDE 192.0.2.*",
];

/// A browser. It is killed when this is dropped.
pub struct Chromium {
    /// Its processes are one group.
    pub process: Group,
    pub driver: Driver,
    card: Card,
    wav: PathBuf,
}

pub struct Group(pub Child);

impl Drop for Group {
    fn drop(&mut self) {
        // It may have ended by itself; either way it is gone.
        let _ = kill_process_group(Pid::from_child(&self.0), Signal::KILL);
        let _ = self.0.wait();
    }
}

impl Chromium {
    /// Starts a browser with its files in `dir`, and loads a link.
    pub fn open(dir: &Path, name: &str, card: Card, link: &str) -> Result<Self> {
        let (profile, wav) = (dir.join(format!("{name}-profile")), dir.join(format!("{name}.wav")));
        let mut command = Command::new("chromium");
        command.args(FLAGS).arg(format!("--user-data-dir={}", profile.display()));
        command.args(geteuid().is_root().then_some("--no-sandbox")).arg("about:blank");
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(File::create(wav.with_extension("log"))?);
        card.plug_into(&mut command, &wav)?;
        // Chromium feeds ALSA from an ordinary thread, which a busy machine delays for longer than
        // the card's buffer lasts.
        command.env("CARD_REAL_TIME", "1");
        let process = Group(command.process_group(0).spawn().context("can't start chromium")?);
        let url = wait_until("Chromium's port", || {
            let text = fs::read_to_string(profile.join("DevToolsActivePort")).unwrap_or_default();
            Ok(text.split_once('\n').map(|(port, path)| format!("ws://127.0.0.1:{port}{path}")))
        })?;
        let chromium = Self { process, driver: Driver::connect(&url)?, card, wav };
        chromium.driver.call("open", &[link])?;
        // Without a room's link, a node that requires no login shows its home page.
        let (id, text) =
            if link.contains("/j/") { ("come-in", "Listen") } else { ("view", "Parties") };
        chromium.wait_for_text(id, text)?;
        Ok(chromium)
    }

    /// Types a name and taps. Returns the instant of the tap, once the page plays.
    pub fn come_in(&self, name: &str) -> Result<i64> {
        self.run(&format!("document.getElementById('name').value = '{name}'"))?;
        let tapped_ns = self.tap("come-in")?;
        self.wait_for_text("step", "In sync")?;
        Ok(tapped_ns)
    }

    /// Clicks an element as a person does. Returns the instant that the browser has stamped on the
    /// click.
    pub fn tap(&self, id: &str) -> Result<i64> {
        self.run("addEventListener('click', (event) => (window.tappedMs = event.timeStamp), { once: true })")?;
        self.driver.call("click", &[id])?;
        // The page reads its clock after this, so the instant comes out too early, if anything.
        let read = |_| {
            let now_ns = monotonic_ns();
            let since_ms =
                self.run("performance.now() - window.tappedMs")?.as_f64().context("a click")?;
            Ok(now_ns - (since_ms * 1e6) as i64)
        };
        (0..3).map(read).try_fold(i64::MIN, |best, read: Result<i64>| Ok(best.max(read?)))
    }

    /// Puts another tab in front of the page while `meanwhile` runs.
    pub fn hide<T>(&self, meanwhile: impl FnOnce() -> Result<T>) -> Result<T> {
        self.driver.call("hide", &[])?;
        wait_until("the page to be hidden", || {
            Ok((self.run("document.hidden")? == true).then_some(()))
        })?;
        let result = meanwhile()?;
        self.driver.call("show", &[])?;
        Ok(result)
    }

    /// The value of an expression in the page.
    pub fn run(&self, script: &str) -> Result<Value> {
        self.driver.call("evaluate", &[script])
    }

    /// Waits until an element has a text.
    pub fn wait_for_text(&self, id: &str, text: &str) -> Result<()> {
        let says = format!("document.getElementById('{id}')?.textContent.includes({text:?})");
        // While it loads, a page answers with errors.
        let waited = wait_until(&format!("#{id} to say {text}"), || {
            Ok(self.run(&says).is_ok_and(|says| says == true).then_some(()))
        });
        waited.with_context(|| format!("the page says {:?}", self.run("document.body.innerText")))
    }

    /// Closes the browser. Returns what it played, and when its card had underruns.
    pub fn close(self) -> Result<(Recording, Vec<i64>)> {
        drop(self.process);
        Ok((self.card.recording(&self.wav)?, Card::underruns(&self.wav)?))
    }
}
