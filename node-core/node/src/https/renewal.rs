//! Keeps the certificates of this node in step with the cluster.
//!
//! Every few seconds the node compares what it has with its `DesiredState`. It asks the admins for
//! a new *issued* certificate if the current one is a day old or has the wrong names. An admin also
//! fetches the key of the cluster's certificate authority. The user's *own* certificates are only
//! read from their secrets, never renewed. The result is published as `Certificates`.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_node_logic::{
    Command, Node,
    records::{SharedKey, SharedValue, TlsAuthority},
};
use covey_os::{clock, entropy, timer};
use covey_types::{
    NodeId, Wall,
    certificate::Role,
    ids::ClusterId,
    secret::{SecretName, SecretValue},
};
use tokio::time::Instant;

use super::{
    Https,
    authority::{self, AuthorityError, DAY, IssuedCertificate},
    certificate::{Certificates, ServerCertificate, is_own_secret},
    files::KeyName,
    hosts::{agent_hosts, hosts_of},
    issuance::{AuthorityKeyQuery, CertificateQuery},
};

/// Interval of the checks, and so the longest delay until a new agent has a certificate. A check
/// scans the gossiped state once or twice.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Age at which a certificate is renewed, so that nearly its whole lifetime is always left.
const RENEWAL_AGE: Duration = DAY;
/// Time before a certificate expires at which the user is warned. Certificates from public
/// authorities are normally renewed earlier, when a third of their lifetime is left.
const WARNING_TIME: Duration = DAY.saturating_mul(14);
/// Delay before a missing or inadequate certificate is reported, since an admin may be restarting.
const GRACE_PERIOD: Duration = Duration::from_mins(2);

/// State between two checks.
#[derive(Debug, Default)]
pub(super) struct RenewalState {
    /// Certificate from an admin, as it is stored and in parsed form.
    issued: Option<(IssuedCertificate, ServerCertificate)>,
    /// Time since which the issued certificate has been missing, short of a name, or near expiry.
    inadequate_since: Option<Instant>,
}

/// Part of the node's state that determines which keys and certificates it should have.
struct DesiredState {
    cluster: ClusterId,
    is_admin: bool,
    authority: Option<Arc<TlsAuthority>>,
    /// Prefix of the names of the key files that this node may keep; `None` to delete all keys.
    kept_keys: Option<String>,
    /// Reachable admins, beginning with this node if it is one.
    admins: Vec<NodeId>,
    /// Names that the issued certificate should have.
    hosts: BTreeSet<String>,
    agent_hosts: BTreeSet<String>,
    /// Secrets with the user's own certificates.
    own: Vec<(SecretName, SecretValue)>,
    has_domain: bool,
    /// Chain and key of the domain in PEM, if this node has them.
    domain_pem: Option<SecretValue>,
}

impl DesiredState {
    fn read(node: &Node) -> Self {
        let authority = node.tls_authority();
        let admins = reachable_admins(node);
        let is_admin = admins.first() == Some(&node.id());
        let kept_keys = if is_admin {
            kept_key_prefix(node, authority.as_deref())
        } else {
            None
        };

        let own = open_own_secrets(node);
        let is_set_up = authority.is_some() || !own.is_empty();
        let hosts = match &authority {
            Some(authority) => hosts_of(node, node.id(), &authority.domains),
            None => BTreeSet::new(),
        };

        Self {
            cluster: node.cluster(),
            is_admin,
            authority,
            kept_keys,
            admins,
            hosts,
            agent_hosts: if is_set_up { agent_hosts(node) } else { BTreeSet::new() },
            own,
            has_domain: node.domain().is_some(),
            domain_pem: node.domain_certificate(),
        }
    }
}

/// Returns the admins that are up, beginning with this node if it is an admin.
fn reachable_admins(node: &Node) -> Vec<NodeId> {
    let me = node.id();
    let mut admins = Vec::new();
    for (id, role, state) in node.members() {
        if role == Role::Admin && (id == me || state.is_present()) {
            admins.push(id);
        }
    }

    admins.sort_by_key(|id| *id != me);
    admins
}

/// Returns the prefix of the key files that an admin keeps, or `None` if it keeps no key.
fn kept_key_prefix(node: &Node, authority: Option<&TlsAuthority>) -> Option<String> {
    let cluster = node.cluster();
    if let Some(authority) = authority {
        return Some(KeyName { cluster, authority: authority.id }.file_name());
    }

    // No authority is known. This node may just have lost its database, and will then learn the
    // authority again by gossip. So keep all of this cluster's keys, unless the authority was
    // really removed. A removed gossip entry still has a version stamp; one never heard of has
    // none.
    let was_removed = node.shared().stamp(&SharedKey::TlsAuthority).is_some();
    if was_removed { None } else { Some(cluster.to_string()) }
}

