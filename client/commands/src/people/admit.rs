//! The four ways in which this device gets a login.

use std::io;
use std::path::Path;

use jam_listener::error::Failure;
use jam_listener::net::connection::ask_as_stranger;
use jam_listener::net::invite_link::{InviteLink, NoInvite, is_link};
use jam_listener::net::login::{Login, Reach, Saved};
use jam_listener::options::{Options, RoomArg};
use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::{RefreshToken, digest};
use jam_proto::wire::v1::{self as wire, AcceptRequest, Credentials, Person};
use jam_world::{Disk, make_lasting_folder, replace_secret};
use tonic::Response;

use super::account::{end_login, forget_login};
use super::calls::{change, person_json, person_text};
use super::passwords::DeviceArgs;

#[derive(Clone, Copy, Debug)]
pub(super) enum Way {
    Register,
    LogIn,
    Enter,
    Recover,
}

/// If a room is given as a link, comes in by it, and names the room instead. Returns the options
/// with the login to go on with.
pub async fn follow_link(typed: &Options, room: &mut RoomArg) -> Result<Options, Failure> {
    let Some(link) = room.word().filter(|word| is_link(word)).map(parse).transpose()? else {
        return Ok(typed.logged_in());
    };
    let other = "this link is not a room invite; it is for `jam register --invite LINK` or `jam passwd --reset LINK`";
    *room = RoomArg::named(link.room.as_ref().ok_or(Failure::Usage(other.to_owned()))?.to_string());
    let (options, invite) = (typed.following(&link).logged_in(), link.secret.0.to_vec());
    if let Some(login) = &options.login {
        let request = AcceptRequest { invite: invite.clone() };
        match change(&options, "the invite", async |mut node| node.accept(request.clone()).await)
            .await
        {
            Err(failure) if failure.code() == ErrorCode::LoggedOut => {}
            // A guest who was away for too long enters anew. If it is the link that has ended, that
            // fails too.
            Err(failure)
                if failure.code() == ErrorCode::InviteVoid && login.saved().reach.as_guest => {}
            accepted => return accepted.map(|_| options),
        }
    }
    let asked = Credentials { name: typed.user()?, invite, ..Credentials::default() };
    let guest = admit(&options, Way::Enter, asked, DeviceArgs::default()).await;
    let guest = guest.map_err(|failure| match failure.code() {
        ErrorCode::NameTaken | ErrorCode::Invalid => {
            Failure::refused(failure.code(), format!("{failure} (--user NAME)"))
        }
        _ => failure,
    })?;
    options.output().remark(&format!(
        "you are logged in as {}, until you run `jam logout`",
        person_text(&guest)
    ));
    Ok(options.logged_in())
}

pub(super) fn parse(link: &str) -> Result<InviteLink, Failure> {
    link.parse().map_err(|error: NoInvite| Failure::Usage(error.to_string()))
}

pub(super) async fn admit_and_tell(
    options: &Options,
    way: Way,
    asked: Credentials,
    device: DeviceArgs,
) -> Result<(), Failure> {
    let guest = options.login.as_ref().filter(|login| login.saved().reach.as_guest);
    let registered = match (way, guest) {
        (Way::Register, Some(guest)) => register_guest(options, guest, &asked, &device).await?,
        _ => None,
    };
    let person = match registered {
        Some(person) => person,
        None => admit(options, way, asked, device).await?,
    };
    tell(options, &person);
    Ok(())
}

pub(super) fn tell(options: &Options, person: &Person) {
    options
        .output()
        .show(|| person_json(person), || format!("Logged in as {}.", person_text(person)));
}

/// Turns this device's guest into an account, with the same rooms. `None`: the guest's login has
/// ended.
async fn register_guest(
    options: &Options,
    guest: &Login,
    asked: &Credentials,
    device: &DeviceArgs,
) -> Result<Option<Person>, Failure> {
    let device = device.device.clone().unwrap_or_else(machine_name);
    let (asked, dialer) = (Credentials { device, ..asked.clone() }, options.dialer()?);
    let registered = ask_as_stranger(&dialer, options.servers()?, options.deadline, async |node| {
        guest.register(node.unsigned(), asked.clone()).await.map(Response::new)
    });
    match registered.await {
        Err(failure) if failure.code() == ErrorCode::LoggedOut => Ok(None),
        Err(failure) if failure.code() == ErrorCode::Unauthenticated => {
            let why = "this guest login can't become an account, which needs feature level 10; upgrade all nodes, or run `jam logout` first, which gives up your rooms";
            Err(Failure::refused(failure.code(), why.to_owned()))
        }
        registered => registered.map(Some),
    }
}

