//! Measures skew beside Snapcast, which plays the same noise at the same time. `--nocapture` shows
//! the figures.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::process::{Command, Stdio};

use anyhow::Result;
use jam_chaos::harness::cluster::{program, wait_until};
use jam_chaos::harness::stall_detector::StallDetector;
use jam_chaos::sound::alignment::{Heard, Recording};

use crate::cards::{hear_all, join_all, steps};
use crate::daemon::{Daemon, Kind};
use crate::servers::join_both;
use crate::stage::{Process, Stage, expect_unbroken, worst_skew};

const SECS: usize = 45;

struct Snapserver {
    port: u16,
    _process: Process,
}

impl Snapserver {
    fn start(stage: &Stage) -> Result<Self> {
        let samples = stage.reference.songs().flat_map(|song| &song.samples);
        let stereo = samples.flat_map(|sample| [(*sample as i16).to_le_bytes(); 2]);
        fs::write(stage.path("noise.raw"), Vec::from_iter(stereo.flatten()))?;
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        let (dir, file) = (stage.path("").display().to_string(), stage.path("snapserver.conf"));
        let settings = format!(
            "[server]\ndatadir = {dir}\n[http]\nenabled = false\n[tcp]\nenabled = false\n\
             [stream]\nbind_to_address = 127.0.0.1\nport = {port}\n\
             source = file://{dir}noise.raw?name=default&sampleformat=48000:16:2\n"
        );
        fs::write(&file, settings)?;
        let mut server = program("snapserver");
        // Without a bus it does not announce itself on the network.
        server.env("DBUS_SYSTEM_BUS_ADDRESS", "disabled:").stdout(Stdio::null());
        let process = Process::start(server.arg("-c").arg(file))?;
        wait_until("snapserver", || Ok(TcpStream::connect(("127.0.0.1", port)).ok()))?;
        process.raise_priority()?;
        Ok(Self { port, _process: process })
    }

    fn client(&self, id: &str, player: &str) -> Command {
        let mut client = program("snapclient");
        client.args(["-h", "127.0.0.1", "-p", &self.port.to_string()]);
        client.args(["--hostID", id, "--player", player]).stdout(Stdio::null());
        client
    }
}

/// Also prints how much was recognized, since only that part has a skew.
fn hear_snapcast(stage: &Stage, recording: Recording) -> Heard {
    let heard = stage.hear(recording);
    println!("Snapcast: {:.1} s recognized, {} gaps", heard.sounding_secs(), heard.gaps.len());
    heard
}

#[test]
#[ignore = "measures for a minute, and needs Snapcast"]
fn skew_on_cards_with_5_ms_steps() -> Result<()> {
    let stage = Stage::with_noise(90.0)?;
    let server = Snapserver::start(&stage)?;
    let cards = [(steps(5, false), 80), (steps(5, false), -60), (steps(5, true), 0)];
    let ids = ["snap0", "snap1", "snap2"];
    let mut clients = Vec::new();
    for (id, (steps, ppm)) in ids.into_iter().zip(cards) {
        let mut client = server.client(id, "alsa");
        stage.card(ppm)?.plug_stepped_into(&mut client, &stage.path(id), steps)?;
        clients.push(Process::start(&mut client)?);
    }
    clients.iter().try_for_each(Process::raise_priority)?;
    let detector = StallDetector::start();
    let mut listeners = join_all(&stage, &cards)?;
    listeners[0].play_on(SECS as f64)?;
    drop(clients);
    let jam = hear_all(&stage, listeners, SECS as f64 - 2.0, &detector.stop())?;
    let hear = |id| Ok(hear_snapcast(&stage, stage.card(0)?.recording(&stage.path(id))?));
    let snapcast = ids.into_iter().map(hear).collect::<Result<Vec<_>>>()?;
    for (name, heard) in [("Jam", jam), ("Snapcast", snapcast)] {
        worst_skew(&format!("{name}, two cards with a stepped delay"), &heard[..2])?;
        worst_skew(&format!("{name}, and one whose delay runs on"), &heard)?;
    }
    Ok(())
}

#[test]
#[ignore = "measures for a minute, and needs Snapcast"]
fn skew_through_pipewire() -> Result<()> {
    let stage = Stage::with_noise(90.0)?;
    let server = Snapserver::start(&stage)?;
    let ours = Daemon::start(Kind::PipeWire, stage.path("ours"))?;
    let theirs = Daemon::start(Kind::PipeWire, stage.path("theirs"))?;
    let client = |id| Process::start(theirs.connect(&mut server.client(id, "pulse")));
    let clients = [client("snap0")?, client("snap1")?];
    let _listeners = join_both(&stage, &ours)?;
    ours.separate_streams()?;
    theirs.separate_streams()?;
    clients.iter().try_for_each(Process::raise_priority)?;
    let detector = StallDetector::start();
    let (jam, snapcast) = std::thread::scope(|scope| {
        let snapcast = scope.spawn(|| theirs.record(5, SECS));
        (ours.record(5, SECS), snapcast.join().expect("the recorder does not panic"))
    });
    let stalls = detector.stop();
    let jam = jam?.map(|recording| stage.hear(recording));
    worst_skew("Jam", &jam)?;
    worst_skew("Snapcast", &snapcast?.map(|recording| hear_snapcast(&stage, recording)))?;
    jam.iter().try_for_each(|heard| {
        expect_unbroken("Jam", heard, SECS as f64 - 2.0, |at| stalls.explain(at))
    })
}
