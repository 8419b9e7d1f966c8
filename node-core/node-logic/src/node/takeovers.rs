//! The *verdict*: what would happen to each agent if its computer failed now.
//!
//! [`Node::failover_targets`] is the one function that answers this. The status, the view of an
//! agent and the explanation of a placement all quote it. It asks the rules by which supervision
//! decides about real takeovers, and adds what these only wait for: the data and the images.

use std::{collections::BTreeMap, net::Ipv4Addr};

use covey_types::{
    address::AddressUse,
    agent::{AgentSpec, PartitionClass, Stdio},
    ids::{Name, NodeId},
};

use crate::{
    node::{FailoverTargetView, Node, TakeoverView, VerdictView},
    problems::DataAtStake,
    records::ReplicationStatus,
    supervision::{
        DecisionInputs, FailoverTarget, HoldReason, Lineage, data_record, desired_state, summary_of,
    },
};

/// Verdicts about all computers, in the form that the views need.
#[derive(Clone, Debug, Default)]
pub struct Forecast {
    /// Node that would take over each agent that continues on a definite one.
    pub takeovers: BTreeMap<Name, NodeId>,
    /// Verdict about each online computer that has agents.
    pub verdicts: BTreeMap<NodeId, VerdictView>,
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
        Self {
            agent,
            to: None,
            waiting: vec![reason],
            is_random: false,
            address: None,
            max_loss_s: None,
            without_services: Vec::new(),
        }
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

