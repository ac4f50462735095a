//! New access tokens without a new refresh token, which would be a write on every node and on the
//! device.
//!
//! A page has a renewal credential, which also works at a node that its cookie does not reach. A
//! credential is signed like an access token, but for another audience, so neither is accepted as
//! the other. It names a device and the person's generation, so whatever ends that login revokes
//! it.
//!
//! A removed node could sign a credential for anybody. So a credential ends with the part of the
//! refresh token that names the device, of which the log has only a hash. With that proof, a login
//! outlasts the removal of the node that granted it.

use jam_engine::error::api_error::ApiError;
use jam_proto::people::Denial;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::Login;

use super::Directory;
use super::tokens::{LIFETIME_SECS, Payload, renewal_audience};

/// The lifetime of a credential, counted from the last use of the cookie. Using the credential does
/// not extend it.
const RENEWAL_SECS: i64 = 24 * 3600;
/// Comes before the proof. No JWT has this character.
const SEPARATOR: char = '~';

impl Directory {
    /// Exchanges a valid access token for a new one, for a program that keeps running. A stolen
    /// copy of its login file soon lacks a valid access token, and must then use the refresh token,
    /// which reveals the theft.
    pub async fn extend(&self, refresh: RefreshToken, access: &str) -> Result<Login, ApiError> {
        let payload = self.verify(access.as_bytes())?.payload;
        let claims = payload.claims().ok_or(Denial::TokenExpired)?;
        if payload.exp <= self.now_unix() {
            return Err(Denial::TokenExpired.into());
        }

        self.limits.device.take(claims.device)?;
        self.catch_up().await?;
        let person = self.group.read(|shard| {
            let person = shard.people().holder(&claims)?;
            let device = person.devices.get(&claims.device).ok_or(Denial::LoggedOut)?;
            let age = shard.aged(shard.last_stamp()).since(device.seen);
            let is_current = device.refresh.last() == Some(&refresh.hash());
            if is_current && age < Flicks::from_secs(RENEWAL_SECS) {
                Ok(person.summary())
            } else {
                Err(Denial::TokenExpired)
            }
        })?;
        self.visit(&claims).await?;

        let expires_unix = self.now_unix() + i64::from(LIFETIME_SECS);
        let sign = self.signer().await?;
        Ok(Login {
            access_token: sign(payload.grant, expires_unix),
            lifetime_secs: LIFETIME_SECS,
            person: Some(person),
            ..Login::default()
        })
    }

    /// Issues a renewal credential for the device of a login that this node has just granted.
    pub async fn renewal_for(
        &self,
        login: &Login,
        token: RefreshToken,
    ) -> Result<String, ApiError> {
        let grant = self.verify(login.access_token.as_bytes())?.payload.grant;
        let sign = self.signer_for(renewal_audience(self.group.cluster_id())).await?;
        let signed = sign(grant, self.now_unix() + RENEWAL_SECS);
        Ok(with_proof(signed, Some(token.successor([0; 32]))))
    }

    /// Exchanges a renewal credential for a new access token. Also returns the credential signed by
    /// this node, because the node that signed it before may be removed.
    pub async fn renew(&self, credential: &str) -> Result<(Login, String), ApiError> {
        let (signed, proof) = credential.split_once(SEPARATOR).unwrap_or((credential, ""));
        let proof = hex::decode(proof).ok().and_then(|bytes| RefreshToken::from_wire(&bytes).ok());

        let key_of = |node| self.group.read(|shard| shard.last_key_of(node));
        let verified = self.renewals.verify(signed.as_bytes(), key_of);
        let payload = verified.map_err(|_| Denial::LoggedOut)?.payload;
        let Payload { grant, exp, .. } = payload;
        let claims = payload.claims().ok_or(Denial::LoggedOut)?;
        if exp <= self.now_unix() {
            return Err(Denial::LoggedOut.into());
        }

        self.limits.device.take(claims.device)?;
        // A logout that any node has acknowledged must count.
        self.catch_up().await?;
        let is_proven = proof.is_some_and(|proof| proof.device() == claims.device);
        let person = self.group.read(|shard| {
            if shard.is_superseded(payload.node) && !is_proven {
                return Err(Denial::LoggedOut);
            }
            shard.people().holder(&claims).map(|person| person.summary())
        })?;
        self.visit(&claims).await?;

        let sign_access = self.signer().await?;
        let access_token = sign_access(grant, self.now_unix() + i64::from(LIFETIME_SECS));
        let login = Login {
            access_token,
            lifetime_secs: LIFETIME_SECS,
            person: Some(person),
            ..Login::default()
        };

        let sign_renewal = self.signer_for(renewal_audience(self.group.cluster_id())).await?;
        Ok((login, with_proof(sign_renewal(grant, exp), proof)))
    }
}

/// `proof` is a refresh token without the part that is replaced at each use.
fn with_proof(signed: String, proof: Option<RefreshToken>) -> String {
    match proof {
        Some(proof) => format!("{signed}{SEPARATOR}{}", hex::encode(proof.0)),
        None => signed,
    }
}