/// Decrypts the secrets with own certificates, and skips those that this node cannot read.
fn open_own_secrets(node: &Node) -> Vec<(SecretName, SecretValue)> {
    let mut secrets = Vec::new();
    for entry in node.shared().without_crdts() {
        if let (SharedKey::Secret(name), SharedValue::Secret(_)) = entry
            && is_own_secret(name)
            && let Ok(opened) = node.open_secrets(std::slice::from_ref(name))
        {
            secrets.extend(opened);
        }
    }

    secrets
}

impl Https {
    /// Creates the authority of the cluster, for the private domains and `further_domains`.
    pub(crate) async fn create_authority(
        &self,
        further_domains: &[String],
        may_replace: bool,
    ) -> Result<(), AuthorityError> {
        // Without the lock, a renewal could delete the new key before the node knows its authority.
        let lock = self.renewal.lock().await;
        let (cluster, exists) = self
            .requests
            .read(|node| (node.cluster(), node.tls_authority().is_some()))
            .await?;
        if exists && !may_replace {
            return Err(AuthorityError::Exists);
        }

        let id = u64::from_be_bytes(entropy::bytes()?);
        let (authority, key) = authority::create(id, further_domains, clock::wall())?;

        // Store the key first, so that no device can install an authority whose key is then lost.
        self.files.write_key(KeyName { cluster, authority: id }, key).await?;
        let command = Command::SetTlsAuthority { authority: Some(Box::new(authority)) };
        self.requests.command(self.id, command).await?;
        drop(lock);
        tracing::info!(replaced = exists, "certificate authority created");

        self.renew().await;
        Ok(())
    }

    pub(super) async fn keep_renewing(self) {
        loop {
            self.renew().await;
            timer::pause(CHECK_INTERVAL).await;
        }
    }

    /// Obtains the keys and certificates that this node lacks, and publishes the result.
    pub(crate) async fn renew(&self) {
        let mut state = self.renewal.lock().await;
        let Ok(desired) = self.requests.read(DesiredState::read).await else {
            return;
        };

        // Port 443 must not wait for the admins that are asked below.
        let domain = self.domain_certificate(&desired);
        if domain.is_some() {
            self.certificates
                .send_modify(|certificates| certificates.domain.clone_from(&domain));
        }

        if let Err(error) = self.files.delete_keys(desired.kept_keys.clone()).await {
            tracing::warn!(%error, "cannot delete the key of a former certificate authority");
        }

        let now = clock::wall();
        let (own, mut faults) = read_own(&desired.own, now);
        if let Some(authority) = &desired.authority {
            self.fetch_key(&desired, authority.id).await;
            self.renew_issued(&mut state, &desired, authority.id).await;
            faults.extend(state.fault(&desired.hosts, now));
        } else {
            // Without an authority, forget the certificate that it had issued.
            *state = RenewalState::default();
        }

        let issued = state.issued.as_ref().map(|(_, certificate)| certificate.clone());
        let DesiredState { authority, agent_hosts, .. } = desired;
        self.certificates.send_replace(Certificates {
            authority,
            issued,
            own,
            domain,
            agent_hosts,
            faults,
        });
    }

    /// Returns the certificate to present under the domain. The news of a renewal may arrive before
    /// its key, so the previous certificate stays in use until then.
    fn domain_certificate(&self, desired: &DesiredState) -> Option<ServerCertificate> {
        if !desired.has_domain || !desired.is_admin {
            return None;
        }

        let pem = desired.domain_pem.as_ref();
        pem.and_then(|pem| ServerCertificate::from_pem(pem.reveal()).ok())
            .or_else(|| self.certificates.borrow().domain.clone())
    }

    /// Obtains the key of the authority if this node is an admin without it.
    async fn fetch_key(&self, desired: &DesiredState, authority: u64) {
        let name = KeyName { cluster: desired.cluster, authority };
        if !desired.is_admin || self.files.read_key(name).await.is_some() {
            return;
        }

        for admin in &desired.admins {
            let query = AuthorityKeyQuery { authority };
            let Some(key) = self.rpc.query(*admin, &query).await else {
                continue;
            };

            if let Err(error) = self.files.write_key(name, key).await {
                tracing::warn!(%error, "cannot store the key of the certificate authority");
            }
            return;
        }
    }

