//! The flags of the OpenID Connect provider.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use jam_oidc::Provider;
use jam_proto::ids::check_text;
use jam_proto::limits::USER_NAME_BYTES_MAX;

use super::ConfigError;

const HEADING: &str = "Single sign-on options";

#[derive(Clone, Debug, Args)]
pub(super) struct OidcFlags {
    /// The issuer URL of an OpenID Connect provider that people may log in with; register
    /// PUBLIC_URL/login/callback there
    #[arg(long, value_name = "URL", help_heading = HEADING)]
    oidc_issuer: Option<String>,
    /// Jam's client id at that provider
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new(), help_heading = HEADING)]
    oidc_client_id: Option<String>,
    /// A file with the client secret; omit it for a public client
    #[arg(long, value_name = "FILE", help_heading = HEADING)]
    oidc_client_secret_file: Option<PathBuf>,
    /// What the login page calls the provider [default: single sign-on]
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    oidc_name: Option<String>,
    /// Create an account for anybody whom the provider logs in; otherwise people link an existing
    /// account
    #[arg(long, help_heading = HEADING)]
    oidc_registration: bool,
}

/// The validated flags.
#[derive(Clone, Debug)]
pub struct Oidc {
    pub provider: Arc<Provider>,
    /// The provider's name on the login page.
    pub name: String,
    /// Whether a login through the provider may create an account.
    pub registers: bool,
}

impl OidcFlags {
    /// Validates the flags and reads the secret. It does not contact the provider.
    pub fn check(self) -> Result<Option<Oidc>, ConfigError> {
        let secret_file = self.oidc_client_secret_file;
        let registers = self.oidc_registration;
        let has_other_flags = secret_file.is_some() || self.oidc_name.is_some() || registers;
        let (issuer, id) = match (self.oidc_issuer, self.oidc_client_id) {
            (Some(issuer), Some(id)) => (issuer, id),
            (None, None) if !has_other_flags => {
                return Ok(None);
            }
            _ => {
                let message = "single sign-on needs both --oidc-issuer and --oidc-client-id";
                return Err(ConfigError::Usage(message.to_owned()));
            }
        };

        let name = self.oidc_name.unwrap_or_else(|| "single sign-on".to_owned());
        check_text("--oidc-name", USER_NAME_BYTES_MAX, &name)
            .map_err(|error| ConfigError::Usage(error.to_string()))?;

        let secret =
            secret_file.as_deref().map(read_secret).transpose().map_err(ConfigError::File)?;
        let provider = Provider::new(&issuer, &id, secret)
            .map_err(|why| ConfigError::Usage(format!("--oidc-issuer: {why}")))?;
        Ok(Some(Oidc { provider: Arc::new(provider), name, registers }))
    }
}

fn read_secret(path: &Path) -> Result<String, String> {
    let flag = format!("--oidc-client-secret-file {}", path.display());
    let text =
        jam_files::settings::read(path).map_err(|error| format!("can't read {flag}: {error}"))?;
    match text.trim() {
        secret if secret.lines().count() == 1 => Ok(secret.to_owned()),
        _ => Err(format!("{flag} must have one line, with the secret")),
    }
}
