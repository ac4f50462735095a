//! Media keys, widgets and notifications, on a D-Bus of the test's own.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Cursor};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};
use image::{ImageFormat, Rgb, RgbImage};
use jam_chaos::harness::cluster::wait_until;
use jam_chaos::sound::tagged::tagged;

use crate::screen::party::Party;

const PLAYER: &str = "org.mpris.MediaPlayer2.Player";
/// It allows all, and starts no service of this machine.
const BUS_CONFIG: &str = r#"<busconfig><type>session</type><listen>unix:tmpdir=/tmp</listen>
<policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/></policy></busconfig>"#;

/// A process that ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A bus, and a monitor that writes down all that goes over it.
struct Bus {
    address: String,
    _processes: [Running; 2],
}

impl Bus {
    fn start(config: &Path, log: &Path) -> Result<Self> {
        fs::write(config, BUS_CONFIG)?;
        let mut daemon = Command::new("dbus-daemon");
        daemon.args(["--nofork", "--print-address", "--config-file"]).arg(config);
        let mut daemon = Running(
            daemon
                .stdout(Stdio::piped())
                .stderr(Stdio::null())
                .spawn()
                .context("no dbus-daemon")?,
        );
        let said = BufReader::new(daemon.0.stdout.take().context("piped")?);
        let address = said.lines().next().context("the bus names its address")??;
        let mut monitor = Command::new("dbus-monitor");
        let monitor =
            Running(monitor.args(["--address", &address]).stdout(File::create(log)?).spawn()?);
        // A connection loses its name when it becomes a monitor.
        wait_for_line(log, "NameLost")?;
        Ok(Self { address, _processes: [monitor, daemon] })
    }

    /// Calls a method of the player in a process. Empty if that fails.
    fn call(&self, pid: u32, words: &[&str]) -> Result<String> {
        let player = format!("--dest=org.mpris.MediaPlayer2.jam.instance{pid}");
        let mut send = Command::new("dbus-send");
        send.args([&format!("--bus={}", self.address), "--print-reply=literal", &player]);
        let said = send.arg("/org/mpris/MediaPlayer2").args(words).output()?;
        Ok(String::from_utf8(said.stdout)?)
    }

    /// Waits until a property of the player holds a text, and returns all of it.
    fn wait_for(&self, pid: u32, property: &str, wanted: &str) -> Result<String> {
        let (interface, name) = (format!("string:{PLAYER}"), format!("string:{property}"));
        wait_until(&format!("{wanted} in {property}"), || {
            let value =
                self.call(pid, &["org.freedesktop.DBus.Properties.Get", &interface, &name])?;
            Ok(value.contains(wanted).then_some(value))
        })
    }
}

fn wait_for_line(log: &Path, wanted: &str) -> Result<()> {
    wait_until(wanted, || {
        Ok(String::from_utf8_lossy(&fs::read(log)?).contains(wanted).then_some(()))
    })
}

#[test]
fn the_desktop_names_the_list_and_switches_its_shuffle() -> Result<()> {
    let (party, _) = Party::with_collection()?;
    let log = party.path("bus.log");
    let bus = Bus::start(&party.path("bus.conf"), &log)?;
    let ann =
        party.join("ann", &[("DBUS_SESSION_BUS_ADDRESS", &bus.address), ("JAM_NOTIFY", "1")])?;
    party.jam(&["add", "--now", "--find", "Blue Hour"])?;
    wait_for_line(&log, "from Blue Hour")?;
    let (pid, interface) = (ann.pid()?, format!("string:{PLAYER}"));
    bus.wait_for(pid, "Shuffle", "false")?;
    for is_on in [true, false] {
        let value = format!("variant:boolean:{is_on}");
        bus.call(
            pid,
            &["org.freedesktop.DBus.Properties.Set", &interface, "string:Shuffle", &value],
        )?;
        bus.wait_for(pid, "Shuffle", &is_on.to_string())?;
        ann.wait_for("the mode", |text| text.contains("⇄shuffle") == is_on)?;
    }
    Ok(())
}

#[test]
fn the_desktop_sees_the_song_and_has_the_controls_of_the_role() -> Result<()> {
    let party = Party::start(1)?;
    let mut cover = Cursor::new(Vec::new());
    RgbImage::from_pixel(160, 160, Rgb([200, 30, 90])).write_to(&mut cover, ImageFormat::Png)?;
    let mp3 = include_bytes!("../../../../docs/tunes/lantern-street.mp3");
    fs::write(party.path("one.mp3"), tagged(mp3, ["One", "Ann", "Firsts"], cover.get_ref()))?;
    party.jam(&["add", &party.path("one.mp3").display().to_string()])?;
    party.add(&["Two"])?;
    let log = party.path("bus.log");
    let bus = Bus::start(&party.path("bus.conf"), &log)?;
    let variables = [
        ("DBUS_SESSION_BUS_ADDRESS", &*bus.address),
        ("JAM_NOTIFY", "1"),
        ("COLORTERM", "truecolor"),
    ];
    let mut ann = party.join("ann", &variables)?;
    let pid = ann.pid()?;

    let metadata = bus.wait_for(pid, "Metadata", "file://")?;
    assert!(["One", "Ann", "Firsts"].iter().all(|tag| metadata.contains(tag)), "{metadata}");
    let path = metadata.split_whitespace().find_map(|word| word.strip_prefix("file://"));
    let path = path.context("a cover")?;
    assert_eq!(&fs::read(path)?, cover.get_ref());
    ann.shows("▀▀▀▀")?;
    assert_eq!(
        ann.screen().cell(3, 3).map(vt100::Cell::bgcolor),
        Some(vt100::Color::Rgb(200, 30, 90))
    );

    // The first position is beyond the end, and must do nothing.
    for position in ["int64:9000000000", "int64:30000000"] {
        bus.call(pid, &[&format!("{PLAYER}.SetPosition"), "objpath:/jam/entry/1", position])?;
    }
    ann.shows("ann moved to 0:30")?;
    let screen = ann.screen().contents();
    assert_eq!(screen.matches("moved to").count(), screen.matches("moved to 0:30").count());
    bus.wait_for(pid, "Position", "30000000")?;
    wait_for_line(&log, "member=Seeked")?;
    bus.call(pid, &[&format!("{PLAYER}.Next")])?;
    party.wait_for_queue(&["Two"])?;
    bus.call(pid, &[&format!("{PLAYER}.PlayPause")])?;
    party.wait_for_status("music", |status| status["playing"] == true)?;
    bus.wait_for(pid, "PlaybackStatus", "Playing")?;
    wait_for_line(&log, "added by host")?;

    bus.wait_for(pid, "CanGoNext", "true")?;
    party.jam(&["role", "ann", "guest"])?;
    for property in ["CanGoNext", "CanGoPrevious", "CanPause", "CanSeek"] {
        bus.wait_for(pid, property, "false")?;
    }
    bus.wait_for(pid, "CanPlay", "true")?;
    ann.press("q")?;
    ann.shows("ended with 0")?;
    assert!(!Path::new(path).exists(), "the cover is removed");
    Ok(())
}
