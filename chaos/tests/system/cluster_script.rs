//! `scripts/cluster`, as people and other scripts use it, and the commands that the README and
//! the walkthrough print.

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};

/// A folder for a cluster, with ports of its own. What runs in it is stopped at the end.
struct Place {
    folder: tempfile::TempDir,
    base_port: u16,
}

impl Place {
    fn new() -> Self {
        Self { folder: tempfile::tempdir().expect("a temporary folder"), base_port: free_ports() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join("cluster").join(name)
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = Command::new(top().join("scripts/cluster"));
        command.args(args).arg("--dir").arg(self.folder.path().join("cluster"));
        command.env("JAM_BIN", bin()).stdin(Stdio::null());
        command
    }

    fn run(&self, args: &[&str]) -> Output {
        self.command(args).output().expect("it runs")
    }

    fn up(&self) -> Command {
        self.command(&["up", "--base-port", &self.base_port.to_string()])
    }

    /// The processes of this place's nodes.
    fn nodes(&self) -> Vec<u32> {
        let data = self.path("node").into_os_string().into_string().expect("UTF-8");
        let processes = fs::read_dir("/proc").expect("Linux").flatten();
        let ids = processes.filter_map(|one| one.file_name().to_str()?.parse::<u32>().ok());
        ids.filter(|id| {
            let line = fs::read(format!("/proc/{id}/cmdline")).unwrap_or_default();
            let mut words = line.split(|byte| *byte == 0);
            words.next().is_some_and(|program| program.ends_with(b"jamd"))
                && words.any(|word| word.starts_with(data.as_bytes()))
        })
        .collect()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let _ = self.run(&["wipe"]);
    }
}

/// The top of the tree, and where the tests' binaries are.
fn top() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("it is in the workspace")
}

fn bin() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_jam-chaos")).parent().expect("in a folder")
}

