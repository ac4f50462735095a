//! Says whether the party has a quorum, and whether it would survive the loss of this machine.

mod split;

use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use jam_commands::people::invites;
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::{Options, hosts};
use jam_listener::print::text;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::{ClusterStatusReply, ShowFailoverReply, ShowFailoverRequest};
use jam_screen::pinned;
use serde_json::json;
use tokio::time::{Instant, sleep};

use self::split::SplitReporter;
use super::args::HostArgs;
use super::folder::Folder;
use super::{banner, defaults, node, rejoin};
use crate::cluster::survey::Survey;

const FAST_POLL: Duration = Duration::from_millis(25);
const SLOW_POLL: Duration = Duration::from_secs(1);
/// A single machine can't lose its quorum, and each poll wakes its node.
const ALONE_POLL: Duration = Duration::from_secs(4);
/// A start that takes longer gets an explanation.
const SLOW_START: Duration = Duration::from_secs(10);
/// A change is reported once it has lasted this long, which a stall of the Wi-Fi does not.
const SETTLE_TIME: Duration = Duration::from_secs(2);

#[derive(Clone, PartialEq)]
enum Condition {
    NoQuorum {
        /// The names of the voters that do not answer.
        missing: Vec<String>,
        /// The only voter has quit, as a founder who ends the party does.
        has_ended: bool,
    },
    Running {
        survives: bool,
        summary: String,
    },
}

/// Waits until the node serves clients.
pub(super) async fn first_answer(admin: &Options, data: &Path) {
    let mut explain_at = Some(Instant::now() + SLOW_START);
    while admin.find_for_operator().await.is_err() {
        if explain_at.take_if(|at| *at <= Instant::now()).is_some() {
            let log = text::path(&data.join(node::LOG));
            banner::notice(admin, "waiting", &format!("Waiting for the node. Its log is {log}."))
                .await;
        }
        sleep(if explain_at.is_some() { FAST_POLL } else { SLOW_POLL }).await;
    }
}

/// Waits for a quorum, and until the node has caught up. There is no limit: other machines may be
/// started much later.
pub(super) async fn ready(admin: &Options) -> ClusterStatusReply {
    let began = Instant::now();
    loop {
        if let Ok(status) = admin.find_for_operator().await.map(|cluster| cluster.status().clone())
            && status.leader != 0
            && status.level >= FeatureLevel::FLOOR.0
            && invites::list_open(admin).await.is_ok()
        {
            return status;
        }
        // The longer the wait has lasted, the less often it polls.
        sleep((began.elapsed() / 20).clamp(FAST_POLL, SLOW_POLL)).await;
    }
}

/// Explains a slow start that is not for lack of a quorum, and again whenever its cause changes.
pub(super) async fn explain_delay(admin: &Options, data: &Path) -> Infallible {
    sleep(SLOW_START).await;
    let mut explained = None;
    loop {
        if let Some(text) = cause_of_delay(admin, data).await
            && explained.as_ref() != Some(&text)
        {
            banner::notice(admin, "waiting", &text).await;
            explained = Some(text);
        }
        sleep(SLOW_POLL).await;
    }
}

/// Returns `None` if the quorum is missing, which [`watch`] reports.
async fn cause_of_delay(admin: &Options, data: &Path) -> Option<String> {
    if show(admin).await.is_ok_and(|reply| missing(&reply).is_some()) {
        return None;
    }

    let log = text::path(&data.join(node::LOG));
    Some(match why_not_serving(admin).await {
        Some(why) => {
            let server = &admin.servers.first()?.0.first()?.address;
            let token = text::path(admin.token_file.as_ref()?);
            format!(
                "The party can't begin yet: {why}. On this machine, that is `--servers {server} \
                 --token-file {token}`. The node's log is {log}."
            )
        }
        None => format!("Waiting for the node to catch up with the party. Its log is {log}."),
    })
}

/// Returns `None` also if the node does not answer. The caller asks again.
async fn why_not_serving(admin: &Options) -> Option<String> {
    let mut cluster = admin.find_for_operator().await.ok()?;
    Survey::take(&mut cluster).await.ok()?.why_not_serving()
}

pub(super) async fn show(admin: &Options) -> Result<ShowFailoverReply, Failure> {
    show_at(admin.find_for_operator().await?).await
}

async fn show_at(mut cluster: ClusterConnection) -> Result<ShowFailoverReply, Failure> {
    cluster
        .ask("the machines", async |node, _| node.failover().show(ShowFailoverRequest {}).await)
        .await
}

/// The names of the voters that do not answer, if the others are no quorum.
pub(super) fn missing(reply: &ShowFailoverReply) -> Option<Vec<String>> {
    let missing = reply.machines.iter().filter(|machine| machine.is_voter && !machine.is_running);
    let names: Vec<_> = missing.map(|machine| text::clean(&machine.name)).collect();
    (!reply.has_quorum && !names.is_empty()).then_some(names)
}

