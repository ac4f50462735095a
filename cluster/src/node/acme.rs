//! Obtains and renews the certificate for `--domain`, by the TLS-ALPN-01 challenge (RFC 8737) on
//! the client port.
//!
//! The node never waits for the CA: until it has a certificate, it serves a self-signed one.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use anyhow::{Context, bail};
use instant_acme::{
    Account, AccountBuilder, AuthorizationStatus, ChallengeType, Identifier, NewAccount, NewOrder,
    Order, OrderStatus, Problem, RetryPolicy,
};
use jam_api::config::certificates::Certificates;
use jam_api::config::domain::Domain;
use jam_api::config::node_file::{load, save, save_json};
use jam_certs::{Contents, Pair, provider};
use jam_link::tls::Acceptor;
use jam_world::World;
use rcgen::{CertificateParams, CustomExtension, KeyPair};
use rustls::ServerConfig;
use rustls::pki_types::PrivateKeyDer;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

const CHALLENGE_PROTOCOL: &[u8] = b"acme-tls/1";
/// Doubled after each failure, because CAs limit failed validations.
const RETRY_FIRST: Duration = Duration::from_secs(120);
/// Timers stop while the machine sleeps, so no wait is longer.
const WAIT_MAX: Duration = Duration::from_secs(3600);
const ORDER_TIMEOUT: Duration = Duration::from_secs(180);
const PLACEHOLDER_LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// Writes a self-signed certificate unless a valid one is there. Blocks.
pub(super) fn ensure_certificate(world: &World, domain: &Domain) -> anyhow::Result<()> {
    if current(world, domain).is_some() {
        return Ok(());
    }

    let mut wanted = CertificateParams::new([domain.name.clone()])?;
    let key = KeyPair::generate()?;
    // Most of its lifetime has passed, so it is due for renewal and `jam cluster check` reports it.
    wanted.not_before = SystemTime::UNIX_EPOCH.into();
    wanted.not_after = (world.clock.wall() + PLACEHOLDER_LIFETIME).into();

    let pem = wanted.self_signed(&key)?.pem() + &key.serialize_pem();
    Ok(save(world.disk.as_ref(), &domain.identity, pem.as_bytes())?)
}

/// The saved certificate, or `None` if it is missing, damaged or not valid now.
fn current(world: &World, domain: &Domain) -> Option<Contents> {
    let pem = world.disk.read(&domain.identity).ok()?;
    Some(Pair::parse(&pem, &pem, world.clock.wall()).ok()?.contents)
}

/// The time until two thirds of the certificate's lifetime have passed. `None`: renewal is due.
async fn until_renewal(world: &World, domain: &Domain) -> Option<Duration> {
    let machine = world.clone();
    let domain = domain.clone();
    let contents = world.blocking(move || current(&machine, &domain)).await;
    let Contents { begins_unix, expires_unix, .. } = contents.ok()??;

    let secs = expires_unix - (expires_unix - begins_unix) / 3 - world.clock.unix_secs();
    (secs > 0).then(|| Duration::from_secs(secs.unsigned_abs()))
}

/// Keeps the domain's certificate current, if there is a domain, until the result is dropped.
pub(super) fn start(
    world: &World,
    domain: Option<Domain>,
    certificates: &Arc<Certificates>,
) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    if let Some(domain) = domain {
        tasks.spawn(keep_certified(world.clone(), domain, certificates.clone()));
    }
    tasks
}

/// Obtains a certificate whenever one is due, and has it loaded. Failed attempts are retried with a
/// growing pause.
async fn keep_certified(world: World, domain: Domain, certificates: Arc<Certificates>) {
    let Some(acceptor) = certificates.for_clients() else { return };
    let mut retry = RETRY_FIRST;
    loop {
        while let Some(wait) = until_renewal(&world, &domain).await {
            retry = RETRY_FIRST;
            sleep(wait.min(WAIT_MAX)).await;
        }

        let obtained = timeout(ORDER_TIMEOUT, obtain(&world, &domain, &acceptor)).await;
        acceptor.set_alternative(None);
        certificates.reload(&world).await;
        match obtained.context("the ACME server did not answer in time").flatten() {
            Ok(()) => tracing::info!(domain = domain.name, "obtained a certificate"),
            Err(error) => tracing::error!(
                domain = domain.name,
                reason = format!("{error:#}"),
                retry_secs = retry.as_secs(),
                "can't obtain a certificate; check that the name points to this machine, and that its port 443 leads to --listen"
            ),
        }

        // This also applies after a success: with a wrong clock, every new certificate is due at
        // once.
        if until_renewal(&world, &domain).await.is_none() {
            sleep(retry).await;
            retry = (retry * 2).min(WAIT_MAX);
        }
    }
}

