//! Reads the few claims that a login needs, and ignores all others.
//!
//! `openidconnect` refuses a whole token if any standard claim has an unexpected type, and
//! providers do send a list as `email`. So it gets a copy with only the claims that it verifies.

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::general_purpose::{GeneralPurpose, NO_PAD};
use openidconnect::core::{
    CoreIdToken, CoreIdTokenClaims, CoreIdTokenVerifier, CoreJsonWebKey, CoreJwsSigningAlgorithm,
};
use openidconnect::{
    ClaimsVerificationError, ClientSecret, JsonWebKey, JwsSigningAlgorithm, Nonce,
    SignatureVerificationError,
};
use serde_json::{Map, Value};

/// The claims that are verified (OpenID Connect Core 1.0, section 3.1.3.7).
const VERIFIED_CLAIMS: [&str; 7] = ["iss", "sub", "aud", "azp", "exp", "iat", "nonce"];
/// The claims that suggest a name, the best first.
const NAME_CLAIMS: [&str; 2] = ["preferred_username", "name"];
/// A signed JWT has three parts, and an encrypted one has this many.
const ENCRYPTED_PARTS: usize = 5;
/// As lenient as `openidconnect` is about the unused bits of the last character.
const BASE64: GeneralPurpose =
    GeneralPurpose::new(&URL_SAFE, NO_PAD.with_decode_allow_trailing_bits(true));

type Claims = Map<String, Value>;

/// An ID token that is not verified yet.
pub(crate) struct IdToken {
    /// The header and the claims as the provider has signed them.
    signed: String,
    signature: Vec<u8>,
    /// The same header with only the `VERIFIED_CLAIMS`.
    reduced: CoreIdToken,
    pub names: Vec<String>,
}

/// What the signature of an ID token may be made with, besides the provider's public keys.
pub(crate) struct Signing<'a> {
    pub algorithms: &'a [CoreJwsSigningAlgorithm],
    pub client_secret: Option<&'a ClientSecret>,
}

impl IdToken {
    /// # Errors
    /// The reason, for the operator.
    pub fn parse(text: &str) -> Result<Self, String> {
        let parts: Vec<&str> = text.split('.').collect();
        if parts.len() == ENCRYPTED_PARTS {
            let advice = "the ID token is encrypted, so remove the encryption key at the provider";
            return Err(advice.to_owned());
        }

        let malformed = || "the ID token is not a signed JWT".to_owned();
        let &[header, payload, signature] = parts.as_slice() else { return Err(malformed()) };
        let signature = BASE64.decode(signature).map_err(|_| malformed())?;
        let mut claims = decode(payload).ok_or_else(malformed)?;
        let names = names_in(&claims);

        claims.retain(|name, _| VERIFIED_CLAIMS.contains(&name.as_str()));
        let kept = BASE64.encode(Value::Object(claims).to_string());
        let reduced = format!("{header}.{kept}.").parse::<CoreIdToken>();
        let reduced = reduced.map_err(|error| format!("the ID token is invalid: {error}"))?;
        Ok(Self { signed: format!("{header}.{payload}"), signature, reduced, names })
    }

    /// Verifies the signature, and then the claims.
    pub fn verify(
        &self,
        verifier: CoreIdTokenVerifier<'_>,
        signing: &Signing<'_>,
        nonce: &Nonce,
    ) -> Result<CoreIdTokenClaims, ClaimsVerificationError> {
        self.verify_signature(&verifier, signing)
            .map_err(ClaimsVerificationError::SignatureVerification)?;

        // The signature is that of the original, from which these claims were copied.
        let verifier = verifier.insecure_disable_signature_check();
        self.reduced.claims(&verifier, nonce).cloned()
    }

    fn verify_signature(
        &self,
        verifier: &CoreIdTokenVerifier<'_>,
        signing: &Signing<'_>,
    ) -> Result<(), SignatureVerificationError> {
        let algorithm = self.reduced.signing_alg()?;
        if !signing.algorithms.contains(algorithm) {
            let why = format!("the provider does not announce {algorithm:?}");
            return Err(SignatureVerificationError::DisallowedAlg(why));
        }

        let key = if algorithm.uses_shared_secret() {
            let advice = "choose a signing key at the provider, or set --oidc-client-secret-file";
            let no_secret = || SignatureVerificationError::DisallowedAlg(advice.to_owned());
            let secret = signing.client_secret.ok_or_else(no_secret)?;
            CoreJsonWebKey::new_symmetric(secret.secret().clone().into_bytes())
        } else {
            self.reduced.signing_key(verifier)?.clone()
        };
        key.verify_signature(algorithm, self.signed.as_bytes(), &self.signature)
    }
}

/// The names in a response of the UserInfo endpoint, if that is about this subject.
///
/// The response is JSON or a JWT. Either comes straight from the provider, so a signature would
/// prove nothing more.
pub(crate) fn names_in_user_info(response: &[u8], subject: &str) -> Option<Vec<String>> {
    let text = std::str::from_utf8(response).ok()?;
    let claims = serde_json::from_str::<Claims>(text).ok();
    let claims = claims.or_else(|| decode(text.split('.').nth(1)?))?;
    (claims.get("sub")?.as_str()? == subject).then(|| names_in(&claims))
}

fn decode(payload: &str) -> Option<Claims> {
    serde_json::from_slice(&BASE64.decode(payload).ok()?).ok()
}

fn names_in(claims: &Claims) -> Vec<String> {
    let names = NAME_CLAIMS.iter().filter_map(|claim| claims.get(*claim)?.as_str());
    names.map(str::to_owned).collect()
}
