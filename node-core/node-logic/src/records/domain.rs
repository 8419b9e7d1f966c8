//! Shared values of the domain and its certificate. Only admins write them.

use std::{collections::BTreeSet, time::Duration};

use covey_types::{NodeId, Wall, domain::DomainSettings};
use serde::{Deserialize, Serialize};

/// Domain of the cluster, without its credentials.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainConfig {
    pub settings: DomainSettings,
    /// Random number that identifies the settings and their credentials.
    pub version: u64,
    /// Time at which an admin entered the settings.
    pub changed: Wall,
    /// Nodes that were given the same token under an earlier version.
    pub earlier_readers: BTreeSet<NodeId>,
}

/// Public facts about the wildcard certificate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainCertificate {
    /// Random number that identifies the certificate and its key.
    pub id: u64,
    /// [`DomainConfig::version`] with which the certificate was obtained.
    pub version: u64,
    /// Settings of that version.
    pub settings: DomainSettings,
    pub issued: Wall,
    pub expires: Wall,
}

impl DomainCertificate {
    pub(crate) fn lifetime(&self) -> Duration {
        self.expires.since(self.issued)
    }

    /// Returns the time of the regular renewal, as Let's Encrypt recommends it.
    pub(crate) fn renews(&self) -> Wall {
        self.issued + self.lifetime() * 2 / 3
    }
}

/// Identifies a series of attempts to obtain one certificate. New settings, a new certificate and
/// a request for an early renewal each begin a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainRound {
    /// [`DomainConfig::version`] to use.
    pub version: u64,
    /// [`DomainCertificate::id`] of the certificate in use.
    pub replaces: Option<u64>,
    /// Time at which an early renewal was requested.
    pub requested: Option<Wall>,
}

/// Attempts of a round. Each is recorded before it starts, so that no crash skips the back-off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainAttempts {
    pub round: DomainRound,
    /// Number of attempts that have begun.
    pub count: u32,
    /// Admin whose attempt has no result yet.
    pub running: Option<NodeId>,
    /// Start of that attempt, or else end of the latest one.
    pub at: Wall,
    /// Cause of the latest failure, as sentences.
    pub error: Option<String>,
    /// `true` if the token of this version has passed a test, in place of a new certificate.
    pub is_token_proven: bool,
}