/// Gets a login and keeps it, in place of the one that this device had at the cluster.
async fn admit(
    options: &Options,
    way: Way,
    mut asked: Credentials,
    device: DeviceArgs,
) -> Result<Person, Failure> {
    let (dialer, reach, folder) = (options.dialer()?, options.reach()?, options.logins_dir()?);
    let (disk, trouble) = (dialer.world().disk.as_ref(), |error| unsaved(&folder, error));
    let intent = format!("{way:?} {:?} {} {:?}", reach.servers, asked.name, asked.invite);
    let pending = folder.join(hex::encode(digest("jam pending login", intent.as_bytes())));
    let token = make_lasting_folder(disk, &folder)
        .and_then(|()| first_token(disk, &pending))
        .map_err(trouble)?;
    asked.refresh_token = token.0.to_vec();
    asked.device = device.device.unwrap_or_else(machine_name);
    let reply =
        ask_as_stranger(&dialer, options.servers()?, options.deadline, async |node| match way {
            Way::Register => node.auth().register(asked.clone()).await,
            Way::LogIn => node.auth().log_in(asked.clone()).await,
            Way::Enter => node.auth().enter(asked.clone()).await,
            Way::Recover => node.auth().recover(asked.clone()).await,
        });
    let reply = reply.await.inspect_err(|failure| {
        if failure.code() == ErrorCode::Unauthenticated {
            // An earlier run kept its login and died before it removed this. The next one draws
            // another token.
            let _ = disk.remove(&pending);
        }
    })?;
    let person = save(options, token, reply, matches!(way, Way::Enter))?;
    disk.remove(&pending).map_err(trouble)?;
    end_previous(options, &person, token).await?;
    Ok(person)
}

pub(super) fn save(
    options: &Options,
    token: RefreshToken,
    reply: wire::Login,
    as_guest: bool,
) -> Result<Person, Failure> {
    let (dialer, folder) = (options.dialer()?, options.logins_dir()?);
    let (disk, now_unix) = (dialer.world().disk.as_ref(), dialer.world().clock.unix_secs());
    let person = reply.person.clone().unwrap_or_default();
    let path = folder.join(hex::encode(token.device().0)).with_extension("json");
    let reach = Reach { as_guest, since_unix: now_unix, ..options.reach()? };
    make_lasting_folder(disk, &folder)
        .and_then(|()| Saved::new(reach, token, reply, now_unix).write(disk, &path))
        .map_err(|error| unsaved(&folder, error))?;
    Ok(person)
}

/// Ends the login that this device had before it got `token`.
pub(super) async fn end_previous(
    options: &Options,
    person: &Person,
    token: RefreshToken,
) -> Result<(), Failure> {
    if options.login.as_ref().is_some_and(|before| before.saved().refresh != token.0) {
        options.pass_downloads_to(&person.id, &token);
        // Without its file nobody has the old login, whether or not the cluster hears of that.
        let _ = end_login(options).await;
        forget_login(options).await?;
    }
    Ok(())
}

fn unsaved(folder: &Path, error: io::Error) -> Failure {
    Failure::local(format!("can't save the login in {}", folder.display()), error)
}

/// It stays in its file until there is a login, so the same command after a lost answer is the same
/// request, and uses no invite twice.
fn first_token(disk: &dyn Disk, pending: &Path) -> io::Result<RefreshToken> {
    let earlier = disk.read(pending).ok().and_then(|bytes| RefreshToken::from_wire(&bytes).ok());
    let token = earlier.unwrap_or_else(|| RefreshToken(rand::random()));
    replace_secret(disk, pending, &token.0).map(|()| token)
}

pub(super) fn machine_name() -> String {
    jam_world::system::host_name().unwrap_or_else(|| "a computer".to_owned())
}
