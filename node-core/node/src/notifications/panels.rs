//! Links from notifications to the panel, which is the web interface of a node.
//!
//! A device such as a phone can open only the panel of a node with which it is paired. Only a node
//! itself knows its devices, so the sender of a notification asks all members. A device that is
//! paired for the cluster's domain reaches the admin that holds the cluster's address.

use std::{cmp::Reverse, time::Duration};

use covey_cluster_logic::questions::QuestionView;
use covey_node_logic::Node;
use covey_os::task::spawn_blocking;
use covey_types::{NodeId, address::AddressUse, agent::Port, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::{
    https::{DeviceRole, Devices, panel_host},
    rpc::{NodeRpc, PeerQuery},
};

/// Query for the highest role among the paired devices of a node.
#[derive(Debug, Serialize, Deserialize)]
struct PairedRoleQuery;

impl PeerQuery for PairedRoleQuery {
    const NAME: &'static str = "paired_role";
    const ROLE: Role = Role::Worker;
    /// Short, because a notification waits for the response, and is useful without a link.
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = Option<DeviceRole>;
}

/// Reachable members with a paired device, the highest role first.
#[derive(Debug)]
pub(super) struct PairedPanels(Vec<PairedPanel>);

#[derive(Debug)]
struct PairedPanel {
    node: NodeId,
    /// Highest role among the paired devices of the node.
    role: DeviceRole,
    url: String,
}

/// Answers the queries of the node that sends notifications.
pub(super) fn register(rpc: &NodeRpc, devices: Devices) {
    rpc.register(move |_, PairedRoleQuery| {
        let devices = devices.clone();
        async move {
            let keys = spawn_blocking(move || devices.keys.list()).await.ok()?.ok()?;
            Some(keys.iter().map(|key| key.scope).max())
        }
    });
}

impl PairedPanels {
    /// Asks this node and its peers.
    pub(super) async fn find(me: NodeId, rpc: &NodeRpc) -> Self {
        let nodes: Vec<NodeId> = rpc.peers().into_iter().chain([me]).collect();

        let mut panels = Vec::new();
        for (node, response) in rpc.query_all(&nodes, &PairedRoleQuery).await {
            // Skip the nodes that did not answer (`None`) or have no paired device (`Some(None)`).
            if let Some(Some(role)) = response {
                panels.push(PairedPanel::new(node, role));
            }
        }

        panels.sort_by_key(|panel| (Reverse(panel.role), panel.node));
        Self(panels)
    }

    /// Adds the panel under the cluster's domain, ahead of the others with the same role.
    pub(super) fn with_domain(mut self, node: &Node) -> Self {
        let valid = node.domain_devices().filter(|device| device.fault.is_none());
        if let Some(role) = valid.map(|device| device.record.role).max()
            && let Some(url) = node.domain_panel_url()
            && let Some(holder) = node.address_holder(&AddressUse::Cluster)
        {
            let index = self.0.partition_point(|panel| panel.role > role);
            self.0.insert(index, PairedPanel { node: holder, role, url });
        }
        self
    }

    /// Returns a link to the panel's Home page, whose route is empty.
    pub(super) fn home_link(&self) -> Option<String> {
        Some(self.0.first()?.link(""))
    }

    /// Returns the address of a question, on a computer whose user may answer it.
    pub(super) fn question_link(
        &self,
        question: &QuestionView,
        role_of: impl Fn(NodeId) -> Option<Role>,
    ) -> Option<String> {
        let panel = self.0.iter().find(|panel| {
            let is_addressed = question.node.is_none_or(|addressee| addressee == panel.node);
            is_addressed && role_of(panel.node) >= Some(question.role)
        })?;

        let page = match question.session {
            Some(session) => format!("sessions/{session}"),
            None => format!("sessions?question={}", question.id),
        };
        Some(panel.link(&page))
    }
}

impl PairedPanel {
    /// Returns the panel under the node's own name.
    fn new(node: NodeId, role: DeviceRole) -> Self {
        Self { node, role, url: format!("https://{}:{}", panel_host(node), Port::HTTPS) }
    }

    fn link(&self, page: &str) -> String {
        format!("{}/#/{page}", self.url)
    }
}

#[cfg(test)]
mod tests {
    use covey_cluster_logic::questions::{AnswerForm, QuestionState};
    use covey_types::Wall;

    use super::*;

    #[test]
    fn question_links_to_a_panel_that_may_answer_it() {
        let [worker, admin, unpaired] = [1, 2, 3].map(|byte| NodeId([byte; 32]));
        let panel = |node| PairedPanel::new(node, DeviceRole::Responder);
        let panels = PairedPanels(vec![panel(worker), panel(admin)]);
        let link = |role, node, session| {
            let question = QuestionView {
                id: 7,
                text: "Deploy?".to_owned(),
                form: AnswerForm::Approval,
                agent: None,
                by: worker,
                at: Wall(1),
                deadline: Wall(2),
                role,
                node,
                default: None,
                state: QuestionState::Open,
                answer: None,
                answered_by: None,
                answered_on: None,
                details: None,
                session,
            };
            panels.question_link(&question, |member| {
                Some(if member == worker { Role::Worker } else { Role::Admin })
            })
        };
        let page = |node, rest: &str| format!("https://{}:4704/#/sessions{rest}", panel_host(node));

        assert_eq!(link(Role::Worker, None, None), Some(page(worker, "?question=7")));
        assert_eq!(link(Role::Admin, None, Some(3)), Some(page(admin, "/3")));
        assert_eq!(link(Role::Worker, Some(admin), Some(3)), Some(page(admin, "/3")));
        assert_eq!(link(Role::Worker, Some(unpaired), None), None);
    }

    #[test]
    fn query_matches_the_corpus() {
        crate::rpc::check_corpus::<PairedRoleQuery>();
    }
}
