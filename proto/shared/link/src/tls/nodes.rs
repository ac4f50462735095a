//! Mutual TLS between nodes. Each certificate must name a node of this cluster.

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

use super::verifier::{Rule, ServerVerifier};
use super::{HTTP_2, TimeOfDay};

/// A node's own certificate, and the CAs by which it verifies other nodes.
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
    /// For incoming connections.
    pub server: ServerConfig,
    /// For outgoing connections.
    pub client: ClientConfig,
}

impl NodeIdentity {
    /// Builds the configurations of both ends. Sessions are never resumed, so that each connection
    /// is verified with the current certificate.
    ///
    /// # Errors
    /// If rustls refuses a certificate.
    pub fn configs(&self, clock: Arc<dyn Clock>) -> Result<NodeConfigs, Error> {
        let time = Arc::new(TimeOfDay(clock));
        let own = Arc::new(SingleCertAndKey::from(self.pair.certified.clone()));
        let mut roots = RootCertStore::empty();
        for authority in &self.authorities {
            roots.add(authority.clone())?;
        }
        let roots = Arc::new(roots);
        let cluster = self.cluster.clone();

        let signed = WebPkiClientVerifier::builder_with_provider(roots.clone(), provider()).build();
        let signed = signed.map_err(|error| Error::General(error.to_string()))?;
        let callers = Arc::new(IncomingPeers { signed, cluster: cluster.clone() });
        let versions = ServerConfig::builder_with_details(provider(), time.clone())
            .with_protocol_versions(&[&TLS13])?;
        let mut server =
            versions.with_client_cert_verifier(callers).with_cert_resolver(own.clone());
        server.alpn_protocols = vec![HTTP_2.to_vec()];
        server.send_tls13_tickets = 0;

        // Verify this node's certificate as a peer with the same CAs would.
        let rule = OutgoingPeers { roots, cluster };
        let own_chain = &self.pair.certified.cert;
        // A start before 1970 counts as 1970.
        let begins =
            Duration::from_secs(self.pair.contents.begins_unix.try_into().unwrap_or_default());
        rule.verify_chain(&own_chain[0], &own_chain[1..], UnixTime::since_unix_epoch(begins))?;

        let versions = ClientConfig::builder_with_details(provider(), time)
            .with_protocol_versions(&[&TLS13])?;
        let verifier = Arc::new(ServerVerifier::new(rule));
        let verifying = versions.dangerous().with_custom_certificate_verifier(verifier);
        let mut client = verifying.with_client_cert_resolver(own);
        client.alpn_protocols = vec![HTTP_2.to_vec()];
        client.resumption = Resumption::disabled();
        // Nodes are known by their certificates, not by where they are reached.
        client.enable_sni = false;

        Ok(NodeConfigs { server, client })
    }
}

/// Checks that a certificate, which a trusted CA has signed, names a node of this cluster.
fn verify_node_name(cluster: &ClusterName, certificate: &CertificateDer<'_>) -> Result<(), Error> {
    let contents = Contents::parse(certificate).ok_or(CertificateError::BadEncoding)?;
    let name = NodeName::validate(cluster, &contents.uris);
    name.map_err(|wrong| CertificateError::Other(OtherError(Arc::new(wrong))))?;
    Ok(())
}

/// Verifies the nodes that this one calls.
#[derive(Debug)]
struct OutgoingPeers {
    roots: Arc<RootCertStore>,
    cluster: ClusterName,
}

impl Rule for OutgoingPeers {
    fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        self.verify_chain(certificate, others, now)
    }
}

impl OutgoingPeers {
    fn verify_chain(
        &self,
        certificate: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let algorithms = provider().signature_verification_algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, others, now, algorithms)?;
        verify_node_name(&self.cluster, certificate)
    }
}

/// Verifies the nodes that call this one.
#[derive(Debug)]
struct IncomingPeers {
    signed: Arc<dyn ClientCertVerifier>,
    cluster: ClusterName,
}

impl ClientCertVerifier for IncomingPeers {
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
        verify_node_name(&self.cluster, certificate)?;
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
