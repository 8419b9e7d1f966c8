//! The cluster's domain and its wildcard certificate.
//!
//! Every member knows the settings and the validity of the certificate. Only admins write them, and
//! only admins can read the DNS provider's token and the private keys. A certificate stays in use
//! until the next one exists, so wrong settings take no working name away.
//!
//! # Not here
//!
//! The exchange with the certificate authority and the DNS provider: `covey-acme`.

mod renewal;
mod view;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::Arc,
};

use covey_types::{
    NodeId,
    address::AddressUse,
    certificate::Role,
    domain::{DomainAccess, DomainName, DomainSettings, RecordFinding, WildcardCertificate},
    event::EventKind,
    hlc::Stamp,
    secret::SecretValue,
    wire,
};
use serde::{Deserialize, Serialize};

use crate::{
    node::{Node, admins::AdminSecret},
    outbox::CommandError,
    records::{DomainConfig, DomainRound, SharedKey, SharedValue},
};

/// Change of the domain or its certificate, by an admin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DomainCommand {
    /// Sets or changes the domain, which makes an attempt due.
    Configure { settings: DomainSettings, access: DomainAccess },
    /// Deletes the domain, its credentials and its certificate.
    Remove,
    /// Makes a certificate due at once, regardless of the back-off.
    Renew,
    /// Records that this node begins an attempt; refused unless [`Node::is_domain_attempt_due`].
    Begin(DomainRound),
    /// Ends an attempt for which [`Node::is_token_test_enough`], and keeps the certificate.
    TokenProven(DomainRound),
    /// Records the result of this node's attempt. An error consists of sentences without secrets.
    End { round: DomainRound, result: Result<WildcardCertificate, String> },
}

/// Content of an admin's envelope.
#[derive(Serialize, Deserialize)]
struct SealedAccess {
    access: DomainAccess,
    /// Nodes that have had each earlier token, by its hash.
    token_readers: BTreeMap<String, BTreeSet<NodeId>>,
}

impl Node {
    /// Returns the domain under which services are reached. After a change, it is the previous
    /// domain until the new one has a certificate.
    #[must_use]
    pub fn domain(&self) -> Option<&DomainName> {
        self.gossip.served_domain()
    }

    /// Returns the settings of the served domain, and the address to which its names should
    /// resolve; `None` while this computer is away.
    #[must_use]
    pub fn expected_domain_record(&self) -> Option<(&DomainSettings, Ipv4Addr)> {
        let mut settings = &self.gossip.domain_config()?.settings;
        if let Some(certificate) = self.gossip.domain_certificate()
            && certificate.settings.name != settings.name
        {
            settings = &certificate.settings;
        }

        let ip = self.virtual_ip(&AddressUse::Cluster)?;
        (!self.is_away()).then_some((settings, ip))
    }

    /// Returns this computer's finding about [`Self::expected_domain_record`].
    pub(super) fn domain_record(&self) -> Option<&RecordFinding> {
        let (settings, ip) = self.expected_domain_record()?;
        let finding = self.virtual_addresses.dns_record.as_ref()?;
        (finding.domain == settings.name && finding.ip == ip).then_some(finding)
    }

    /// Returns the settings that an admin entered last.
    #[must_use]
    pub fn domain_settings(&self) -> Option<DomainSettings> {
        self.gossip.domain_config().map(|config| config.settings.clone())
    }

    /// Returns the credentials; `None` unless this node is an admin and has them.
    #[must_use]
    pub fn domain_access(&self) -> Option<DomainAccess> {
        self.open_domain_access().map(|sealed| sealed.access)
    }

    /// Returns the chain and the key in PEM; `None` unless this node is an admin and has them.
    #[must_use]
    pub fn domain_certificate(&self) -> Option<SecretValue> {
        self.open_admin_secret(AdminSecret::DomainKey, self.domain_certificate_id()?)
    }

    /// Returns a number that changes with [`Self::domain_certificate`], without decrypting that.
    #[must_use]
    pub fn domain_certificate_id(&self) -> Option<u64> {
        let id = self.gossip.domain_certificate()?.id;
        self.has_domain_key(self.me, id).then_some(id)
    }

    /// Returns `true` if `node` is an admin that has the key of an unexpired certificate.
    #[must_use]
    pub fn has_domain_certificate(&self, node: NodeId) -> bool {
        let certificate = self.gossip.domain_certificate();
        certificate.is_some_and(|it| self.now.wall < it.expires && self.has_domain_key(node, it.id))
    }

    fn has_domain_key(&self, node: NodeId, id: u64) -> bool {
        self.is_admin(node) && self.gossip.shared().get(&SharedKey::DomainKey(id, node)).is_some()
    }

    fn open_domain_access(&self) -> Option<SealedAccess> {
        self.open_admin_secret(AdminSecret::DomainAccess, self.gossip.domain_config()?.version)
    }

