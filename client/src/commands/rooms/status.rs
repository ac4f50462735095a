//! Making rooms and looking at them.

mod live;

use std::cmp::Reverse;

use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::ids::{RoomCode, check_room_name};
use jam_proto::place;
use jam_proto::quality::Quality;
use jam_proto::wire::v1 as wire;
use serde_json::{Value, json};

use crate::commands::View;
use crate::common::edit;
use crate::common::look::{SHOW_STALE, tell_age, unanswered, with_age};
use crate::common::order::read;
use crate::common::order::show::Shown;
use crate::common::remarks::Remarks;
use crate::error::Failure;
use crate::net::session::Session;
use crate::options::target::Target;
use crate::options::{Options, RoomsArgs, StatusArgs};
use crate::print::fields::{StatusField, repeat_name};
use crate::print::live::LiveDetails;
use crate::print::output::Output;
use crate::print::speakers::one_each;
use crate::print::{colour, text};

/// How often a code may turn out to be taken before something else must be wrong: codes have 59 random bits.
const CODES_TRIED: u32 = 3;

pub(crate) async fn create(options: &Options, name: &str, output: Output) -> Result<(), Failure> {
    check_room_name(name)?;
    let mut cluster = options.find().await?;
    let mut session = Session::claim(
        cluster.dialer().world(),
        &options.state_dir()?,
        cluster.id(),
        &options.user()?,
        &format!("create {name}"),
    )?;
    let command = wire::Command {
        kind: Some(wire::command::Kind::Create(wire::CreateRoom { name: name.to_owned() })),
    };
    let made = async {
        // A command line that was left unfinished keeps the code that it had drawn.
        if let Some(settled) = session.resume(&mut cluster, "create").await? {
            return Ok(settled);
        }
        let mut tries_left = CODES_TRIED;
        loop {
            let code = RoomCode::from_random(rand::random());
            tries_left -= 1;
            match session.submit(&mut cluster, "create", &code, command.clone()).await {
                Err(failure) if failure.code() == ErrorCode::RoomExists && tries_left > 0 => {}
                other => return other,
            }
        }
    };
    let made = made.await;
    let made = edit::finish(session, made)?;
    Target::new(options, cluster, made.room.clone()).used(Some(name));
    output.show(
        || json!({"room": made.room.as_str(), "name": name}),
        || made.room.as_str().to_owned(),
    );
    Ok(())
}

pub(crate) async fn list(
    options: &Options,
    args: &RoomsArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = options.find().await?;
    let listed = cluster.ask("the rooms", async |door, _| match args.stale {
        true => door.rooms().stale_rooms(wire::ListRoomsRequest {}).await,
        false => door.rooms().list_rooms(wire::ListRoomsRequest {}).await,
    });
    let listed = listed.await.map_err(|failure| unanswered(failure, SHOW_STALE))?;
    let wire::ListRoomsReply { mut rooms, stale_ms } = listed;
    tell_age(output, args.stale, stale_ms);
    let all = rooms.len();
    if let Some(word) = args.word.as_ref().map(|word| word.to_lowercase()) {
        let matches = |room: &wire::RoomSummary| {
            room.name.to_lowercase().contains(&word) || room.code.to_lowercase().starts_with(&word)
        };
        // A person who types `jam rooms list` means all, unless a room has that word.
        if word != "list" || output.is_json() || rooms.iter().any(matches) {
            rooms.retain(matches);
        }
    }
    // Where people are comes first, then where music plays, then where some waits.
    rooms.sort_by_key(|room| Reverse((room.listeners, room.playing, room.entries)));
    let found = rooms.len();
    rooms.truncate(args.limit.unwrap_or(usize::MAX));
    if output.is_json() {
        for room in &rooms {
            output.show(|| with_age(room_json(room), args.stale, stale_ms), String::new);
        }
        return Ok(());
    }
    match (all, found) {
        (0, _) => output.remark("no rooms yet; `jam create NAME` makes one"),
        (_, 0) => output.remark("no room matches; `jam rooms` lists all"),
        _ => output.show(|| Value::Null, || colour::lines(&room_table(&rooms), true)),
    }
    if rooms.len() < found {
        output.remark(&format!("and {} more", found - rooms.len()));
    }
    Ok(())
}

fn room_table(rooms: &[wire::RoomSummary]) -> String {
    let header = ["CODE", "NAME", "", "SONGS", "LISTENING", ""].map(str::to_owned).to_vec();
    let rows = rooms.iter().map(|room| {
        let state = if room.playing { "playing" } else { "paused" };
        vec![
            room.code.clone(),
            text::clean(&room.name),
            state.to_owned(),
            room.entries.to_string(),
            room.listeners.to_string(),
            room.expires_in_secs.map(text::expiry).unwrap_or_default(),
        ]
    });
    text::table(&std::iter::once(header).chain(rows).collect::<Vec<_>>())
}

fn room_json(room: &wire::RoomSummary) -> Value {
    json!({
        "room": room.code,
        "name": room.name,
        "playing": room.playing,
        "entries": room.entries,
        "listeners": room.listeners,
        "expires_in_secs": room.expires_in_secs,
    })
}

