//! Probes the nodes' clocks, and publishes the estimate that the clock follower
//! ([`jam_proto::sync::clock_follower`]) derives from their replies.

mod choice;
mod edge_time;
mod links;
mod unheard;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jam_audio::clocks::{differ, slept_ns};
use jam_audio::{ClockStanding, ClockView};
use jam_link::Address;
use jam_proto::node_id;
use jam_proto::sync::clock_follower::{
    Burst, ClockFollower, LeaderChange, LinkId, ProbePolicy, Published,
};
use jam_proto::time::SharedTime;
use jam_world::Clock;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::ClockConfig;
use super::link::{BurstResult, Link};
use super::played_on::PlayedOn;
use crate::net::connection::addresses::parse_all;
use crate::net::connection::nodes::{Departure, Ranked};
use crate::net::news::News;

use choice::{Choice, Situation};
use edge_time::EdgeTime;
use links::Links;
use unheard::LeaderSilence;

/// How often the published map is steered. This is well within the second over which it slews out
/// errors.
const TICK: Duration = Duration::from_millis(200);

/// Keeps time until the other end of `until` is dropped.
pub(super) async fn run(config: ClockConfig, mut until: oneshot::Receiver<()>) {
    let (answers, mut answered) = mpsc::channel(64);
    let mut task = ClockTask::new(config);
    let mut tick = interval(TICK);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);

    loop {
        task.update_links(&answers);
        tokio::select! {
            Some(answer) = answered.recv() => task.handle_result(answer),
            _tick = tick.tick() => {
                task.publish();
                task.report_if_unheard();
            }
            _stopped = &mut until => break,
        }
    }

    task.links.shutdown().await;
}

struct ClockTask {
    config: ClockConfig,
    machine: Arc<dyn Clock>,
    follower: ClockFollower,
    /// The probe policy that all links follow.
    policy: watch::Sender<ProbePolicy>,
    links: Links,
    choice: Choice,
    edge_time: EdgeTime,
    slept_ns: i64,
    reported_foreign_node: bool,
    silence: LeaderSilence,
    played_on: Arc<PlayedOn>,
}

impl ClockTask {
    fn new(config: ClockConfig) -> Self {
        let machine = config.nodes.dialer().world().clock.clone();
        Self {
            slept_ns: slept_ns(machine.as_ref()),
            machine,
            config,
            follower: ClockFollower::default(),
            policy: watch::Sender::default(),
            links: Links::default(),
            choice: Choice::default(),
            edge_time: EdgeTime::default(),
            reported_foreign_node: false,
            silence: LeaderSilence::new(Instant::now()),
            played_on: Arc::default(),
        }
    }

    /// The node whose time is used, if it answers.
    fn source(&self) -> Option<Ranked> {
        let address = self.links.address(self.follower.policy().leader?)?;
        Some(self.config.nodes.describe(address))
    }

    /// Opens and closes links, and publishes the probe policy to them.
    fn update_links(&mut self, answers: &mpsc::Sender<BurstResult>) {
        let nodes = &self.config.nodes;
        let source = self.source();
        let wanted = self.choice.update(&Situation {
            nodes: &nodes.ranked(),
            source: source.as_ref(),
            leader: nodes.leader().as_ref(),
            has_time: self.config.view.load().is_some(),
        });

        // Without a source all links stay, and with them their backoff.
        if let Some((source, link)) = source.zip(self.follower.policy().leader) {
            self.links.close_except(&wanted);
            if source.is_edge() && self.choice.edge != Some(source.address) {
                self.follower.miss(link);
            }
        }

        let policy = self.follower.policy();
        self.policy.send_if_modified(|old| std::mem::replace(old, policy) != policy);

        for address in wanted {
            if !self.links.has(&address) {
                self.links.open(|id| Link {
                    id,
                    address,
                    nodes: nodes.clone(),
                    policy: self.policy.subscribe(),
                    report: self.config.report.clone(),
                    played_on: self.played_on.clone(),
                    answers: answers.clone(),
                });
            }
        }
    }

