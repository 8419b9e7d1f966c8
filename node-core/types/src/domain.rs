//! The user's domain, under which services have their names and a wildcard certificate.

use std::{collections::BTreeMap, fmt, net::Ipv4Addr, str::FromStr, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, de::Error as _};
use ts_rs::TS;

use crate::{NodeId, Wall, ids::checked_text, secret::SecretValue};

/// Domain name in lower case, without a dot at the end (RFC 1123, section 2.1).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(transparent)]
pub struct DomainName(Arc<str>);

/// Text that cannot be the user's domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected a domain that you own, such as home.example.org, without https:// (write an \
     international name in its xn-- form)"
)]
pub struct DomainNameError;

impl DomainName {
    const MAX_LABEL_LEN: usize = 63;
    /// Maximum length in bytes, which leaves room for one more label in a host name.
    const MAX_LEN: usize = 253 - 1 - Self::MAX_LABEL_LEN;

    /// Parses the canonical form.
    ///
    /// # Errors
    ///
    /// Fails unless `text` is a host name in lower case.
    pub fn new(text: &str) -> Result<Self, DomainNameError> {
        let is_label = |label: &str| {
            (1..=Self::MAX_LABEL_LEN).contains(&label.len())
                && label.trim_matches('-') == label
                && label.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-'))
        };
        if text.len() > Self::MAX_LEN || !text.split('.').all(is_label) {
            return Err(DomainNameError);
        }

        Ok(Self(text.into()))
    }

    /// Parses a person's input, which may have capitals, a leading `*.` and a final dot.
    ///
    /// # Errors
    ///
    /// Also fails for a single label, an IP address, and a name that is not resolved by DNS.
    pub fn from_input(text: &str) -> Result<Self, DomainNameError> {
        let text = text.trim().to_ascii_lowercase();
        let text = text.trim_start_matches("*.").trim_end_matches('.');

        let (_, top_level) = text.rsplit_once('.').ok_or(DomainNameError)?;
        if matches!(top_level, "local" | "localhost") || top_level.parse::<u8>().is_ok() {
            return Err(DomainNameError);
        }
        Self::new(text)
    }
}

checked_text!(DomainName, DomainNameError);

/// Choices of the user about the domain. Every member may read them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainSettings {
    pub name: DomainName,
    /// Id of the DNS provider.
    pub provider: String,
    /// Values of the provider's fields that are not secret.
    pub options: BTreeMap<String, String>,
    /// Directory of the certificate authority (RFC 8555, section 7.1.1).
    pub acme_url: String,
    /// Root certificates for `acme_url` in PEM; `None` for those of the system.
    pub acme_root: Option<String>,
}

/// Credentials with which a certificate is obtained. Only admins have them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainAccess {
    /// Values of the provider's secret fields.
    pub secrets: BTreeMap<String, SecretValue>,
    /// Key of the ACME account: PKCS #8 in Base64.
    pub account_key: SecretValue,
}

/// Certificate for `*.DOMAIN` with its private key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WildcardCertificate {
    /// Chain, followed by the key.
    pub pem: SecretValue,
    pub issued: Wall,
    pub expires: Wall,
}

/// Result of one computer's lookup of the record `*.DOMAIN`, which should point to `ip`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordFinding {
    pub domain: DomainName,
    pub ip: Ipv4Addr,
    /// Fault and remedy, as sentences; `None` if the record is correct.
    pub fault: Option<String>,
}

/// Settings of the domain and state of its certificate, without secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DomainView {
    pub name: DomainName,
    /// Id of the DNS provider.
    pub provider: String,
    pub options: BTreeMap<String, String>,
    pub acme_url: String,
    pub state: DomainState,
    /// Certificate in use, which may still be that of the previous domain.
    pub certificate: Option<DomainCertificateView>,
    /// Cause of the latest failure, until an attempt succeeds.
    pub error: Option<String>,
    /// Time at which a failed attempt is repeated.
    pub next_attempt: Option<Wall>,
    /// Admins that are online and can renew the certificate.
    pub issuers: Vec<NodeId>,
}

/// State of the latest request for a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum DomainState {
    /// A certificate is due, or is being obtained.
    Requesting,
    /// The current settings have a certificate that needs no renewal yet.
    Ready,
    /// The latest attempt failed. An earlier certificate stays in use.
    Failed,
}

/// Validity of the wildcard certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DomainCertificateView {
    pub domain: DomainName,
    pub issued: Wall,
    pub expires: Wall,
    /// Time of the regular renewal.
    pub renews: Wall,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_is_brought_into_the_canonical_form() {
        let name = DomainName::from_input(" *.Home.Example.org. ").unwrap();

        assert_eq!(name.as_str(), "home.example.org");
    }

    #[test]
    fn names_that_get_no_certificate_are_refused() {
        for text in ["", "org", "https://a.org", "a..org", "-a.org", "ü.de", "a.local", "10.0.0.1"]
        {
            assert_eq!(DomainName::from_input(text), Err(DomainNameError), "{text}");
        }
    }
}
