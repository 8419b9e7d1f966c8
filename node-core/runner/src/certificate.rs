//! Readable errors for TLS certificates of servers that fail verification.
//!
//! The HTTP client buries the reason for a refused certificate under several layers of errors. This
//! module digs it out, and turns it into a message that tells a person what to do.

use std::{error::Error, io, iter};

/// Reason why the certificate of a server was refused. The server has received no request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// No trusted authority has signed the certificate: add the authority to the system.
    #[error(
        "the certificate of the server is refused: no authority that this computer trusts has \
         signed it; add the authority to the system, or name its file in SSL_CERT_FILE"
    )]
    UnknownAuthority,
    /// The certificate has expired or is not yet valid: renew it, or set the clock.
    #[error(
        "the certificate of the server is refused: it has expired or is not yet valid; renew it, \
         or set the clock of this computer"
    )]
    Expired,
    /// The certificate is for other host names: use one of them in the address.
    #[error(
        "the certificate of the server is refused: it is for a different host name; check the address"
    )]
    WrongName,
    /// The certificate is malformed, revoked, or not for a server: replace it.
    #[error("the certificate of the server is refused: it is invalid ({0})")]
    Invalid(String),
}

impl CertificateError {
    /// Searches the causes of `error` for a refused certificate.
    #[must_use]
    pub fn find(error: &(dyn Error + 'static)) -> Option<Self> {
        use rustls::CertificateError as Cause;

        let tls_error = causes(error).find_map(|cause| cause.downcast_ref::<rustls::Error>())?;
        let rustls::Error::InvalidCertificate(cause) = tls_error else {
            return None;
        };

        Some(match cause {
            Cause::Expired
            | Cause::ExpiredContext { .. }
            | Cause::NotValidYet
            | Cause::NotValidYetContext { .. } => Self::Expired,
            Cause::UnknownIssuer => Self::UnknownAuthority,
            Cause::NotValidForName | Cause::NotValidForNameContext { .. } => Self::WrongName,
            _ => Self::Invalid(cause.to_string()),
        })
    }
}

/// Returns `error` and its causes, the outermost first.
pub(crate) fn causes<'e>(
    error: &'e (dyn Error + 'static),
) -> impl Iterator<Item = &'e (dyn Error + 'static)> {
    iter::successors(Some(error), |&error| {
        // The `source` of an I/O error skips the error that it wraps.
        match error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
            Some(inner_error) => Some(inner_error),
            None => error.source(),
        }
    })
}
