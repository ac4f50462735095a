//! The room that a join token names. Its code follows the token's secret, after a dot.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::InviteMachineRequest;

pub(super) fn append(token: &str, room: &RoomCode) -> String {
    format!("{token}.{room}")
}

/// The room that a joined machine plays: that of its token, or else the founder's party, if there
/// is one.
pub(crate) async fn find(
    admin: &Options,
    token: Option<&str>,
) -> Result<Option<RoomCode>, Failure> {
    if let Some(room) = token.and_then(named_in) {
        return Ok(Some(room));
    }

    // The reply names the founder's room. Its token expires unused.
    let mut cluster = admin.find_for_operator().await?;
    let request = InviteMachineRequest { lifetime_secs: 1 };
    let asked =
        cluster.ask("the founder's room", async |node, _| node.machines().invite(request).await);
    match asked.await {
        // The founder was removed.
        Err(failure) if failure.code() == ErrorCode::Invalid => Ok(None),
        reply => Ok(RoomCode::parse(&reply?.room).ok()),
    }
}

fn named_in(token: &str) -> Option<RoomCode> {
    let (_, last_field) = token.trim().rsplit_once('_')?;
    let (_, code) = last_field.split_once('.')?;
    RoomCode::parse(code).ok()
}