/// Orders a certificate, answers the CA's challenge through `acceptor`, and saves the chain with
/// its key once they have been checked.
async fn obtain(world: &World, domain: &Domain, acceptor: &Acceptor) -> anyhow::Result<()> {
    let mut order = new_order(world, domain).await?;

    let mut authorizations = order.authorizations();
    while let Some(mut authorization) = authorizations.next().await.transpose()? {
        if authorization.status != AuthorizationStatus::Valid {
            let mut challenge = authorization
                .challenge(ChallengeType::TlsAlpn01)
                .context("the CA offers no TLS-ALPN-01 challenge")?;
            let config =
                challenge_config(&domain.name, challenge.key_authorization().digest().as_ref())?;
            acceptor.set_alternative(Some(config));
            challenge.set_ready().await?;
        }
    }

    let polling = RetryPolicy::new().timeout(ORDER_TIMEOUT / 2);
    if order.poll_ready(&polling).await? != OrderStatus::Ready {
        let reason = failure(&mut order).await.unwrap_or_default();
        bail!("the validation failed: {reason}");
    }

    let key = order.finalize().await?;
    let chain = order.poll_certificate(&polling).await?;
    let pem = format!("{chain}\n{key}");
    Pair::parse(pem.as_bytes(), pem.as_bytes(), world.clock.wall())?;

    let disk = world.disk.clone();
    let path = domain.identity.clone();
    Ok(world.try_blocking(move || save(disk.as_ref(), &path, pem.as_bytes())).await?)
}

/// The CA's explanation of a failed challenge.
async fn failure(order: &mut Order) -> Option<String> {
    let mut authorizations = order.authorizations();
    let mut authorization = authorizations.next().await?.ok()?;
    let challenges = &authorization.refresh().await.ok()?.challenges;
    challenges.iter().find_map(|challenge| Some(challenge.error.as_ref()?.to_string()))
}

/// Creates an account if there is none, or if the CA has lost or deactivated the saved one.
async fn new_order(world: &World, domain: &Domain) -> anyhow::Result<Order> {
    let names = [Identifier::Dns(domain.name.clone())];
    let unusable = || format!("can't use {}", domain.directory);
    if let Some(account) = saved_account(world, domain).await.with_context(unusable)? {
        match account.new_order(&NewOrder::new(&names)).await {
            Err(instant_acme::Error::Api(problem)) if is_account_gone(&problem) => {
                tracing::warn!(%problem, "the CA no longer accepts this node's account; creating another");
            }
            order => return Ok(order?),
        }
    }

    let account = create_account(world, domain).await.with_context(unusable)?;
    Ok(account.new_order(&NewOrder::new(&names)).await?)
}

/// RFC 8555, 6.7 and 7.3.6.
fn is_account_gone(problem: &Problem) -> bool {
    let kind =
        problem.r#type.as_deref().and_then(|urn| urn.strip_prefix("urn:ietf:params:acme:error:"));
    matches!(kind, Some("accountDoesNotExist" | "unauthorized"))
}

fn account_builder(domain: &Domain) -> anyhow::Result<AccountBuilder> {
    match &domain.directory_ca {
        Some(path) => Account::builder_with_root(path)
            .with_context(|| format!("--acme-ca {}", path.display())),
        None => Ok(Account::builder()?),
    }
}

async fn saved_account(world: &World, domain: &Domain) -> anyhow::Result<Option<Account>> {
    let disk = world.disk.clone();
    let path = domain.account.clone();
    let Some(saved) = world.try_blocking(move || load(disk.as_ref(), &path)).await? else {
        return Ok(None);
    };

    let account = account_builder(domain)?.from_credentials(saved).await?;
    Ok(Some(account))
}

async fn create_account(world: &World, domain: &Domain) -> anyhow::Result<Account> {
    let builder = account_builder(domain)?;

    let wanted =
        NewAccount { contact: &[], terms_of_service_agreed: true, only_return_existing: false };
    let (account, credentials) = builder.create(&wanted, domain.directory.clone(), None).await?;

    let disk = world.disk.clone();
    let path = domain.account.clone();
    world.try_blocking(move || save_json(disk.as_ref(), &path, &credentials)).await?;
    Ok(account)
}

/// The TLS configuration that answers a challenge, with a self-signed certificate that carries
/// `digest`.
fn challenge_config(name: &str, digest: &[u8]) -> anyhow::Result<ServerConfig> {
    let mut wanted = CertificateParams::new([name.to_owned()])?;
    let key = KeyPair::generate()?;
    wanted.custom_extensions = vec![CustomExtension::new_acme_identifier(digest)];
    let chain = vec![wanted.self_signed(&key)?.der().clone()];

    let key = provider()
        .key_provider
        .load_private_key(PrivateKeyDer::Pkcs8(key.serialize_der().into()))?;
    // `with_single_cert` would parse the certificate, and reject its critical extension.
    let resolver = Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key)));

    let builder =
        ServerConfig::builder_with_provider(provider()).with_safe_default_protocol_versions()?;
    let mut config = builder.with_no_client_auth().with_cert_resolver(resolver);
    config.alpn_protocols = vec![CHALLENGE_PROTOCOL.to_vec()];
    Ok(config)
}
