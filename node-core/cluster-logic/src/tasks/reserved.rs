//! Effect of reserved computers on the candidates for jobs.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::{Name, NodeId};

use super::{OpenTasks, Queue, TaskCandidate, Tasks};
use crate::market::reservation::{ActiveReservation, ReservationTarget};

impl Tasks {
    /// Keeps each reserved computer among the candidates only for the jobs of its holder, and
    /// returns the queues that thereby lost their last candidate.
    ///
    /// Jobs that run already are left to finish. They take no slot from the holder, and their CPU
    /// load does not keep the jobs of the holder out. Schedules run as always: a backup must not
    /// wait for the end of a night.
    pub fn apply_reservations(
        &self,
        active: &[ActiveReservation],
        candidates: &mut BTreeMap<Queue, Vec<TaskCandidate>>,
    ) -> BTreeSet<Queue> {
        let mut blocked_queues = BTreeSet::new();
        for reservation in active {
            let ReservationTarget::Computer(node) = reservation.target else { continue };
            let is_admitted = |queue: &Queue| admits(node, reservation.holder, queue);
            for (queue, nodes) in candidates.iter_mut().filter(|(queue, _)| queue.is_job()) {
                let Some(candidate) = nodes.iter_mut().find(|candidate| candidate.node == node)
                else {
                    continue;
                };
                if is_admitted(queue) {
                    let competes = |other: &Queue| {
                        other.job_class() == queue.job_class() && !is_admitted(other)
                    };
                    self.make_room(candidate, competes);
                    continue;
                }
                if queue.alone_rule().is_some() {
                    continue;
                }

                nodes.retain(|candidate| candidate.node != node);
                if nodes.is_empty() {
                    blocked_queues.insert(queue.clone());
                }
            }
        }
        blocked_queues
    }

    /// Returns the jobs that run on `node`, each with the node for whose user it works.
    #[must_use]
    pub fn job_users(&self, node: NodeId, active: &[ActiveReservation]) -> BTreeMap<u64, NodeId> {
        let name = Name::from_node_id(node);
        let user = |id: u64| {
            let job = self.get(id).filter(|job| job.is_assigned_to(&name))?;
            let held = held_computers(active, &job.spec.queue).next();
            Some((id, held.map_or(job.by, |(_, holder)| holder)))
        };

        let queues = self.open_queues().filter(|(queue, _)| queue.is_job());
        queues.flat_map(|(_, jobs)| jobs.running()).filter_map(user).collect()
    }

    /// Adds a slot to a computer for each running job of the queues that `competes` selects.
    fn make_room(&self, candidate: &mut TaskCandidate, competes: impl Fn(&Queue) -> bool) {
        let queues = self.open_queues().filter(|(queue, _)| queue.is_job() && competes(queue));
        let jobs = queues.map(|(_, jobs)| jobs).flat_map(OpenTasks::running);
        let runs_there =
            |id: &u64| self.get(*id).is_some_and(|job| job.is_assigned_to(&candidate.agent));
        let count = u32::try_from(jobs.filter(runs_there).count()).unwrap_or(u32::MAX);
        candidate.concurrency = candidate.concurrency.map(|slots| slots.saturating_add(count));
        if let Some(load) = &mut candidate.node_load {
            load.cpu_percent = 0;
        }
    }
}

/// Returns the computers that are reserved for the jobs of a queue, each with its holder.
pub(super) fn held_computers(
    active: &[ActiveReservation],
    queue: &Queue,
) -> impl Iterator<Item = (NodeId, NodeId)> {
    active.iter().filter_map(|reservation| {
        let ReservationTarget::Computer(node) = reservation.target else { return None };
        admits(node, reservation.holder, queue).then_some((node, reservation.holder))
    })
}

/// Returns `true` if the jobs of a queue may start on `node`, which `holder` has reserved.
///
/// A job within a job belongs to the computer of its parent. Those of `node` are admitted: their
/// parents are jobs of the holder, or are left to finish.
fn admits(node: NodeId, holder: NodeId, queue: &Queue) -> bool {
    queue
        .job()
        .is_some_and(|jobs| jobs.is_from(holder) || (jobs.is_from(node) && queue.job_level() > 0))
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
        tasks.apply(context, TaskCommand::Submit(vec![job; 3]), &mut Vec::new()).unwrap();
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
