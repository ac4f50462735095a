//! Mutual TLS between machines, in which [`Trust`] decides about the certificates.

use std::sync::Arc;
use std::time::Duration;

use jam_certs::{Fingerprint, Pair, provider};
use jam_link::tls::NodeConfigs;
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::time_provider::TimeProvider;
use rustls::version::TLS13;
use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, DistinguishedName, Error, OtherError,
    ServerConfig, SignatureScheme,
};

use crate::chain::verify_inviter;
use crate::{Distrust, Trust};

const HTTP_2: &[u8] = b"h2";

/// Builds both ends of a machine's connections to the others. Sessions are never resumed, so that
/// each connection is verified by the current roster.
pub fn peer_configs(own: &Pair, trust: Arc<Trust>) -> Result<NodeConfigs, Error> {
    let own = Arc::new(SingleCertAndKey::from(own.certified.clone()));
    let algorithms = provider().signature_verification_algorithms;
    let verifier = Arc::new(Verifier { rule: Rule::Members(trust), algorithms });

    let mut server = ServerConfig::builder_with_details(provider(), Arc::new(NoDate))
        .with_protocol_versions(&[&TLS13])?
        .with_client_cert_verifier(verifier.clone())
        .with_cert_resolver(own.clone());
    server.alpn_protocols = vec![HTTP_2.to_vec()];
    server.send_tls13_tickets = 0;

    let mut client = ClientConfig::builder_with_details(provider(), Arc::new(NoDate))
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_client_cert_resolver(own);
    client.alpn_protocols = vec![HTTP_2.to_vec()];
    client.resumption = Resumption::disabled();
    // Machines are known by their certificates, not by where they are reached.
    client.enable_sni = false;

    Ok(NodeConfigs { server, client })
}

/// Builds a joining machine's end of its connection to the machine that has made its token.
pub fn inviter_config(authority: Fingerprint) -> Result<ClientConfig, Error> {
    let algorithms = provider().signature_verification_algorithms;
    let verifier = Arc::new(Verifier { rule: Rule::Inviter(authority), algorithms });
    Ok(ClientConfig::builder_with_details(provider(), Arc::new(NoDate))
        .with_protocol_versions(&[&TLS13])?
        .dangerous()
        .with_custom_certificate_verifier(verifier)
        .with_no_client_auth())
}

/// Stands in for the clock, which the rule does not use.
#[derive(Debug)]
struct NoDate;

impl TimeProvider for NoDate {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::ZERO))
    }
}

#[derive(Debug)]
enum Rule {
    /// Any machine of the cluster.
    Members(Arc<Trust>),
    /// Only the machine that has this authority.
    Inviter(Fingerprint),
}

#[derive(Debug)]
struct Verifier {
    rule: Rule,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    fn verify(&self, own: &CertificateDer<'_>, others: &[CertificateDer<'_>]) -> Result<(), Error> {
        let verdict = match &self.rule {
            Rule::Members(trust) => trust.verify(own, others).map(drop),
            Rule::Inviter(authority) => verify_inviter(*authority, own, others),
        };
        match verdict {
            Ok(()) => Ok(()),
            Err(Distrust::Foreign) => Err(CertificateError::UnknownIssuer.into()),
            Err(why) => Err(CertificateError::Other(OtherError(Arc::new(why))).into()),
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        self.verify(own, others).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

impl ClientCertVerifier for Verifier {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        own: &CertificateDer<'_>,
        others: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(own, others).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
