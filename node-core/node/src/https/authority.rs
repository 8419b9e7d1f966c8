//! Creates the certificate authority of a cluster, and signs X.509 certificates (RFC 5280) with it.
//!
//! A person installs the authority's certificate once on each device, which then trusts the
//! certificates of all members. Keys are ECDSA on P-256, since browsers accept no certificates with
//! Ed25519.

use std::{collections::BTreeSet, io, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_node_logic::records::TlsAuthority;
use covey_os::entropy::EntropyError;
use covey_types::Wall;
use rcgen::{
    BasicConstraints, CertificateParams, CidrSubnet, DnType, ExtendedKeyUsagePurpose,
    GeneralSubtree, IsCa, Issuer, KeyPair, KeyUsagePurpose, NameConstraints,
    PKCS_ECDSA_P256_SHA256, date_time_ymd,
};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::hosts::{PRIVATE_DOMAINS, is_dns_name};
use crate::base::requests::AskError;

/// Length of a day.
pub(super) const DAY: Duration = Duration::from_hours(24);
/// Lifetime of an authority. It is longer than any phone lasts, because a new authority has to be
/// installed by hand.
const AUTHORITY_LIFETIME: Duration = DAY.saturating_mul(20 * 365);
/// Lifetime of a member's certificate. This is a trade-off: HTTPS keeps working for this long while
/// all admins are offline, but a removed member can also pose as an agent for this long.
const LIFETIME: Duration = DAY.saturating_mul(60);
/// Maximum number of domains that a person adds; a home has one or two.
const MAX_DOMAINS: usize = 16;

/// Certificate of a member, with its private key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct IssuedCertificate {
    /// [`TlsAuthority::id`] of the issuer.
    pub(super) authority: u64,
    /// Time on the clock of the issuer.
    pub(super) issued: Wall,
    /// Certificate in DER.
    pub(super) certificate: Vec<u8>,
    /// Key in PKCS #8.
    pub(super) key: Vec<u8>,
}

/// Reason why no authority was created. The current authority stays in effect, except after a
/// timeout, when the change may still go through.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AuthorityError {
    /// A domain is malformed: correct it.
    #[error("{0:?} is not a domain like example.org, in lower case")]
    Domain(String),
    /// There are too many domains: name a common parent.
    #[error("a certificate covers at most {} further domains", MAX_DOMAINS)]
    TooManyDomains,
    /// The cluster has an authority, and its replacement was not requested.
    #[error(
        "the cluster has a certificate already; `covey https on --replace` makes a new one, which \
         all devices then have to install"
    )]
    Exists,
    /// The clock of this computer is not set: set it.
    #[error("the clock of this computer is not set")]
    Clock,
    /// The key cannot be written: free some space.
    #[error("the key cannot be written: {0}")]
    Write(#[from] io::Error),
    /// The library has refused the parameters, or lacks randomness.
    #[error("the certificate cannot be made: {0}")]
    Signing(#[from] rcgen::Error),
    /// The operating system provides no random numbers: restart the computer.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
    /// The node has refused the change, or stopped.
    #[error(transparent)]
    Node(#[from] AskError),
}

/// Creates an authority for the private domains and `further_domains`. Returns it together with its
/// private key in PKCS #8.
pub(super) fn create(
    id: u64,
    further_domains: &[String],
    now: Wall,
) -> Result<(TlsAuthority, Vec<u8>), AuthorityError> {
    if let Some(domain) = further_domains.iter().find(|domain| !is_dns_name(domain)) {
        return Err(AuthorityError::Domain(domain.clone()));
    }
    if further_domains.len() > MAX_DOMAINS {
        return Err(AuthorityError::TooManyDomains);
    }
    if !now.is_set() {
        return Err(AuthorityError::Clock);
    }

    let mut domains = PRIVATE_DOMAINS.map(str::to_owned).to_vec();
    for domain in further_domains {
        if !domains.contains(domain) {
            domains.push(domain.clone());
        }
    }

    // Devices find an issuer by its name, so two authorities must not share one.
    let name = format!("Covey {:08x}", id >> 32);
    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
    let certificate = authority_params(&name, &domains, now)
        .self_signed(&key)?
        .der()
        .to_vec();

    Ok((TlsAuthority { id, name, domains, created: now, certificate }, key.serialize_der()))
}

/// Issues a certificate for `hosts`, with a new key.
pub(super) fn issue(
    authority: &TlsAuthority,
    authority_key: &[u8],
    hosts: BTreeSet<String>,
    now: Wall,
) -> Result<IssuedCertificate, rcgen::Error> {
    let issuer_params = authority_params(&authority.name, &authority.domains, authority.created);
    let issuer = Issuer::new(issuer_params, KeyPair::try_from(authority_key)?);

    let mut params = CertificateParams::new(Vec::from_iter(hosts))?;
    set_subject_and_validity(&mut params, "Covey computer", now, LIFETIME);
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.use_authority_key_identifier_extension = true;

    let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
    let certificate = params.signed_by(&key, &issuer)?.der().to_vec();
    Ok(IssuedCertificate {
        authority: authority.id,
        issued: now,
        certificate,
        key: key.serialize_der(),
    })
}

/// Returns the SHA-256 hash of a certificate as devices show it: `3A 0F …`.
pub(crate) fn fingerprint(certificate: &[u8]) -> String {
    let bytes: Vec<String> = Sha256::digest(certificate)
        .iter()
        .map(|byte| format!("{byte:02X}"))
        .collect();
    bytes.join(" ")
}

/// Encodes a certificate as text (RFC 7468, section 5).
pub(crate) fn to_pem(certificate: &[u8]) -> String {
    // 48 bytes make a line of 64 characters.
    let lines: Vec<String> = certificate.chunks(48).map(|bytes| STANDARD.encode(bytes)).collect();
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", lines.join("\n"))
}

/// Returns the parameters of an authority that can sign only for `domains`. Even with its key,
/// nobody can then impersonate other websites to the devices that trust it.
fn authority_params(name: &str, domains: &[String], created: Wall) -> CertificateParams {
    let mut params = CertificateParams::default();
    set_subject_and_validity(&mut params, name, created, AUTHORITY_LIFETIME);
    let max_intermediate_authorities = 0;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(max_intermediate_authorities));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];

    // A kind of name that no constraint mentions is unrestricted (RFC 5280, section 4.2.1.10), so
    // all IP addresses (`0.0.0.0/0` and `::/0`) have to be excluded explicitly.
    let all_addresses = [CidrSubnet::V4([0; 4], [0; 4]), CidrSubnet::V6([0; 16], [0; 16])];
    params.name_constraints = Some(NameConstraints {
        permitted_subtrees: domains.iter().cloned().map(GeneralSubtree::DnsName).collect(),
        excluded_subtrees: all_addresses.map(GeneralSubtree::IpAddress).to_vec(),
    });

    params
}

