//! What each command does. Each takes what it needs and says how it ended.

mod bridge;
pub(crate) mod calibrate;
mod cluster;
mod downloads;
mod host;
mod library;
mod listening;
mod live;
mod party;
mod people;
mod playback;
mod playlists;
mod plays;
mod podcasts;
pub(crate) mod queue;
mod recommendations;
mod rooms;
pub(crate) mod schedules;
mod scrobbling;
mod shell;
mod speakers;
mod stations;

use std::time::Duration;

use futures_util::FutureExt;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use tokio::runtime::Builder;
use tokio::time::timeout;

use self::library::search;
use self::playback::{keys, play, repeat};
use self::queue::add::files;
use self::queue::{export, listing, remove, titles};
use self::rooms::{settings, status, wait};
use self::speakers::outputs;
use crate::common::edit::Editor;
use crate::common::order_editor;
use crate::common::view::View;
use crate::error::Failure;
use crate::join::{Commands, Identity, join_as};
use crate::listener::speaker::Start;
use crate::options::hints::RoomHint;
use crate::options::target::Target;
use crate::options::{AnyVerb, Options, Verb};
use crate::print::output::Output;
use crate::print::text;

fn for_join() -> Commands {
    Commands {
        keys: keys::edits,
        submit: keys::submit,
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
        AnyVerb::Scrobble { verb } => scrobbling::run(&typed.logged_in(), verb).boxed_local().await,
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
        AnyVerb::AddItems(args) => files::add(&typed.logged_in(), args, output).boxed_local().await,
        AnyVerb::PlayItems(args) => {
            play::play_items(&typed.logged_in(), args, output).boxed_local().await
        }
        AnyVerb::ShowRepeat => repeat::show(&typed.logged_in(), output).boxed_local().await,
        AnyVerb::Order(mut verb) => {
            let options = typed.logged_in();
            titles::resolve_in(&options, &mut verb).boxed_local().await?;
            order_editor::run(&options, verb, output).boxed_local().await
        }
        AnyVerb::Podcast(args) => podcasts::run(&typed.logged_in(), args).boxed_local().await,
        AnyVerb::Station(args) => {
            stations::run(&typed.logged_in(), args, output).boxed_local().await
        }
        AnyVerb::Collection(verb) => {
            Box::pin(playlists::run(&typed.logged_in(), verb, output)).await
        }
        AnyVerb::Schedule(verb) => {
            schedules::run(&typed.logged_in(), verb, output).boxed_local().await
        }
        AnyVerb::Party(verb) => party::run(&typed.logged_in(), verb, output).boxed_local().await,
        AnyVerb::Radio(verb) => {
            Box::pin(recommendations::run(&typed.logged_in(), verb, output)).await
        }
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
        Verb::Rule(verb) => settings::run(options, verb, output).await,
        Verb::Create { name } => status::create(options, &name, output).await,
        Verb::Rooms(args) => status::list(options, &args, output).await,
        Verb::Add(args) => files::add(options, args.into(), output).boxed_local().await,
        Verb::Remove { words } => remove::remove(options, &words, output).boxed_local().await,
        Verb::Join(args) => {
            let identity = Identity::new(speaker_name(options, "jam join"), Start::Sounding);
            join_as(options, None, &args, identity, for_join(), output).await
        }
        Verb::Outputs { host } => outputs::outputs(options, host.as_deref(), output),
        Verb::Calibrate(args) => crate::commands::calibrate::run(options, args, output).await,
        Verb::Cluster(verb) => cluster::run(options, verb, output).await,
        Verb::Completions { shell } => shell::completions(shell),
        Verb::Man { command } => shell::manual(command.as_deref()),
        Verb::Use(room) => status::set_default(options, room.word(), output).await,
        Verb::Status(args) => status::status(options, &args, output).await,
        Verb::Queue(args) => listing::queue(options, &args, output).await,
        Verb::History(args) => listing::history(options, &args, output).await,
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
