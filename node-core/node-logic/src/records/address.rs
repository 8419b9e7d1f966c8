//! What a node publishes about the virtual addresses on its computer.

use std::{collections::BTreeSet, net::Ipv4Addr};

use covey_types::address::{AddressReport, HoldState};
use serde::{Deserialize, Serialize};

/// State of the virtual addresses on a node; published only while the cluster has one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressRecord {
    pub report: AddressReport,
    /// Addresses whose network the computer is not in.
    pub out_of_reach: BTreeSet<Ipv4Addr>,
    /// `true` while the node is about to stop or sleep, or is drained.
    pub is_leaving: bool,
    /// Number that orders the holders of the cluster's address; `None` unless the node holds it. A
    /// new holder exceeds all terms that it knows.
    pub term: Option<u64>,
}

impl AddressRecord {
    /// Returns `true` if the computer has the address.
    #[must_use]
    pub fn holds(&self, ip: Ipv4Addr) -> bool {
        self.report.holds.get(&ip) == Some(&HoldState::Held)
    }
}
