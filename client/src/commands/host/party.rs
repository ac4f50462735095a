//! The room of `jam host`, and the link to it.

use std::net::SocketAddr;
use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::level::FeatureLevel;
use jam_proto::people::Purpose;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::rules::{Role, Setting, Switch};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::library_client::LibraryClient;
use tokio::time::{Instant, sleep};

use super::account::{self, OWN_INVITE_LIFETIME};
use super::banner;
use super::folder::Folder;
use crate::cli::target::Target;
use crate::cli::{HostArgs, Options};
use crate::commands::View;
use crate::commands::edit::Editor;
use crate::commands::people::{calls, invites};
use crate::error::Failure;
use crate::net::invite_link;
use crate::print::output::Output;

const LINK_LIFETIME: Duration = Duration::from_secs(30 * 24 * 3600);
/// The most that an invite allows.
const LINK_USES: u32 = 1000;
/// In a new room, no guest can take over the evening.
const SETTINGS: [Setting; 2] =
    [Setting::Switch(Switch::FairTurns, true), Setting::Waiting(Some(10))];
const READY_POLL: Duration = Duration::from_millis(25);
const SLOW_POLL: Duration = Duration::from_millis(500);
/// How long a node gets to advertise a new address.
const READDRESS_TIMEOUT: Duration = Duration::from_secs(5);
/// A start that takes longer gets an explanation.
const SLOW_START: Duration = Duration::from_secs(10);

/// A node that is ready, and the host's room on it.
pub(super) struct Party<'a> {
    pub args: &'a HostArgs,
    pub folder: &'a Folder,
    /// With the node's admin token.
    pub admin: Options,
    /// With the host's login.
    pub user: Options,
    pub room: RoomCode,
}

/// How guests get in.
pub(super) struct Link {
    /// `HOST:PORT`, as the node advertises it.
    pub address: String,
    /// What follows the address: the room's code and the invite.
    pub path: String,
    pub uses_left: u32,
}

impl Link {
    pub fn url(&self) -> String {
        format!("http://{}{}", self.address, self.path)
    }
}

impl<'a> Party<'a> {
    pub async fn open(
        local: &Options,
        args: &'a HostArgs,
        folder: &'a Folder,
    ) -> Result<Self, Failure> {
        let token_file = Some(folder.node().join("admin-token"));
        let admin = Options { token_file, quiet: true, ..local.clone() };
        wait_until_ready(&admin, folder).await;
        if args.join.is_some() {
            folder.update(|state| state.is_joined = true)?;
        }
        let user = account::log_in(local, &admin, folder).await?;
        let room = RoomCode::parse(&folder.state().room)?;
        let mut party = Self { args, folder, admin, user, room };
        party.ensure_room().await?;
        Ok(party)
    }

    pub async fn target(&self) -> Result<Target, Failure> {
        Ok(Target::new(&self.user, self.user.find().await?, self.room.clone()))
    }

    /// The current link. It stays the same until its invite ends, by time or by a ban.
    pub async fn link(&self) -> Result<Link, Failure> {
        let purpose = Purpose::Room(self.room.clone(), Role::Guest);
        let mut secret = InviteSecret(self.folder.state().invite);
        let open = invites::open(&self.admin).await?;
        let uses_left =
            open.iter().find(|it| it.id == secret.id().to_wire()).map(|it| it.uses_left);
        if uses_left.is_none() {
            secret = InviteSecret(rand::random());
            self.folder.update(|state| state.invite = secret.0)?;
            account::invite(&self.admin, secret, &purpose, LINK_LIFETIME, LINK_USES).await?;
        }
        Ok(Link {
            address: self.address().await?,
            path: invite_link::write("", &purpose, secret),
            uses_left: uses_left.unwrap_or(LINK_USES),
        })
    }

    /// Where commands on this machine reach the node.
    pub fn server(&self) -> String {
        self.user.reach().map(|reach| reach.servers.join(",")).unwrap_or_default()
    }

