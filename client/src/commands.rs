//! What each command does. Each takes what it needs and says how it ended.

pub mod add;
mod bridge;
pub(crate) mod calibrate;
mod catalog;
mod certs;
mod cluster;
mod decade;
mod downloads;
mod dry_run;
mod edit;
mod export;
mod file_failures;
mod host;
mod hosted;
mod items;
mod key;
mod library;
mod listening;
mod live;
mod look;
mod once;
mod order;
mod party;
mod people;
mod play;
mod playlists;
mod podcasts;
mod preparation;
mod progress;
mod prompt;
mod queue;
mod radio;
mod remarks;
mod remove;
mod reorder;
mod repeat;
mod rooms;
mod rules;
mod schedule;
mod scrobble;
mod search;
mod shell;
mod stations;
mod titles;
mod wait;

use std::time::Duration;

use futures_util::FutureExt;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::room::{Room, Sounding};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use serde_json::{Value, json};
use tokio::runtime::Builder;
use tokio::time::timeout;

use crate::cli::hints::RoomHint;
use crate::cli::target::Target;
use crate::cli::{AnyVerb, Options, Verb};
use crate::error::{Failure, malformed};
use crate::join::{Commands, Identity, join_as};
use crate::listener::speaker::Start;
use crate::print::output::Output;
use crate::print::text;
use edit::Editor;

fn for_join() -> Commands {
    Commands {
        keys: key::edits,
        submit: key::submit,
        run: |options, verb| run_any(options, verb, options.output()).boxed_local(),
    }
}

/// A speaker is named after its login, unless `jam host` plays under that name already.
fn speaker_name(options: &Options, command: &str) -> Option<String> {
    options.has_host_login().then(|| command.to_owned())
}

/// Runs this process's command. Meanwhile it renews the lease of the downloads.
pub(crate) async fn run_main(
    typed: &Options,
    verb: AnyVerb,
    output: Output,
) -> Result<(), Failure> {
    let ended = tokio::select! {
        ended = run_any(typed, verb, output).boxed_local() => ended,
        never = downloads::keep_renewing(typed) => match never {},
    };
    // The command may have used another login, so the downloads' own cluster is asked.
    if ended.as_ref().is_err_and(|failure| failure.code() == ErrorCode::LoggedOut) {
        downloads::check_in(typed).await;
    }
    ended
        .map_err(|failure| typed.mention_host(failure))
        .map_err(|failure| typed.mention_stopped_host(failure))
        .map_err(|failure| typed.advise_guest(failure))
}

/// Does what the command line says.
pub(crate) async fn run_any(typed: &Options, verb: AnyVerb, output: Output) -> Result<(), Failure> {
    let hint = RoomHint::of(&verb);
    let ended = dispatch(typed, verb, output).boxed_local().await;
    match hint {
        Some(hint) => ended.map_err(|failure| hint.apply(failure)),
        None => ended,
    }
}

