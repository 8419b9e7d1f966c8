//! Tasks that are submitted again under their keys.

use covey_types::{
    agent::TaskPriority,
    ids::{Name, NodeId},
    time::Wall,
};

use super::{KeyedResponses, Log, ONE, TWO, name};
use crate::{
    cluster_state::{ApplyError, ApplyResponse, KeyError, ProposalEntry},
    request_key::{IdempotencyKey, RequestKey},
    tasks::{NewTask, TaskCommand, TaskPayload, Tasks},
};

/// Regression: keys were evicted with their tasks, so a retry after ten thousand tasks ran again.
#[test]
fn task_key_is_kept_for_ten_minutes_regardless_of_other_submissions() {
    let mut log = Log::default();
    let task_id = log.submit_keyed("invoice").unwrap();
    log.apply_task_command(TaskCommand::Cancel(vec![task_id])).unwrap();
    for _ in 0..=Tasks::MAX_ENDED / Tasks::MAX_SUBMISSION {
        let ids = log
            .apply_task_command(TaskCommand::Submit(vec![task(); Tasks::MAX_SUBMISSION]))
            .unwrap();
        log.apply_task_command(TaskCommand::Cancel(ids)).unwrap();
    }
    assert!(log.state.tasks().get(task_id).is_none(), "the task itself is forgotten");

    log.clock = KeyedResponses::KEY_TTL - 1;
    assert_eq!(log.submit_keyed("invoice"), Ok(task_id));
    log.clock = KeyedResponses::KEY_TTL;
    assert_ne!(log.submit_keyed("invoice"), Ok(task_id));
}

#[test]
fn key_of_a_task_is_kept_while_the_task_is_open() {
    let mut log = Log::default();
    let task_id = log.submit_keyed("invoice").unwrap();

    for _ in 0..3 {
        log.clock += KeyedResponses::KEY_TTL;
        assert_eq!(log.submit_keyed("invoice"), Ok(task_id));
    }
    log.apply_task_command(TaskCommand::Cancel(vec![task_id])).unwrap();
    log.clock += KeyedResponses::KEY_TTL;

    assert_ne!(log.submit_keyed("invoice"), Ok(task_id));
}

#[test]
fn key_of_another_task_or_caller_is_refused() {
    let mut log = Log::default();
    let reused_error = Err(KeyError::Reused { key: IdempotencyKey::new("k").unwrap() }.into());
    let planner = name("planner");
    let first_result = log.submit(vec![keyed("k", ONE, None, task())]);

    let payload = TaskPayload::Call { method: "do".to_owned(), params: "2".to_owned() };
    let other_task = NewTask { payload, ..task() };
    assert_eq!(log.submit(vec![keyed("k", ONE, None, other_task.clone())]), reused_error);
    assert_eq!(log.submit(vec![keyed("k", ONE, Some(&planner), task())]), reused_error);
    let conflicting_tasks = [task(), other_task].map(|task| keyed("new", ONE, None, task));
    assert!(
        log.submit(conflicting_tasks.into()).is_err(),
        "two different tasks of one submission cannot share a key"
    );
    assert_eq!(
        log.submit(vec![keyed("k", TWO, None, task())]),
        first_result,
        "a retry through another node gets the same response"
    );
    assert_eq!(log.state.tasks().open_count(), 1);
}

#[test]
fn submission_accepts_new_tasks_and_returns_all_ids() {
    let mut log = Log::default();
    let existing_id = log.submit_keyed("k").unwrap();

    let keyed = |key| keyed(key, ONE, None, task());
    let ids = log
        .submit(vec![task(), keyed("k"), keyed("l"), keyed("l"), task()])
        .unwrap();

    assert_eq!(
        ids,
        [existing_id + 1, existing_id, existing_id + 2, existing_id + 2, existing_id + 3]
    );
}

impl Log {
    fn submit_keyed(&mut self, key: &str) -> Result<u64, ApplyError> {
        Ok(self.submit(vec![keyed(key, ONE, None, task())])?[0])
    }

    fn submit(&mut self, tasks: Vec<NewTask>) -> Result<Vec<u64>, ApplyError> {
        self.apply_task_command(TaskCommand::Submit(tasks))
    }

    fn apply_task_command(&mut self, command: TaskCommand) -> Result<Vec<u64>, ApplyError> {
        let entry =
            ProposalEntry { clock: self.clock, ..ProposalEntry::new(ONE, Wall(7), command) };
        let response = self.state.apply(entry)?;
        let ApplyResponse::Tasks(task_response) = response else {
            panic!("{response:?}")
        };
        Ok(task_response.ids())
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
        trace: None,
        map: None,
        signature: None,
    }
}
