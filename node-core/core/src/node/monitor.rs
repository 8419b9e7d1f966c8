//! Measurements, and the alerts derived from them.

use covey_types::{
    alert::{AlertRule, Subject},
    ids::NodeId,
    time::{Now, Wall},
};

use crate::{
    monitor::{AlertCommand, AlertMonitor, AlertNotice, AlertView},
    node::{Node, machine::local_view},
    outbox::CommandError,
    records::Breach,
};

impl Node {
    /// Handles exceeded thresholds and lasting problems. Before this node has synchronized with the
    /// cluster, it neither raises nor clears alerts.
    pub(super) fn on_measured(&mut self, now: Now, mut breaches: Vec<Breach>) {
        if self.supervision.is_settled() {
            breaches.retain(|breach| self.is_covered(breach));
            let voters = self.supervision.voters();
            let cluster = self.cluster();
            breaches.extend(self.problem_watch.quorum(now, voters, cluster));
            if self.problem_watch.is_due(now.at) {
                let problems = self.problems();
                let alerts = self.alerts(now.wall);
                self.problem_watch.evaluate(now, &problems, &alerts, &self.settings);
            }
            breaches.extend(self.problem_watch.breaches());
            let inputs = local_view!(self);
            self.monitor.on_measured(breaches, inputs, &mut self.out);
        }
    }

    /// Returns `false` if the breach is of a user-defined rule whose node names do not match this
    /// node.
    fn is_covered(&self, breach: &Breach) -> bool {
        let (AlertRule::Own(rule), Some(node)) = (breach.rule, breach.subject.node()) else {
            return true;
        };
        let rule = self.settings.alert_rules.get(rule);
        rule.is_none_or(|rule| rule.covers_node(node, &self.profile.name))
    }

    /// Returns the notifications about alerts that this node has to send.
    #[must_use]
    pub fn alert_notices(&self) -> Vec<AlertNotice> {
        if !self.supervision.is_settled() {
            return Vec::new();
        }
        self.monitor.notices(local_view!(self))
    }

    /// Records that notifications have reported the change of an alert.
    pub(super) fn on_alert_notified(&mut self, notice: &AlertNotice) {
        AlertMonitor::on_notified(notice, &self.gossip, &mut self.out);
    }

    /// Applies a user's command to the alerts of a rule and a subject.
    pub(super) fn on_alert(
        &mut self,
        actor: NodeId,
        rule: AlertRule,
        subject: Subject,
        command: &AlertCommand,
    ) -> Result<(), CommandError> {
        let inputs = local_view!(self);
        let is_applied =
            AlertMonitor::on_command(actor, rule, subject, command, inputs, &mut self.out);
        if is_applied { Ok(()) } else { Err(CommandError::NoAlert) }
    }

    /// Returns the latest alert of every rule and subject.
    #[must_use]
    pub fn alerts(&self, now: Wall) -> Vec<AlertView> {
        AlertMonitor::view(&self.gossip, now)
    }
}