async fn dispatch(typed: &Options, verb: AnyVerb, output: Output) -> Result<(), Failure> {
    match verb {
        AnyVerb::Host(args) => Box::pin(host::run(typed, args)).await,
        AnyVerb::Bridge(args) => bridge::run(typed, args).boxed_local().await,
        AnyVerb::Live(args) => live::run(&typed.logged_in(), &args, output).boxed_local().await,
        AnyVerb::AppPassword { verb } => {
            Box::pin(people::app_passwords::run(&typed.logged_in(), verb)).await
        }
        AnyVerb::Scrobble { verb } => scrobble::run(&typed.logged_in(), verb).boxed_local().await,
        AnyVerb::CodeLogin(it) => people::code_login::run(typed, it.device).boxed_local().await,
        AnyVerb::RemoveMachine(it) => {
            cluster::members::remove_machine(&typed.logged_in(), &it.machine, it.force, output)
                .await
        }
        AnyVerb::KeyedBackup(it) => {
            cluster::run_with_keys(&typed.logged_in(), it.verb, &it.keys, output)
                .boxed_local()
                .await
        }
        AnyVerb::Machines(verb) => cluster::run_machines(&typed.logged_in(), verb, output).await,
        AnyVerb::Offline(verb) => downloads::run(&typed.logged_in(), verb).boxed_local().await,
        AnyVerb::Core(verb) => run(typed, verb, output).await,
        AnyVerb::AddItems(args) => add::add(&typed.logged_in(), args, output).boxed_local().await,
        AnyVerb::PlayItems(args) => {
            play::play_items(&typed.logged_in(), args, output).boxed_local().await
        }
        AnyVerb::ShowRepeat => repeat::show(&typed.logged_in(), output).boxed_local().await,
        AnyVerb::Order(mut verb) => {
            let options = typed.logged_in();
            titles::resolve_in(&options, &mut verb).boxed_local().await?;
            reorder::run(&options, verb, output).boxed_local().await
        }
        AnyVerb::Podcast(args) => podcasts::run(&typed.logged_in(), args).boxed_local().await,
        AnyVerb::Station(args) => {
            stations::run(&typed.logged_in(), args, output).boxed_local().await
        }
        AnyVerb::Collection(verb) => {
            Box::pin(playlists::run(&typed.logged_in(), verb, output)).await
        }
        AnyVerb::Schedule(verb) => {
            schedule::run(&typed.logged_in(), verb, output).boxed_local().await
        }
        AnyVerb::Party(verb) => party::run(&typed.logged_in(), verb, output).boxed_local().await,
        AnyVerb::Radio(verb) => Box::pin(radio::run(&typed.logged_in(), verb, output)).await,
        AnyVerb::Search(args) => {
            search::search(&typed.logged_in(), &args, output).boxed_local().await
        }
        AnyVerb::Catalog(verb) => library::run(&typed.logged_in(), verb, output).await,
        AnyVerb::Listening(verb) => listening::run(&typed.logged_in(), verb, for_join()).await,
    }
}

/// The same for the commands of [`Verb`].
pub async fn run(typed: &Options, mut verb: Verb, output: Output) -> Result<(), Failure> {
    let options = &match &mut verb {
        Verb::Join(args) => people::follow_link(typed, &mut args.room).await?,
        _ => typed.logged_in(),
    };
    match verb {
        Verb::Person(verb) => people::run(typed, verb).await,
        Verb::Rule(verb) => rules::run(options, verb, output).await,
        Verb::Create { name } => rooms::create(options, &name, output).await,
        Verb::Rooms(args) => rooms::list(options, &args, output).await,
        Verb::Add(args) => add::add(options, args.into(), output).boxed_local().await,
        Verb::Remove { words } => remove::remove(options, &words, output).boxed_local().await,
        Verb::Join(args) => {
            let identity = Identity::new(speaker_name(options, "jam join"), Start::Sounding);
            join_as(options, None, &args, identity, for_join(), output).await
        }
        Verb::Outputs { host } => crate::join::outputs(options, host.as_deref(), output),
        Verb::Calibrate(args) => crate::commands::calibrate::run(options, args, output).await,
        Verb::Cluster(verb) => cluster::run(options, verb, output).await,
        Verb::Completions { shell } => shell::completions(shell),
        Verb::Man { command } => shell::manual(command.as_deref()),
        Verb::Use(room) => rooms::set_default(options, room.word(), output).await,
        Verb::Status(args) => rooms::status(options, &args, output).await,
        Verb::Queue(args) => queue::queue(options, &args, output).await,
        Verb::History(args) => queue::history(options, &args, output).await,
        Verb::Wait(args) => wait::wait(options, &args, output).await,
        Verb::Rename { room, name } => {
            Editor::open(options, room.word(), output).await?.rename(name).await
        }
        Verb::Play(args) => play::play(options, &args.words, output).boxed_local().await,
        Verb::Pause(room) => Editor::open(options, room.word(), output).await?.pause().await,
        Verb::Toggle(room) => Editor::open(options, room.word(), output).await?.toggle().await,
        Verb::Seek { room, position } => {
            Editor::open(options, room.word(), output).await?.seek(position).await
        }
        Verb::Skip { room, entry } => {
            let mut editor = Editor::open(options, room.word(), output).await?;
            editor.skip(entry.map(EntryId)).await?;
            editor.wait_for_copy().await;
            Ok(())
        }
        Verb::Back(room) => {
            let mut editor = Editor::open(options, room.word(), output).await?;
            editor.back().await?;
            editor.wait_for_copy().await;
            Ok(())
        }
        Verb::Move(args) => {
            Editor::open(options, args.room.word(), output).await?.shift(&args).await
        }
        Verb::Shuffle(room) => Editor::open(options, room.word(), output).await?.shuffle().await,
        Verb::Repeat(args) => {
            Editor::open(options, args.room.word(), output).await?.repeat(args.what.into()).await
        }
        Verb::Export(room) => export::export(options, &room, output).await,
        Verb::Clear(room) => Editor::open(options, room.word(), output).await?.clear().await,
    }
}

