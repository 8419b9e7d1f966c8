//! Availability of agents: when each was up, down, or stopped.
//!
//! Every node records what it sees of all agents into one history, and merges the histories of the
//! other members into it. Time without a record is unknown. We cannot derive this history from the
//! event log, because repeated events are aggregated there, and a node that loses power writes no
//! event at all.
//!
//! Three tasks share the history: `sampler` adds to it, `exchange` merges the histories of the
//! members, and `files` saves it.

mod exchange;
mod files;
mod history;
mod outages;
mod recorder;
mod report;
mod sampler;
#[cfg(test)]
mod tests;

use std::{path::PathBuf, sync::Arc, time::Duration};

use covey_os::clock;
use covey_types::{ClusterId, Wall};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

pub(crate) use self::report::{MAX_SPAN, ReportScope, ReportedAgent};
use self::{history::UptimeHistory, recorder::Recorder};
pub use self::{
    outages::{Outage, OutageData},
    report::{AgentAvailability, AvailabilityReport, AvailabilityTotals},
};
use crate::{base::Base, rpc::NodeRpc};

/// Availability history of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Availability {
    rpc: NodeRpc,
    folder: PathBuf,
    state: Arc<Mutex<State>>,
    /// Has its own lock because the event loop reads it, and must not be blocked while a report
    /// holds the lock on `state`.
    recorder: Arc<Mutex<Recorder>>,
    /// Wakes the `exchange` task ahead of its schedule.
    exchange_due: Arc<Notify>,
}

#[derive(Debug, Default)]
struct State {
    /// Cluster to which the history belongs; `None` until it is loaded.
    cluster: Option<ClusterId>,
    history: UptimeHistory,
    /// Correction that is added to this node's clock if it differs from the clocks of the members.
    clock_offset_ms: i64,
}

impl State {
    /// Returns the current time, adjusted to agree with the members' clocks.
    fn now(&self) -> Wall {
        Wall(clock::wall().0.saturating_add_signed(self.clock_offset_ms))
    }
}

/// Starts recording into `folder`. `names` changes whenever an agent begins or ceases to run.
pub(crate) fn start(
    base: &Base,
    rpc: &NodeRpc,
    folder: PathBuf,
    names: watch::Receiver<u64>,
) -> Availability {
    let availability = Availability {
        rpc: rpc.clone(),
        folder,
        state: Arc::default(),
        recorder: Arc::default(),
        exchange_due: Arc::default(),
    };

    exchange::register(rpc, Arc::clone(&availability.state));
    base.supervise_with("availability exchange", availability.clone(), exchange::run);
    base.supervise_with("availability files", availability.clone(), files::run);
    let sampled = availability.clone();
    base.supervise("availability", move |base| sampler::run(base, sampled.clone(), names.clone()));

    availability
}

impl Availability {
    /// How long a report waits for the members' latest records. It is short, so that an
    /// unresponsive member does not hold up the user interface.
    const REPORT_WAIT: Duration = Duration::from_millis(700);

    /// Reports the availability, including the latest records of the reachable members.
    pub(crate) async fn report(&self, scope: &ReportScope) -> AvailabilityReport {
        // After a timeout, the report uses the records that have arrived so far.
        let _ = tokio::time::timeout(Self::REPORT_WAIT, self.pull_from_members()).await;

        let state = self.state.lock();
        report::create(&state.history, scope, state.now())
    }
}
