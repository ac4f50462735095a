//! `jam create`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::net::session::{Session, Settled};
use jam_listener::options::target::Target;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, check_room_name};
use jam_proto::wire::v1 as wire;
use serde_json::json;

use crate::common::edit;
use crate::common::run::{Context, Run};

/// How many random codes are tried. A code has 59 random bits, so if all of them are taken,
/// something else is wrong.
const CODES_TRIED: u32 = 3;

/// Create a room and print its code
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam create \"Friday night\"")]
pub struct CreateArgs {
    /// The room's name
    pub name: String,
}

impl Run for CreateArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let name = self.name.as_str();
        check_room_name(name)?;

        let mut cluster = options.find().await?;
        let mut session = Session::claim(
            cluster.dialer().world(),
            &options.state_dir()?,
            cluster.id(),
            &options.user()?,
            &format!("create {name}"),
        )?;
        let outcome = create(&mut session, &mut cluster, name).await;
        let created = edit::finish(session, outcome)?;

        Target::new(options, cluster, created.room.clone()).used(Some(name));
        output.show(
            || json!({"room": created.room.as_str(), "name": name}),
            || created.room.as_str().to_owned(),
        );
        Ok(())
    }

    fn changes_something(&self) -> bool {
        true
    }
}

/// Creates the room under a random code.
async fn create(
    session: &mut Session,
    cluster: &mut ClusterConnection,
    name: &str,
) -> Result<Settled, Failure> {
    // A command that an earlier run left unfinished keeps the code that it had drawn.
    if let Some(settled) = session.resume(cluster, "create").await? {
        return Ok(settled);
    }

    let command = wire::Command {
        kind: Some(wire::command::Kind::Create(wire::CreateRoom { name: name.to_owned() })),
    };
    let mut tries_left = CODES_TRIED;
    loop {
        let code = RoomCode::from_random(rand::random());
        tries_left -= 1;
        match session.submit(cluster, "create", &code, command.clone()).await {
            Err(failure) if failure.code() == ErrorCode::RoomExists && tries_left > 0 => {}
            outcome => return outcome,
        }
    }
}
