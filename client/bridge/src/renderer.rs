//! Polls one renderer, and makes it follow its settings. A renderer is a device that is told to
//! fetch the HTTP stream.

pub(crate) mod control;
pub(crate) mod policy;

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use crate::config::Format;
use crate::device::{Change, Kind, Problem};
use crate::protocol::Context;
use crate::registry::{Live, StreamEnd, Table};
use crate::state::Power;
use control::{Control, Failure, Observation, Offer};
use policy::{Facts, Source, Transport, Verdict, decide};

const POLL_WHILE_ON: Duration = Duration::from_secs(2);
const POLL_WHILE_OFF: Duration = Duration::from_secs(10);
/// Limits the requests that a volume slider or a failing renderer causes.
const POLL_GAP: Duration = Duration::from_millis(100);
/// Unanswered polls in a row after which it is offline.
const MISSES_MAX: u32 = 2;
/// Starts in a row that may fail: one for each format.
const ATTEMPTS_MAX: usize = Format::ALL.len();
/// A start that played for this long before an error did not fail.
const STABLE: Duration = Duration::from_secs(30);
/// A renderer that stops this soon after it was resumed is started once more.
const RESUMING: Duration = Duration::from_secs(5);

/// Lists the renderer, and controls it until it is offline.
pub(crate) async fn serve(context: &Context, id: &str, live: Live, control: impl Control) {
    // It answers at two addresses, or another device claims its id and its name.
    if context.registry.table().live.get(id).is_some_and(|live| live.sessions > 0) {
        return;
    }

    let _online = context.registry.connect(id, live);

    let now = Instant::now();
    let progress = Progress {
        starting: false,
        resumed: false,
        started: now,
        seen: now,
        failures: 0,
        format: 0,
    };
    Renderer { context, id, control, progress }.run().await;
}

struct Renderer<'a, C> {
    context: &'a Context,
    id: &'a str,
    control: C,
    progress: Progress,
}

struct Progress {
    starting: bool,
    /// Whether its last start followed a stream that broke while it played.
    resumed: bool,
    started: Instant,
    /// When it was last started or seen playing.
    seen: Instant,
    failures: usize,
    /// The index of the format to try, modulo the number of formats.
    format: usize,
}

