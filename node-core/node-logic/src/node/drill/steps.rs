//! Steps of a drill, which the conducting member takes about once a second.

use std::time::Duration;

use covey_types::{
    address::AddressUse,
    agent::{AgentStatus, probe::ProbeState},
    certificate::Role,
    event::Excerpt,
    ids::{Name, NodeId},
};

use super::ADDRESS_ADVICE;
use crate::{
    node::{Node, machine::local_view},
    outbox::CommandError,
    records::{DrillPhase, DrillRecord, DrilledStack},
    supervision::{desired_state, move_trial::failed_move},
};

/// Time that the stacks stay after the last one works. The paths through a reverse proxy are checked
/// every five seconds, and count as broken after several failures.
const STAY: Duration = Duration::from_secs(30);
/// Time for the copy and the stop of a stack, in addition to its start timeout.
const MOVE_MARGIN: Duration = Duration::from_mins(5);
/// Duration of a phase from which every admin takes the next step.
const STALL_TIME: Duration = Duration::from_mins(15);

/// State of a stack on its way to a node.
enum Arrival {
    Pending,
    /// The stack works there; `has_answered` is `true` if a probe has seen that.
    Works {
        has_answered: bool,
    },
    Failed(String),
}

impl Node {
    /// Takes the next step of each drill that this node conducts.
    pub(in crate::node) fn advance_drills(&mut self) {
        let homes: Vec<NodeId> = self
            .roster
            .iter()
            .map(|(home, _)| home)
            .filter(|home| self.drill_of(*home).is_some_and(|drill| self.conducts(drill)))
            .collect();

        for home in homes {
            let Some(before) = self.drill_of(home).cloned() else {
                continue;
            };
            let mut drill = before.clone();

            let next_phase = match drill.phase {
                DrillPhase::Leaving => self.follow_departure(&mut drill),
                DrillPhase::Staying => self.check_stay(&mut drill),
                DrillPhase::Returning => self.follow_return(home, &mut drill),
                DrillPhase::Ended => None,
            };
            if let Some(phase) = next_phase {
                drill.phase = phase;
                drill.since = self.now.wall;
            }
            if drill != before {
                self.store_drill(home, drill);
            }
        }
    }

    /// Returns `true` if the next step of a drill falls to this node.
    fn conducts(&self, drill: &DrillRecord) -> bool {
        if drill.phase == DrillPhase::Ended || !self.supervision.may_place(self.local_view()) {
            return false;
        }

        let admins = self
            .roster
            .iter()
            .filter(|(node, role)| *role == Role::Admin && self.membership.is_present(*node));
        let conductor = admins
            .map(|(node, _)| node)
            .max_by_key(|node| (*node == drill.by, *node));

        // The conductor may be online, but unable to write.
        let is_overdue = self.now.wall.since(drill.since) > STALL_TIME
            && self.roster.role(self.me) == Some(Role::Admin);
        let is_responsible = conductor == Some(self.me) || is_overdue;
        is_responsible && self.read_only.is_none() && !self.has_lost_network()
    }

    /// Records which stacks work on the standby. The phase ends when each has a result.
    fn follow_departure(&self, drill: &mut DrillRecord) -> Option<DrillPhase> {
        let elapsed = self.now.wall.since(drill.started);
        let is_open =
            |stack: &DrilledStack| stack.worked_after_s.is_none() && stack.fault.is_none();

        for stack in drill.stacks.iter_mut().filter(|stack| is_open(stack)) {
            match self.arrival(&stack.name, drill.to, elapsed) {
                Arrival::Pending => {}
                Arrival::Works { has_answered } => {
                    stack.worked_after_s = Some(elapsed.as_secs());
                    stack.has_answered = has_answered;
                }
                Arrival::Failed(reason) => stack.fault = Some(Excerpt::new(&reason)),
            }
        }

        (!drill.stacks.iter().any(is_open)).then_some(DrillPhase::Staying)
    }

    /// At the end of the stay, checks that the stacks still work, and that clients reach them.
    fn check_stay(&self, drill: &mut DrillRecord) -> Option<DrillPhase> {
        let has_working_stack = drill.stacks.iter().any(|stack| stack.fault.is_none());
        if has_working_stack && self.now.wall.since(drill.since) < STAY {
            return None;
        }

        let usage = AddressUse::Cluster;
        let missing_address = self.virtual_ip(&usage).filter(|_| {
            self.main_site() == Some(drill.to) && self.address_holder(&usage) != Some(drill.to)
        });
        let address_fault = missing_address
            .map(|ip| format!("the address {ip} did not follow it. {ADDRESS_ADVICE}"));

        for stack in drill.stacks.iter_mut().filter(|stack| stack.fault.is_none()) {
            let fault = match self.arrival(&stack.name, drill.to, Duration::MAX) {
                Arrival::Failed(reason) => Some(reason),
                _ if address_fault.is_some() => address_fault.clone(),
                Arrival::Pending => None,
                Arrival::Works { has_answered } => {
                    stack.has_answered |= has_answered;
                    self.path_note(&stack.name)
                }
            };
            stack.fault = fault.as_deref().map(Excerpt::new);
        }

        Some(DrillPhase::Returning)
    }

