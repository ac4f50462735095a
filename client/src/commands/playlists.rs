//! `jam playlist`, and the commands for likes and follows.

mod edit;
mod import;
mod likes;
mod moving;
mod names;
mod reimport;
mod rules;
mod service;
mod show;
mod smart;
mod trash;

use jam_proto::wire::v1::ChangePlaylistRequest;

use self::service::Service;
pub(super) use self::show::add_to_export;
use crate::common::once::RequestId;
use crate::error::Failure;
use crate::options::{CollectionVerb, Options, PlaylistVerb};
use crate::print::output::Output;

pub(super) async fn run(
    options: &Options,
    verb: CollectionVerb,
    output: Output,
) -> Result<(), Failure> {
    let mut service = Service::open(options, output).await?;
    let id = RequestId::open(options, &service.catalog.cluster, &(&verb, &options.default_room))?;
    service.request.clone_from(&id.text);
    id.close(match verb {
        CollectionVerb::Playlist(verb) => Box::pin(playlist(&mut service, verb)).await,
        CollectionVerb::Import(args) => Box::pin(service.move_in(&args)).await,
        CollectionVerb::Like(args) => service.like(&args, false).await,
        CollectionVerb::Unlike(args) => service.like(&args, true).await,
        CollectionVerb::Likes { kind, page } => match kind {
            None if !output.is_json() => service.print_all_likes(page).await,
            kind => service.print_likes(&[kind.as_deref().unwrap_or("song")], page).await,
        },
        CollectionVerb::Follow(args) => service.follow(&args, false).await,
        CollectionVerb::Unfollow(args) => service.follow(&args, true).await,
    })
}

async fn playlist(service: &mut Service<'_>, verb: PlaylistVerb) -> Result<(), Failure> {
    match verb {
        PlaylistVerb::Create { name, ids } => service.create_and_print(name, &ids).await,
        PlaylistVerb::Smart(args) => service.define_smart(args).await,
        PlaylistVerb::Save { name, room, evening } => {
            service.save(name, room.word(), evening).await
        }
        PlaylistVerb::List { public, of, page } => service.print_playlists(public, of, page).await,
        PlaylistVerb::Show { which, page, watch } => {
            service.print_entries(&which.into(), page, watch).await
        }
        PlaylistVerb::Add { which, ids, before } => {
            service.add_and_print(&which, &ids, before.unwrap_or(0)).await
        }
        PlaylistVerb::Remove { which, entries } => service.remove(&which, &entries).await,
        PlaylistVerb::Move { which, entries, before, after, to_end } => {
            service
                .reorder(&which, &entries, before.filter(|_| !to_end), after.filter(|_| !to_end))
                .await
        }
        PlaylistVerb::Rename { which, name } => {
            service
                .describe(&which, ChangePlaylistRequest { name: Some(name), ..Default::default() })
                .await
        }
        PlaylistVerb::Describe { which, text } => {
            service
                .describe(
                    &which,
                    ChangePlaylistRequest { description: Some(text), ..Default::default() },
                )
                .await
        }
        PlaylistVerb::Share(args) => service.share(args).await,
        PlaylistVerb::Follow(which) => service.follow_playlist(&which.into(), false).await,
        PlaylistVerb::Unfollow(which) => service.follow_playlist(&which.into(), true).await,
        PlaylistVerb::Play(args) => service.play(&args).await,
        PlaylistVerb::Import(args) if smart::is_nsp(&args.file) => service.import_nsp(&args).await,
        PlaylistVerb::Import(args) => service.import(&args).await,
        PlaylistVerb::Export { which, prefix } => {
            service.export(&which.into(), &prefix.unwrap_or_default()).await
        }
        PlaylistVerb::Delete(which) => service.delete(&which.into()).await,
        PlaylistVerb::Deleted(page) => service.print_deleted(page).await,
        PlaylistVerb::Restore(which) => service.restore(&which.into()).await,
        PlaylistVerb::Erase(which) => service.erase(&which.into()).await,
    }
}