/// Polls the party's condition, and reports each change once it has settled.
pub(super) async fn watch(admin: &Options, args: &HostArgs, folder: &Folder) -> Infallible {
    let mut reported = None;
    let mut differs_since = None;
    let mut split = SplitReporter::start();
    let mut has_had_others = false;

    loop {
        // After a failure, the next poll tries again.
        let mut reply = None;
        if let Ok(cluster) = admin.find_for_operator().await {
            split.update(admin, cluster.status()).await;
            reply = show_at(cluster).await.ok();
        }

        let is_alone = reply.as_ref().is_some_and(|reply| reply.machines.len() == 1);
        has_had_others |= reply.as_ref().is_some_and(needs_or_has_others);

        if let Some(now) = reply.as_ref().and_then(condition) {
            mark_waiting(admin, folder, matches!(now, Condition::NoQuorum { .. }));
            if reported.as_ref() == Some(&now) {
                differs_since = None;
            } else if differs_since.get_or_insert_with(Instant::now).elapsed() >= SETTLE_TIME {
                // Nobody expects a party on a single machine to survive its loss, so that is
                // reported only in JSON output.
                if has_had_others || admin.json {
                    let command = recover_command(admin, args, folder);
                    report(admin, reported.as_ref(), &now, &command).await;
                }
                if matches!(now, Condition::NoQuorum { .. })
                    && let Some(text) = rejoin_hint(folder)
                {
                    banner::notice(admin, "waiting", text).await;
                }
                reported = Some(now);
                differs_since = None;
            }
        }

        sleep(if is_alone && differs_since.is_none() { ALONE_POLL } else { SLOW_POLL }).await;
    }
}

fn needs_or_has_others(reply: &ShowFailoverReply) -> bool {
    let mut others = reply.machines.iter().filter(|machine| machine.node != reply.answered_by);
    others.any(|machine| machine.is_running || machine.is_voter)
}

/// Advice for the case that the missing machines are running as a new cluster.
fn rejoin_hint(folder: &Folder) -> Option<&'static str> {
    if rejoin::has_joined_successor(folder) {
        return Some(
            "This machine has also joined a recovered copy of this party. To return to that one, quit and run `jam host --rejoin`.",
        );
    }
    folder.state().is_joined.then_some("If the party was restored or recovered on another machine, get a new token there with `jam cluster invite`, then quit and run `jam host --join TOKEN`.")
}

fn condition(reply: &ShowFailoverReply) -> Option<Condition> {
    if let Some(missing) = missing(reply) {
        let voters = Vec::from_iter(reply.machines.iter().filter(|machine| machine.is_voter));
        let has_ended = matches!(voters[..], [only] if only.is_away && only.is_personal);
        return Some(Condition::NoQuorum { missing, has_ended });
    }

    reply.has_quorum.then(|| Condition::Running {
        survives: reply.survives,
        summary: text::clean(&reply.summary),
    })
}

/// Makes `jam cluster` commands use the admin token while `is_waiting`, because a login can't be
/// renewed without a quorum.
fn mark_waiting(admin: &Options, folder: &Folder, is_waiting: bool) {
    let marked = match (is_waiting, folder.path.join(hosts::WAITING).exists()) {
        (true, false) => {
            admin.reach().and_then(|reach| folder.write(hosts::WAITING, &reach.servers.join(",")))
        }
        (false, true) => folder.remove(hosts::WAITING),
        _ => Ok(()),
    };
    if let Err(failure) = marked {
        tracing::warn!(%failure, "could not record the quorum");
    }
}

/// Shows the party's condition in the status line and as an event. `command` is the command line
/// that recovers the party on this machine.
async fn report(admin: &Options, before: Option<&Condition>, now: &Condition, command: &[String]) {
    match now {
        Condition::NoQuorum { missing, has_ended } => {
            let line = shlex::try_join(command.iter().map(String::as_str)).unwrap_or_default();
            let names = missing.join(" and ");
            let text = if *has_ended {
                format!(
                    "{names} has ended the party. You can quit, or wait for it to start again. Only if that machine will not return, run `{line}` here."
                )
            } else {
                format!(
                    "The party has no quorum: waiting for {names}. Start Jam there, or run `{line}` on this machine to go on alone."
                )
            };

            pinned::set_status(&text);
            let fields = json!({"missing": missing, "command": command});
            banner::event(admin, "no_quorum", &text, fields).await;
        }
        Condition::Running { survives, summary } => {
            if matches!(before, Some(Condition::NoQuorum { .. })) {
                banner::event(admin, "quorum", "The party has a quorum again.", json!({})).await;
            }
            pinned::set_status(summary);
            banner::event(admin, "survival", summary, json!({"survives": survives})).await;
        }
    }
}

/// The words of the command that recovers this party. It must find this data folder from any
/// terminal, whether or not this process still runs.
fn recover_command(options: &Options, args: &HostArgs, folder: &Folder) -> Vec<String> {
    let mut words = ["jam", "host", "--recover"].map(str::to_owned).to_vec();
    if args.data.is_some() || defaults::has_several(folder.base()) {
        words.extend(["--data".to_owned(), folder.path.display().to_string()]);
    }
    if let Some(Ok(state_dir)) = options.state_dir.as_ref().map(std::path::absolute) {
        words.extend(["--state-dir".to_owned(), state_dir.display().to_string()]);
    }
    words
}
