//! One decision for all agents that wait for the same reason.
//!
//! Each waiting agent has a problem of its own, which is a consequence of the absent computer. That
//! incident is what people see first and are notified of, so it says what is at stake, and has the
//! button that ends all its waits.

use covey_types::ids::Name;

use super::data::name_of;
use crate::{
    data_folders::DataWait,
    node::{Node, NodeView, headline::list_or_count},
    problems::{ProblemKind, ProblemView, Remedy},
};

impl Node {
    /// Adds "Continue anyway" to each incident for which an agent with a state waits.
    pub(super) fn offer_to_continue(&self, problems: &mut [ProblemView], nodes: &[NodeView]) {
        let mut waits = Vec::new();
        for problem in problems.iter().filter(|it| it.kind == ProblemKind::DataWaiting) {
            if let (Some(cause), Some(name)) = (&problem.cause, problem.subject.agent())
                && let Some(wait) = self.data_status(name).and_then(|status| status.wait)
                && !wait.needs_primary
            {
                waits.push((cause.clone(), name.clone(), wait));
            }
        }

        for incident in problems {
            let own_waits: Vec<(&Name, &DataWait)> = waits
                .iter()
                .filter(|(cause, ..)| incident.has_key(cause))
                .map(|(_, name, wait)| (name, wait))
                .collect();
            if own_waits.iter().any(|(name, _)| self.has_state(name)) {
                self.add_offer(incident, &own_waits, nodes);
            }
        }
    }

    fn add_offer(
        &self,
        incident: &mut ProblemView,
        waits: &[(&Name, &DataWait)],
        nodes: &[NodeView],
    ) {
        let mut computers =
            Vec::from_iter(waits.iter().map(|(_, wait)| name_of(wait.primary, nodes)));
        computers.sort();
        computers.dedup();
        let computers =
            list_or_count(&Vec::from_iter(computers.iter().map(String::as_str)), "computers");
        let list = |is_listed: fn(&DataWait) -> bool| {
            let listed = waits.iter().filter(|(_, wait)| is_listed(wait));
            list_or_count(&Vec::from_iter(listed.map(|(name, _)| name.as_str())), "agents")
        };

        let all = list(|_| true);
        let mut loss = format!(
            "If you continue anyway, changes that are only on {computers} will be missing."
        );
        let without_copy = list(|wait| wait.offer.is_none());
        if !without_copy.is_empty() {
            loss = format!("{loss} No saved data of {without_copy} is within reach.");
        }

        let sentences = format!("The newest data of {all} may be on {computers}. {loss}");
        incident.detail = format!("{sentences} {}", incident.detail).trim_end().to_owned();
        let names = waits.iter().map(|(name, _)| (*name).clone()).collect();
        let warning = format!("{sentences} Such changes come back later as a conflict.");
        incident.remedies.push(Remedy::continue_anyway(names, warning));

        if let Some(left) = waits.iter().filter_map(|(_, wait)| wait.ends_in).max() {
            let names = list(|wait| wait.ends_in.is_some());
            let text = format!("As you have chosen, Covey continues {names} without {computers}");
            *incident = incident.clone().next(text, Some(self.now.wall + left));
        }
    }
}