    /// Handles the outcome of one burst of probes, and publishes the clock. An edge that does not
    /// know the time counts as not answering.
    fn handle_result(&mut self, BurstResult { link, burst }: BurstResult) {
        let Some(address) = self.links.address(link).cloned() else { return };
        match burst {
            Ok(burst) if burst.last.cluster_id != self.config.cluster => {
                self.ignore_foreign_node(&address)
            }
            Ok(Burst { last, .. })
                if node_id::is_edge(last.node)
                    && (last.epoch == 0 || last.error_bound_ns == i64::MAX) =>
            {
                self.miss(link, &address, "it does not know the time".to_owned());
            }
            Ok(burst) => self.handle_burst(link, &address, burst),
            Err(why) => self.miss(link, &address, why),
        }
        self.publish();
    }

    fn ignore_foreign_node(&mut self, address: &Address) {
        self.config.nodes.shun(address);
        if !std::mem::replace(&mut self.reported_foreign_node, true) {
            let trouble = format!("the node at {address} belongs to another cluster; ignoring it");
            self.config.reporter.tell(News::Trouble(trouble));
        }
    }

    /// Records that a node gave no usable time, and stops preferring it.
    fn miss(&mut self, link: LinkId, address: &Address, why: String) {
        self.silence.failed(address, why);
        self.links.failed(link);
        match self.config.nodes.describe(address).is_edge() {
            true => self.config.nodes.leave(address, Departure::Slow),
            false => self.config.nodes.shun(address),
        }
        if let Some(change) = self.follower.miss(link) {
            self.report_change(change);
        }
    }

    /// Passes a valid burst to the clock follower, and updates the list of members from its last
    /// reply.
    fn handle_burst(&mut self, link: LinkId, address: &Address, mut burst: Burst) {
        self.check_responsiveness(link, address, &burst);
        let nodes = &self.config.nodes;
        let last = &mut burst.last;
        let raw_ns = self.machine.raw_ns();
        self.silence.answered(address, last, Instant::now());
        nodes.note_reply(address, last);
        self.config.commits.name(last.commit_index, Instant::now());

        // The clock follower treats the chosen edge as the leader, and no reply from another node
        // deposes it.
        if node_id::is_edge(last.node) && self.choice.edge.as_ref() == Some(address) {
            last.leads = true;
            if let Some(news) = self.edge_time.observe(last, raw_ns) {
                self.config.reporter.tell(news);
            }
        } else if let Some(source) = self.source().filter(Ranked::is_edge) {
            let term = self.follower.estimate(raw_ns).map_or(0, |(source, _)| source.term);
            if Some(last.node) == source.id || last.term > term {
                return;
            }
            last.leads = false;
        }

        if last.leads && !last.is_in_outage {
            self.played_on.reset(SharedTime(last.sent));
        }

        // A follower's list may be stale, so it only adds addresses, and only while the leader is
        // silent.
        if last.leads {
            nodes.set_members(parse_all(&last.members), address);
        } else if !self.follower.hears_leader() {
            for member in parse_all(&last.members) {
                nodes.learn(member);
            }
        }

        for change in self.follower.observe(link, &burst, raw_ns) {
            self.report_change(change);
        }
    }

    /// Leaves a slow edge, and returns to one that works again.
    fn check_responsiveness(&mut self, link: LinkId, address: &Address, burst: &Burst) {
        let nodes = &self.config.nodes;
        let responsiveness = self.links.answered(link, burst);
        let is_candidate = self.choice.candidate.as_ref() == Some(address);
        if responsiveness.is_slow() && self.choice.edge.as_ref() == Some(address) {
            nodes.leave(address, Departure::Slow);
        } else if is_candidate && !responsiveness.is_prompt() {
            nodes.shun(address);
        } else if is_candidate
            && responsiveness.is_proven()
            && let Some(home) = nodes.best_first().first()
        {
            nodes.leave(home, Departure::Return);
        }
    }

