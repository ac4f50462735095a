//! Turns TLS errors into messages that say what to do.

use std::io;

use rustls::{CertificateError, Error, InvalidMessage};

/// Whether the other side answered with something that is no TLS at all.
pub(super) fn speaks_no_tls(error: &io::Error) -> bool {
    matches!(cause(error), Some(Error::InvalidMessage(InvalidMessage::InvalidContentType)))
}

/// The same error in words that say what to do, if it is about TLS. Its kind is then
/// [`io::ErrorKind::InvalidData`].
pub(super) fn explained(error: io::Error) -> io::Error {
    match cause(&error) {
        Some(why) => io::Error::new(io::ErrorKind::InvalidData, explain(why)),
        None => error,
    }
}

fn cause(error: &io::Error) -> Option<&Error> {
    error.get_ref()?.downcast_ref()
}

/// Describes a TLS error in the user's terms, with the remedy where one is known.
fn explain(error: &Error) -> String {
    use CertificateError::{
        Expired, ExpiredContext, NotValidForName, NotValidForNameContext, Other, UnknownIssuer,
    };

    let words = match error {
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
            return "it does not use TLS on this port".to_owned();
        }
        Error::InvalidCertificate(Other(why)) => return why.to_string(),
        Error::InvalidCertificate(UnknownIssuer) => {
            "its certificate is signed by a CA that is not trusted here; give that CA with --ca, or between nodes with --peer-ca"
        }
        Error::InvalidCertificate(Expired | ExpiredContext { .. }) => {
            "its certificate has expired, or the clock of this machine is wrong"
        }
        Error::InvalidCertificate(NotValidForName | NotValidForNameContext { .. }) => {
            "its certificate is for other names; use one of those"
        }
        Error::AlertReceived(_) => {
            "it refused the TLS handshake, most likely because it does not trust the certificate that it was shown"
        }
        _ => "the TLS handshake failed",
    };
    format!("{words} ({error})")
}
