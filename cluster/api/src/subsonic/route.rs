//! Reads a request, authenticates it, and dispatches it to its method.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use axum::routing::any;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http::Method;
use http::request::Parts;
use jam_engine::error::api_error::ApiError;
use jam_engine::net::prefix::{Prefix, RemoteAddress};
use jam_engine::task::opaque::Opaque;
use jam_features::app_passwords::Credentials;
use jam_people::{Directory, Requester};
use jam_proto::people::Denial;
use jam_subsonic::{Code, Login, Parameters, REQUEST_BYTES_MAX};
use tokio::time::timeout;

use super::call::{Call, Reply, Services, Shared, respond};
use super::elements::Style::{Folders, Tags};
use super::failure::{Answer, Failure};
use super::view::View;
use super::{
    browse, jukebox, lists, media, personal, playlists, podcasts, search, stations, system,
};
use crate::calls::paths;
use crate::calls::routes::HttpRoutes;
use crate::services::admission::PendingAdmission;

/// The body is read before the login is checked, so anybody can send one.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

pub fn router(services: Services) -> HttpRoutes<()> {
    let shared: Opaque<Shared> = Arc::new(Shared::new(services)).into();
    let handler = any(move |request: Request| serve(shared.clone(), request).boxed());
    HttpRoutes::default()
        .route(paths::REST, handler.clone())
        .route(paths::REST_ROOT, handler.clone())
        .route(paths::REST_METHOD, handler)
}

async fn serve(shared: Opaque<Shared>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let mut parameters = Parameters::default();
    let read = read_parameters(&head, body, &mut parameters).await;

    // If the requested format is itself invalid, the error is written in the default format.
    let format = parameters.format().unwrap_or_default();
    let reply = match read {
        Ok(()) => answer(shared, &head, parameters).await,
        Err(failure) => Err(failure),
    };
    reply.unwrap_or_else(|failure| respond(format, Err(failure.0)))
}

/// Adds the parameters from the query, and from the form in the body of a POST request.
async fn read_parameters(
    head: &Parts,
    body: Body,
    parameters: &mut Parameters,
) -> Result<(), Failure> {
    parameters.read(head.uri.query().unwrap_or_default().as_bytes())?;

    if head.method == Method::POST {
        let Ok(Ok(form)) = timeout(BODY_TIMEOUT, to_bytes(body, REQUEST_BYTES_MAX)).await else {
            let message = format!(
                "the request is incomplete or has more than {REQUEST_BYTES_MAX} bytes; split it"
            );
            return Err(Failure::new(Code::Generic, message));
        };
        parameters.read(&form)?;
    } else if head.method != Method::GET && head.method != Method::HEAD {
        return Err(Failure::new(Code::Generic, "use GET or POST"));
    }
    Ok(())
}

/// Authenticates a request for `/rest/NAME` or `/rest/NAME.view`, and runs the method `NAME`.
async fn answer(shared: Opaque<Shared>, head: &Parts, parameters: Parameters) -> Reply {
    let name = head.uri.path().strip_prefix("/rest").unwrap_or_default().trim_matches('/');
    let name = name.strip_suffix(".view").unwrap_or(name);
    let format = parameters.format()?;
    // This method needs no login, because apps call it to learn how they can log in.
    if name == "getOpenSubsonicExtensions" {
        return Ok(respond(format, Ok(system::extensions())));
    }

    let requester = log_in(&shared, head, &parameters).await?;
    let call = Call { shared, requester, parameters: Arc::new(parameters), format };

    let unknown = || Failure::new(Code::NotFound, "Jam does not offer this method");
    let running = dispatch(name, &call, head).ok_or_else(unknown)?;
    running.await
}

/// Authenticates a request by an API key, an app password or a token made from one. A wrong secret
/// gets the protocol's error code for that kind of login.
async fn log_in(
    shared: &Shared,
    head: &Parts,
    parameters: &Parameters,
) -> Result<Requester, Failure> {
    let (credentials, code_if_wrong) = match parameters.login()? {
        Login::ApiKey(key) => (Credentials::ApiKey(key.into()), Code::WrongApiKey),
        Login::Password(user, password) => (
            Credentials::Password { user: user.into(), password: password.into() },
            Code::WrongPassword,
        ),
        Login::Token(user, token, salt) => (
            Credentials::Token { user: user.into(), token: token.into(), salt: salt.into() },
            Code::WrongPassword,
        ),
    };

    let from = RemoteAddress::of(&head.extensions).map(|from| Prefix::of(from.ip()).address());
    // This gives the connection the limits of a client.
    let admit = |people: &Directory, principal| match head.extensions.get::<PendingAdmission>() {
        Some(admission) => admission.admit(people, principal),
        None => Ok(()),
    };

    match shared.services.app_passwords.authenticate(&credentials, from, admit).await {
        Ok(requester) => Ok(requester),
        Err(ApiError::Denied(Denial::WrongPassword)) => Err(Failure::new(
            code_if_wrong,
            "wrong user name or app password; the account's password does not work here, so run `jam app-password create NAME`",
        )),
        Err(error) => Err(error.into()),
    }
}