    /// Reports a leader change, unless it involves an edge, since edges do not lead.
    fn report_change(&self, change: LeaderChange) {
        let nodes = match change {
            LeaderChange::Answers(source) => [source.node; 2],
            LeaderChange::Lost(node) => [node; 2],
            LeaderChange::HandedOver { from, to, .. } => [from, to],
        };
        if !nodes.into_iter().any(node_id::is_edge) {
            self.config.reporter.tell(change.into());
        }
    }

    fn report_if_unheard(&mut self) {
        let mut all = self.config.nodes.all().to_vec();
        all.retain(|address| self.links.has(address));
        if let Some(why) = self.silence.check(self.follower.hears_leader(), &all, Instant::now()) {
            let has_time = self.config.view.load().is_some();
            self.config.reporter.tell(News::Unheard { why, has_time });
        }
    }

    fn publish(&mut self) {
        self.reset_after_suspend();
        let sounding = self.config.sounding.load(Ordering::Relaxed);
        let raw_ns = self.machine.raw_ns();
        self.played_on.tick(raw_ns, sounding);

        if let Some(mut published) = self.follower.publish(raw_ns, sounding) {
            let mut leader = Some(published.source.node);
            if node_id::is_edge(published.source.node) {
                leader = self.edge_time.leader;
                published.bound_ns =
                    published.bound_ns.saturating_add(self.edge_time.bound_ns(raw_ns));
            }
            self.config.view.store(Some(Arc::new(view(&published, leader, self.slept_ns))));
        }
    }

    /// Starts over after a suspend. The raw clock stops during one, which invalidates all earlier
    /// measurements.
    fn reset_after_suspend(&mut self) {
        let slept_ns = slept_ns(self.machine.as_ref());
        if differ(slept_ns, self.slept_ns) {
            self.follower.forget();
            self.config.view.store(None);
        }
        self.slept_ns = slept_ns;
    }
}

fn view(published: &Published, leader: Option<u64>, slept_ns: i64) -> ClockView {
    let Published { map, bound_ns, source, heard_raw_ns, sigma_ns, rtt_ns, left_ns } = *published;
    ClockView {
        map,
        bound_ns,
        leader,
        term: source.term,
        epoch: source.epoch,
        slept_ns,
        standing: ClockStanding { heard_raw_ns, sigma_ns, rtt_ns, left_ns },
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicBool;

    use arc_swap::ArcSwapOption;
    use jam_link::Bearer;
    use jam_proto::wire::v1::TimeReply;
    use jam_world::World;

    use super::*;
    use crate::net::connection::Dialer;
    use crate::net::connection::nodes::NodeDirectory;
    use crate::net::news::Reporter;

    #[tokio::test]
    async fn a_node_of_another_cluster_is_ignored() {
        let (reporter, mut news) = Reporter::new();
        let address = Address::parse("127.0.0.1:1").expect("an address");
        let dialer = Dialer::new(World::real(), Bearer::default());
        let view: Arc<ArcSwapOption<ClockView>> = Arc::default();
        let mut task = ClockTask::new(ClockConfig {
            nodes: NodeDirectory::new(dialer, vec![address]),
            cluster: vec![4, 2],
            view: view.clone(),
            sounding: Arc::new(AtomicBool::new(false)),
            report: watch::channel(None).1,
            commits: Arc::default(),
            reporter,
        });

        let link = LinkId(0);
        let answers = mpsc::channel(1).0;
        task.update_links(&answers);
        let foreign = TimeReply { cluster_id: vec![9], leads: true, term: 1, ..Default::default() };

        task.handle_result(BurstResult {
            link,
            burst: Ok(Burst { last: foreign, ..Burst::default() }),
        });
        task.update_links(&answers);

        assert!(view.load().is_none());
        let Ok(News::Trouble(message)) = news.try_recv() else { panic!("it is reported") };
        assert!(message.contains("another cluster"), "{message}");
        assert_eq!(*task.policy.borrow(), ProbePolicy::default(), "nobody leads");
    }
}
