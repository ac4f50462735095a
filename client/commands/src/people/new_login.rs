//! Gets a login for this device, and saves it.

use std::io;
use std::path::Path;

use jam_listener::error::Failure;
use jam_listener::net::connection::ask_unauthenticated;
use jam_listener::net::invite_link::{InviteLink, NoInvite, is_link};
use jam_listener::net::login::{Login, Reach, Saved};
use jam_listener::options::downloads::Owner;
use jam_listener::options::{Options, RoomArg};
use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::{RefreshToken, digest};
use jam_proto::wire::v1::{self as wire, AcceptRequest, Credentials, Person};
use jam_world::{Disk, make_lasting_folder, replace_secret};
use tonic::Response;

use super::account::{end_login, remove_login};
use super::calls::{change, person_json, person_text};
use super::passwords::DeviceArgs;

/// The ways to get a login. The variants' names are part of the file name of a pending login, so
/// they must not change.
#[derive(Clone, Copy, Debug)]
pub(super) enum LoginMethod {
    /// Creates an account.
    Register,
    /// Uses an account's password.
    LogIn,
    /// Enters a room as a guest, with an invite.
    Enter,
    /// Sets a new password, with a reset link.
    Recover,
}

/// If `room` is an invite link, accepts the invite and replaces the link by the room's code. A
/// device without a login enters as a guest. Returns the options with the login to continue with.
pub async fn follow_link(typed: &Options, room: &mut RoomArg) -> Result<Options, Failure> {
    let Some(word) = room.word().filter(|word| is_link(word)) else {
        return Ok(typed.logged_in());
    };
    let link = parse_link(word)?;
    let Some(code) = &link.room else {
        let message = "this link is not a room invite; it is for `jam register --invite LINK` or `jam passwd --reset LINK`";
        return Err(Failure::Usage(message.to_owned()));
    };
    *room = RoomArg::named(code.to_string());

    let options = typed.following(&link).logged_in();
    let invite = link.secret.0.to_vec();
    if let Some(login) = &options.login {
        let request = AcceptRequest { invite: invite.clone() };
        match change(&options, "the invite", async |mut node| node.accept(request.clone()).await)
            .await
        {
            // The login has ended, so the device enters as a guest.
            Err(failure) if failure.code() == ErrorCode::LoggedOut => {}
            // The guest's stay has ended. If the link has ended too, entering anew reports that.
            Err(failure)
                if failure.code() == ErrorCode::InviteVoid && login.saved().reach.as_guest =>
            {
                if return_as_guest(&options, login, &invite).await? {
                    return Ok(options);
                }
            }
            accepted => return accepted.map(|_| options),
        }
    }

    let credentials = Credentials { name: typed.user()?, invite, ..Credentials::default() };
    let guest =
        obtain_login(&options, LoginMethod::Enter, credentials, DeviceArgs::default()).await;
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

/// Enters with this device's own token, which brings the same guest back. Returns whether it did.
async fn return_as_guest(options: &Options, guest: &Login, invite: &[u8]) -> Result<bool, Failure> {
    let saved = guest.saved();
    let credentials = Credentials {
        name: saved.name.clone(),
        invite: invite.to_vec(),
        device: machine_name(),
        refresh_token: saved.refresh.to_vec(),
        ..Credentials::default()
    };

    let dialer = options.dialer()?;
    let entered =
        ask_unauthenticated(&dialer, options.servers()?, options.deadline, async |node| {
            node.auth().enter(credentials.clone()).await
        });
    match entered.await {
        // The next request gets an access token in the usual way, and saves it.
        Ok(_) => Ok(true),
        Err(failure) => match failure.code() {
            ErrorCode::InviteVoid | ErrorCode::Unauthenticated => Ok(false),
            _ => Err(failure),
        },
    }
}

pub(super) fn parse_link(link: &str) -> Result<InviteLink, Failure> {
    link.parse().map_err(|error: NoInvite| Failure::Usage(error.to_string()))
}

/// Gets a login, and shows whose it is. A guest who registers keeps their identity.
pub(super) async fn authenticate(
    options: &Options,
    method: LoginMethod,
    credentials: Credentials,
    device: DeviceArgs,
) -> Result<(), Failure> {
    let guest = options.login.as_ref().filter(|login| login.saved().reach.as_guest);
    let registered = match (method, guest) {
        (LoginMethod::Register, Some(guest)) => {
            register_guest(options, guest, &credentials, &device).await?
        }
        _ => None,
    };
    let person = match registered {
        Some(person) => person,
        None => obtain_login(options, method, credentials, device).await?,
    };
    show_login(options, &person);
    Ok(())
}

pub(super) fn show_login(options: &Options, person: &Person) {
    options
        .output()
        .show(|| person_json(person), || format!("Logged in as {}.", person_text(person)));
}

/// Turns this device's guest into an account, with the same rooms. Returns `None` if the guest's
/// login has ended.
async fn register_guest(
    options: &Options,
    guest: &Login,
    credentials: &Credentials,
    device: &DeviceArgs,
) -> Result<Option<Person>, Failure> {
    let device = device.device.clone().unwrap_or_else(machine_name);
    let credentials = Credentials { device, ..credentials.clone() };
    let dialer = options.dialer()?;
    let registered =
        ask_unauthenticated(&dialer, options.servers()?, options.deadline, async |node| {
            guest.register(node.unsigned(), credentials.clone()).await.map(Response::new)
        });

    match registered.await {
        Err(failure) if failure.code() == ErrorCode::LoggedOut => Ok(None),
        registered => registered.map(Some),
    }
}

/// Gets a login and saves it, in place of the one that this device had at the cluster.
async fn obtain_login(
    options: &Options,
    method: LoginMethod,
    mut credentials: Credentials,
    device: DeviceArgs,
) -> Result<Person, Failure> {
    let dialer = options.dialer()?;
    let reach = options.reach()?;
    let folder = options.logins_dir()?;
    let disk = dialer.world().disk.as_ref();
    let save_failed = |error| save_failure(&folder, error);

    let intent =
        format!("{method:?} {:?} {} {:?}", reach.servers, credentials.name, credentials.invite);
    let pending = folder.join(hex::encode(digest("jam pending login", intent.as_bytes())));
    make_lasting_folder(disk, &folder).map_err(save_failed)?;
    let token = pending_token(disk, &pending).map_err(save_failed)?;

    credentials.refresh_token = token.0.to_vec();
    credentials.device = device.device.unwrap_or_else(machine_name);
    let reply =
        ask_unauthenticated(
            &dialer,
            options.servers()?,
            options.deadline,
            async |node| match method {
                LoginMethod::Register => node.auth().register(credentials.clone()).await,
                LoginMethod::LogIn => node.auth().log_in(credentials.clone()).await,
                LoginMethod::Enter => node.auth().enter(credentials.clone()).await,
                LoginMethod::Recover => node.auth().recover(credentials.clone()).await,
            },
        );

    let reply = reply.await.inspect_err(|failure| {
        if failure.code() == ErrorCode::Unauthenticated {
            // An earlier run saved its login and died before it removed this file. Without the
            // file, the next run draws a new token. The refusal is the error to report.
            let _ = disk.remove(&pending);
        }
    })?;

    let login_as =
        if matches!(method, LoginMethod::Enter) { LoginAs::Guest } else { LoginAs::Account };
    let person = save_login(options, token, reply, login_as)?;
    disk.remove(&pending).map_err(save_failed)?;
    end_previous_login(options, &person, token).await?;
    Ok(person)
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LoginAs {
    Account,
    Guest,
}

/// Writes a new login to its file, and returns the person that it belongs to.
pub(super) fn save_login(
    options: &Options,
    token: RefreshToken,
    reply: wire::Login,
    login_as: LoginAs,
) -> Result<Person, Failure> {
    let dialer = options.dialer()?;
    let folder = options.logins_dir()?;
    let disk = dialer.world().disk.as_ref();
    let now_unix = dialer.world().clock.unix_secs();

    let person = reply.person.clone().unwrap_or_default();
    let path = folder.join(hex::encode(token.device().0)).with_extension("json");
    let as_guest = login_as == LoginAs::Guest;
    let reach = Reach { as_guest, since_unix: now_unix, ..options.reach()? };

    let save_failed = |error| save_failure(&folder, error);
    make_lasting_folder(disk, &folder).map_err(save_failed)?;
    Saved::new(reach, token, reply, now_unix).write(disk, &path).map_err(save_failed)?;
    Ok(person)
}

/// Ends the login that this device had before it got `token`.
pub(super) async fn end_previous_login(
    options: &Options,
    person: &Person,
    token: RefreshToken,
) -> Result<(), Failure> {
    let previous = options.login.as_ref().map(|login| Owner::of(&login.saved()));
    let new = Owner { person: person.id.clone(), device: token.device().to_wire() };
    options.pass_downloads(previous, &new);

    if options.login.as_ref().is_some_and(|before| before.saved().refresh != token.0) {
        // Once its file is deleted nobody can use the old login, even if the cluster does not learn
        // of the logout.
        let _ = end_login(options).await;
        remove_login(options).await?;
    }
    Ok(())
}

fn save_failure(folder: &Path, error: io::Error) -> Failure {
    Failure::local(format!("can't save the login in {}", folder.display()), error)
}

/// The first refresh token of a new login. It stays in the file `pending` until the login is saved,
/// so that a rerun after a lost answer sends the same request and does not use an invite twice.
fn pending_token(disk: &dyn Disk, pending: &Path) -> io::Result<RefreshToken> {
    // Usually there is no file, because this is the first run.
    let earlier = disk.read(pending).ok().and_then(|bytes| RefreshToken::from_wire(&bytes).ok());
    let token = earlier.unwrap_or_else(|| RefreshToken(rand::random()));
    replace_secret(disk, pending, &token.0)?;
    Ok(token)
}

pub(super) fn machine_name() -> String {
    jam_world::system::host_name().unwrap_or_else(|| "a computer".to_owned())
}