/// A base port with nine free ones above it, each time another one.
fn free_ports() -> u16 {
    static TAKEN: AtomicU16 = AtomicU16::new(0);
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    let first = 20_000 + (std::process::id() % 1000) as u16 * 10;
    loop {
        let base = first + 10 * TAKEN.fetch_add(1, Ordering::Relaxed);
        if (base + 1..base + 10).all(is_free) {
            return base;
        }
    }
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
fn two_that_start_it_at_once_get_one_cluster_and_lost_pid_files_lose_no_node() {
    let place = Place::new();
    let both: Vec<Child> = (0..2)
        .map(|_| {
            place.up().stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts")
        })
        .collect();
    let servers: Vec<String> = both
        .into_iter()
        .map(|child| {
            let output = child.wait_with_output().expect("it ends");
            assert!(output.status.success(), "{}", stderr(&output));
            stdout(&output).lines().last().expect("the servers").to_owned()
        })
        .collect();
    assert!(servers[0].starts_with("servers: 127.0.0.1:"), "{servers:?}");
    assert_eq!(servers[0], servers[1]);
    assert_eq!(place.nodes().len(), 3);

    fs::write(place.path("node1.pid"), "").expect("emptied");
    fs::remove_file(place.path("node2.pid")).expect("removed");
    assert!(place.up().output().expect("it runs").status.success());
    assert_eq!(place.nodes().len(), 3, "nodes that run are not started again");
    for (args, flag) in
        [(["up", "--nodes", "5"], "--nodes"), (["up", "--base-port", "7700"], "--base-port")]
    {
        let refused = place.run(&args);
        assert!(
            !refused.status.success() && stderr(&refused).contains(flag),
            "{}",
            stderr(&refused)
        );
    }

    assert!(place.run(&["kill", "leader"]).status.success());
    assert_eq!(place.nodes().len(), 2);
    let paused = ["1", "2"].map(|node| place.run(&["pause", node]).status.success());
    assert!(paused.contains(&true));
    assert!(place.run(&["resume", "leader"]).status.success());
    assert!(stderr(&place.run(&["resume", "leader"])).contains("no node is paused"));
    assert!(place.run(&["wipe"]).status.success());
    assert_eq!(place.nodes(), Vec::<u32>::new());
    assert!(!place.folder.path().join("cluster").exists());
}

#[test]
fn a_start_that_fails_leaves_nothing_running() {
    let place = Place::new();
    fs::create_dir_all(place.path("")).expect("made");
    // No node can keep its data there.
    fs::write(place.path("node3"), "a file").expect("written");
    let failed = place.up().output().expect("it runs");
    assert!(!failed.status.success());
    assert!(stderr(&failed).contains("node 3 exited"), "{}", stderr(&failed));
    assert_eq!(place.nodes(), Vec::<u32>::new());
    // And nothing but that file is in the way of another try.
    fs::remove_file(place.path("node3")).expect("what was there before stays");
    let again = place.run(&["up", "--base-port", &free_ports().to_string()]);
    assert!(again.status.success(), "{}", stderr(&again));
    assert_eq!(place.nodes().len(), 3);
}

#[test]
fn a_roll_restarts_every_node_and_no_command_is_refused_or_lost() {
    let place = Place::new();
    let up = stdout(&place.up().output().expect("it runs"));
    let servers = up.trim().rsplit(' ').next().expect("the servers");
    let jam = |words: &[&str]| {
        let mut jam = Command::new(bin().join("jam"));
        jam.env_clear().env("HOME", place.folder.path());
        let output =
            jam.args(["--servers", servers, "--deadline", "60", "--json"]).args(words).output();
        let output = output.expect("it runs");
        assert!(output.status.success(), "{words:?}: {}", stdout(&output));
        stdout(&output)
    };
    let before = place.nodes();
    let mut roll = place.command(&["roll"]).stdout(Stdio::null()).spawn().expect("it starts");
    let mut created = 0;
    let ended = loop {
        created += 1;
        jam(&["create", &format!("room {created}")]);
        if let Some(ended) = roll.try_wait().expect("it is ours") {
            break ended;
        }
    };
    assert!(ended.success());
    assert_eq!(jam(&["rooms"]).lines().count(), created);
    let after = place.nodes();
    assert!(
        after.len() == 3 && after.iter().all(|id| !before.contains(id)),
        "{before:?} {after:?}"
    );
}

/// The first block of commands below a heading of a page, as it stands there.
fn commands(page: &str, heading: &str) -> String {
    let text = fs::read_to_string(top().join(page)).expect("the page is there");
    let (_, below) = text.split_once(heading).expect("the heading is there");
    let (_, commands) = below.split_once("```sh\n").expect("commands follow");
    commands.split_once("```").expect("they end").0.to_owned()
}

/// Runs commands of the manual with the tests' programs, and with the folder and ports of `place`.
/// All of them must succeed. Returns what they printed.
fn run_commands(place: &Place, commands: &str) -> String {
    let up = format!("scripts/cluster up --base-port {}", place.base_port);
    let mut script = commands.replace("scripts/cluster up", &up);
    for node in 1..=3 {
        let own = format!("127.0.0.1:{}", place.base_port + node);
        script = script.replace(&format!("127.0.0.1:{}", 7700 + node), &own);
    }
    script = script.replace("$PWD/target/debug", "target/debug");
    script = script.replace("target/debug", bin().to_str().expect("UTF-8"));

    let mut shell = Command::new("bash");
    shell.args(["-e", "-o", "pipefail", "-c", &script]).stdin(Stdio::null());
    shell.env("JAM_BIN", bin()).env("JAM_CLUSTER_DIR", place.folder.path().join("cluster"));
    shell.env("HOME", place.folder.path());
    shell.env_remove("XDG_STATE_HOME").env_remove("XDG_CACHE_HOME");
    let output = shell.current_dir(top()).output().expect("bash runs");

    let printed = stdout(&output) + &stderr(&output);
    assert!(output.status.success(), "{printed}");
    printed
}

#[test]
fn the_walk_of_the_manual_works_as_it_stands() {
    let place = Place::new();
    let printed = run_commands(&place, &commands("docs/start/cluster.md", "## A walkthrough"));
    assert!(printed.contains("0 underruns, 0 jumps, no silence"), "{printed}");
    assert!(printed.contains("resumed at 0:0"), "{printed}");
    assert_eq!(place.nodes(), Vec::<u32>::new(), "all of them were stopped");
}

#[test]
fn the_cluster_and_the_client_of_the_readme_work_as_they_stand() {
    let place = Place::new();
    let cluster = commands("README.md", "### A three-node cluster");
    // The test has no sound card, and nobody to press q.
    let join = "jam join --output virtual --headless --for 2s";
    let client = commands("README.md", "### The terminal client").replace("jam join", join);

    let printed = run_commands(&place, &(cluster + &client));
    assert!(printed.contains("underruns"), "the listener reports when it leaves: {printed}");
    assert_eq!(place.nodes(), Vec::<u32>::new(), "all of them were stopped");
}

#[test]
fn the_chaos_runner_accepts_the_commands_of_the_readme() {
    let chaos = commands("README.md", "### The chaos runner");
    let (_, after_build) = chaos.split_once('\n').expect("the first line builds");
    // A real run depends on the machine's speed, so this one only prints its schedule.
    let printed = run_commands(&Place::new(), &format!("export JAM_DRY=1\n{after_build}"));
    assert!(printed.contains("The leader is killed again and again"), "{printed}");
}

#[test]
fn the_demo_plays_on_a_machine_without_a_sound_card() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let config = folder.path().join("asound.conf");
    // What ALSA's library finds where there is no card.
    let null = r#"pcm.null { type null hint { show on description "Discard all samples" } }"#;
    fs::write(&config, format!("{null}\npcm.!default {{ type plug slave.pcm null }}"))
        .expect("written");
    let mut demo = Command::new(top().join("scripts/demo"));
    demo.args(["--for", "2"]).env("JAM_BIN", bin()).env("ALSA_CONFIG_PATH", &config);
    demo.env("HOME", folder.path()).env("TMPDIR", folder.path()).stdin(Stdio::null());
    let output = demo.output().expect("it runs");
    let (said, told) = (stdout(&output), stderr(&output));
    assert!(output.status.success(), "{said}\n{told}");
    assert!(said.contains("No sound card here: playing into the virtual device"), "{said}\n{told}");
    assert!(!told.contains("ALSA"), "{told}");
    let left = fs::read_dir(folder.path()).expect("a folder").flatten();
    let left: Vec<_> =
        left.map(|one| one.file_name()).filter(|name| name != "asound.conf").collect();
    assert!(left.iter().all(|name| !name.to_string_lossy().starts_with("jam-demo")), "{left:?}");
}

#[test]
fn edges_start_with_the_cluster_and_a_dead_one_holds_up_no_rolling_restart() {
    let place = Place::new();
    let up = place.up().args(["--nodes", "1", "--edges", "2"]).output().expect("it runs");
    let edges =
        format!("edges: 127.0.0.1:{},127.0.0.1:{}\n", place.base_port + 2, place.base_port + 3);
    assert!(up.status.success() && stdout(&up).contains(&edges), "{up:?}");
    let status = stdout(&place.run(&["status", "--json"]));
    assert_eq!(status.matches(r#""role":"edge""#).count(), 2, "{status}");
    assert!(place.run(&["kill", "3"]).status.success());
    let rolled = place.run(&["roll"]);
    assert_eq!(stdout(&rolled), "edge 2 is back\nnode 1 is back\n", "{rolled:?}");
    assert!(place.run(&["wipe"]).status.success());
    assert!(place.nodes().is_empty() && !place.path("").exists());
}
