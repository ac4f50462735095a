//! Logins through an OpenID Connect provider: the authorization code flow with PKCE (RFC 7636).
//!
//! [`Provider::begin`] gives the URL to send a browser to, and [`Provider::finish`] turns the code
//! that it brings back into [`Claims`]. Nothing is stored between the two: `state`, `nonce` and the
//! code verifier derive from the secret of an [`Attempt`].
//!
//! The futures are boxed, so that the generics of `openidconnect` are compiled in this crate only.

mod claims;
mod http;

use std::fmt;
use std::time::Duration;

use futures_util::future::BoxFuture;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreProviderMetadata,
};
use openidconnect::http::{Request, header};
use openidconnect::{
    AccessToken, AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, IssuerUrl, Nonce, OAuth2TokenResponse, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope,
};
use tokio::sync::Mutex;
use tokio::time::Instant;

use self::claims::{IdToken, Signing, names_in_user_info};
use self::http::{Http, TokenHttp, is_protected};

/// How long a signing key that the provider has withdrawn is still accepted.
const METADATA_LIFETIME: Duration = Duration::from_secs(300);
const ISSUER_BYTES_MAX: usize = 256;

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;
type Discovery = Result<CoreProviderMetadata, Error>;

/// Why a login failed. The texts are for the operator.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The provider is down or misconfigured.
    #[error("{0}")]
    Unavailable(String),
    /// The state, the code or the ID token is not valid.
    #[error("{0}")]
    Rejected(String),
}

/// One login of one browser.
pub struct Attempt {
    secret: [u8; 32],
    redirect: RedirectUrl,
}

/// The provider's claims about a person.
#[derive(Debug)]
pub struct Claims {
    /// The provider's id for the person.
    pub subject: String,
    /// The user name and the full name, where known. They are only suggestions for a new account.
    pub names: Vec<String>,
}

/// A provider, and this server's registration there.
pub struct Provider {
    issuer: IssuerUrl,
    client_id: ClientId,
    client_secret: Option<ClientSecret>,
    http: Http,
    discovery: Mutex<Option<LastDiscovery>>,
}

/// The outcome of the latest request for the provider's metadata.
struct LastDiscovery {
    ended_at: Instant,
    result: Discovery,
}

impl Attempt {
    /// `secret` must be random, and belongs to the browser. Returns `None` if `redirect` is not a
    /// URL.
    pub fn new(secret: [u8; 32], redirect: String) -> Option<Self> {
        Some(Self { secret, redirect: RedirectUrl::new(redirect).ok()? })
    }

    /// Derives a value for one purpose from the secret, the same at each call.
    fn derive(&self, purpose: &str) -> String {
        blake3::keyed_hash(&self.secret, purpose.as_bytes()).to_string()
    }

    fn verifier(&self) -> PkceCodeVerifier {
        PkceCodeVerifier::new(self.derive("verifier"))
    }
}

impl Provider {
    /// Creates a provider without contacting it, so that a server can start while its provider is
    /// down. Without a secret, the server is a public client.
    ///
    /// # Errors
    /// The issuer's URL is invalid, or this machine's root certificates can't be used.
    pub fn new(issuer: &str, client_id: &str, secret: Option<String>) -> Result<Self, String> {
        let issuer =
            IssuerUrl::new(issuer.to_owned()).ok().filter(|issuer| is_protected(issuer.url()));
        let issuer = issuer.ok_or("must be an https:// URL, or an http:// URL on loopback")?;

        let text = issuer.as_str();
        if text.len() > ISSUER_BYTES_MAX
            || text.contains(['?', '#', '@'])
            || text.contains("/.well-known/")
        {
            return Err(format!(
                "must be the `issuer` of the provider's discovery document, with at most {ISSUER_BYTES_MAX} bytes"
            ));
        }

        Ok(Self {
            http: Http::new(issuer.url()).map_err(|error| describe(&error))?,
            issuer,
            client_id: ClientId::new(client_id.to_owned()),
            client_secret: secret.map(ClientSecret::new),
            discovery: Mutex::new(None),
        })
    }

    /// The issuer of every ID token that is accepted.
    pub fn issuer(&self) -> &str {
        self.issuer.as_str()
    }

