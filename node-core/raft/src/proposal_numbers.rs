//! Numbers of the proposals of this process.
//!
//! A proposal whose outcome is unknown may be submitted again, and its number lets the cluster
//! state recognise the repetition. Each proposal also carries the oldest number that is still
//! pending, so that the cluster state can forget all earlier numbers.

use std::{collections::BTreeSet, sync::Arc};

use covey_cluster_logic::cluster_state::ProposalId;
use covey_os::entropy::{self, EntropyError};
use parking_lot::Mutex;

/// Numbers the proposals of this process, and tracks those with a waiting caller.
#[derive(Debug)]
pub(super) struct ProposalNumbers {
    /// Random id of this process.
    process: u64,
    issued: Mutex<IssuedNumbers>,
}

#[derive(Debug, Default)]
struct IssuedNumbers {
    next: u64,
    /// Numbers whose `ProposalNumber` has not been dropped yet.
    pending: BTreeSet<u64>,
}

/// Number of a proposal, which may be submitted again until this value is dropped.
#[derive(Debug)]
pub struct ProposalNumber {
    numbers: Arc<ProposalNumbers>,
    pub(super) id: ProposalId,
}

impl ProposalNumbers {
    pub(super) fn new() -> Result<Self, EntropyError> {
        Ok(Self { process: u64::from_be_bytes(entropy::bytes()?), issued: Mutex::default() })
    }

    /// Issues the next number, which stays pending until it is dropped.
    pub(super) fn next(self: &Arc<Self>) -> ProposalNumber {
        let mut issued = self.issued.lock();
        let number = issued.next;
        issued.next += 1;
        issued.pending.insert(number);
        let oldest = issued.pending.first().copied().unwrap_or(number);
        drop(issued);

        let id = ProposalId { process: self.process, number, oldest };
        ProposalNumber { numbers: Arc::clone(self), id }
    }
}

impl Drop for ProposalNumber {
    fn drop(&mut self) {
        self.numbers.issued.lock().pending.remove(&self.id.number);
    }
}
