//! Commands about the certificates for HTTPS.
//!
//! A certificate is either issued by the cluster's certificate authority, which devices install
//! once, or is an *own* certificate: one that the user obtained elsewhere, stored as a secret. No
//! command returns a private key.

use covey_node_logic::{Command, records::TlsAuthority};
use covey_os::clock;
use covey_types::{
    NodeId, Wall,
    agent::Port,
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, GetHttps, RemoveAuthority};
use crate::https::{
    AuthorityError, ServerCertificate, fingerprint, own_secret, panel_host, to_pem,
};

/// Creates the certificate authority of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CreateAuthority {
    /// Domains that the authority covers besides `local`, `home.arpa` and `internal`; at most 16.
    pub domains: Vec<String>,
    /// `true` to replace the existing authority; all devices then have to install the new one.
    pub replace: bool,
}

/// Stores a certificate that the user supplies, as a secret. If a stored certificate has the same
/// first host name, it is replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AddCertificate {
    /// Certificate, intermediate certificates and unencrypted private key, in PEM; at most 32 KiB.
    pub pem: SecretValue,
}

/// State of HTTPS on this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct HttpsView {
    pub authority: Option<AuthorityView>,
    /// User-supplied certificates that this node can read.
    pub certificates: Vec<OwnCertificateView>,
    /// Addresses of the agents for which this node has a certificate; a host may begin with `*.`.
    pub addresses: Vec<String>,
    /// Host names of agents that are open to the local network, and have no certificate here.
    pub uncovered: Vec<String>,
}

/// Certificate authority of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AuthorityView {
    /// Name that devices show.
    pub name: String,
    /// Domains for which the authority may issue certificates.
    pub domains: Vec<String>,
    /// Time of the creation, in milliseconds since the Unix epoch.
    pub created: Wall,
    /// SHA-256 hash of the certificate: 32 pairs of hexadecimal digits, separated by spaces.
    pub fingerprint: String,
    /// Certificate in PEM.
    pub pem: String,
    /// Page of this node from which a device installs the certificate.
    pub link: String,
}

/// Certificate that the user obtained elsewhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct OwnCertificateView {
    /// Secret that holds the certificate and its key; removing it removes the certificate.
    pub secret: SecretName,
    pub hosts: Vec<String>,
    /// End of the validity, in milliseconds since the Unix epoch.
    pub expires: Wall,
}

impl AuthorityView {
    /// Describes `authority`, with a link to the installation page that `node` serves.
    fn new(authority: &TlsAuthority, node: NodeId) -> Self {
        Self {
            name: authority.name.clone(),
            domains: authority.domains.clone(),
            created: authority.created,
            fingerprint: fingerprint(&authority.certificate),
            pem: to_pem(&authority.certificate),
            link: format!("http://{}:{}/", panel_host(node), Port::HTTPS),
        }
    }
}

impl OwnCertificateView {
    fn new(secret: SecretName, certificate: &ServerCertificate) -> Self {
        let hosts = certificate.hosts.iter().cloned().collect();
        Self { secret, hosts, expires: certificate.expires }
    }
}

pub(super) async fn get(control: &Control, _: GetHttps) -> ApiResult<HttpsView> {
    // Bring this node's certificates up to date first, so that the reply reflects recent changes.
    let https = &control.node.parts.https;
    https.renew().await;
    let state = https.certificates();

    let now = clock::wall();
    let mut addresses = Vec::new();
    let mut uncovered = Vec::new();
    for host in &state.agent_hosts {
        if state.for_host(host, now).is_some() {
            addresses.push(format!("https://{host}:{}", Port::HTTPS));
        } else {
            uncovered.push(host.clone());
        }
    }

    let node = control.node.id();
    let authority = state
        .authority
        .as_deref()
        .map(|authority| AuthorityView::new(authority, node));
    let certificates = state
        .own
        .iter()
        .map(|(secret, certificate)| OwnCertificateView::new(secret.clone(), certificate))
        .collect();

    Ok(HttpsView { authority, certificates, addresses, uncovered })
}

pub(super) async fn create(control: &Control, request: CreateAuthority) -> ApiResult<HttpsView> {
    control
        .node
        .parts
        .https
        .create_authority(&request.domains, request.replace)
        .await?;
    get(control, GetHttps {}).await
}

pub(super) async fn remove(control: &Control, _: RemoveAuthority) -> ApiResult<()> {
    control.execute(Command::SetTlsAuthority { authority: None }).await?;
    control.node.parts.https.renew().await;
    Ok(())
}

pub(super) async fn add(
    control: &Control,
    request: AddCertificate,
) -> ApiResult<OwnCertificateView> {
    let certificate = ServerCertificate::from_pem(request.pem.reveal())
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    // Reject an expired certificate, because storing it could overwrite a valid one for the same
    // host.
    if certificate.expires <= clock::wall() {
        let reason = "the certificate has expired".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    }

    // The secret is named after the first host name.
    let Some(name) = own_secret(&certificate) else {
        let reason = "the first host name of the certificate is too long".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    };

    let view = OwnCertificateView::new(name.clone(), &certificate);
    control
        .execute(Command::SetSecret { name, value: request.pem, audience: None })
        .await?;
    control.node.parts.https.renew().await;
    Ok(view)
}

impl From<AuthorityError> for ApiError {
    fn from(error: AuthorityError) -> Self {
        let reason = error.to_string();
        match error {
            AuthorityError::Node(error) => error.into(),
            AuthorityError::Domain(_) | AuthorityError::TooManyDomains | AuthorityError::Exists => {
                ErrorCode::BadArguments { reason }.into()
            }
            AuthorityError::Clock
            | AuthorityError::Write(_)
            | AuthorityError::Signing(_)
            | AuthorityError::Entropy(_) => ErrorCode::Unavailable { reason }.into(),
        }
    }
}
