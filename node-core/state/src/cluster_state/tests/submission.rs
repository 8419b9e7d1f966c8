//! Tasks that are submitted again under their keys.

use covey_types::{
    agent::TaskPriority,
    ids::{Name, NodeId},
    time::Wall,
};

use super::{KeyedResponses, Log, ONE, TWO, name};
use crate::{
    balancer::{NewTask, TaskCommand, TaskPayload, Tasks},
    cluster_state::{ApplyError, ApplyResponse, KeyError, ProposalEntry},
    request_key::{IdempotencyKey, RequestKey},
};

/// Regression: keys were evicted with their tasks, so a retry after ten thousand tasks ran again.
#[test]
fn task_key_is_kept_for_ten_minutes_regardless_of_other_submissions() {
    let mut log = Log::default();
    let first = log.submit_keyed("invoice").unwrap();
    log.tasks(TaskCommand::Cancel(vec![first])).unwrap();
    for _ in 0..=Tasks::MAX_ENDED / Tasks::MAX_SUBMISSION {
        let ids = log.tasks(TaskCommand::Submit(vec![task(); Tasks::MAX_SUBMISSION])).unwrap();
        log.tasks(TaskCommand::Cancel(ids)).unwrap();
    }
    assert!(log.value.tasks().get(first).is_none(), "the task itself is forgotten");

    log.clock = KeyedResponses::KEY_TTL - 1;
    assert_eq!(log.submit_keyed("invoice"), Ok(first));
    log.clock = KeyedResponses::KEY_TTL;
    assert_ne!(log.submit_keyed("invoice"), Ok(first));
}

#[test]
fn key_of_a_task_is_kept_while_the_task_is_open() {
    let mut log = Log::default();
    let first = log.submit_keyed("invoice").unwrap();

    for _ in 0..3 {
        log.clock += KeyedResponses::KEY_TTL;
        assert_eq!(log.submit_keyed("invoice"), Ok(first));
    }
    log.tasks(TaskCommand::Cancel(vec![first])).unwrap();
    log.clock += KeyedResponses::KEY_TTL;

    assert_ne!(log.submit_keyed("invoice"), Ok(first));
}

#[test]
fn key_of_another_task_or_caller_is_refused() {
    let mut log = Log::default();
    let reused = Err(KeyError::Reused { key: IdempotencyKey::new("k").unwrap() }.into());
    let planner = name("planner");
    let first = log.submit(vec![keyed("k", ONE, None, task())]);

    let payload = TaskPayload::Call { method: "do".to_owned(), params: "2".to_owned() };
    let other = NewTask { payload, ..task() };
    assert_eq!(log.submit(vec![keyed("k", ONE, None, other.clone())]), reused);
    assert_eq!(log.submit(vec![keyed("k", ONE, Some(&planner), task())]), reused);
    let both = [task(), other].map(|task| keyed("new", ONE, None, task));
    assert!(log.submit(both.into()).is_err(), "nor are two tasks of one submission the same");
    assert_eq!(log.submit(vec![keyed("k", TWO, None, task())]), first, "people ask where they can");
    assert_eq!(log.value.tasks().open_count(), 1);
}

#[test]
fn submission_accepts_new_tasks_and_returns_all_ids() {
    let mut log = Log::default();
    let there = log.submit_keyed("k").unwrap();

    let keyed = |key| keyed(key, ONE, None, task());
    let ids = log.submit(vec![task(), keyed("k"), keyed("l"), keyed("l"), task()]).unwrap();

    assert_eq!(ids, [there + 1, there, there + 2, there + 2, there + 3]);
}

impl Log {
    fn submit_keyed(&mut self, key: &str) -> Result<u64, ApplyError> {
        Ok(self.submit(vec![keyed(key, ONE, None, task())])?[0])
    }

    fn submit(&mut self, tasks: Vec<NewTask>) -> Result<Vec<u64>, ApplyError> {
        self.tasks(TaskCommand::Submit(tasks))
    }

    fn tasks(&mut self, command: TaskCommand) -> Result<Vec<u64>, ApplyError> {
        let entry =
            ProposalEntry { clock: self.clock, ..ProposalEntry::new(ONE, Wall(7), command) };
        let granted = self.value.apply(entry)?;
        let ApplyResponse::Tasks(done) = granted else { panic!("{granted:?}") };
        Ok(done.ids())
    }
}

fn keyed(key: &str, node: NodeId, agent: Option<&Name>, task: NewTask) -> NewTask {
    let proposal = TaskCommand::Submit(vec![task.clone()]).into();
    NewTask {
        key: Some(RequestKey::new(IdempotencyKey::new(key).unwrap(), node, agent, &proposal)),
        ..task
    }
}

pub(super) fn task() -> NewTask {
    NewTask {
        queue: "a".parse().unwrap(),
        payload: TaskPayload::Call { method: "do".to_owned(), params: "1".to_owned() },
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: NewTask::TIMEOUT_MS,
        attempts: NewTask::ATTEMPTS,
        key: None,
        session: None,
        pay: None,
        check: None,
        trace: None,
    }
}
