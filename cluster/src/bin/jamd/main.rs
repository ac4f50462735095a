//! `jamd`: reads its settings, runs one node, and says in one sentence why it could not.

mod allocator;
mod hosted;
mod log_filter;
mod network_folder;
mod settings;
#[cfg(unix)]
mod systemd;
mod tools;

use std::io::{ErrorKind, Write};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::Context;
use futures_util::future::BoxFuture;
use jam_cli::Program;
use jam_cluster::config::{CommandLine, ConfigError, LogFormat};
use jam_cluster::disk::identity;
use jam_cluster::node;
use jam_cluster::node::observer::NodeObserver;
use jam_cluster::node::record::Recorder;
use jam_cluster::people::claim;
use jam_cluster::server;
use jam_world::{LogLines, World, system};
use serde_json::json;
use tokio::runtime::{Builder, Runtime};
use tracing_subscriber::EnvFilter;

const FAILURE: u8 = 1;
const WRONG_USAGE: u8 = 2;

const JAMD: Program = Program {
    name: "jamd",
    version: env!("CARGO_PKG_VERSION"),
    commit: option_env!("JAM_COMMIT"),
    usage_code: WRONG_USAGE,
    synonyms: &[],
};

fn main() -> ExitCode {
    #[cfg(feature = "planted")]
    jam_proto::planted::Bug::plant_as_told();
    allocator::give_back_early();
    system::run_main(start)
}

fn start() -> ExitCode {
    server::reserve_descriptors();
    // The store holds hashes of passwords.
    system::restrict_umask();
    if tools::is_asked_for() {
        return tools::run(&JAMD);
    }
    let line = match settings::read(&JAMD) {
        Ok(line) => line,
        Err(code) => return code,
    };
    let (log, format) = (LogLines::to_stderr("jamd"), line.args.log_format);
    match run(line, &log) {
        Ok(()) => ExitCode::SUCCESS,
        Err((code, sentence)) => fail(&log, format, code, &sentence),
    }
}

/// Runs the node, or only checks its settings. An error is the exit code and the sentence for it.
fn run(line: CommandLine, log: &LogLines) -> Result<(), (u8, String)> {
    let args = &line.args;
    let failed = |error: anyhow::Error| (FAILURE, format!("{error:#}"));
    start_logging(log, args.log_format, &args.log).map_err(|error| (WRONG_USAGE, error))?;
    let endpoint = jam_trace::endpoint(args.otlp_endpoint.as_deref());
    let traces = |endpoint| jam_trace::start(endpoint, "jamd", args.id.to_string());
    let traces = endpoint.as_deref().map(traces).transpose();
    let _traces = traces.map_err(|error| (WRONG_USAGE, error))?;
    let world = args.connect_to.clone().apply_to(World::real());
    let (record, only_checks) = (args.record.clone(), args.file.check_config);
    let (mdns, exits_with_stdin) = (line.mdns.clone(), line.exit_with_stdin);
    let startup = line.check(world.disk.as_ref()).map_err(|error| match error {
        ConfigError::Usage(sentence) => (WRONG_USAGE, sentence),
        ConfigError::File(sentence) => (FAILURE, sentence),
    })?;
    let config = &startup.config;
    network_folder::refuse(&config.data).map_err(|sentence| (FAILURE, sentence))?;
    if only_checks {
        node::check(&startup.given_config(), &world).map_err(failed)?;
        for folder in startup.music_folders() {
            if let Err(error) = std::fs::read_dir(folder) {
                eprintln!(
                    "warning: can't read the music folder {}: {error}; check the path, or mount its drive",
                    folder.display()
                );
            }
        }
        println!("The settings of node {} are valid.", config.place);
        return Ok(());
    }
    let observer = observer(&world, record.as_deref(), page_url(config)).map_err(failed)?;
    tracing::info!("the web app is at {}", page_url(config));
    make_store_private(&config.data);
    let _announcement = mdns.and_then(|name| hosted::announce(&name, &startup));
    let stop: BoxFuture<'static, ()> = if exits_with_stdin {
        Box::pin(hosted::stop_with_parent().context("can't watch standard input").map_err(failed)?)
    } else {
        Box::pin(node::terminated())
    };
    let runtime = runtime(config.workers).context("can't start").map_err(failed)?;
    let hangups = runtime.block_on(async { system::hangups() });
    let hangups = hangups.context("can't handle SIGHUP").map_err(failed)?;
    let running = node::run_with_reload(startup, world, observer, Some(log.lost()), hangups, stop);
    let ended = runtime.block_on(running);
    // What still runs (a song being decoded, a peer that does not answer) must not hold the exit
    // up.
    runtime.shutdown_background();
    ended.map_err(failed)
}

fn page_url(config: &jam_cluster::config::Config) -> String {
    let scheme = if config.access.tls.clients.is_some() { "https" } else { "http" };
    match &config.access.people.public_url {
        Some(url) => url.clone(),
        None if config.advertise.contains("://") => config.advertise.clone(),
        None => format!("{scheme}://{}", config.advertise),
    }
}

fn observer(world: &World, record: Option<&Path>, url: String) -> anyhow::Result<NodeObserver> {
    let mut observer = match record {
        None => NodeObserver::default(),
        Some(path) => Recorder::open(world, path)
            .with_context(|| format!("--record {}", path.display()))?
            .observer(),
    };
    // Not into the log, which holds no secrets. If nobody reads this, the data folder has the
    // claim.
    observer.claim = Arc::new(move |secret| {
        let address = format!("The web page is at {url}\nFor a terminal: export JAM_SERVERS={url}");
        drop(writeln!(std::io::stdout(), "{address}\n{}", claim::advice(secret)));
    });
    #[cfg(unix)]
    systemd::notify_from(&mut observer);
    Ok(observer)
}

/// An earlier release made it readable for all. A new folder is not there yet.
fn make_store_private(data: &Path) {
    let raft = data.join(identity::RAFT);
    match system::restrict_folder(&raft) {
        Ok(()) => {}
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {}
        Err(error) => tracing::warn!(
            "can't make {} private: {error}; it holds password hashes, so give it mode 700",
            raft.display()
        ),
    }
}

/// One worker needs no other thread to hand work to, and no way to wake it.
fn runtime(workers: usize) -> std::io::Result<Runtime> {
    let mut builder = match workers {
        1 => Builder::new_current_thread(),
        _ => Builder::new_multi_thread(),
    };
    builder.worker_threads(workers).enable_all().build()
}

fn start_logging(log: &LogLines, format: LogFormat, filter: &str) -> Result<(), String> {
    let filter = EnvFilter::try_new(log_filter::with_present_targets(filter))
        .map_err(|error| format!("--log '{filter}' is not a tracing filter: {error}"))?;
    let lines = tracing_subscriber::fmt().with_env_filter(filter).with_writer(log.writer());
    match format {
        LogFormat::Text => lines.with_ansi(jam_cli::has_coloured_errors()).init(),
        LogFormat::Json => lines.json().init(),
    }
    Ok(())
}

/// The last line of the log. It goes the way of the others, so that a log that can't be written
/// holds up no end.
fn fail(log: &LogLines, format: LogFormat, code: u8, sentence: &str) -> ExitCode {
    log.say(&match format {
        LogFormat::Text => format!("jamd: {sentence}"),
        LogFormat::Json => {
            let kind = if code == WRONG_USAGE { "usage" } else { "local" };
            json!({"error": {"code": kind, "message": sentence}}).to_string()
        }
    });
    ExitCode::from(code)
}
