//! Certificates that this node presents to clients, and the choice among them.
//!
//! There are two kinds. The *issued* certificate is signed by an admin, with the cluster's
//! certificate authority. An *own* certificate is the user's own, for example from a public
//! authority; it is stored in a cluster secret, together with its key.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_node_logic::records::TlsAuthority;
use covey_types::{Wall, secret::SecretName};
use rustls::{
    pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer, UnixTime, pem::PemObject as _},
    sign::CertifiedKey,
};
use webpki::{EndEntityCert, KeyUsage};

use super::{authority::IssuedCertificate, hosts::is_reserved};

/// Prefix and suffix of the names of the secrets that hold own certificates.
const SECRET_PREFIX: &str = "https/";
const SECRET_SUFFIX: &str = "/CERTIFICATE";

/// Certificate chain with its key.
#[derive(Clone, Debug)]
pub(crate) struct ServerCertificate {
    /// Names of the first certificate, in lower case; a name may begin with `*.`.
    pub(crate) hosts: BTreeSet<String>,
    pub(crate) expires: Wall,
    pub(super) key: Arc<CertifiedKey>,
}

/// Reason why a text is no usable certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CertificateError {
    /// The text has no certificate, or a malformed one.
    #[error("the text contains no readable certificate in the PEM format")]
    NoCertificate,
    /// The text has no key, or an encrypted one.
    #[error("the text contains no private key in the PEM format, or one with a passphrase")]
    NoKey,
    /// The key is of a different certificate, or of an unsupported kind.
    #[error("the key does not belong to the first certificate, or is not RSA, ECDSA or Ed25519")]
    WrongKey,
    /// The certificate has no subject alternative name, without which browsers refuse it.
    #[error("the first certificate has no host name")]
    NoHost,
}

/// State of HTTPS on this node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Certificates {
    pub(crate) authority: Option<Arc<TlsAuthority>>,
    /// Certificate that an admin has issued to this node under the current authority.
    pub(crate) issued: Option<ServerCertificate>,
    /// The user's own certificates that this node can read, by the names of their secrets.
    pub(crate) own: BTreeMap<SecretName, ServerCertificate>,
    /// Certificate for `*.DOMAIN`, which only admins have.
    pub(super) domain: Option<ServerCertificate>,
    /// Names of the agents that are open to the local network.
    pub(crate) agent_hosts: BTreeSet<String>,
    /// Problems that the user has to fix, as sentences.
    pub(super) faults: Vec<String>,
}

impl ServerCertificate {
    /// Parses a text with a chain and its key, in either order.
    pub(crate) fn from_pem(text: &str) -> Result<Self, CertificateError> {
        let chain = CertificateDer::pem_slice_iter(text.as_bytes())
            .collect::<Result<Vec<_>, _>>()
            .map_err(|_| CertificateError::NoCertificate)?;
        if chain.is_empty() {
            return Err(CertificateError::NoCertificate);
        }

        let key =
            PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| CertificateError::NoKey)?;
        Self::new(chain, key)
    }

    pub(super) fn from_issued(issued: &IssuedCertificate) -> Result<Self, CertificateError> {
        let key = PrivatePkcs8KeyDer::from(issued.key.clone());
        Self::new(vec![issued.certificate.clone().into()], key.into())
    }

    fn new(
        chain: Vec<CertificateDer<'static>>,
        key: PrivateKeyDer<'static>,
    ) -> Result<Self, CertificateError> {
        let (hosts, expires) =
            chain.first().and_then(read).ok_or(CertificateError::NoCertificate)?;
        if hosts.is_empty() {
            return Err(CertificateError::NoHost);
        }

        let certified_key = CertifiedKey::from_der(chain, key, &super::crypto_provider())
            .map_err(|_| CertificateError::WrongKey)?;
        Ok(Self { hosts, expires, key: Arc::new(certified_key) })
    }

    /// Returns `true` if the certificate names `host`, which is in lower case.
    fn covers(&self, host: &str) -> bool {
        if self.hosts.contains(host) {
            return true;
        }

        // A wildcard stands for exactly one label (RFC 9525, section 6.3).
        let Some((_label, parent)) = host.split_once('.') else {
            return false;
        };
        self.hosts.contains(&format!("*.{parent}"))
    }
}

impl Certificates {
    /// Returns the domain for whose names this node has a certificate.
    pub(crate) fn domain_name(&self) -> Option<&str> {
        self.domain
            .as_ref()?
            .hosts
            .iter()
            .find_map(|host| host.strip_prefix("*."))
    }

    /// Returns `true` if the cluster uses HTTPS.
    pub(super) fn is_set_up(&self) -> bool {
        self.authority.is_some() || !self.own.is_empty()
    }

