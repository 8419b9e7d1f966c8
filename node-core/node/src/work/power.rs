//! Power management of the machine: its battery, and announcements of sleep and shutdown.

mod battery;
#[cfg(target_os = "linux")]
mod logind;

pub(crate) use battery::has_battery;
#[cfg(target_os = "linux")]
pub(crate) use logind::follow;

use covey_core::Input;
use covey_raft::ConsensusHandle;
use covey_types::NodeId;
use tokio::sync::mpsc;

use crate::{base::requests::RequestQueue, work::jobs::Jobs};

/// Parts of a node that a sleep or a shutdown concerns.
#[derive(Debug)]
#[cfg_attr(not(target_os = "linux"), expect(dead_code, reason = "only Linux announces a sleep"))]
pub(crate) struct PowerTargets {
    pub(crate) me: NodeId,
    pub(crate) requests: RequestQueue,
    pub(crate) inputs: mpsc::Sender<Input>,
    pub(crate) consensus: ConsensusHandle,
    pub(crate) jobs: Jobs,
}

/// Does nothing: a node notices a sleep of this system at the resume.
#[cfg(not(target_os = "linux"))]
pub(crate) async fn follow(_: PowerTargets) {
    std::future::ready(()).await;
}