    /// The URL of the provider's login page.
    pub fn begin(&self, attempt: Attempt) -> BoxFuture<'_, Result<String, Error>> {
        Box::pin(async move {
            let client = self.client(&attempt, &self.discover(METADATA_LIFETIME).await?);

            let state = attempt.derive("state");
            let nonce = attempt.derive("nonce");
            let challenge = PkceCodeChallenge::from_code_verifier_sha256(&attempt.verifier());
            let (url, ..) = client
                .authorize_url(
                    CoreAuthenticationFlow::AuthorizationCode,
                    move || CsrfToken::new(state),
                    move || Nonce::new(nonce),
                )
                .add_scope(Scope::new("profile".to_owned()))
                .set_pkce_challenge(challenge)
                .url();

            if !is_protected(&url) {
                return Err(Error::Unavailable("its login page does not use HTTPS".to_owned()));
            }
            Ok(url.to_string())
        })
    }

    /// Redeems the code that the browser has brought back with `state`.
    pub fn finish(
        &self,
        attempt: Attempt,
        state: String,
        code: String,
    ) -> BoxFuture<'_, Result<Claims, Error>> {
        Box::pin(async move {
            // Comparing two blake3 hashes takes constant time.
            if blake3::hash(state.as_bytes()) != blake3::hash(attempt.derive("state").as_bytes()) {
                return Err(Error::Rejected("another browser began this login".to_owned()));
            }

            let mut metadata = self.discover(METADATA_LIFETIME).await?;
            let (id_token, access_token) = self.redeem(&metadata, &attempt, code).await?;

            let mut verified = self.verify(&metadata, &attempt, &id_token);
            if verified.is_err() {
                // The provider may have a new key. Only a valid code gets this far.
                metadata = self.discover(Duration::ZERO).await?;
                verified = self.verify(&metadata, &attempt, &id_token);
            }
            let subject = verified?;

            let mut names = id_token.names;
            if names.is_empty() {
                let fetched = self.fetch_names(&metadata, &access_token, &subject).await;
                names = fetched.unwrap_or_default();
            }
            Ok(Claims { subject, names })
        })
    }

    /// Exchanges an authorization code for tokens.
    async fn redeem(
        &self,
        metadata: &CoreProviderMetadata,
        attempt: &Attempt,
        code: String,
    ) -> Result<(IdToken, AccessToken), Error> {
        let client = self.client(attempt, metadata);
        let http = TokenHttp::new(&self.http);
        let request = client.exchange_code(AuthorizationCode::new(code)).map_err(unavailable)?;
        let reply = request.set_pkce_verifier(attempt.verifier()).request_async(&http).await;
        let tokens = reply.map_err(|error| match error {
            RequestTokenError::ServerResponse(refusal) => Error::Rejected(refusal.to_string()),
            other => unavailable(other),
        })?;

        let missing = || Error::Rejected("the provider sent no ID token".to_owned());
        let id_token = IdToken::parse(http.id_token.get().ok_or_else(missing)?);
        Ok((id_token.map_err(Error::Unavailable)?, tokens.access_token().clone()))
    }

    /// Verifies an ID token, and that it was issued to this client for this attempt. Returns its
    /// subject.
    fn verify(
        &self,
        metadata: &CoreProviderMetadata,
        attempt: &Attempt,
        token: &IdToken,
    ) -> Result<String, Error> {
        let client = self.client(attempt, metadata);
        // Further audiences are accepted only in a token that was issued to this client.
        let verifier = client.id_token_verifier().set_other_audience_verifier_fn(|_| true);
        let signing = Signing {
            algorithms: metadata.id_token_signing_alg_values_supported(),
            client_secret: self.client_secret.as_ref(),
        };
        let nonce = Nonce::new(attempt.derive("nonce"));
        let claims = token.verify(verifier, &signing, &nonce);
        let claims = claims.map_err(|error| Error::Rejected(describe(&error)))?;

        let subject = claims.subject().as_str().to_owned();
        match claims.authorized_party() {
            Some(party) if *party == self.client_id => Ok(subject),
            None if claims.audiences().len() == 1 => Ok(subject),
            _ => Err(Error::Rejected("the ID token was issued to another client".to_owned())),
        }
    }

    /// Fetches a person's names from the UserInfo endpoint, the only place where some providers
    /// give them. Errors are ignored, because a login does not depend on the names.
    async fn fetch_names(
        &self,
        metadata: &CoreProviderMetadata,
        token: &AccessToken,
        subject: &str,
    ) -> Option<Vec<String>> {
        let request = Request::get(metadata.userinfo_endpoint()?.url().as_str())
            .header(header::ACCEPT, "application/json")
            .header(header::AUTHORIZATION, format!("Bearer {}", token.secret()));
        let request = request.body(Vec::new()).ok()?;

        let response = self.http.send(request).await.ok()?;
        names_in_user_info(response.body(), subject)
    }

    /// Builds the OAuth client for an attempt.
    fn client(&self, attempt: &Attempt, metadata: &CoreProviderMetadata) -> Client {
        let accepts_basic = metadata
            .token_endpoint_auth_methods_supported()
            .is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        let auth_type = if accepts_basic { AuthType::BasicAuth } else { AuthType::RequestBody };

        let id = self.client_id.clone();
        let secret = self.client_secret.clone();
        Client::from_provider_metadata(metadata.clone(), id, secret)
            .set_auth_type(auth_type)
            .set_redirect_uri(attempt.redirect.clone())
    }

    /// Returns the provider's metadata, and fetches it if it is older than `age_max`. One discovery
    /// runs at a time, and all callers that waited for it share its result, even an error.
    async fn discover(&self, age_max: Duration) -> Discovery {
        let called_at = Instant::now();
        let mut last = self.discovery.lock().await;
        if let Some(LastDiscovery { ended_at, result }) = &*last {
            let was_waited_for = *ended_at > called_at;
            let is_fresh = result.is_ok() && ended_at.elapsed() < age_max;
            if was_waited_for || is_fresh {
                return result.clone();
            }
        }

        let result = CoreProviderMetadata::discover_async(self.issuer.clone(), &self.http).await;
        let result = result.map_err(unavailable);
        *last = Some(LastDiscovery { ended_at: Instant::now(), result: result.clone() });
        result
    }
}

impl fmt::Debug for Provider {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_tuple("Provider").field(&self.issuer()).finish()
    }
}

fn unavailable(error: impl std::error::Error) -> Error {
    Error::Unavailable(describe(&error))
}

/// Formats an error with all its sources.
fn describe(error: &dyn std::error::Error) -> String {
    match error.source() {
        Some(source) => format!("{error}: {}", describe(source)),
        None => error.to_string(),
    }
}