impl<C: Control> Renderer<'_, C> {
    /// Polls the renderer until it has missed `MISSES_MAX` polls in a row.
    async fn run(mut self) {
        let registry = &self.context.registry;
        let id = self.id;
        let inputs = |table: &Table| {
            let live = &table.live[id];
            (table.saved.devices.get(id).cloned(), live.streams, live.renderer.request)
        };

        let mut table = registry.watch();
        let mut misses = 0;
        let mut refusal = None;
        while misses < MISSES_MAX {
            let before = inputs(&registry.table());
            match self.poll().await {
                Err(Failure::Unreachable(_)) => {
                    misses += 1;
                    registry
                        .report(id, |live| _ = live.renderer.lost_at.get_or_insert(Instant::now()));
                }
                Err(failure) => {
                    misses = 0;
                    refusal = Some(Problem::from(failure));
                    registry.report(id, |live| live.problem.clone_from(&refusal));
                }
                Ok(()) => {
                    misses = 0;
                    if let Some(past) = refusal.take() {
                        registry.report(id, |live| {
                            live.problem.take_if(|problem| *problem == past);
                        });
                    }
                }
            }

            let on = registry.table().power(id) == Power::On;
            let interval = if on { POLL_WHILE_ON } else { POLL_WHILE_OFF };
            sleep(POLL_GAP).await;
            // A change and a timeout both lead to the next poll.
            let _ = timeout(interval, table.wait_for(|table| inputs(table) != before)).await;
        }
    }

    /// Reads the renderer's state, brings it in line with its power and volume settings, and
    /// reports the result to the registry.
    async fn poll(&mut self) -> Result<(), Failure> {
        let registry = &self.context.registry;
        let id = self.id;

        // The volume comes first, so that the renderer never starts louder than was asked.
        self.send_volume().await?;

        let Observation { transport, url, coordinator } = self.control.observe().await?;
        registry.report(id, |live| live.renderer.coordinator.clone_from(&coordinator));
        registry.turn_on_if_awaited(id);

        let (power, facts) = self.facts(transport, &url);
        let sounding = matches!(transport, Transport::Playing | Transport::Busy);
        match power {
            Power::On if coordinator.is_some() => self.defer_to_coordinator(facts),
            Power::On => self.keep_playing(facts).await?,
            Power::Interrupted if decide(facts) == Verdict::Healthy => {
                registry.record(id, |settings, _| {
                    if settings.power == Power::Interrupted {
                        settings.power = Power::On;
                    }
                });
            }
            Power::Off | Power::Undecided if sounding && facts.source == Source::Ours => {
                self.control.stop().await?;
            }
            _ => {}
        }

        let volume = self.control.volume().await;
        registry.report(id, |live| {
            live.renderer.volume = volume.or(live.renderer.volume);
            live.renderer.lost_at = None;
        });
        Ok(())
    }

    /// Returns the renderer's power setting and the input for `decide`. `transport` and `url` are
    /// what the renderer has just reported.
    fn facts(&self, transport: Transport, url: &str) -> (Power, Facts) {
        let table = self.context.registry.table();
        let live = &table.live[self.id];
        let source = match url {
            "" => Source::Empty,
            _ if url.contains(&self.label(&table)) => Source::Ours,
            _ => Source::Other,
        };
        let facts = Facts {
            request: live.renderer.request,
            transport,
            source,
            streaming: live.streams > 0,
            stream_end: live.renderer.stream,
            starting: self.progress.starting,
            resuming: self.progress.resumed
                && self.progress.seen - self.progress.started < RESUMING,
            waited: self.progress.seen.elapsed(),
            outage: live.renderer.lost_at.map(|since| since.elapsed()),
        };
        (table.power(self.id), facts)
    }

    async fn send_volume(&mut self) -> Result<(), Failure> {
        let registry = &self.context.registry;
        let wanted = registry.table().saved.devices.get(self.id).and_then(|it| it.volume);
        let Some(volume) = wanted else { return Ok(()) };

        let result = self.control.set_volume(volume).await;
        if !matches!(result, Err(Failure::Unreachable(_))) {
            registry.record(self.id, |settings, live| {
                settings.volume.take_if(|latest| *latest == volume);
                live.renderer.volume = if result.is_ok() { wanted } else { live.renderer.volume };
            });
        }
        result
    }

    /// Passes a request to play on to the group's coordinator. A member of a Sonos group would
    /// leave the group if it were given a URL.
    fn defer_to_coordinator(&self, facts: Facts) {
        let registry = &self.context.registry;
        if let Some(request) = facts.request {
            if registry.table().player(self.id) == self.id {
                let why = "the speaker that leads its Sonos group has not been found";
                let problem = Problem::Other(why.to_owned());
                return registry.report(self.id, |live| live.problem = Some(problem));
            }
            let device = registry.table().device(self.id).expect("it is online");
            if let Err(error) = registry.apply(&device, Change::On(true), request) {
                tracing::warn!(%error, "can't turn on a Sonos group");
            }
        }
        self.turn_off(facts, Power::Off, None);
    }

    /// Does nothing if the owner has made a change since `facts`.
    fn turn_off(&self, facts: Facts, power: Power, problem: Option<Problem>) {
        self.context.registry.record(self.id, |settings, live| {
            if settings.power == Power::On && live.renderer.request == facts.request {
                settings.power = power;
                live.renderer.request = None;
                live.problem = problem;
            }
        });
    }

    /// Carries out the policy's verdict for a renderer that is on.
    async fn keep_playing(&mut self, facts: Facts) -> Result<(), Failure> {
        match decide(facts) {
            Verdict::Healthy => {
                self.progress.starting = false;
                self.progress.seen = Instant::now();

                self.context.registry.report(self.id, |live| {
                    live.renderer.request = None;
                    live.problem = None;
                });
            }
            Verdict::Wait if facts.transport == Transport::Busy && facts.source == Source::Ours => {
                self.control.hurry().await?;
            }
            Verdict::Wait => {}
            Verdict::Release => self.turn_off(facts, Power::Interrupted, None),
            Verdict::Occupied => self.turn_off(facts, Power::Off, Some(Problem::Occupied)),

            Verdict::Start if self.progress.may_start(facts) => match self.start().await {
                Err(Failure::Unreachable(error)) => return Err(error.into()),
                Err(failure) => self.turn_off(facts, Power::Off, Some(failure.into())),
                Ok(()) => {
                    self.context.registry.report(self.id, |live| live.renderer.request = None)
                }
            },
            // Too many starts in a row have failed.
            Verdict::Start => {
                let problem = Problem::NoStream(self.stream_address());
                self.turn_off(facts, Power::Off, Some(problem));
            }
        }
        Ok(())
    }

    /// Plays the first format that it accepts.
    async fn start(&mut self) -> Result<(), Failure> {
        let Context { config, audio, registry, .. } = self.context;
        let mut offers = self.control.formats(config).await;
        offers.retain(|offer| audio.offers(offer.format));

        self.control.prepare().await?;
        self.restore_volume().await;
        registry.report(self.id, |live| live.renderer.stream = StreamEnd::None);
        self.progress.starting = true;

        let mut result = Ok(());
        for _ in 0..offers.len() {
            let offer = offers[self.progress.format % offers.len()];
            let url = self.url(offer);
            let attempt = self.control.play(&url, offer.media_type, &config.name).await;

            if !matches!(attempt, Err(Failure::Refused(..))) {
                result = attempt;
                break;
            }
            // A refusal to play a format that it accepted says more than refusals of the others.
            if !matches!(result, Err(Failure::Refused("Play", _))) {
                result = attempt;
            }
            self.progress.format += 1;
        }

        self.progress.started = Instant::now();
        self.progress.seen = Instant::now();
        result
    }

    /// Lowers the volume to what it was before an outage, because some renderers reboot at full
    /// volume.
    async fn restore_volume(&mut self) {
        let before = self.context.registry.table().live[self.id].renderer.clone();
        if let (Some(_), Some(volume)) = (before.lost_at, before.volume)
            && self.control.volume().await > Some(volume)
            && let Err(error) = self.control.set_volume(volume).await
        {
            tracing::warn!(%error, "can't restore a renderer's volume");
        }
    }

    fn stream_address(&self) -> SocketAddr {
        let bind = self.context.config.bind;
        let ip = if bind.is_unspecified() { self.control.own_ip() } else { bind };
        SocketAddr::new(ip, *self.context.stream_port.get().expect("the stream starts first"))
    }

    fn url(&self, Offer { format, scheme, .. }: Offer) -> String {
        let table = self.context.registry.table();
        let address = self.stream_address();
        let secret = table.saved.secret_of(self.id);
        format!("{scheme}://{address}/{secret}/{}.{}", self.label(&table), format.extension())
    }

    /// The part of its URL that shows that it plays for this bridge, whatever the secret is.
    fn label(&self, table: &Table) -> String {
        let label = table.saved.label();
        if table.live[self.id].kind != Kind::Cast {
            return label;
        }
        // A group's member may report the group's URL. Stopping it would stop the group.
        format!("{label}-{:.8}", blake3::hash(self.id.as_bytes()).to_hex())
    }
}

impl Progress {
    /// Whether another start is worth trying. After one that failed, it moves on to the next
    /// format.
    fn may_start(&mut self, facts: Facts) -> bool {
        let broke_while_playing = facts.stream_end == StreamEnd::Broken && !facts.starting;
        self.resumed = broke_while_playing && facts.request.is_none();
        let excused = broke_while_playing || facts.resuming || facts.outage.is_some();

        if facts.request.is_some() || self.seen - self.started >= STABLE {
            self.failures = 0;
        } else if !excused {
            self.failures += 1;
            self.format += 1;
        }
        self.failures < ATTEMPTS_MAX
    }
}
