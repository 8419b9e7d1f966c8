//! Keeps other users' jobs off a reserved computer.
//!
//! A user can reserve a computer for a span of time, and is then the *holder* of that reservation.
//! Before jobs are dispatched, the computer is taken off the candidates for the jobs of other
//! users.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::{Name, NodeId};

use super::{Queue, TaskCandidate, Tasks};
use crate::market::reservation::{ActiveReservation, ReservationTarget};

/// Computer with a reservation in force.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReservedComputer {
    pub(super) node: NodeId,
    /// Node of the user who has reserved the computer.
    holder: NodeId,
}

impl Tasks {
    /// Removes each reserved computer from the candidates for other users' jobs. Returns the queues
    /// that have no candidate left as a result.
    ///
    /// Other users' jobs that are already running may finish, but the holder does not have to wait
    /// for them. Scheduled jobs run as usual, because a backup must not wait for a reservation that
    /// lasts all night.
    pub fn apply_reservations(
        &self,
        active: &[ActiveReservation],
        candidates: &mut BTreeMap<Queue, Vec<TaskCandidate>>,
    ) -> BTreeSet<Queue> {
        let mut blocked_queues = BTreeSet::new();

        for reserved in active.iter().filter_map(ReservedComputer::from_reservation) {
            for (queue, nodes) in candidates.iter_mut().filter(|(queue, _)| queue.is_job()) {
                let Some(candidate) = nodes.iter_mut().find(|other| other.node == reserved.node)
                else {
                    continue;
                };

                if reserved.admits(queue) {
                    self.make_room(candidate, reserved, queue);
                    continue;
                }

                let is_scheduled = queue.alone_rule().is_some();
                if is_scheduled {
                    continue;
                }

                nodes.retain(|candidate| candidate.node != reserved.node);
                if nodes.is_empty() {
                    blocked_queues.insert(queue.clone());
                }
            }
        }

        blocked_queues
    }

    /// Returns the ids of the jobs that run on `node`, each with the user that it works for. A user
    /// is identified by their node.
    #[must_use]
    pub fn job_users(&self, node: NodeId, active: &[ActiveReservation]) -> BTreeMap<u64, NodeId> {
        let name = Name::from_node_id(node);

        let mut users = BTreeMap::new();
        for (queue, jobs) in self.open_queues().filter(|(queue, _)| queue.is_job()) {
            for id in jobs.running() {
                let Some(job) = self.get(id) else { continue };
                if !job.is_assigned_to(&name) {
                    continue;
                }

                // A nested job is submitted by the reserved computer, but works for the holder.
                let user = match computers_reserved_for(active, queue).next() {
                    Some(reserved) => reserved.holder,
                    None => job.by,
                };
                users.insert(id, user);
            }
        }

        users
    }

    /// Lets the holder's jobs in `queue` start although other users' jobs are still running on the
    /// reserved computer. Adds an extra slot for each of those jobs, and ignores the CPU load.
    fn make_room(&self, candidate: &mut TaskCandidate, reserved: ReservedComputer, queue: &Queue) {
        let mut foreign_jobs: u32 = 0;
        for (other_queue, jobs) in self.open_queues() {
            let shares_slots = other_queue.is_job() && other_queue.job_class() == queue.job_class();
            if !shares_slots || reserved.admits(other_queue) {
                continue;
            }

            for id in jobs.running() {
                if self.get(id).is_some_and(|job| job.is_assigned_to(&candidate.agent)) {
                    foreign_jobs += 1;
                }
            }
        }

        if let Some(slots) = &mut candidate.concurrency {
            *slots = slots.saturating_add(foreign_jobs);
        }
        if let Some(load) = &mut candidate.node_load {
            load.cpu_percent = 0;
        }
    }
}

/// Returns the computers that are reserved for the jobs of a queue, each with its holder.
pub(super) fn computers_reserved_for(
    active: &[ActiveReservation],
    queue: &Queue,
) -> impl Iterator<Item = ReservedComputer> {
    active
        .iter()
        .filter_map(ReservedComputer::from_reservation)
        .filter(move |reserved| reserved.admits(queue))
}

impl ReservedComputer {
    /// Returns the reserved computer; `None` if something else is reserved.
    fn from_reservation(reservation: &ActiveReservation) -> Option<Self> {
        let ReservationTarget::Computer(node) = reservation.target else {
            return None;
        };
        Some(Self { node, holder: reservation.holder })
    }