    /// Asks the admins in turn, until this node has a fresh certificate with the desired names.
    async fn renew_issued(&self, state: &mut RenewalState, desired: &DesiredState, authority: u64) {
        // Forget a certificate of a former authority. After a restart, begin with the stored file.
        state.issued.take_if(|(issued, _)| issued.authority != authority);
        if state.issued.is_none()
            && let Some(stored) = self.files.read_issued().await
            && let Some(certificate) = parse_issued(&stored, authority)
        {
            state.issued = Some((stored, certificate));
        }

        for admin in &desired.admins {
            let now = clock::wall();
            if state.has_fresh_certificate(&desired.hosts, now) {
                return;
            }

            let Some(issued) = self.rpc.query(*admin, &CertificateQuery).await else {
                continue;
            };
            let Some(certificate) = parse_issued(&issued, authority) else {
                continue;
            };
            // Skip a certificate that is no improvement: it is not fresh because the admin's clock
            // is wrong, or it has the same names because the admin does not know a new agent yet.
            if !is_fresh(&issued, now) || state.has_fresh_certificate(&certificate.hosts, now) {
                continue;
            }

            if let Err(error) = self.files.write_issued(&issued).await {
                tracing::warn!(%error, "cannot store the certificate for HTTPS");
            }
            tracing::debug!(?admin, "certificate for HTTPS renewed");
            state.issued = Some((issued, certificate));
        }
    }
}

impl RenewalState {
    /// Whether the issued certificate is fresh, and names exactly `hosts`.
    fn has_fresh_certificate(&self, hosts: &BTreeSet<String>, now: Wall) -> bool {
        let Some((issued, certificate)) = &self.issued else {
            return false;
        };
        is_fresh(issued, now) && certificate.hosts == *hosts
    }

    /// Returns a message for the user if the issued certificate has lacked one of `hosts`, or been
    /// near expiry, for longer than the grace period.
    fn fault(&mut self, hosts: &BTreeSet<String>, now: Wall) -> Option<String> {
        let suffices = self.issued.as_ref().is_some_and(|(_, certificate)| {
            certificate.hosts.is_superset(hosts) && certificate.expires > now + WARNING_TIME
        });
        if suffices {
            self.inadequate_since = None;
            return None;
        }

        let since = self.inadequate_since.get_or_insert_with(Instant::now);
        if since.elapsed() < GRACE_PERIOD {
            return None;
        }

        let text = "No admin has renewed this computer's certificate. Turn on an admin and check \
                    its clock; if all former admins are lost, replace the certificate of the \
                    cluster.";
        Some(text.to_owned())
    }
}

/// Parses an issued certificate; `None` if it is malformed, or comes from another authority.
fn parse_issued(issued: &IssuedCertificate, authority: u64) -> Option<ServerCertificate> {
    if issued.authority != authority {
        return None;
    }
    ServerCertificate::from_issued(issued).ok()
}

/// Whether a certificate was issued within `RENEWAL_AGE` of now. The limit applies in both
/// directions, because a certificate from further in the future is not valid yet.
fn is_fresh(issued: &IssuedCertificate, now: Wall) -> bool {
    now.since(issued.issued) < RENEWAL_AGE && issued.issued.since(now) < RENEWAL_AGE
}

/// Parses the own certificates. Also returns a message for each that is unusable or near expiry.
fn read_own(
    secrets: &[(SecretName, SecretValue)],
    now: Wall,
) -> (BTreeMap<SecretName, ServerCertificate>, Vec<String>) {
    let mut certificates = BTreeMap::new();
    let mut faults = Vec::new();

    for (name, value) in secrets {
        let certificate = match ServerCertificate::from_pem(value.reveal()) {
            Ok(certificate) => certificate,
            Err(error) => {
                faults.push(format!("The secret {name} is unusable: {error}."));
                continue;
            }
        };

        if certificate.expires <= now + WARNING_TIME {
            let host = certificate.hosts.first().map_or("", String::as_str);
            let state = if certificate.expires <= now {
                "has expired"
            } else {
                "expires soon"
            };
            faults.push(format!("Your certificate for {host} {state}: add a new one."));
        }
        certificates.insert(name.clone(), certificate);
    }

    (certificates, faults)
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const NOW: Wall = Wall(1_800_000_000_000);

    #[tokio::test(start_paused = true)]
    async fn missing_name_and_near_end_are_faults_after_the_grace_period() {
        let hosts = BTreeSet::from(["photos.local".to_owned()]);
        let more_hosts = BTreeSet::from(["films.local".to_owned(), "photos.local".to_owned()]);
        let (authority, key) = authority::create(7, &[], NOW).unwrap();
        let issued = authority::issue(&authority, &key, hosts.clone(), NOW).unwrap();
        let certificate = ServerCertificate::from_issued(&issued).unwrap();
        assert!(is_fresh(&issued, NOW) && !is_fresh(&issued, NOW + DAY));
        assert!(!is_fresh(&issued, Wall(NOW.0 / 2)));
        let mut state =
            RenewalState { issued: Some((issued, certificate)), inadequate_since: None };

        for (wanted, now) in [(&more_hosts, NOW), (&hosts, NOW + DAY * 50)] {
            assert_eq!(state.fault(wanted, now), None);
            advance(GRACE_PERIOD).await;
            assert!(state.fault(wanted, now).is_some());
            assert_eq!(state.fault(&hosts, NOW + DAY * 40), None);
        }
    }
}