    /// Returns the certificate for `host`. An own certificate is preferred to the issued
    /// certificate, unless it has expired.
    pub(crate) fn for_host(&self, host: &str, now: Wall) -> Option<&ServerCertificate> {
        let issued = self.issued.as_ref().filter(|issued| issued.covers(host));
        // A panel's host name never gets an own certificate. Any admin can read that
        // certificate's key, and could use it to impersonate the panel.
        if is_reserved(host) {
            return issued;
        }

        let longest_lasting = self
            .own
            .values()
            .filter(|own| own.covers(host))
            .max_by_key(|own| own.expires);
        match longest_lasting {
            Some(own) if own.expires > now => Some(own),
            expired => issued.or(expired),
        }
    }
}

/// Returns the name of the secret for an own certificate, or `None` if it would be too long.
///
/// The name is derived from the first host, so a renewed certificate overwrites the old one.
pub(crate) fn own_secret(certificate: &ServerCertificate) -> Option<SecretName> {
    let host = certificate.hosts.first()?.replace('*', "wildcard");
    SecretName::new(&format!("{SECRET_PREFIX}{host}{SECRET_SUFFIX}")).ok()
}

/// Returns `true` if the secret holds an own certificate.
pub(super) fn is_own_secret(name: &SecretName) -> bool {
    name.as_str().starts_with(SECRET_PREFIX) && name.as_str().ends_with(SECRET_SUFFIX)
}

/// Returns the host names and the end of the validity of a certificate.
fn read(certificate: &CertificateDer<'_>) -> Option<(BTreeSet<String>, Wall)> {
    let certificate = EndEntityCert::try_from(certificate).ok()?;
    let hosts = certificate.valid_dns_names().map(str::to_ascii_lowercase).collect();

    // webpki reveals the end of the validity only in the error for an expired certificate, so the
    // certificate is verified at a time when it must have expired. That check comes first, so the
    // other arguments (algorithms, trust anchors, intermediates, revocation) can stay empty.
    let end_of_time = UnixTime::since_unix_epoch(Duration::MAX);
    let usage = KeyUsage::server_auth();
    let error = certificate
        .verify_for_usage(&[], &[], &[], end_of_time, usage, None, None)
        .err()?;
    let webpki::Error::CertExpired { not_after, .. } = error else {
        return None;
    };

    Some((hosts, Wall(not_after.as_secs().saturating_mul(1_000))))
}

#[cfg(test)]
mod tests {
    use super::{
        super::authority::{DAY, create, issue, to_pem},
        *,
    };

    const NOW: Wall = Wall(1_800_000_000_000);

    #[test]
    fn chain_and_key_are_read_in_any_order_and_must_match() {
        let [chain, key] = pem_for("*.example.org", NOW);
        let [_, foreign_key] = pem_for("*.example.org", NOW);
        let parse = |parts: &[&str]| ServerCertificate::from_pem(&parts.concat());

        let certificate = parse(&[&key, &chain]).unwrap();

        assert_eq!(certificate.expires, NOW + DAY * 60);
        let secret = own_secret(&certificate).unwrap();
        assert_eq!(secret.as_str(), "https/wildcard.example.org/CERTIFICATE");
        assert!(is_own_secret(&secret));
        assert_eq!(parse(&[&chain, &foreign_key]).unwrap_err(), CertificateError::WrongKey);
        assert_eq!(parse(&[&chain]).unwrap_err(), CertificateError::NoKey);
        assert_eq!(parse(&[&key]).unwrap_err(), CertificateError::NoCertificate);
    }

    #[test]
    fn own_certificate_wins_until_it_expires_and_never_for_a_panel() {
        let parse = |host, at| ServerCertificate::from_pem(&pem_for(host, at).concat()).unwrap();
        let own = parse("*.home.arpa", NOW);
        let issued = parse("cal.home.arpa", NOW + DAY * 30);
        let [own_end, issued_end] = [own.expires, issued.expires];
        let certificates = Certificates {
            own: [(own_secret(&own).unwrap(), own)].into(),
            issued: Some(issued),
            ..Certificates::default()
        };
        let choice = |host, at| certificates.for_host(host, at).map(|chosen| chosen.expires);

        assert_eq!(choice("cal.home.arpa", NOW), Some(own_end));
        assert_eq!(choice("cal.home.arpa", own_end + DAY), Some(issued_end));
        assert_eq!(choice("a.b.home.arpa", NOW), None);
        assert_eq!(choice("covey-0101010101010101.home.arpa", NOW), None);
    }

    /// Returns a certificate and its key.
    fn pem_for(host: &str, now: Wall) -> [String; 2] {
        let (authority, key) = create(7, &[], now).unwrap();
        let issued = issue(&authority, &key, [host.to_owned()].into(), now).unwrap();
        [to_pem(&issued.certificate), to_pem(&issued.key).replace("CERTIFICATE", "PRIVATE KEY")]
    }
}
