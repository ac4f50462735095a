//! `jam status`

mod live;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_listener::print::fields::{EntryField, StatusField, repeat_name};
use jam_listener::print::live::LiveDetails;
use jam_listener::print::playing::mark;
use jam_listener::print::speakers::one_each;
use jam_listener::print::template::Template;
use jam_listener::print::{colour, text};
use jam_proto::event::{Entry, Repeat};
use jam_proto::node_id;
use jam_proto::playing::Sound;
use jam_proto::quality::Quality;
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::{Value, json};

use crate::common::look::{LookArgs, report_age, with_age};
use crate::common::order::read;
use crate::common::order::show::{OrderPrinter, one_round};
use crate::common::remarks::Remarks;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Show the current song, the next songs, and the listeners
#[derive(Args, Debug, Clone)]
#[command(
    after_help = "Examples:\n  jam status\n  jam status \"Friday night\"\n  jam status --stale\n  jam status --format '{state}: {song}, {position} of {length}'"
)]
pub struct StatusArgs {
    /// Which room, and whom to ask
    #[command(flatten)]
    pub look: LookArgs,
    /// An output template, such as '{song} at {position}'; an unknown field lists the valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<StatusField>::parse)]
    pub format: Option<Template<StatusField>>,
}

impl Run for StatusArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut target = Target::find(options, self.look.room.word()).await?;
        let view = View::for_query(&mut target, &self.look).await?;
        let is_stale = self.look.stale;
        let stale_ms = view.reply.stale_ms;
        report_age(output, is_stale, stale_ms);

        let details = live::details(&mut target, &view).await;
        match &self.format {
            Some(format) => output.line(format.fill(|field| status_field(&view, &details, field))),
            None => {
                let order = read::queued(options, &mut target, &view).await;
                if order.as_ref().is_some_and(|order| order.missed_times > 0) {
                    output.warn(text::MISSED_TIME);
                }
                output.show(
                    || with_age(status_json(&view, order.as_ref(), &details), is_stale, stale_ms),
                    || colour::with_heading(&status_text(&view, order.as_ref(), &details)),
                );
            }
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// The value of a `--format` field. Without a current song, the fields about it are empty.
fn status_field(view: &View, details: &LiveDetails, field: StatusField) -> String {
    let playing = view.playing();
    match field {
        StatusField::Room => view.room.code().to_string(),
        StatusField::Name => text::clean(view.room.name()),
        StatusField::State => if playing.is_playing { "playing" } else { "paused" }.to_owned(),
        StatusField::Position => playing.position().map(text::clock).unwrap_or_default(),
        StatusField::Repeat => repeat_name(view.room.repeat()).to_owned(),
        StatusField::Songs => view.room.queue_len_at(view.settled()).to_string(),
        StatusField::Listeners => listener_count(view).to_string(),
        StatusField::Current(EntryField::AddedBy) => {
            playing.sound.chosen_by().map(|by| text::clean(by)).unwrap_or_default()
        }
        StatusField::Current(field) => match &playing.sound {
            Sound::Nothing => String::new(),
            Sound::Entry(entry) => field.of(entry),
            Sound::Live(live) => live::field(live, details, field),
        },
    }
}

fn status_json(view: &View, order: Option<&wire::OrderPage>, details: &LiveDetails) -> Value {
    let sounding = view.current();
    let entry = sounding.entry.as_ref();
    let remarks = Remarks::of(view, order);
    let queue: Vec<Value> =
        view.room.queue_at(view.settled()).iter().map(|entry| remarks.json(entry)).collect();
    let listeners: Vec<Value> = view.reply.listeners.iter().map(listener_json).collect();

    let mut status = json!({
        "room": view.room.code().as_str(),
        "name": view.room.name(),
        "revision": view.room.revision().0,
        "playing": sounding.playing,
        "repeat": repeat_name(view.room.repeat()),
        "silent_because": why_silent(view, order),
        "entry": entry.map(|entry| entry.id.0),
        "track": entry.map(|entry| entry.track.to_string()),
        "title": entry.map(|entry| &entry.title),
        "artist": entry.map(|entry| &entry.artist),
        "frame": entry.map(|entry| sounding.position.as_frames(entry.sample_rate)),
        "frames": entry.map(|entry| entry.frames),
        "sample_rate": entry.map(|entry| entry.sample_rate),
        "shared_time_ns": view.now().as_nanos(),
        "leader": node_id::of(view.reply.leader),
        "term": view.reply.term,
        "epoch": view.reply.epoch,
        "expires_in_secs": view.reply.expires_in_secs,
        "queue": queue,
        "listeners": listeners,
    });

    if view.reply.unlisted > 0 {
        status["unlisted"] = view.reply.unlisted.into();
    }
    if let Some(order) = order {
        let list_json = |list: &wire::PlayingList| json!({"id": list.id, "title": list.title, "by": list.by, "shuffle": list.shuffle, "unavailable": list.unavailable});
        status["list"] = json!(order.list.as_ref().map(list_json));
        status["radio"] = json!((!order.radio.is_empty()).then_some(&order.radio));
        status["upcoming"] =
            json!({"request": order.requests, "list": order.from_list, "pick": order.picks});
    }
    live::add_to_json(&mut status, view, details);
    status
}

/// The number of listening devices, including those that the reply does not list.
fn listener_count(view: &View) -> usize {
    view.reply.listeners.len() + view.reply.unlisted as usize
}

fn listener_json(listener: &wire::Listener) -> Value {
    json!({
        "user": listener.user,
        "device": listener.device,
        "state": listener.state,
        "offset_error_ns": listener.offset_error_ns,
        "rtt_ns": listener.rtt_ns,
        "buffer_ms": listener.buffer_ms,
        "underruns": listener.underruns,
        "silences": listener.silences,
        "silent_ns": listener.silent_ns,
        "quality": quality(listener),
    })
}

fn why_silent(view: &View, order: Option<&wire::OrderPage>) -> Option<String> {
    let sounding = view.current();
    text::ran_out(order, sounding.playing)
        .or_else(|| text::silence(sounding.playing, sounding.entry.is_some(), view.room.stopped()))
}

fn status_text(view: &View, order: Option<&wire::OrderPage>, details: &LiveDetails) -> String {
    let mut out = format!("{}  {}\n", text::clean(view.room.name()), view.room.code());
    out += &text::expiry_line(view.reply.expires_in_secs);
    out += &current_lines(view, order, details);
    out += &live::interrupted_line(view).unwrap_or_default();
    if let Some(repeated) = text::repeated(view.room.repeat()) {
        out += &format!("  {repeated}\n");
    }

    out += &format!("\n{}\n", upcoming_text(view, order));
    out += &format!("\n{}", listeners_text(view));
    out
}

/// Describes the songs after the current one.
fn upcoming_text(view: &View, order: Option<&wire::OrderPage>) -> String {
    let current = view.current().entry.map(|entry| entry.id);
    let queue = one_round(view, order);
    let upcoming: Vec<_> = queue.into_iter().filter(|entry| Some(entry.id) != current).collect();

    let sections =
        OrderPrinter::with_sections(view, order).map(|printer| printer.entries(&upcoming));
    if let Some(sections) = sections.filter(|text| !text.is_empty()) {
        return sections;
    }
    if upcoming.is_empty() {
        let is_repeated = current.is_some() && view.room.repeat() != Repeat::Off;
        let next = if is_repeated { "Then it begins again." } else { "Nothing comes after it." };
        return next.to_owned();
    }

    let remarks = Remarks::of(view, order);
    format!(
        "Next ({}):\n{}",
        text::count(upcoming.len(), "song"),
        text::queue(&upcoming, None, false, |entry| remarks.text(entry))
    )
}

fn listeners_text(view: &View) -> String {
    let mut out = String::new();
    if view.reply.listeners.is_empty() {
        out += "Nobody is listening; run `jam join` to listen.";
    } else {
        let rows: Vec<Vec<String>> = view.reply.listeners.iter().map(listener_row).collect();
        let people = one_each(&view.reply.listeners).len();
        let devices = if rows.len() > people {
            format!(", on {} devices", rows.len())
        } else {
            String::new()
        };
        out += &format!("Here ({people}{devices}):\n{}", text::table(&rows));
    }

    if view.reply.unlisted > 0 {
        out += &format!("\n  and {}", text::count(view.reply.unlisted as usize, "more device"));
    }
    out
}

/// Describes what the room is playing, and why it is silent.
fn current_lines(view: &View, order: Option<&wire::OrderPage>, details: &LiveDetails) -> String {
    match view.playing().sound {
        Sound::Nothing => format!("  silent: {}\n", why_silent(view, order).unwrap_or_default()),
        Sound::Entry(entry) => entry_lines(view, order, &entry),
        Sound::Live(live) => live::current_lines(view, live, details),
    }
}

/// The current song with its position and origin, then any remarks, and the reason if the room is
/// silent.
fn entry_lines(view: &View, order: Option<&wire::OrderPage>, entry: &Entry) -> String {
    let sounding = view.current();
    let remarks = Remarks::of(view, order);
    let mut out = format!(
        "{} {}  {} / {}  {}\n",
        mark(sounding.playing),
        text::entry_song(entry),
        text::clock(sounding.position),
        text::clock(entry.length()),
        remarks.origin(remarks.row(entry.id), &entry.added_by)
    );

    let remark = remarks.text(entry.id);
    if !remark.is_empty() {
        out += &format!("  {remark}\n");
    }
    if let Some(why) = why_silent(view, order) {
        out += &format!("  silent: {why}\n");
    }
    out
}

fn listener_row(listener: &wire::Listener) -> Vec<String> {
    vec![
        format!("  {}", text::clean(&listener.user)),
        text::clean(&listener.state),
        text::error(listener.offset_error_ns),
        format!("rtt {:.1} ms", listener.rtt_ns as f64 / 1e6),
        text::count(listener.underruns as usize, "underrun"),
        text::gaps(listener.silences, listener.silent_ns),
        quality(listener).unwrap_or_default(),
        text::clean(&listener.device),
    ]
}

/// The name of the quality that a listener hears. It is `None` if the device plays nothing.
fn quality(listener: &wire::Listener) -> Option<String> {
    listener.kbps.map(|kbps| Quality::from_wire(kbps).to_string())
}
