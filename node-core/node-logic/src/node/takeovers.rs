//! The *verdict*: what would happen to each agent if its computer failed now.
//!
//! [`Node::failover_targets`] is the one function that answers this. The status, the view of an
//! agent and the explanation of a placement all quote it. It asks the rules by which supervision
//! decides about real takeovers, and adds what these only wait for: the data and the images.

use std::{collections::BTreeMap, net::Ipv4Addr};

use covey_types::{
    address::AddressUse,
    ids::{Name, NodeId},
};

use crate::{
    node::{FailoverTargetView, Node, TakeoverView, VerdictView},
    problems::{DataAtStake, Operation},
    records::ReplicationStatus,
    supervision::{
        DecisionInputs, FailoverTarget, HoldReason, Lineage, data_record, desired_state,
    },
};

/// Verdicts about all computers, in the form that the views need.
#[derive(Clone, Debug, Default)]
pub struct Forecast {
    /// Node that would take over each agent that continues on a definite one.
    pub takeovers: BTreeMap<Name, NodeId>,
    /// Verdict about the computer with the most agents.
    pub verdict: Option<VerdictView>,
}

impl FailoverTargetView {
    /// Returns `true` if the agent would continue, and clients would reach it.
    #[must_use]
    pub fn continues(&self) -> bool {
        self.to.is_some() || self.is_random
    }

    fn stranded(agent: Name, reason: String) -> Self {
        let waiting = vec![reason];
        Self { agent, to: None, waiting, is_random: false, address: None, max_loss_s: None }
    }
}

impl Node {
    /// Returns the verdicts about all online computers.
    ///
    /// This runs placement once for every agent, so callers keep the result.
    #[must_use]
    pub fn forecast(&self) -> Forecast {
        let mut forecast = Forecast::default();
        let mut most_agents = 0;

        for (node, _) in self.roster.iter() {
            if !self.membership.is_present(node) || self.gossip.agents_of(node).next().is_none() {
                continue;
            }

            // Data at risk is also listed for stopped agents, which have nothing to continue.
            let mut targets = self.failover_targets(node).unwrap_or_default();
            targets.retain(|target| {
                let host = self.supervision.host_of(&target.agent, self.local_view());
                host.is_some_and(|(host, _)| host == node)
            });

            if targets.len() > most_agents && self.roster.iter().nth(1).is_some() {
                most_agents = targets.len();
                let continuing = targets.iter().filter(|target| target.continues()).count();
                let text = count_sentence(&self.computer_name(node), continuing, most_agents);
                let is_complete = continuing == most_agents;
                forecast.verdict = Some(VerdictView { node, text, is_complete });
            }
            for FailoverTargetView { agent, to, .. } in targets {
                forecast.takeovers.extend(to.map(|to| (agent, to)));
            }
        }

        forecast
    }

    /// Returns the verdict for each agent of a node, ordered by name. An agent has no target if only
    /// that node has its data, even if it is stopped. `None` if the node is not a member.
    #[must_use]
    pub fn failover_targets(&self, node: NodeId) -> Option<Vec<FailoverTargetView>> {
        self.roster.role(node)?;
        let candidates = self.supervision.candidates(self.local_view());
        let inputs = self.supervision.decision_inputs(self.local_view(), &candidates);

        let mut targets = BTreeMap::new();
        for target in inputs.failover_targets(node) {
            targets.insert(target.name.clone(), self.judge_takeover(target, node, inputs));
        }

        // Data at risk overrides whatever was found above.
        for DataAtStake { agent, text, .. } in self.data_at_stake(&Operation::Retire(node)) {
            let reason = format!("Data at risk. {text}");
            targets.insert(agent.clone(), FailoverTargetView::stranded(agent, reason));
        }

        // Each round may strand the stacks that need those of the round before.
        while let Some((agent, reason)) = self.first_stranded(&targets) {
            targets.insert(agent.clone(), FailoverTargetView::stranded(agent, reason));
        }

        Some(targets.into_values().collect())
    }

    /// Returns the verdict about one agent as a sentence; `None` unless it has a host.
    pub(super) fn verdict_sentence(&self, name: &Name) -> Option<String> {
        let (host, _) = self.supervision.host_of(name, self.local_view())?;
        let target = self
            .failover_targets(host)?
            .into_iter()
            .find(|it| it.agent == *name)?;

        let outcome = match target.to {
            Some(to) => format!("continues on {}", self.computer_name(to)),
            None if target.is_random => "continues on another computer".to_owned(),
            None => format!("is down: {}", target.waiting.join("; ")),
        };
        Some(format!("If {} fails, {name} {outcome}.", self.computer_name(host)))
    }

    /// Completes the choice of placement, which is of no use without the data and the images.
    fn judge_takeover(
        &self,
        target: FailoverTarget,
        lost: NodeId,
        inputs: DecisionInputs<'_>,
    ) -> FailoverTargetView {
        let FailoverTarget { name, to, hold_reasons } = target;
        let is_random = matches!(hold_reasons.as_slice(), [HoldReason::AnyOf(_)]);

        if (to.is_some() || is_random) && !self.has_copy(&name, lost) {
            let reason = "no other computer that is on has its data yet";
            return FailoverTargetView::stranded(name, reason.to_owned());
        }
        if to.is_some_and(|to| !self.has_images(&name, to)) {
            let reason = "the next computer does not have its images yet";
            return FailoverTargetView::stranded(name, reason.to_owned());
        }

        FailoverTargetView {
            waiting: hold_reasons.iter().map(|reason| inputs.sentence(reason)).collect(),
            is_random,
            address: to.and_then(|to| self.address_after_takeover(&name, to)),
            max_loss_s: to.and_then(|_| self.max_loss_s(&name, lost)),
            agent: name,
            to,
        }
    }