            if !targets.is_empty() && self.roster.iter().nth(1).is_some() {
                let verdict = self.verdict(node, &targets);
                if targets.len() > most_agents {
                    most_agents = targets.len();
                    forecast.verdict = Some(verdict.clone());
                }
                forecast.verdicts.insert(node, verdict);
            }
            for FailoverTargetView { agent, to, .. } in targets {
                forecast.takeovers.extend(to.map(|to| (agent, to)));
            }
        }

        forecast
    }

    /// Sums up the `targets` of the agents that run on `node`.
    fn verdict(&self, node: NodeId, targets: &[FailoverTargetView]) -> VerdictView {
        let continuing = targets.iter().filter(|target| target.continues()).count();
        let partial = targets.iter().filter(|it| !it.without_services.is_empty()).count();

        let mut text = format!(
            "If {} fails, {}",
            self.computer_name(node),
            count_phrase(continuing, targets.len())
        );
        let end = match (partial, continuing) {
            (0, _) => ".".to_owned(),
            (1, 1) => ", without some of its services.".to_owned(),
            _ => format!(", {partial} of them without some services."),
        };
        text.push_str(&end);

        // Agents on the other computers lose their locks and variables too.
        let caveat = self.lock_caveat(node, self.specs().map(AsRef::as_ref));
        if let Some(caveat) = &caveat {
            text = format!("{text} {caveat}");
        }

        VerdictView {
            node,
            text,
            is_complete: continuing == targets.len() && partial == 0,
            caveat,
            also_stops: self.other_outages(node),
            drill_warning: self.plan_drill(node, targets).ok().map(|plan| plan.warning),
        }
    }

    /// Returns a sentence if the loss of `node` would take locks and variables from one of `specs`.
    fn lock_caveat<'a>(
        &self,
        node: NodeId,
        mut specs: impl Iterator<Item = &'a AgentSpec>,
    ) -> Option<String> {
        // Only programs that speak the agent protocol have locks and variables of their own.
        let is_affected = self.is_needed_for_majority(node)
            && specs.any(|spec| spec.runtime.stdio() == Stdio::JsonRpc);
        if !is_affected {
            return None;
        }

        Some(format!("Locks and variables don't work until {} is back.", self.computer_name(node)))
    }

    /// Returns `true` if the Raft group has no majority without `node`.
    fn is_needed_for_majority(&self, node: NodeId) -> bool {
        let voters = self.supervision.voters();
        self.voting_members.contains(&node) && voters.have <= voters.need
    }

    /// Lists what stops with `node` besides agents, as sentences.
    fn other_outages(&self, node: NodeId) -> Vec<String> {
        let name = self.computer_name(node);
        let mut sentences = Vec::new();

        if let Some(summary) = summary_of(&self.gossip, node)
            && !summary.outside_servers.is_empty()
        {
            let servers = summary.outside_servers.join(", ");
            sentences.push(format!("Covey doesn't run these, so they stay behind: {servers}."));
        }

        if self.is_needed_for_majority(node) {
            sentences.push(format!("Votes, auctions and locks pause until {name} is back."));
        }

        let has_other_admin = self.backup_admins().iter().any(|admin| *admin != node);
        let needs_node = self.backup_config().is_some_and(|config| {
            let is_in_its_folder = config.folder_hash.is_some() && self.backup_home() == Some(node);
            is_in_its_folder || (!has_other_admin && self.backup_admins().contains(&node))
        });
        if needs_node {
            sentences.push(format!("Backups pause until {name} is back."));
        }

        sentences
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
        for DataAtStake { agent, text, .. } in self.stakes_of_loss(node, &self.nodes()) {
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
            Some(to) if target.without_services.is_empty() => {
                format!("continues on {}", self.computer_name(to))
            }
            Some(to) => {
                let services = target.without_services.join(", ");
                format!("continues on {}, without {services}", self.computer_name(to))
            }
            None if target.is_random => "continues on another computer".to_owned(),
            None => format!("is down: {}", target.waiting.join("; ")),
        };
        let sentence = format!("If {} fails, {name} {outcome}.", self.computer_name(host));

        match self.lock_caveat(host, self.spec(name).into_iter().map(AsRef::as_ref)) {
            Some(caveat) if target.continues() => Some(format!("{sentence} {caveat}")),
            _ => Some(sentence),
        }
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

        let is_exclusive = self
            .spec(&name)
            .is_some_and(|spec| spec.class == PartitionClass::Exclusive);
        if (to.is_some() || is_random) && is_exclusive && self.is_needed_for_majority(lost) {
            let reason =
                "it is exclusive, and too few voting computers are left to grant its lease";
            return FailoverTargetView::stranded(name, reason.to_owned());
        }
        if (to.is_some() || is_random) && !self.has_copy(&name, lost) {
            let reason = "no other computer that is on has its data yet";
            return FailoverTargetView::stranded(name, reason.to_owned());
        }
        if to.is_some_and(|to| !self.has_images(&name, to)) {
            let reason = "the next computer does not have its images yet";
            return FailoverTargetView::stranded(name, reason.to_owned());
        }

        let missing = self
            .spec(&name)
            .zip(to)
            .map(|(spec, to)| spec.services_missing_on(to));
        FailoverTargetView {
            without_services: missing.into_iter().flatten().map(str::to_owned).collect(),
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
                let stay_behind =
                    |other: &Name| targets.get(other).is_some_and(|it| it.to != target.to);
                let is_running = |other: &Name| targets.contains_key(other);
                let uses_database = |other: &Name| self.names_database(name, other);

                let reason =
                    groups.missing_neighbour(name, stay_behind, is_running, uses_database)?;
                Some((name.clone(), reason))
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
        let folder = self.spec(name)?.stored_data()?;
        if folder.synchronous {
            return Some(0);
        }

        let slowdown = self.data_view(name, Some(host)).and_then(|data| data.slowdown);
        Some(slowdown.map_or(folder.max_loss().as_secs(), |slowdown| slowdown.max_loss_s))
    }

    /// Returns `true` if an online member other than `host` has a recent enough snapshot of an
    /// agent, or if the agent has no data.
    pub(super) fn has_copy(&self, name: &Name, host: NodeId) -> bool {
        if self.spec(name).is_none_or(|spec| !spec.keeps_state()) {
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
fn count_phrase(continuing: usize, total: usize) -> String {
    match (continuing, total) {
        (1, 1) => "its agent continues".to_owned(),
        (0, 1) => "its agent is down".to_owned(),
        (0, _) => format!("none of its {total} agents continues"),
        (1, _) => format!("1 of {total} agents continues"),
        (2, 2) => "both of its agents continue".to_owned(),
        _ if continuing == total => format!("all {total} agents continue"),
        _ => format!("{continuing} of {total} agents continue"),
    }
}
