//! Paths: the addresses at which people reach agents, and the faults on the way there.
//!
//! A direct probe shows that an agent answers on its own computer. A firewall or a reverse proxy
//! can still keep its clients out. Each node therefore plans checks of the paths that lead through
//! its computer, and publishes the results as a [`PathReport`]. All members derive problems, health
//! and uptime from these reports. No report starts, stops or moves anything.
//!
//! # Not here
//!
//! Connections, and the count of failures: `covey_node::paths`.

mod plan;
mod proxy_labels;
mod view;

use std::sync::Arc;

use covey_types::ids::NodeId;
pub use plan::{PathCheck, PathListener, PathPlan, PathUse};

use crate::{
    node::Node,
    records::{ClientPath, NodeRecord, NodeRecordKey, PathReport},
    supervision::learn_route,
};

impl Node {
    /// Returns the latest report of a member; `None` if it has nothing to report.
    #[must_use]
    pub fn path_report(&self, node: NodeId) -> Option<&PathReport> {
        match self.gossip.record_of(node, &NodeRecordKey::Paths)? {
            NodeRecord::Paths(report) => Some(report),
            _ => None,
        }
    }

    pub(super) fn on_route_worked(&mut self, path: &ClientPath) {
        if let Some(spec) = self.spec(&path.agent).cloned()
            && let Some(route) = &path.route
        {
            learn_route(&self.gossip, &spec, route, &mut self.out);
        }
    }

    pub(super) fn on_paths(&mut self, report: PathReport) {
        let record = (report != PathReport::default()).then(|| NodeRecord::Paths(Arc::new(report)));
        self.out.publish_record(NodeRecordKey::Paths, record);
    }
}