    /// Sends the stacks home, and ends the drill once they work there. While the home is offline,
    /// the drill waits, because the stacks would otherwise keep their pins on the standby.
    fn follow_return(&mut self, home: NodeId, drill: &mut DrillRecord) -> Option<DrillPhase> {
        if !self.membership.is_present(home) {
            return None;
        }

        // A home that was offline gets the full time from its return.
        let online_since = self.membership.peer(home).map_or(self.started, |peer| peer.since);
        let elapsed = self.now.wall.since(drill.since.max(online_since));

        let mut is_complete = true;
        for stack in &mut drill.stacks {
            let arrival = match self.send_home(&stack.name, drill.to, home) {
                Ok(true) => Arrival::Pending,
                Ok(false) => self.arrival(&stack.name, home, elapsed),
                Err(_) if elapsed < MOVE_MARGIN => Arrival::Pending,
                Err(reason) => Arrival::Failed(reason),
            };

            match arrival {
                Arrival::Pending => is_complete = false,
                Arrival::Works { .. } => {}
                Arrival::Failed(reason) if stack.fault.is_none() => {
                    stack.fault = Some(Excerpt::new(&format!("on the way back, {reason}")));
                }
                Arrival::Failed(_) => {}
            }
        }

        is_complete.then_some(DrillPhase::Ended)
    }

    /// Takes back the pin that the drill has given a stack; returns `true` if it still had that pin.
    /// A pin that a person has set since remains.
    fn send_home(&mut self, name: &Name, standby: NodeId, home: NodeId) -> Result<bool, String> {
        let pin = desired_state(&self.gossip, name).and_then(|desired| desired.intent.pin);
        if pin != Some(standby) {
            return Ok(false);
        }

        match self
            .supervision
            .send_home(name, home, local_view!(self), &mut self.out)
        {
            Ok(()) => Ok(true),
            Err(CommandError::CannotPlace { reasons, .. }) => Err(reasons.join("; ")),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Judges a stack that was sent to `node` the time `elapsed` ago.
    fn arrival(&self, name: &Name, node: NodeId, elapsed: Duration) -> Arrival {
        let computer = self.computer_name(node);
        if let Some(failed) = failed_move(&self.gossip, name).filter(|failed| failed.to == node) {
            return Arrival::Failed(format!("it could not move to {computer}: {}", failed.reason));
        }
        let desired = desired_state(&self.gossip, name)
            .filter(|desired| desired.intent.run && desired.intent.pin.is_none_or(|it| it == node));
        let Some(desired) = desired else {
            return Arrival::Failed("it was stopped, moved or removed meanwhile".to_owned());
        };
        if !self.membership.is_present(node) {
            return Arrival::Failed(format!("{computer} went offline"));
        }

        let hosting = self.supervision.host_of(name, self.local_view());
        let status = hosting.filter(|(host, _)| *host == node).map(|(_, status)| status);
        if let Some(probe) = status.and_then(|status| status.probe_in(ProbeState::Down)) {
            return Arrival::Failed(format!("it started on {computer}, but {probe}"));
        }
        if let Some(status) = status.filter(|status| has_passed_probes(status)) {
            let has_answered = status.probes.iter().any(|probe| probe.state == ProbeState::Up);
            return Arrival::Works { has_answered };
        }

        if elapsed < Duration::from_millis(desired.spec.limits.start_ms) + MOVE_MARGIN {
            return Arrival::Pending;
        }
        Arrival::Failed(match status.and_then(|status| status.service_fault.as_ref()) {
            Some(fault) => format!("on {computer}, {fault}"),
            None => format!("it did not work on {computer} in time"),
        })
    }
}

/// Returns `true` if an instance serves, and each port that has answered before does so again.
fn has_passed_probes(status: &AgentStatus) -> bool {
    status.is_serving()
        && status.probes.iter().all(|probe| {
            probe.expected.is_none()
                || matches!(probe.state, ProbeState::Up | ProbeState::NotChecked)
        })
}