/// The queue of the default room, each song with its number, if the cluster tells it in time. For a shell's completions.
pub fn queue_within(options: &Options, limit: Duration) -> Option<Vec<(EntryId, String)>> {
    let runtime = Builder::new_current_thread().enable_all().build().ok()?;
    let looking = async {
        let view = View::of(&mut Target::find(&options.logged_in(), None).await?).await?;
        let queue = view.room.queue_at(view.settled());
        Ok(queue.iter().map(|entry| (entry.id, text::entry_song(entry))).collect())
    };
    let looked: Result<_, Failure> =
        runtime.block_on(async { timeout(limit, looking).await }).ok()?;
    looked.ok()
}

/// A room as the leader knows it now, or as one node has it.
struct View {
    room: Room,
    reply: wire::StatusReply,
}

impl View {
    async fn of(target: &mut Target) -> Result<Self, Failure> {
        Self::read(target, false).await
    }

    /// From a room that is followed here.
    fn at(room: &Room, now: SharedTime) -> Self {
        let reply = wire::StatusReply { shared_time: now.0, ..Default::default() };
        Self { room: room.clone(), reply }
    }

    /// `is_stale`: from what the node has that answers, which asks no other one.
    async fn read(target: &mut Target, is_stale: bool) -> Result<Self, Failure> {
        let code = target.room.as_str();
        let reply = target
            .cluster
            .ask("the room's status", async |door, _| {
                let request = wire::StatusRequest { room: code.to_owned() };
                match is_stale {
                    true => door.rooms().stale_status(request).await,
                    false => door.rooms().status(request).await,
                }
            })
            .await?;
        let snapshot = reply.room.as_ref().ok_or_else(|| malformed("a status without a room"))?;
        let room = Room::from_wire(snapshot).map_err(malformed)?;
        target.used(Some(room.name()));
        Ok(Self { room, reply })
    }

    fn now(&self) -> SharedTime {
        SharedTime(self.reply.shared_time)
    }

    /// Now, or the moment ahead at which all that was acknowledged will have taken effect: a song that was
    /// added just now is in the queue, and `play` names it.
    fn settled(&self) -> SharedTime {
        self.now().max(self.room.last_effective())
    }

    /// The current song, for every command.
    fn current(&self) -> Sounding {
        self.room.current_at(self.now())
    }
}

fn entry_json(entry: &Entry) -> Value {
    json!({
        "entry": entry.id.0,
        "track": entry.track.to_string(),
        "title": entry.title,
        "artist": entry.artist,
        "frames": entry.frames,
        "sample_rate": entry.sample_rate,
        "added_by": entry.added_by.name(),
        "added_by_id": text::id(&entry.added_by),
        "album": entry.album,
        "gain_millibels": entry.gain.0,
    })
}
