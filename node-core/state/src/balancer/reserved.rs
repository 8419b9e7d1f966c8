//! Effect of reserved computers on the candidates for jobs.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::NodeId;

use super::{OpenTasks, Queue, TaskCandidate, Tasks};
use crate::economics::reservation::{ActiveReservation, ReservationTarget};

impl Tasks {
    /// Keeps each reserved computer among the candidates only for the jobs of its holder, and
    /// returns the queues that thereby lost their last candidate.
    ///
    /// Jobs that run already are left to finish. They take no slot from the holder, and their CPU
    /// load does not keep the jobs of the holder out.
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
                nodes.retain(|candidate| candidate.node != node);
                if nodes.is_empty() {
                    blocked_queues.insert(queue.clone());
                }
            }
        }
        blocked_queues
    }

    /// Adds a slot to a computer for each running job of the queues that `competes` selects.
    fn make_room(&self, candidate: &mut TaskCandidate, competes: impl Fn(&Queue) -> bool) {
        let queues = self.open_queues().filter(|(queue, _)| queue.is_job() && competes(queue));
        let jobs = queues.map(|(_, jobs)| jobs).flat_map(OpenTasks::running);
        let runs_there =
            |id: &u64| self.get(*id).is_some_and(|job| job.is_assigned_to(&candidate.agent));
        let count = u32::try_from(jobs.filter(runs_there).count()).unwrap_or(u32::MAX);
        candidate.concurrency = candidate.concurrency.map(|slots| slots.saturating_add(count));
        if let Some(load) = candidate.node_load.as_mut().filter(|_| count > 0) {
            load.cpu_percent = 0;
        }
    }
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
    use covey_types::{ids::Name, job::JobSpec, time::Wall};

    use super::*;
    use crate::balancer::{ApplyContext, Dispatcher, JobClass, LoadLimits, NewTask, TaskCommand};

    const STUDIO: NodeId = NodeId([1; 32]);
    const HOLDER: NodeId = NodeId([2; 32]);
    const RIVAL: NodeId = NodeId([3; 32]);

    #[test]
    fn holder_gets_all_slots_beside_running_jobs_and_rivals_wait_for_the_end() {
        let target = ReservationTarget::Computer(STUDIO);
        let reserved = [ActiveReservation { target, holder: HOLDER, end: Wall(1) }];
        let mut tasks = Tasks::default();
        submit_three(&mut tasks, RIVAL, 0);
        assert_eq!(assign(&mut tasks, &[], 2), [1, 2]);

        submit_three(&mut tasks, HOLDER, 0);
        assert_eq!(assign(&mut tasks, &reserved, 2), [4, 5]);
        submit_three(&mut tasks, STUDIO, 0);
        assert_eq!(assign(&mut tasks, &reserved, 99), [6], "free slots are not for rivals");
        submit_three(&mut tasks, STUDIO, 1);
        assert_eq!(assign(&mut tasks, &reserved, 99), [10, 11, 12], "running jobs can finish");

        assert_eq!(assign(&mut tasks, &[], 99), [3, 7, 8, 9]);
    }

    fn submit_three(tasks: &mut Tasks, by: NodeId, level: usize) {
        let job = NewTask::job_of_class(&JobSpec::default(), by, JobClass::Level(level)).unwrap();
        let context = ApplyContext { clock: 1, by, at: Wall(1) };
        tasks.apply(context, TaskCommand::Submit(vec![job; 3]), &mut Vec::new()).unwrap();
    }

    /// Runs a round with `STUDIO` as the only computer, and returns the jobs that start.
    fn assign(tasks: &mut Tasks, active: &[ActiveReservation], slots: u32) -> Vec<u64> {
        let studio = TaskCandidate {
            agent: Name::from_node_id(STUDIO),
            node: STUDIO,
            extra_capabilities: 0,
            node_load: None,
            ask: None,
            concurrency: Some(slots),
        };
        let queues = tasks.open_queues().map(|(queue, _)| (queue.clone(), vec![studio.clone()]));
        let mut candidates = queues.collect();
        tasks.apply_reservations(active, &mut candidates);
        let round = Dispatcher::new(7).round(tasks, 1, &candidates, LoadLimits::default());
        let mut started: Vec<u64> = round.choices.iter().map(|choice| choice.task).collect();
        let context = ApplyContext { clock: 1, by: STUDIO, at: Wall(1) };
        let command = TaskCommand::Assign { choices: round.choices, max_in_flight: 1 };
        tasks.apply(context, command, &mut Vec::new()).unwrap();
        started.sort_unstable();
        started
    }
}
