//! Parses the URL of a store, and configures its client.

use std::fmt;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;

use jam_world::system::from_url_path;
use object_store::local::LocalFileSystem;
use object_store::path::Path;

use crate::Store;

/// Where a store is: `s3://BUCKET/PREFIX`, or `file:///FOLDER`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreUrl {
    text: String,
    kind: StoreKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum StoreKind {
    Folder(PathBuf),
    #[cfg(feature = "s3")]
    Bucket {
        name: String,
        prefix: Path,
    },
}

impl StoreUrl {
    /// Opens the store without contacting it, so only the first call shows whether it works.
    ///
    /// # Errors
    /// If there is no such folder, or the `AWS_*` variables are invalid.
    pub fn open(&self) -> Result<Store, object_store::Error> {
        match &self.kind {
            StoreKind::Folder(folder) => {
                let objects = Arc::new(LocalFileSystem::new_with_prefix(folder)?.with_fsync(true));
                Ok(Store { objects, base: Path::default() })
            }
            #[cfg(feature = "s3")]
            StoreKind::Bucket { name, prefix } => {
                Ok(Store { objects: Arc::new(bucket(name)?), base: prefix.clone() })
            }
        }
    }
}

/// The client of a bucket, configured by the `AWS_*` variables: `AWS_ENDPOINT`, `AWS_REGION`, the
/// keys and others.
#[cfg(feature = "s3")]
fn bucket(name: &str) -> Result<object_store::aws::AmazonS3, object_store::Error> {
    use std::time::Duration;

    use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};
    use object_store::{ClientConfigKey, RetryConfig};

    // This fails only if a provider is installed already, and any provider will do.
    #[expect(deprecated, reason = "rustls' other provider builds a C library for minutes")]
    let _ = rustls::crypto::ring::default_provider().install_default();

    let mut builder = AmazonS3Builder::from_env().with_bucket_name(name);
    let endpoints = [AmazonS3ConfigKey::S3Endpoint, AmazonS3ConfigKey::Endpoint];
    let endpoint = endpoints.iter().find_map(|key| builder.get_config_value(key));
    if endpoint.is_some_and(|endpoint| endpoint.starts_with("http://")) {
        builder = builder.with_allow_http(true);
    }

    let retry = RetryConfig {
        // Callers retry too, but after a longer pause.
        max_retries: 2,
        retry_timeout: Duration::from_secs(20),
        ..RetryConfig::default()
    };
    let read_timeout = AmazonS3ConfigKey::Client(ClientConfigKey::ReadTimeout);
    if builder.get_config_value(&read_timeout).is_none() {
        builder = builder.with_config(read_timeout, "30s");
    }

    builder
        // The default of 30 s covers a whole request, and a big song on a slow connection may take
        // longer.
        .with_config(AmazonS3ConfigKey::Client(ClientConfigKey::Timeout), "1day")
        .with_http_connector(crate::timeouts::Connector)
        // Jam deletes one object at a time, and some stores lack `DeleteObjects`.
        .with_disable_bulk_delete(true)
        .with_retry(retry)
        .build()
}

impl fmt::Display for StoreUrl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

impl FromStr for StoreUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || format!("'{text}' must look like s3://bucket/prefix or file:///folder");
        let (scheme, rest) = text.split_once("://").ok_or_else(wrong)?;
        let kind = match scheme {
            "file" if rest.starts_with('/') => StoreKind::Folder(from_url_path(rest).into()),
            "s3" => of_bucket(rest).ok_or_else(wrong)??,
            _ => return Err(wrong()),
        };
        Ok(Self { text: text.to_owned(), kind })
    }
}

/// Parses `BUCKET/PREFIX`. Returns `None` if that is malformed, and an error in a build without S3.
#[cfg(feature = "s3")]
fn of_bucket(rest: &str) -> Option<Result<StoreKind, String>> {
    let (name, prefix) = rest.split_once('/').unwrap_or((rest, ""));
    // Without this check, a user, a port or a query would become part of the bucket's name.
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    if name.is_empty() || !name.bytes().all(is_allowed) {
        return None;
    }

    let prefix = Path::parse(prefix.trim_end_matches('/')).ok()?;
    Some(Ok(StoreKind::Bucket { name: name.to_owned(), prefix }))
}

#[cfg(not(feature = "s3"))]
fn of_bucket(_rest: &str) -> Option<Result<StoreKind, String>> {
    Some(Err(
        "this program was built without S3; build it with: cargo build --features s3".to_owned()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_url_is_parsed_and_malformed_urls_are_refused() {
        let folder: StoreUrl = "file:///srv/jam".parse().expect("a folder");
        assert_eq!(folder.kind, StoreKind::Folder(PathBuf::from("/srv/jam")));
        for wrong in [
            "",
            "songs",
            "/srv/jam",
            "file://srv",
            "gs://a/b",
            "s3://",
            "s3://a:b@c/d",
            "s3://a/b//c",
        ] {
            assert!(wrong.parse::<StoreUrl>().is_err(), "{wrong}");
        }
    }

    #[cfg(feature = "s3")]
    #[test]
    fn a_bucket_url_is_split_into_name_and_prefix() {
        for (text, prefix) in [("s3://songs", ""), ("s3://songs/", ""), ("s3://songs/a/b/", "a/b")]
        {
            let url: StoreUrl = text.parse().expect(text);
            let prefix = Path::parse(prefix).expect("a path");
            assert_eq!(url.kind, StoreKind::Bucket { name: "songs".to_owned(), prefix }, "{text}");
            assert_eq!(url.to_string(), text);
        }
    }
}