/// `jam use`: makes a room the default, or says which one is.
pub(crate) async fn set_default(
    options: &Options,
    room: Option<&str>,
    output: Output,
) -> Result<(), Failure> {
    let view = View::by_any_node(&mut Target::find(options, room).await?).await?;
    let (code, name) = (view.room.code(), view.room.name());
    output.show(
        || json!({"room": code.as_str(), "name": name}),
        || format!("the default room is {} ({code})", text::clean(name)),
    );
    Ok(())
}

pub(crate) async fn status(
    options: &Options,
    args: &StatusArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut target = Target::find(options, args.look.room.word()).await?;
    let view = View::asked_at(&mut target, &args.look, output).await?;
    let is_stale = args.look.stale;
    let stale_ms = view.reply.stale_ms;
    tell_age(output, is_stale, stale_ms);
    let details = live::details(&mut target, &view).await;
    match &args.format {
        Some(format) => output.line(format.fill(|field| {
            live::field(&view, &details, field).unwrap_or_else(|| status_field(&view, field))
        })),
        None => {
            let order = read::queued(options, &mut target, &view).await;
            if order.as_ref().is_some_and(|order| order.missed_times > 0) {
                output.warn(text::MISSED_TIME);
            }
            output.show(
                || with_age(status_json(&view, order.as_ref(), &details), is_stale, stale_ms),
                || colour::lines(&status_text(&view, order.as_ref(), &details), true),
            );
        }
    }
    Ok(())
}

/// What `--format` says of a room. Without a current song, its fields are empty.
fn status_field(view: &View, field: StatusField) -> String {
    let sounding = view.current();
    match field {
        StatusField::Room => view.room.code().to_string(),
        StatusField::Name => text::clean(view.room.name()),
        StatusField::State => if sounding.playing { "playing" } else { "paused" }.to_owned(),
        StatusField::Position => text::clock(sounding.position),
        StatusField::Repeat => repeat_name(view.room.repeat()).to_owned(),
        StatusField::Songs => view.room.queue_len_at(view.settled()).to_string(),
        StatusField::Listeners => listener_count(view).to_string(),
        StatusField::Current(field) => {
            sounding.entry.map(|entry| field.of(&entry)).unwrap_or_default()
        }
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
        "leader": place::of(view.reply.leader),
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
        let list = |it: &wire::PlayingList| json!({"id": it.id, "title": it.title, "by": it.by, "shuffle": it.shuffle, "unavailable": it.unavailable});
        status["list"] = json!(order.list.as_ref().map(list));
        status["radio"] = json!((!order.radio.is_empty()).then_some(&order.radio));
        status["upcoming"] =
            json!({"request": order.requests, "list": order.from_list, "pick": order.picks});
    }
    live::put_into(&mut status, view, details);
    status
}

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
    let sounding = view.current();
    let mut out = format!("{}  {}\n", text::clean(view.room.name()), view.room.code());
    let remarks = Remarks::of(view, order);
    out += &text::expiry_line(view.reply.expires_in_secs);
    out += &live::current_lines(view, details).unwrap_or_else(|| current_lines(view, order));
    out += &live::interrupted_line(view).unwrap_or_default();
    if let Some(repeated) = text::repeated(view.room.repeat()) {
        out += &format!("  {repeated}\n");
    }
    let queue = view.room.queue_at(view.settled());
    let current = sounding.entry.as_ref().map(|entry| entry.id);
    let upcoming: Vec<_> = queue.into_iter().filter(|entry| Some(entry.id) != current).collect();
    let sections = Shown::with_sections(view, order).map(|shown| shown.entries(&upcoming));
    if let Some(sections) = sections.filter(|text| !text.is_empty()) {
        out += &format!("\n{sections}\n");
    } else if upcoming.is_empty() {
        let is_repeated = sounding.entry.is_some() && view.room.repeat() != Repeat::Off;
        let next = if is_repeated { "Then it begins again." } else { "Nothing comes after it." };
        out += &format!("\n{next}\n");
    } else {
        out += &format!(
            "\nNext ({}):\n{}\n",
            text::count(upcoming.len(), "song"),
            text::queue(&upcoming, None, false, |entry| remarks.text(entry))
        );
    }
    out += "\n";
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

/// The current song, and why it is silent.
fn current_lines(view: &View, order: Option<&wire::OrderPage>) -> String {
    let sounding = view.current();
    let remarks = Remarks::of(view, order);
    let mut out = String::new();
    match (&sounding.entry, why_silent(view, order)) {
        (Some(entry), why) => {
            let mark = if sounding.playing { "▶" } else { "⏸" };
            let at = text::clock(sounding.position);
            let length = text::clock(entry.length());
            out += &format!(
                "{mark} {}  {at} / {length}  {}\n",
                text::entry_song(entry),
                remarks.origin(remarks.row(entry.id), &entry.added_by)
            );
            let remark = remarks.text(entry.id);
            if !remark.is_empty() {
                out += &format!("  {remark}\n");
            }
            if let Some(why) = why {
                out += &format!("  silent: {why}\n");
            }
        }
        (None, why) => out += &format!("  silent: {}\n", why.unwrap_or_default()),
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

/// The name of what a listener hears, if something sounds there.
fn quality(listener: &wire::Listener) -> Option<String> {
    listener.kbps.map(|kbps| Quality::from_wire(kbps).to_string())
}