    /// Returns the nodes that have had the current token, including former admins.
    fn domain_token_readers(&self) -> BTreeSet<NodeId> {
        let Some(config) = self.gossip.domain_config() else {
            return BTreeSet::new();
        };

        let mut readers = config.earlier_readers.clone();
        readers.extend(self.admin_secret_readers(AdminSecret::DomainAccess, config.version));
        readers
    }

    /// Executes [`Command::Domain`](crate::Command::Domain).
    pub(super) fn on_domain_command(
        &mut self,
        actor: NodeId,
        command: DomainCommand,
    ) -> Result<(), CommandError> {
        match command {
            DomainCommand::Configure { settings, access } => {
                self.set_domain(actor, settings, access);
            }
            DomainCommand::Remove => self.remove_domain(actor),
            DomainCommand::Renew => self.request_domain_renewal(),
            DomainCommand::Begin(round) => self.begin_domain_attempt(round)?,
            DomainCommand::TokenProven(round) => self.accept_domain_token(round),
            DomainCommand::End { round, result: Ok(certificate) } => {
                self.store_domain_certificate(round, &certificate);
            }
            DomainCommand::End { round, result: Err(error) } => {
                self.fail_domain_attempt(round, error);
            }
        }
        Ok(())
    }

    fn set_domain(&mut self, actor: NodeId, settings: DomainSettings, mut access: DomainAccess) {
        let mut token_readers = BTreeMap::new();
        if let Some(old) = self.open_domain_access() {
            let readers = self.domain_token_readers();
            // Authorities limit new accounts, so the account stays unless its key is exposed.
            if readers.iter().all(|node| self.is_admin(*node)) {
                access.account_key.clone_from(&old.access.account_key);
            }
            token_readers = old.token_readers;
            token_readers.insert(token_hash(&old.access), readers);
        }
        let earlier_readers = token_readers.get(&token_hash(&access)).cloned().unwrap_or_default();

        let version = self.out.random_below(u64::MAX);
        let sealed = SealedAccess { access, token_readers };
        self.seal_admin_secret(AdminSecret::DomainAccess, version, &sealed);

        self.out
            .event_by(actor, EventKind::DomainSet { domain: settings.name.clone() });
        let config = DomainConfig { settings, version, changed: self.now.wall, earlier_readers };
        self.out
            .write_shared(SharedKey::DomainConfig, SharedValue::DomainConfig(Arc::new(config)));
        self.delete_admin_envelopes(AdminSecret::DomainAccess, Some(version));
    }

    fn remove_domain(&mut self, actor: NodeId) {
        let Some(settings) = self.domain_settings() else { return };

        for key in
            [SharedKey::DomainConfig, SharedKey::DomainCertificate, SharedKey::DomainAttempts]
        {
            self.out.write_shared(key, SharedValue::Deleted);
        }
        self.delete_admin_envelopes(AdminSecret::DomainAccess, None);
        self.delete_admin_envelopes(AdminSecret::DomainKey, None);
        self.out
            .event_by(actor, EventKind::DomainRemoved { domain: settings.name });
    }

    /// Gives the secrets to new admins, and asks for a new key if a former admin has the old one.
    pub(super) fn distribute_domain_secrets(&mut self) {
        let Some(round) = self.domain_round() else { return };
        self.distribute_admin_secret(AdminSecret::DomainAccess, round.version);

        let Some(id) = round.replaces else { return };
        self.distribute_admin_secret(AdminSecret::DomainKey, id);

        let readers = self.admin_secret_readers(AdminSecret::DomainKey, id);
        if round.requested.is_none()
            && readers.iter().any(|node| !self.is_admin(*node))
            && self.domain_issuers().first() == Some(&self.me)
        {
            self.request_domain_renewal();
        }
    }

    /// Returns the values that end with the current cluster, because this node is its only member.
    pub(super) fn export_domain(&self) -> Vec<(SharedKey, SharedValue)> {
        if self.roster.iter().any(|(node, _)| node != self.me) {
            return Vec::new();
        }

        // The keys of the domain are adjacent.
        let values = self
            .gossip
            .shared()
            .range(SharedKey::DomainConfig..=SharedKey::DomainAttempts);
        values.map(|(key, value)| (key.clone(), value.clone())).collect()
    }

    /// Writes the result of [`Self::export_domain`], so that a domain of the new cluster wins. A
    /// node that is no admin there records the end of its domain instead.
    pub(super) fn import_domain(&mut self, values: Vec<(SharedKey, SharedValue)>) {
        let stamp = Stamp::yielding(self.me, self.now.wall);
        for (key, value) in values {
            if self.profile.certificate.role() == Some(Role::Admin) {
                self.gossip.adopt(self.now, key, stamp, value, &mut self.out);
            } else if let SharedValue::DomainConfig(config) = value {
                self.out
                    .event(EventKind::DomainRemoved { domain: config.settings.name.clone() });
            }
        }
    }
}

fn token_hash(access: &DomainAccess) -> String {
    blake3::hash(&wire::encode(&access.secrets)).to_string()
}
