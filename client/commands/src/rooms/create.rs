//! `jam create`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::net::session::Session;
use jam_listener::options::target::Target;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, check_room_name};
use jam_proto::wire::v1 as wire;
use serde_json::json;

use crate::common::edit;
use crate::common::run::{Context, Run};

/// How often a code may turn out to be taken before something else must be wrong: codes have 59
/// random bits.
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

    fn changes_something(&self) -> bool {
        true
    }
}
