//! A private PipeWire or PulseAudio with one null sink. It has no access to sound cards or to the
//! desktop's bus.

use std::env;
use std::fs::{self, File};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use jam_chaos::harness::cluster::{monotonic_ns, program, wait_until};
use jam_chaos::sound::alignment::Recording;

use crate::stage::{Process, RATE};

/// What WirePlumber's policy needs to choose a default sink. Its full configuration would open the
/// machine's cards.
const COMPONENTS: &str = "
wireplumber.components = [
  { name = libwireplumber-module-metadata, type = module }
  { name = libwireplumber-module-default-nodes, type = module }";
/// The default output, and one with a fixed sink.
const ALSA_OUTPUTS: &str = "
pcm.default { type pulse }
pcm.room { type pulse device room hint { show on description Room } }";
const FRAME_BYTES: usize = 4;

#[derive(Clone, Copy, Debug)]
pub enum Kind {
    PipeWire,
    PulseAudio,
}

/// Killed when dropped, as in a crash.
pub struct Daemon {
    pub kind: Kind,
    dir: PathBuf,
    processes: Vec<Process>,
    sink_module: String,
}

impl Daemon {
    /// The settings of a server that has not started yet.
    pub fn stopped(kind: Kind, dir: PathBuf) -> Result<Self> {
        fs::create_dir_all(&dir)?;
        fs::write(dir.join("alsa.conf"), ALSA_OUTPUTS)?;
        fs::write(dir.join("client.conf"), "autospawn = no\n")?;
        Ok(Self { kind, dir, processes: Vec::new(), sink_module: String::new() })
    }

    pub fn start(kind: Kind, dir: PathBuf) -> Result<Self> {
        let mut daemon = Self::stopped(kind, dir)?;
        match kind {
            Kind::PipeWire => {
                daemon.run(&mut pipewire("pipewire")?, "pipewire-0")?;
                daemon.run(&mut wireplumber(&daemon.dir)?, "pipewire-0")?;
                daemon.run(&mut pipewire("pipewire-pulse")?, "pulse/native")?;
            }
            Kind::PulseAudio => daemon.run(&mut pulseaudio()?, "pulse/native")?,
        }
        daemon.add_sink()?;
        Ok(daemon)
    }

    pub fn add_sink(&mut self) -> Result<()> {
        let load = ["load-module", "module-null-sink", "sink_name=room", "rate=48000"];
        self.sink_module = self.pactl(&load)?;
        let is_default = || {
            self.pactl(&["set-default-sink", "room"]).is_ok()
                && self.pactl(&["get-default-sink"]).is_ok_and(|sink| sink == "room")
        };
        wait_until("the default sink", || Ok(is_default().then_some(())))?;
        self.processes.iter().try_for_each(Process::raise_priority)
    }

    /// Adds a sink to which the server can move streams, and makes it the default.
    pub fn add_other_sink(&self) -> Result<()> {
        self.pactl(&["load-module", "module-null-sink", "sink_name=laptop"])?;
        wait_until("the other sink", || Ok(self.pactl(&["set-default-sink", "laptop"]).ok()))
            .map(drop)
    }

    pub fn streams(&self) -> Result<usize> {
        Ok(self.pactl(&["list", "short", "sink-inputs"])?.lines().count())
    }

    pub fn remove_sink(&self) -> Result<()> {
        self.pactl(&["unload-module", &self.sink_module]).map(drop)
    }

    /// Makes this the only sound server that `command` can reach, and its default ALSA output.
    pub fn connect<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        let homes = ["HOME", "XDG_STATE_HOME"];
        command
            .envs(homes.map(|name| (name, &self.dir)))
            .envs(["XDG_RUNTIME_DIR", "PIPEWIRE_RUNTIME_DIR"].map(|name| (name, &self.dir)))
            .env("PULSE_SERVER", format!("unix:{}/pulse/native", self.dir.display()))
            .env("PULSE_CLIENTCONFIG", self.dir.join("client.conf"))
            .env("ALSA_CONFIG_PATH", self.dir.join("alsa.conf"))
            .env("DBUS_SESSION_BUS_ADDRESS", "disabled:")
            .env("DBUS_SYSTEM_BUS_ADDRESS", "disabled:")
            .env_remove("XDG_CONFIG_HOME")
            .env_remove("PIPEWIRE_REMOTE")
            .env_remove("PULSE_RUNTIME_PATH")
            .env_remove("PULSE_SINK")
    }

    /// Waits for two streams, and pans one to each channel, so that one recording has both on the
    /// same clock.
    pub fn separate_streams(&self) -> Result<()> {
        let streams = wait_until("two streams", || {
            let listed = self.pactl(&["list", "short", "sink-inputs"])?;
            Ok((listed.lines().count() == 2).then_some(listed))
        })?;
        let ids = streams.lines().filter_map(|line| line.split('\t').next());
        for (id, [left, right]) in ids.zip([["100%", "0%"], ["0%", "100%"]]) {
            self.pactl(&["set-sink-input-volume", id, left, right])?;
        }
        Ok(())
    }

    /// Records both channels of the sink for `secs`, after `skipped_secs`.
    pub fn record(&self, skipped_secs: usize, secs: usize) -> Result<[Recording; 2]> {
        let file = self.dir.join("sink.raw");
        let mut parec = program("parec");
        parec.args([
            "--device=room.monitor",
            "--format=s16le",
            "--rate=48000",
            "--latency-msec=100",
        ]);
        let _recorder = Process::start(self.connect(&mut parec).stdout(File::create(&file)?))?;
        let [from, to] =
            [skipped_secs, skipped_secs + secs].map(|secs| secs * RATE as usize * FRAME_BYTES);
        wait_until(
            "the recording",
            || Ok((fs::metadata(&file)?.len() >= to as u64).then_some(())),
        )?;
        // Late by the recorder's latency, which is the same for both channels.
        let (end_ns, secs) = (monotonic_ns() as u64, secs as u64);
        let index = vec![(0, end_ns - secs * 1_000_000_000), (secs * u64::from(RATE), end_ns)];
        let bytes = fs::read(&file)?;
        Ok([0, 1].map(|channel| {
            let samples = bytes[from..to].as_chunks().0.iter().skip(channel).step_by(2);
            let samples = samples.map(|sample| f32::from(i16::from_le_bytes(*sample)));
            Recording::from_parts(RATE, samples.collect(), index.clone())
        }))
    }

    /// Starts a program, and waits until `socket` accepts connections.
    fn run(&mut self, server: &mut Command, socket: &str) -> Result<()> {
        self.processes.push(Process::start(self.connect(server))?);
        wait_until(socket, || Ok(UnixStream::connect(self.dir.join(socket)).ok())).map(drop)
    }

    fn pactl(&self, args: &[&str]) -> Result<String> {
        let output = self.connect(program("pactl").args(args)).output()?;
        ensure!(output.status.success(), "pactl {args:?}: {output:?}");
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }
}

