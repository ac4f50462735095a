//! TLS between nodes: both sides show a certificate, and each is judged by the node that it names.

use std::sync::Arc;
use std::time::Duration;

use jam_certs::{ClusterName, Contents, NodeName, Pair, provider};
use jam_world::Clock;
use rustls::client::danger::HandshakeSignatureValid;
use rustls::client::{Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error, OtherError,
    RootCertStore, ServerConfig, SignatureScheme,
};

use super::judge::{Rule, ServerJudge};
use super::{HTTP_2, TimeOfDay};

/// What a node shows to others, and by what it knows them.
#[derive(Debug)]
pub struct NodeIdentity {
    /// Its certificate.
    pub pair: Pair,
    /// The CAs that it trusts; several while one is changed.
    pub authorities: Vec<CertificateDer<'static>>,
    /// Its cluster.
    pub cluster: ClusterName,
}

/// Both ends of the connections between nodes.
pub struct NodeConfigs {
    /// Where they come in.
    pub server: ServerConfig,
    /// Where they go.
    pub client: ClientConfig,
}

impl NodeIdentity {
    /// What both ends say. Sessions are never resumed: each connection is judged by the certificate
    /// that holds then.
    ///
    /// # Errors
    /// The library refuses a certificate.
    pub fn configs(&self, clock: Arc<dyn Clock>) -> Result<NodeConfigs, Error> {
        let time = Arc::new(TimeOfDay(clock));
        let own = Arc::new(SingleCertAndKey::from(self.pair.certified.clone()));
        let mut roots = RootCertStore::empty();
        for authority in &self.authorities {
            roots.add(authority.clone())?;
        }
        let (roots, cluster) = (Arc::new(roots), self.cluster.clone());

        let signed = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider()).build();
        let signed = signed.map_err(|error| Error::General(error.to_string()))?;
        let callers = Arc::new(Callers { signed, cluster: cluster.clone() });
        let versions = ServerConfig::builder_with_details(provider(), time.clone())
            .with_protocol_versions(&[&TLS13])?;
        let mut server =
            versions.with_client_cert_verifier(callers).with_cert_resolver(own.clone());
        server.alpn_protocols = vec![HTTP_2.to_vec()];
        server.send_tls13_tickets = 0;

        let called = Called { roots, cluster };
        // Whoever trusts the same CAs judges this node so.
        let (own_chain, begins) = (&self.pair.certified.cert, self.pair.contents.begins_unix);
        let begins = Duration::from_secs(begins.try_into().unwrap_or_default());
        called.judge_chain(&own_chain[0], &own_chain[1..], UnixTime::since_unix_epoch(begins))?;
        let versions = ClientConfig::builder_with_details(provider(), time)
            .with_protocol_versions(&[&TLS13])?;
        let judged = versions
            .dangerous()
            .with_custom_certificate_verifier(Arc::new(ServerJudge::new(called)));
        let mut client = judged.with_client_cert_resolver(own);
        client.alpn_protocols = vec![HTTP_2.to_vec()];
        client.resumption = Resumption::disabled();
        // Nodes are known by their certificates, not by where they are reached.
        client.enable_sni = false;
        Ok(NodeConfigs { server, client })
    }
}

/// Whether a certificate, which a trusted CA has signed, is that of a node of this cluster.
fn judge(cluster: &ClusterName, certificate: &CertificateDer<'_>) -> Result<(), Error> {
    let contents = Contents::parse(certificate).ok_or(CertificateError::BadEncoding)?;
    let judged = NodeName::judge(cluster, &contents.uris);
    judged.map_err(|wrong| CertificateError::Other(OtherError(Arc::new(wrong))))?;
    Ok(())
}

/// Judges the nodes that this one calls.
#[derive(Debug)]
struct Called {
    roots: Arc<RootCertStore>,
    cluster: ClusterName,
}

impl Rule for Called {
    fn judge(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        self.judge_chain(certificate, others, now)
    }
}

impl Called {
    fn judge_chain(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let algorithms = provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, others, now, algorithms)?;
        judge(&self.cluster, certificate)
    }
}

/// Judges the nodes that call this one.
#[derive(Debug)]
struct Callers {
    signed: Arc<dyn ClientCertVerifier>,
    cluster: ClusterName,
}

impl ClientCertVerifier for Callers {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.signed.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let verified = self.signed.verify_client_cert(certificate, others, now)?;
        judge(&self.cluster, certificate)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.signed.verify_tls12_signature(message, certificate, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.signed.verify_tls13_signature(message, certificate, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.signed.supported_verify_schemes()
    }
}
