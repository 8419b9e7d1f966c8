//! Keeps the certificates of this node in step with the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use covey_node_logic::{
    Command, Node,
    records::{SharedKey, SharedValue, TlsAuthority},
};
use covey_os::{clock, entropy};
use covey_types::{
    NodeId, Wall,
    certificate::Role,
    ids::ClusterId,
    secret::{SecretName, SecretValue},
};
use tokio::time::{Instant, sleep};

use super::{
    Https,
    authority::{self, AuthorityError, DAY, IssuedCertificate},
    certificate::{Certificates, ServerCertificate, is_own_secret},
    files::KeyName,
    hosts::{agent_hosts, hosts_of},
    issuance::{AuthorityKeyQuery, CertificateQuery},
};

/// Interval of the checks, and so the longest delay until a new agent has a certificate. A check
/// walks through the shared values once or twice.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Age at which a certificate is renewed, so that nearly its whole lifetime is always left.
const RENEWAL_AGE: Duration = DAY;
/// Time before the end of a certificate at which a person is warned. Public authorities are asked
/// for a renewal earlier, at a third of the lifetime.
const WARNING_TIME: Duration = DAY.saturating_mul(14);
/// Time without a sufficient certificate that is no fault yet: an admin may be restarting.
const GRACE_PERIOD: Duration = Duration::from_mins(2);

/// State between two checks.
#[derive(Debug, Default)]
pub(super) struct RenewalState {
    issued: Option<(IssuedCertificate, ServerCertificate)>,
    /// Start of the time in which the issued certificate has not sufficed.
    lacking_since: Option<Instant>,
}

/// Part of the node's state that decides about its certificates.
struct Demand {
    cluster: ClusterId,
    is_admin: bool,
    authority: Option<Arc<TlsAuthority>>,
    /// Start of the names of the key files that this node may keep.
    kept_keys: Option<String>,
    /// Reachable admins, beginning with this node if it is one.
    admins: Vec<NodeId>,
    /// Names that the issued certificate should have.
    hosts: BTreeSet<String>,
    agent_hosts: BTreeSet<String>,
    own: Vec<(SecretName, SecretValue)>,
}

impl Demand {
    fn read(node: &Node) -> Self {
        let me = node.id();
        let cluster = node.cluster();
        let authority = node.tls_authority();
        let admins = node
            .members()
            .filter(|(id, role, state)| *role == Role::Admin && (*id == me || state.is_present()));
        let mut admins: Vec<NodeId> = admins.map(|(id, ..)| id).collect();
        admins.sort_by_key(|id| *id != me);
        let is_admin = admins.first() == Some(&me);
        let was_written = node.shared().stamp(&SharedKey::TlsAuthority).is_some();
        let kept_keys = match &authority {
            Some(authority) => Some(KeyName { cluster, authority: authority.id }.file_name()),
            // A node that has lost its database learns the authority again from the members.
            None => (!was_written).then(|| cluster.to_string()),
        };
        let secrets = node.shared().iter().filter_map(|entry| match entry {
            (SharedKey::Secret(name), SharedValue::Secret(_)) if is_own_secret(name) => Some(name),
            _ => None,
        });
        let own: Vec<_> = secrets
            .flat_map(|name| node.open_secrets(std::slice::from_ref(name)).unwrap_or_default())
            .collect();
        let is_set_up = authority.is_some() || !own.is_empty();
        let hosts = authority.as_ref().map(|authority| hosts_of(node, me, &authority.domains));
        Self {
            cluster,
            is_admin,
            authority,
            kept_keys: kept_keys.filter(|_| is_admin),
            admins,
            hosts: hosts.unwrap_or_default(),
            agent_hosts: if is_set_up { agent_hosts(node) } else { BTreeSet::new() },
            own,
        }
    }
}

impl Https {
    /// Creates the authority of the cluster, for the private domains and `further_domains`.
    pub(crate) async fn create_authority(
        &self,
        further_domains: &[String],
        may_replace: bool,
    ) -> Result<(), AuthorityError> {
        let lock = self.renewal.lock().await;
        let read = |node: &Node| (node.cluster(), node.tls_authority().is_some());
        let (cluster, exists) = self.requests.read(read).await?;
        if exists && !may_replace {
            return Err(AuthorityError::Exists);
        }
        let id = u64::from_be_bytes(entropy::bytes()?);
        let (authority, key) = authority::create(id, further_domains, clock::wall())?;
        // The key is on the disk before any device can install the certificate.
        self.files.write_key(KeyName { cluster, authority: id }, key).await?;
        let command = Command::SetTlsAuthority { authority: Some(Box::new(authority)) };
        self.requests.command(self.id, command).await?;
        drop(lock);
        self.renew().await;
        Ok(())
    }

    pub(super) async fn keep_renewing(self) {
        loop {
            self.renew().await;
            sleep(CHECK_INTERVAL).await;
        }
    }