/// The `usr` folder of a program on the PATH. scripts/test unpacks servers, which must then be told
/// where their files are.
fn prefix(name: &str) -> Result<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let bin = env::split_paths(&path).find(|bin| bin.join(name).exists());
    let bin = bin.with_context(|| format!("{name} is missing; scripts/test unpacks it"))?;
    Ok(bin.join("..").canonicalize()?)
}

fn pipewire(name: &str) -> Result<Command> {
    let mut server = program(name);
    server.env("PIPEWIRE_CONFIG_DIR", prefix(name)?.join("share/pipewire"));
    Ok(server)
}

fn wireplumber(dir: &Path) -> Result<Command> {
    let (data, file) = (prefix("wireplumber")?.join("share/wireplumber"), dir.join("policy.conf"));
    let policy = fs::read_to_string(data.join("policy.conf"))?;
    fs::write(&file, policy.replace("\nwireplumber.components = [", COMPONENTS))?;
    let mut server = program("wireplumber");
    server.arg("-c").arg(file);
    server.env("WIREPLUMBER_CONFIG_DIR", &data).env("WIREPLUMBER_DATA_DIR", &data);
    Ok(server)
}

fn pulseaudio() -> Result<Command> {
    let (mut server, prefix) = (program("pulseaudio"), prefix("pulseaudio")?);
    server.args(["-n", "--exit-idle-time=-1", "--load=module-native-protocol-unix"]);
    if prefix != Path::new("/usr") {
        // Debian has lib/ARCHITECTURE/pulseaudio and lib/pulse-VERSION/modules.
        let folders = fs::read_dir(prefix.join("lib"))?.flatten().flat_map(|entry| {
            ["pulseaudio", "pulseaudio/modules", "modules"].map(|name| entry.path().join(name))
        });
        let path = env::join_paths(folders.filter(|folder| folder.exists()))?;
        server.env("LD_LIBRARY_PATH", &path).arg("--dl-search-path").arg(path);
    }
    Ok(server)
}
