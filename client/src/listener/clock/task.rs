//! Asks all nodes what time it is, and publishes what the clock follower makes of their answers
//! ([`jam_proto::sync::clock_follower`]).

mod unheard;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jam_link::Address;
use jam_proto::sync::clock_follower::{Burst, ClockFollower, LinkId, ProbePolicy, Published};
use jam_world::Clock;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, interval};

use super::ClockConfig;
use super::link::{Answer, Link};
use crate::audio::clocks::{differ, slept_ns};
use crate::audio::{ClockStanding, ClockView};
use crate::net::connection::nodes::parse_all;
use crate::net::news::News;
use unheard::LeaderSilence;

/// How often the published map is steered: well within the second that it fades errors over.
const TICK: Duration = Duration::from_millis(200);

/// Keeps time until the other end of `until` is dropped.
pub(super) async fn run(config: ClockConfig, mut until: oneshot::Receiver<()>) {
    let (answers, mut answered) = mpsc::channel(64);
    let mut task = ClockTask::new(config);
    let mut links = JoinSet::new();
    let mut tick = interval(TICK);
    tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        while let Some(link) = task.next_link(&answers) {
            links.spawn(link.run());
        }
        tokio::select! {
            Some(answer) = answered.recv() => task.take(answer),
            _ = tick.tick() => {
                task.publish();
                task.tell_if_unheard();
            }
            _ = &mut until => break,
        }
    }
    links.shutdown().await;
}

struct ClockTask {
    config: ClockConfig,
    machine: Arc<dyn Clock>,
    follower: ClockFollower,
    /// What all links are to do.
    policy: watch::Sender<ProbePolicy>,
    /// Where each link leads to.
    addresses: Vec<Address>,
    slept_ns: i64,
    told_of_stranger: bool,
    silence: LeaderSilence,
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
            addresses: Vec::new(),
            told_of_stranger: false,
            silence: LeaderSilence::new(Instant::now()),
        }
    }

    /// A link to a node that has none yet.
    fn next_link(&mut self, answers: &mpsc::Sender<Answer>) -> Option<Link> {
        let all = self.config.nodes.all();
        let address = all.iter().find(|address| !self.addresses.contains(address))?;
        let id = LinkId(self.addresses.len());
        self.addresses.push(address.clone());
        Some(Link {
            id,
            address: address.clone(),
            nodes: self.config.nodes.clone(),
            policy: self.policy.subscribe(),
            report: self.config.report.clone(),
            answers: answers.clone(),
        })
    }

    fn take(&mut self, Answer { link, burst }: Answer) {
        match burst {
            Ok(burst) => self.take_burst(link, &burst),
            Err(why) => {
                self.silence.failed(&self.addresses[link.0], why);
                let lost = self.follower.miss(link);
                lost.into_iter().for_each(|change| self.config.reporter.tell(change.into()));
            }
        }
        self.publish();
        let policy = self.follower.policy();
        self.policy.send_if_modified(|old| std::mem::replace(old, policy) != policy);
    }

    fn take_burst(&mut self, link: LinkId, burst: &Burst) {
        let (address, last) = (&self.addresses[link.0], &burst.last);
        if last.cluster_id != self.config.cluster {
            if !self.told_of_stranger {
                self.told_of_stranger = true;
                let trouble =
                    format!("the node at {address} belongs to another cluster; ignoring it");
                self.config.reporter.tell(News::Trouble(trouble));
            }
            return;
        }
        self.silence.answered(address, last, Instant::now());
        if let Ok(leader) = Address::parse(&last.leader_address) {
            self.config.nodes.learn(leader);
        }
        // A follower's list may be stale, so it only adds addresses, and only while the leader is silent.
        if last.leads {
            self.config.nodes.set_members(parse_all(&last.members), address);
        } else if !self.follower.hears_leader() {
            parse_all(&last.members).into_iter().for_each(|member| self.config.nodes.learn(member));
        }
        self.config.commits.name(last.commit_index, Instant::now());
        let changes = self.follower.observe(link, burst, self.machine.raw_ns());
        changes.into_iter().for_each(|change| self.config.reporter.tell(change.into()));
    }

    fn tell_if_unheard(&mut self) {
        let all = self.config.nodes.all();
        if let Some(why) = self.silence.look(self.follower.hears_leader(), &all, Instant::now()) {
            let has_time = self.config.view.load().is_some();
            self.config.reporter.tell(News::Unheard { why, has_time });
        }
    }

    fn publish(&mut self) {
        self.notice_sleep();
        let sounding = self.config.sounding.load(Ordering::Relaxed);
        if let Some(published) = self.follower.publish(self.machine.raw_ns(), sounding) {
            self.config.view.store(Some(Arc::new(view(&published, self.slept_ns))));
        }
    }

    /// The raw clock stands still while the machine sleeps, and all that was known is worth nothing afterwards: it
    /// begins anew.
    fn notice_sleep(&mut self) {
        let slept_ns = slept_ns(self.machine.as_ref());
        if differ(slept_ns, self.slept_ns) {
            self.follower.forget();
            self.config.view.store(None);
        }
        self.slept_ns = slept_ns;
    }
}

fn view(published: &Published, slept_ns: i64) -> ClockView {
    let Published { map, bound_ns, source, heard_raw_ns, sigma_ns, rtt_ns, left_ns } = *published;
    ClockView {
        map,
        bound_ns,
        leader: source.node,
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

    #[test]
    fn another_cluster_is_left_out() {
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
        let link = task.next_link(&mpsc::channel(1).0).expect("one for the node").id;
        let stranger =
            TimeReply { cluster_id: vec![9], leads: true, term: 1, ..Default::default() };
        task.take(Answer { link, burst: Ok(Burst { last: stranger, ..Burst::default() }) });
        assert!(view.load().is_none());
        let Ok(News::Trouble(told)) = news.try_recv() else { panic!("it is told") };
        assert!(told.contains("another cluster"), "{told}");
        assert_eq!(*task.policy.borrow(), ProbePolicy::default(), "nobody leads");
    }
}