    /// Finds a stack that would start, but be of no use without another one that does not continue
    /// beside it. Returns that stack and the reason.
    fn first_stranded(
        &self,
        targets: &BTreeMap<Name, FailoverTargetView>,
    ) -> Option<(Name, String)> {
        let groups = self.supervision.failover_groups();

        targets
            .values()
            .filter(|target| target.to.is_some())
            .find_map(|target| {
                let name = &target.agent;
                let stays_behind =
                    |other: &&Name| targets.get(*other).is_some_and(|it| it.to != target.to);

                if let Some(provider) = groups.providers(name).find(stays_behind) {
                    let reason = format!("waits for {provider}, whose folder or container it uses");
                    return Some((name.clone(), reason));
                }

                // Reading the settings may decrypt secrets, so that comes last.
                let mut databases = groups.databases_near(name).filter(stays_behind);
                if let Some(database) = databases.find(|other| self.names_database(name, other)) {
                    let reason = format!("it would start, but without its database in {database}");
                    return Some((name.clone(), reason));
                }

                let mut proxies = groups.proxies_of(name);
                proxies.retain(|proxy| targets.contains_key(*proxy));
                let proxy = proxies.first().filter(|_| proxies.iter().all(stays_behind))?;
                Some((
                    name.clone(),
                    format!("it would start, but without its reverse proxy {proxy}"),
                ))
            })
    }

    /// Returns `true` if the settings of the stack `name` name a service of the stack `database`.
    fn names_database(&self, name: &Name, database: &Name) -> bool {
        self.spec(name)
            .is_some_and(|spec| self.databases_of(spec).iter().any(|other| other.name == *database))
    }

    /// Returns the floating IP that would lead to an agent on `to`.
    fn address_after_takeover(&self, name: &Name, to: NodeId) -> Option<Ipv4Addr> {
        let spec = self.spec(name)?;
        if spec.ports.is_empty() && spec.compose_project().is_none() {
            return None;
        }

        [AddressUse::Stack(name.clone()), AddressUse::Cluster]
            .into_iter()
            .find_map(|usage| {
                self.virtual_ip(&usage)
                    .filter(|ip| self.address_obstacle(to, &usage, *ip).is_none())
            })
    }

    /// Returns the maximum age of the changes that a takeover from `host` loses, in seconds.
    fn max_loss_s(&self, name: &Name, host: NodeId) -> Option<u64> {
        let folder = self.spec(name)?.data.as_ref()?;
        if folder.synchronous {
            return Some(0);
        }

        let slowdown = self.data_view(name, Some(host)).and_then(|data| data.slowdown);
        Some(slowdown.map_or(folder.max_loss().as_secs(), |slowdown| slowdown.max_loss_s))
    }

    /// Returns `true` if an online member other than `host` has a recent enough snapshot of an
    /// agent, or if the agent has no data.
    pub(super) fn has_copy(&self, name: &Name, host: NodeId) -> bool {
        if self.spec(name).is_none_or(|spec| spec.data.is_none()) {
            return true;
        }

        let lineage = Lineage::of(name, self.local_view());
        if lineage.is_synchronous() {
            let status = lineage.replication().map(|record| &record.status);
            return matches!(status, Some(ReplicationStatus::InSync { .. }));
        }

        let Some(record) = lineage.record(host) else {
            return false;
        };
        let Some(head) = lineage.head_version() else {
            return false;
        };
        if head.is_empty() {
            // There is nothing to copy, provided that the host has just checked that the folder is
            // still empty.
            return !record.is_unverified;
        }

        // A copy may lag behind, but no further than the version that the host names as acceptable.
        // A copy of the empty folder with which the agent began never counts.
        let oldest_acceptable = record.current.as_ref().unwrap_or(&head);
        lineage
            .present()
            .filter(|(node, _)| *node != host)
            .flat_map(|(_, other)| other.intact_tips())
            .any(|tip| !tip.version.is_empty() && tip.version.descends_from(oldest_acceptable))
    }

    /// Returns the takeover of an agent by `node`.
    #[must_use]
    pub fn takeover_view(&self, name: &Name, node: NodeId) -> TakeoverView {
        // The record may also hold snapshots of a removed agent of the same name.
        let has_copy = data_record(&self.gossip, node, name).is_some_and(|record| {
            let set = desired_state(&self.gossip, name).map(|desired| desired.intent.data_set);
            record.tips.iter().any(|tip| Some(tip.version.set) == set)
        });

        TakeoverView { node, has_copy }
    }
}

/// Says how many of the `total` agents of a computer would continue without it.
fn count_sentence(computer: &str, continuing: usize, total: usize) -> String {
    let outcome = match (continuing, total) {
        (1, 1) => "its agent continues".to_owned(),
        (0, 1) => "its agent is down".to_owned(),
        (0, _) => format!("none of its {total} agents continues"),
        (1, _) => format!("1 of {total} agents continues"),
        (2, 2) => "both of its agents continue".to_owned(),
        _ if continuing == total => format!("all {total} agents continue"),
        _ => format!("{continuing} of {total} agents continue"),
    };
    format!("If {computer} fails, {outcome}.")
}