    /// Returns `true` if the jobs of a queue may start on this computer.
    fn admits(self, queue: &Queue) -> bool {
        let Some(jobs) = queue.job() else { return false };

        // When a job submits another job, the submitter is the computer that runs the parent. A
        // parent on this computer either belongs to the holder, or started earlier and may finish.
        // Either way it may be waiting for its children, so we must let them run.
        let has_parent_here = jobs.is_from(self.node) && queue.job_level() > 0;
        jobs.is_from(self.holder) || has_parent_here
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{job::JobSpec, time::Wall};

    use super::*;
    use crate::tasks::{
        AloneRule, ApplyContext, Dispatcher, JobClass, LoadLimits, NewTask, TaskCommand,
    };

    const STUDIO: NodeId = NodeId([1; 32]);
    const HOLDER: NodeId = NodeId([2; 32]);
    const RIVAL: NodeId = NodeId([3; 32]);
    const RESERVED: [ActiveReservation; 1] = [ActiveReservation {
        target: ReservationTarget::Computer(STUDIO),
        holder: HOLDER,
        end: Wall(1),
    }];

    #[test]
    fn holder_gets_all_slots_beside_running_jobs_and_rivals_wait_for_the_end() {
        let mut tasks = Tasks::default();
        submit_three(&mut tasks, RIVAL, 0);
        assert_eq!(assign(&mut tasks, &[], 2), [1, 2]);

        submit_three(&mut tasks, HOLDER, 0);
        assert_eq!(assign(&mut tasks, &RESERVED, 2), [4, 5]);
        submit_three(&mut tasks, STUDIO, 0);
        assert_eq!(assign(&mut tasks, &RESERVED, 99), [6], "free slots are not for rivals");
        submit_three(&mut tasks, STUDIO, 1);
        assert_eq!(assign(&mut tasks, &RESERVED, 99), [10, 11, 12], "running jobs can finish");

        assert_eq!(assign(&mut tasks, &[], 99), [3, 7, 8, 9]);
    }

    #[test]
    fn jobs_of_the_holder_fill_the_reserved_computer_first() {
        for (slots, expected) in [(9, 6), (4, 4)] {
            let mut tasks = Tasks::default();
            submit_three(&mut tasks, HOLDER, 0);
            submit_three(&mut tasks, HOLDER, 0);

            let started = assign_among(&mut tasks, &RESERVED, slots, &[HOLDER, RIVAL, STUDIO]);

            assert_eq!((started.len(), tasks.job_users(STUDIO, &RESERVED).len()), (6, expected));
        }
    }

    #[test]
    fn schedule_of_a_rival_runs_and_counts_for_the_rival() {
        let mut tasks = Tasks::default();
        submit_class(&mut tasks, RIVAL, JobClass::Scheduled(AloneRule::Run));
        submit_three(&mut tasks, STUDIO, 1);

        assign(&mut tasks, &RESERVED, 99);

        let users = tasks.job_users(STUDIO, &RESERVED);
        assert_eq!([users[&1], users[&4]], [RIVAL, HOLDER]);
    }

    fn submit_three(tasks: &mut Tasks, by: NodeId, level: usize) {
        submit_class(tasks, by, JobClass::Level(level));
    }

    fn submit_class(tasks: &mut Tasks, by: NodeId, class: JobClass) {
        let job = NewTask::job_of_class(&JobSpec::default(), by, class).unwrap();
        let context = ApplyContext { clock: 1, by, at: Wall(1) };
        tasks
            .apply(context, TaskCommand::Submit(vec![job; 3]), &mut Vec::new())
            .unwrap();
    }

    /// Runs a round with `STUDIO` as the only computer, and returns the jobs that start.
    fn assign(tasks: &mut Tasks, active: &[ActiveReservation], slots: u32) -> Vec<u64> {
        assign_among(tasks, active, slots, &[STUDIO])
    }

    fn assign_among(
        tasks: &mut Tasks,
        active: &[ActiveReservation],
        slots: u32,
        nodes: &[NodeId],
    ) -> Vec<u64> {
        let candidate = |node: &NodeId| TaskCandidate {
            agent: Name::from_node_id(*node),
            node: *node,
            extra_capabilities: 0,
            node_load: None,
            ask: None,
            concurrency: Some(slots),
        };
        let queues = tasks
            .open_queues()
            .map(|(queue, _)| (queue.clone(), nodes.iter().map(candidate).collect()));
        let mut candidates = queues.collect();
        tasks.apply_reservations(active, &mut candidates);
        let mut dispatcher = Dispatcher::new(7);
        dispatcher.set_reservations(active.to_vec());
        let round = dispatcher.round(tasks, 1, &candidates, LoadLimits::default());
        let mut started: Vec<u64> = round.choices.iter().map(|choice| choice.task).collect();
        let context = ApplyContext { clock: 1, by: STUDIO, at: Wall(1) };
        let command = TaskCommand::Assign { choices: round.choices, max_in_flight: 1 };
        tasks.apply(context, command, &mut Vec::new()).unwrap();
        started.sort_unstable();
        started
    }
}