    /// Obtains the keys and certificates that this node lacks, and publishes the result.
    pub(crate) async fn renew(&self) {
        let mut state = self.renewal.lock().await;
        let Ok(demand) = self.requests.read(Demand::read).await else { return };
        if let Err(error) = self.files.delete_keys(demand.kept_keys.clone()).await {
            tracing::warn!(%error, "cannot delete the key of a former certificate authority");
        }
        let now = clock::wall();
        let (own, mut faults) = read_own(&demand.own, now);
        if let Some(authority) = &demand.authority {
            self.fetch_key(&demand, authority.id).await;
            self.renew_issued(&mut state, &demand, authority.id).await;
            faults.extend(state.fault(&demand.hosts, now));
        } else {
            *state = RenewalState::default();
        }
        let issued = state.issued.as_ref().map(|(_, certificate)| certificate.clone());
        let Demand { authority, agent_hosts, .. } = demand;
        self.certificates.send_replace(Certificates {
            authority,
            issued,
            own,
            agent_hosts,
            faults,
        });
    }

    /// Obtains the key of the authority if this node is an admin without it.
    async fn fetch_key(&self, demand: &Demand, authority: u64) {
        let name = KeyName { cluster: demand.cluster, authority };
        if !demand.is_admin || self.files.read_key(name).await.is_some() {
            return;
        }
        for admin in &demand.admins {
            if let Some(key) = self.rpc.query(*admin, &AuthorityKeyQuery { authority }).await {
                if let Err(error) = self.files.write_key(name, key).await {
                    tracing::warn!(%error, "cannot store the key of the certificate authority");
                }
                return;
            }
        }
    }

    async fn renew_issued(&self, state: &mut RenewalState, demand: &Demand, authority: u64) {
        let parse = |issued: IssuedCertificate| {
            let certificate = ServerCertificate::from_issued(&issued).ok()?;
            (issued.authority == authority).then_some((issued, certificate))
        };
        state.issued.take_if(|(issued, _)| issued.authority != authority);
        if state.issued.is_none() {
            state.issued = self.files.read_issued().await.and_then(parse);
        }
        for admin in &demand.admins {
            let now = clock::wall();
            let fresh = state.issued.as_ref().filter(|(issued, _)| is_fresh(issued, now));
            let fresh_hosts = fresh.map(|(_, certificate)| certificate.hosts.clone());
            if fresh_hosts.as_ref() == Some(&demand.hosts) {
                return;
            }
            let answer = self.rpc.query(*admin, &CertificateQuery).await;
            let Some((issued, certificate)) = answer.and_then(parse) else { continue };
            // The admin may have a wrong clock, or not know of a new agent yet.
            if is_fresh(&issued, now) && fresh_hosts.as_ref() != Some(&certificate.hosts) {
                if let Err(error) = self.files.write_issued(&issued).await {
                    tracing::warn!(%error, "cannot store the certificate for HTTPS");
                }
                state.issued = Some((issued, certificate));
            }
        }
    }
}

impl RenewalState {
    /// Returns a sentence if the issued certificate has lacked one of `hosts`, or been near its end,
    /// for longer than the grace period.
    fn fault(&mut self, hosts: &BTreeSet<String>, now: Wall) -> Option<String> {
        let suffices = self.issued.as_ref().is_some_and(|(_, certificate)| {
            certificate.hosts.is_superset(hosts) && certificate.expires > now + WARNING_TIME
        });
        if suffices {
            self.lacking_since = None;
            return None;
        }
        let since = self.lacking_since.get_or_insert_with(Instant::now);
        (since.elapsed() >= GRACE_PERIOD).then(|| {
            "No admin gives this computer a new certificate. Turn on an admin and check its clock; \
             if all former admins are lost, replace the certificate of the cluster."
                .to_owned()
        })
    }
}

/// Returns `true` if a certificate was issued about now. One from the future is not valid yet.
fn is_fresh(issued: &IssuedCertificate, now: Wall) -> bool {
    now.since(issued.issued).max(issued.issued.since(now)) < RENEWAL_AGE
}

/// Parses the certificates of people, and returns them with their faults.
fn read_own(
    secrets: &[(SecretName, SecretValue)],
    now: Wall,
) -> (BTreeMap<SecretName, ServerCertificate>, Vec<String>) {
    let mut certificates = BTreeMap::new();
    let mut faults = Vec::new();
    for (name, value) in secrets {
        match ServerCertificate::from_pem(value.reveal()) {
            Ok(certificate) => {
                if certificate.expires <= now + WARNING_TIME {
                    let host = certificate.hosts.first().map_or("", String::as_str);
                    let state =
                        if certificate.expires <= now { "has expired" } else { "expires soon" };
                    faults.push(format!("Your certificate for {host} {state}: add a new one."));
                }
                certificates.insert(name.clone(), certificate);
            }
            Err(error) => faults.push(format!("The secret {name} is unusable: {error}.")),
        }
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
        let mut state = RenewalState { issued: Some((issued, certificate)), lacking_since: None };

        for (wanted, now) in [(&more_hosts, NOW), (&hosts, NOW + DAY * 50)] {
            assert_eq!(state.fault(wanted, now), None);
            advance(GRACE_PERIOD).await;
            assert!(state.fault(wanted, now).is_some());
            assert_eq!(state.fault(&hosts, NOW + DAY * 40), None);
        }
    }
}
