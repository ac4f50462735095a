//! Creates, lists and revokes API tokens. The caller chooses a token's secret, so that a retry gets
//! the same token although the cluster has only its hash.

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_people::Requester;
use jam_proto::people::secrets::{API_TOKEN_PREFIX, api_token_id, shown_api_token_id};
use jam_proto::wire::log::v1::StoredApiToken;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::{ApiToken, ApiTokensReply, ApiTokensRequest};

use super::AppPasswords;

/// 128 bits, so a fast hash protects a token well enough.
const SECRET_BYTES: usize = 16;

impl AppPasswords {
    /// Creates or revokes a token if the request asks for it, and lists the caller's tokens.
    pub(super) async fn answer_for_tokens(
        &self,
        who: &Requester,
        asked: ApiTokensRequest,
    ) -> Result<ApiTokensReply, ApiError> {
        let person = who.account()?;
        self.changes.people.limits.account.take(Some(person))?;
        let state = self.changes.current().await?;
        let caller = self.changes.caller(who, "", &asked.request)?;

        let mut reply = ApiTokensReply::default();
        match (asked.create, asked.revoke) {
            (None, None) => {}
            (Some(name), None) => {
                reply.token = token_of(&asked.secret)?;
                let id = api_token_id(reply.token.as_bytes());
                reply.id = shown_api_token_id(id);

                let new = StoredApiToken {
                    id: id.to_wire(),
                    person: Vec::new(),
                    name: name.trim().to_owned(),
                    created_unix: self.changes.people.now_unix(),
                };
                self.commit(who, "create_api_token", caller, Kind::CreateApiToken(new)).await?;
            }
            // A repeated request has revoked it already.
            (None, Some(_)) if state.answer_to(&caller).is_some() => {}
            (None, Some(named)) => {
                let id = find(&state.people().api_tokens_of(person), &named)?;
                self.commit(who, "revoke_api_token", caller, Kind::RevokeApiToken(id)).await?;
            }
            (Some(_), Some(_)) => {
                return Err(ApiError::bad_request("send either `create` or `revoke`"));
            }
        }

        reply.tokens = self.changes.group.read(|state| state.people().api_tokens_of(person));
        if !reply.id.is_empty() {
            // The token of a repeated request may have been revoked since.
            find(&reply.tokens, &reply.id)?;
        }
        Ok(reply)
    }
}

fn token_of(secret: &str) -> Result<String, ApiError> {
    match hex::decode(secret) {
        Ok(bytes) if bytes.len() == SECRET_BYTES => {
            Ok(format!("{API_TOKEN_PREFIX}{}", hex::encode(bytes)))
        }
        _ => Err(ApiError::bad_request("send 16 random bytes in hex as `secret`")),
    }
}

/// The id of the token with this id or name.
fn find(own: &[ApiToken], named: &str) -> Result<String, ApiError> {
    let by_id = own.iter().find(|token| token.id == named);
    let found = by_id.or_else(|| own.iter().find(|token| token.name == named.trim()));
    found.map(|token| token.id.clone()).ok_or_else(|| {
        refuse!(
            Invalid::gone,
            "you have no API token of this name or id; `jam api-token list` shows them"
        )
    })
}