    /// Where guests reach the node. After a change of network, it advertises its old address until it has a new one.
    async fn address(&self) -> Result<String, Failure> {
        let (server, deadline) = (self.server(), Instant::now() + READDRESS_TIMEOUT);
        while self.args.listen.ip().is_unspecified() && Instant::now() < deadline {
            let status = self.admin.find_for_operator().await?.status().clone();
            let own = status.nodes.iter().find(|node| node.id == status.answered_by);
            let mut interfaces = if_addrs::get_if_addrs().unwrap_or_default();
            interfaces.retain(|interface| !interface.is_loopback());
            if let Some(Ok(at)) = own.map(|node| node.address.parse::<SocketAddr>())
                && interfaces.iter().any(|interface| interface.ip() == at.ip())
                && server.ends_with(&format!(":{}", at.port()))
            {
                return Ok(at.to_string());
            }
            if interfaces.is_empty() {
                break;
            }
            sleep(SLOW_POLL).await;
        }
        Ok(server)
    }

    async fn ensure_room(&mut self) -> Result<(), Failure> {
        use ErrorCode::{NotMember, RoomClosed, RoomUnknown};
        match View::of(&mut self.target().await?).await {
            Err(failure) if matches!(failure.code(), NotMember | RoomClosed | RoomUnknown) => {
                self.folder.update(|state| state.reset_room())?;
                self.room = RoomCode::parse(&self.folder.state().room)?;
                if !self.folder.state().is_joined || !self.enter_party().await? {
                    let create = Command::Create { name: format!("{}'s party", self.user.user()?) };
                    let mut editor = Editor::of(&self.user, self.target().await?, Output::silent());
                    editor.send("create", &create).await?;
                }
            }
            found => drop(found?),
        }
        let mut target = self.target().await?;
        if !self.folder.state().is_room_ready {
            let request = wire::ChangeRoomRequest {
                room: self.room.to_string(),
                guests_search: Some(true),
                autoplay: Some(true),
                ..Default::default()
            };
            let asked = target.cluster.ask("the guests' search", async |node, _| {
                node.service(LibraryClient::new).change_room(request.clone()).await
            });
            asked.await?;
            let mut editor = Editor::of(&self.user, self.target().await?, Output::silent());
            for setting in SETTINGS {
                editor.send(setting.name(), &Command::Configure(setting)).await?;
            }
            self.folder.update(|state| state.is_room_ready = true)?;
        }
        // This makes it the default room of other commands.
        View::of(&mut target).await.map(drop)
    }

    /// Makes the host a DJ in the cluster's party: the room whose link admits a crowd. False: there is none.
    async fn enter_party(&mut self) -> Result<bool, Failure> {
        let open = invites::open(&self.admin).await?;
        let large = open.iter().rev().filter(|invite| invite.uses_left > LINK_USES / 2);
        let mut purposes = large.filter_map(|it| Purpose::from_wire(it.purpose.as_ref()).ok());
        let Some(Purpose::Room(room, _)) = purposes.find(|it| matches!(it, Purpose::Room(..)))
        else {
            return Ok(false);
        };
        let (secret, purpose) =
            (InviteSecret(rand::random()), Purpose::Room(room.clone(), Role::Dj));
        account::invite(&self.admin, secret, &purpose, OWN_INVITE_LIFETIME, 1).await?;
        let request = wire::AcceptRequest { invite: secret.0.to_vec() };
        calls::change(&self.user, "the invite", async |mut it| it.accept(request.clone()).await)
            .await?;
        self.folder.update(|state| (state.room, state.is_room_ready) = (room.to_string(), true))?;
        self.room = room;
        Ok(true)
    }
}

/// Waits without a limit: the other machines of a cluster may be started much later.
async fn wait_until_ready(admin: &Options, folder: &Folder) {
    let (began, mut pause) = (Instant::now(), READY_POLL);
    loop {
        let status = admin.find_for_operator().await.map(|cluster| cluster.status().clone());
        let why = match status {
            Ok(status) if status.leader != 0 && status.level >= FeatureLevel::LIBRARY.0 => {
                // This needs a quorum, and a node that has caught up.
                match invites::open(admin).await {
                    Ok(_) => return,
                    Err(failure) => format!("Waiting for the cluster: {failure}"),
                }
            }
            Ok(status) if status.leader == 0 && status.nodes.len() > 1 => format!(
                "Waiting for the other machines: this party has {}, and most of those that vote must be running.",
                status.nodes.len()
            ),
            _ => format!(
                "Waiting for the node. Its log is {}.",
                folder.path.join("jamd.log").display()
            ),
        };
        if pause == READY_POLL && began.elapsed() >= SLOW_START {
            banner::notice(admin, "waiting", &why).await;
            pause = SLOW_POLL;
        }
        sleep(pause).await;
    }
}