/// Returns the future that runs the method `name`, or `None` if there is no such method.
fn dispatch<'a>(name: &str, call: &'a Call, head: &'a Parts) -> Option<BoxFuture<'a, Reply>> {
    Some(match name {
        "search2" => search::search(call, Folders).boxed(),
        "search3" => search::search(call, Tags).boxed(),
        "getSimilarSongs" => search::similar_songs(call, "similarSongs").boxed(),
        "getSimilarSongs2" => search::similar_songs(call, "similarSongs2").boxed(),
        "getArtistInfo" => search::artist_info(call, Folders).boxed(),
        "getArtistInfo2" => search::artist_info(call, Tags).boxed(),
        "stream" => media::stream(call, head).boxed(),
        "download" => media::download(call, head).boxed(),
        "getCoverArt" => media::cover(call).boxed(),
        "getLyrics" => media::lyrics_by_name(call).boxed(),
        "getLyricsBySongId" => media::lyrics_by_id(call).boxed(),
        "createPlaylist" => playlists::create(call).boxed(),
        "updatePlaylist" => playlists::update(call).boxed(),
        "deletePlaylist" => playlists::delete(call).boxed(),
        "getInternetRadioStations" => stations::list(call).boxed(),
        "createInternetRadioStation" => stations::create(call).boxed(),
        "updateInternetRadioStation" => stations::update(call).boxed(),
        "deleteInternetRadioStation" => stations::delete(call).boxed(),
        "getPodcasts" => podcasts::channels(call).boxed(),
        "getNewestPodcasts" => podcasts::newest(call).boxed(),
        "createPodcastChannel" => podcasts::subscribe(call).boxed(),
        "deletePodcastChannel" => podcasts::unsubscribe(call).boxed(),
        "refreshPodcasts" => podcasts::refresh(call).boxed(),
        "downloadPodcastEpisode" => podcasts::download(call).boxed(),
        "deletePodcastEpisode" => podcasts::delete_episode(call).boxed(),
        "jukeboxControl" => jukebox::control(call).boxed(),
        "star" | "unstar" => personal::star(call, name == "unstar").boxed(),
        "setRating" => personal::rate(call).boxed(),
        "scrobble" => personal::scrobble(call).boxed(),
        "savePlayQueue" => personal::save_queue(call, false).boxed(),
        "savePlayQueueByIndex" => personal::save_queue(call, true).boxed(),
        "createBookmark" => personal::create_bookmark(call).boxed(),
        "deleteBookmark" => personal::delete_bookmark(call).boxed(),
        "getScanStatus" | "startScan" => system::scan(call, name == "startScan").boxed(),
        _ => call.show(Box::new(reader(name)?)).boxed(),
    })
}

/// Looks up a method that only reads the state.
fn reader(name: &str) -> Option<fn(&View) -> Answer> {
    let reader: fn(&View) -> Answer = match name {
        "ping" => system::ping,
        "getLicense" => system::license,
        "tokenInfo" => system::token_info,
        "getUser" => system::user,
        "getMusicFolders" => browse::music_folders,
        "getIndexes" => browse::indexes,
        "getMusicDirectory" => browse::directory,
        "getGenres" => browse::genres,
        "getArtists" => browse::artists,
        "getArtist" => browse::artist,
        "getAlbum" => browse::album,
        "getAlbumInfo" | "getAlbumInfo2" => browse::album_info,
        "getSong" => browse::song,
        "getAlbumList" => |view| lists::albums(view, Folders),
        "getAlbumList2" => |view| lists::albums(view, Tags),
        "getStarred" => |view| lists::starred(view, Folders),
        "getStarred2" => |view| lists::starred(view, Tags),
        "getRandomSongs" => lists::random_songs,
        "getSongsByGenre" => lists::songs_by_genre,
        "getTopSongs" => lists::top_songs,
        "getPlaylists" => playlists::list,
        "getPlaylist" => |view| playlists::show(view, view.parameters.required("id")?),
        "getPlayQueue" => |view| personal::queue(view, false),
        "getPlayQueueByIndex" => |view| personal::queue(view, true),
        "getBookmarks" => personal::bookmarks,
        // Apps show an error in place of a tab whose list is refused.
        "getShares" => |_| system::empty_list("shares", "share"),
        "getNowPlaying" => |_| system::empty_list("nowPlaying", "entry"),
        _ => return None,
    };
    Some(reader)
}