/// Sets the subject, the purpose and the validity, which begins a day early for slow clocks.
fn set_subject_and_validity(
    params: &mut CertificateParams,
    name: &str,
    now: Wall,
    lifetime: Duration,
) {
    /// Start of the year 9000, in seconds. The dates of the library end with the year 9999.
    const LATEST_START: u64 = 221_845_392_000;

    let unix_seconds = (now.0 / 1_000).min(LATEST_START);
    let start = date_time_ymd(1970, 1, 1) + Duration::from_secs(unix_seconds);
    params.not_before = start - DAY;
    params.not_after = start + lifetime;

    params.distinguished_name.push(DnType::CommonName, name);
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::{CertificateDer, UnixTime};
    use webpki::{EndEntityCert, KeyUsage};

    use super::*;

    const NOW: Wall = Wall(1_800_000_000_000);

    #[test]
    fn stolen_key_signs_nothing_valid_beyond_the_domains() {
        for host in ["photos.local", "cal.home.arpa", "a.example.org", "*.example.org"] {
            assert_eq!(verify(host, NOW), Ok(()), "{host}");
        }
        for host in ["bank.com", "myexample.org", "192.168.1.1", "fd00::1"] {
            assert_eq!(verify(host, NOW), Err(webpki::Error::NameConstraintViolation), "{host}");
        }
    }

    #[test]
    fn certificate_suits_a_slow_clock_and_ends_after_its_lifetime() {
        assert_eq!(verify("photos.local", Wall(NOW.0 - 3_600_000)), Ok(()));
        assert_eq!(verify("photos.local", NOW + LIFETIME), Ok(()));
        assert!(verify("photos.local", NOW + LIFETIME + DAY).is_err());
    }

    #[test]
    fn malformed_domain_and_unset_clock_create_no_authority() {
        for domain in ["", "*.example.org", "Example.org", ".org"] {
            let result = create(1, &[domain.to_owned()], NOW);
            assert!(matches!(result, Err(AuthorityError::Domain(_))), "{domain}");
        }
        assert!(matches!(create(1, &[], Wall(5)), Err(AuthorityError::Clock)));
    }

    /// Issues a certificate for `host`, and verifies it as a client does at the time `at`.
    fn verify(host: &str, at: Wall) -> Result<(), webpki::Error> {
        let [root, leaf] = chain_for(host);
        let anchors = [webpki::anchor_from_trusted_cert(&root)?];
        let algorithms = crate::https::crypto_provider().signature_verification_algorithms;
        let time = UnixTime::since_unix_epoch(Duration::from_millis(at.0));
        let leaf = EndEntityCert::try_from(&leaf)?;
        let usage = KeyUsage::server_auth();
        leaf.verify_for_usage(algorithms.all, &anchors, &[], time, usage, None, None)?;
        Ok(())
    }

    fn chain_for(host: &str) -> [CertificateDer<'static>; 2] {
        let (authority, key) = create(7, &["example.org".to_owned()], NOW).unwrap();
        let issued = issue(&authority, &key, [host.to_owned()].into(), NOW).unwrap();
        [authority.certificate, issued.certificate].map(CertificateDer::from)
    }
}
