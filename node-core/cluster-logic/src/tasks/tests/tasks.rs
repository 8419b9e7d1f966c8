//! Life cycle of tasks.

use covey_types::{
    agent::TaskPriority,
    ids::{Name, NodeId},
};

use super::{
    NODE, SECOND, accept, agent, apply, assign, context_at, done, new_task, queue, single_task,
};
use crate::tasks::{
    ApplyContext, AttemptEnd, Dispatcher, LoadLimits, NewTask, Settlement, StrategyKind,
    TaskCandidate, TaskCommand, TaskEnd, TaskError, TaskPayload, TaskPhase, TaskResponse,
    TaskState, TaskValue, TaskView, Tasks,
};

#[test]
fn task_is_done_once() {
    let (mut tasks, id) = single_task();
    assign(&mut tasks, SECOND, id, 1);

    assert_eq!(done(&mut tasks, 2 * SECOND, id, 1), 1);
    assert_eq!(done(&mut tasks, 3 * SECOND, id, 1), 0);

    let task = tasks.get(id).unwrap();
    let ending = TaskEnd::Done { value: Some(TaskValue::Response("42".to_owned())) };
    let expected_state = TaskState::Ended { ending, agent: Some(agent(1)), at: 2 * SECOND };
    assert_eq!(task.state, expected_state);
    let record = tasks.record(&agent(1));
    assert_eq!((record.in_flight, record.assigned, record.done), (0, 1, 1));
}

#[test]
fn second_steward_assigns_nothing_that_the_first_did() {
    let (mut tasks, id) = single_task();

    assert!(assign(&mut tasks, SECOND, id, 1));
    assert!(!assign(&mut tasks, SECOND, id, 2));

    assert_eq!(tasks.get(id).unwrap().attempt, 1);
    assert_eq!(tasks.record(&agent(2)).in_flight, 0);
}

#[test]
fn agent_at_its_limit_gets_no_task_of_any_queue() {
    let mut tasks = Tasks::default();
    let ids = accept(&mut tasks, vec![new_task("a"), new_task("b")]);
    let choice = |task: u64| vec![super::choice(task, 1, 1)];

    let first = TaskCommand::Assign { choices: choice(ids[0]), max_in_flight: 1 };
    assert_eq!(apply(&mut tasks, context_at(SECOND), first), Ok(TaskResponse::AttemptsChanged(1)));
    let second = TaskCommand::Assign { choices: choice(ids[1]), max_in_flight: 1 };
    assert_eq!(apply(&mut tasks, context_at(SECOND), second), Ok(TaskResponse::AttemptsChanged(0)));
}

#[test]
fn lost_attempts_are_repeated_after_pauses_and_then_fail() {
    let mut tasks = Tasks::default();
    let id = accept(&mut tasks, vec![NewTask { attempts: 3, ..new_task("a") }])[0];
    let mut clock = SECOND;
    let mut pauses = Vec::new();
    for attempt in 1..=3 {
        assert!(super::assign_attempt(&mut tasks, clock, id, attempt, 1));
        let lost = AttemptEnd::Lost { reason: "it ended".to_owned() };
        super::settle(&mut tasks, clock, id, attempt, lost);
        if let TaskState::Queued { not_before, .. } = tasks.get(id).unwrap().state {
            pauses.push(not_before - clock);
            assert!(!super::assign_attempt(&mut tasks, not_before - 1, id, attempt + 1, 1));
            clock = not_before;
        }
    }

    assert_eq!(pauses, [Tasks::BACK_OFF, 2 * Tasks::BACK_OFF]);
    let TaskState::Ended { ending: TaskEnd::Failed(failure), .. } = &tasks.get(id).unwrap().state
    else {
        panic!("{:?}", tasks.get(id))
    };
    assert_eq!(failure.to_string(), "3 attempts failed, the last: it ended");
}

#[test]
fn unaccepted_attempts_are_not_counted() {
    let mut tasks = Tasks::default();
    let id = accept(&mut tasks, vec![NewTask { attempts: 1, ..new_task("a") }])[0];

    for attempt in 1..=50 {
        let clock = u64::from(attempt) * SECOND;
        assert!(super::assign_attempt(&mut tasks, clock, id, attempt, 1));
        let untaken = AttemptEnd::NotStarted { reason: "busy".to_owned() };
        super::settle(&mut tasks, clock, id, attempt, untaken);
    }

    assert!(!tasks.get(id).unwrap().is_over());
    assert_eq!(tasks.record(&agent(1)).in_flight, 0);
}

/// A steward abandoned the first attempt too early, so both agents respond.
#[test]
fn first_answer_of_two_attempts_is_the_result() {
    let (mut tasks, id) = single_task();
    assign(&mut tasks, SECOND, id, 1);
    let lost = AttemptEnd::Lost { reason: "no answer".to_owned() };
    super::settle(&mut tasks, 2 * SECOND, id, 1, lost);
    assert!(super::assign_attempt(&mut tasks, 3 * SECOND, id, 2, 2));

    assert_eq!(done(&mut tasks, 4 * SECOND, id, 1), 1);
    let second_result = AttemptEnd::Done { value: TaskValue::Response("2".to_owned()), took_us: 1 };
    let second_result = Settlement { task: id, attempt: 2, agent: agent(2), end: second_result };
    assert_eq!(
        apply(&mut tasks, context_at(5 * SECOND), TaskCommand::Settle(vec![second_result])),
        Ok(TaskResponse::AttemptsChanged(0))
    );

    let first = tasks.record(&agent(1));
    let second = tasks.record(&agent(2));
    assert_eq!((first.in_flight, second.in_flight), (0, 0));
    assert_eq!((first.done, second.done), (1, 0));
}

#[test]
fn most_urgent_task_is_first_in_the_queue() {
    let mut tasks = Tasks::default();
    let task_with = |priority, ttl_ms| NewTask { priority, ttl_ms, ..new_task("a") };
    let ids = accept(
        &mut tasks,
        vec![
            task_with(TaskPriority::Low, Some(1)),
            task_with(TaskPriority::Normal, None),
            task_with(TaskPriority::Normal, Some(9_000)),
            task_with(TaskPriority::Normal, Some(5_000)),
            task_with(TaskPriority::High, None),
        ],
    );

    let waiting_ids: Vec<u64> = tasks.open_tasks_of(&queue("a")).unwrap().waiting().collect();

    assert_eq!(waiting_ids, [4, 3, 2, 1, 0].map(|index| ids[index]));
}

#[test]
fn task_expires_at_its_time_and_not_before() {
    let mut tasks = Tasks::default();
    let id = accept(&mut tasks, vec![NewTask { ttl_ms: Some(1_000), ..new_task("a") }])[0];

    assert_eq!(
        apply(&mut tasks, context_at(SECOND - 1), TaskCommand::Expire(vec![id])),
        Ok(TaskResponse::AttemptsChanged(0))
    );
    assert!(!assign(&mut tasks, SECOND, id, 1));
    assert_eq!(tasks.expired(SECOND).collect::<Vec<_>>(), [id]);
    assert_eq!(
        apply(&mut tasks, context_at(SECOND), TaskCommand::Expire(vec![id])),
        Ok(TaskResponse::AttemptsChanged(1))
    );
    assert_eq!(tasks.expiries().next(), None);
}

#[test]
fn task_that_is_named_twice_is_cancelled_once() {
    let (mut tasks, id) = single_task();

    let response = apply(&mut tasks, context_at(SECOND), TaskCommand::Cancel(vec![id, id]));

    assert_eq!(response, Ok(TaskResponse::Cancelled(vec![id])));
}

#[test]
fn cancelled_task_takes_no_result() {
    let (mut tasks, id) = single_task();
    assign(&mut tasks, SECOND, id, 1);

    assert_eq!(
        apply(&mut tasks, context_at(SECOND), TaskCommand::Cancel(vec![id])),
        Ok(TaskResponse::Cancelled(vec![id]))
    );
    assert_eq!(done(&mut tasks, 2 * SECOND, id, 1), 0);

    assert_eq!(tasks.record(&agent(1)).in_flight, 0);
    assert_eq!(
        apply(&mut tasks, context_at(SECOND), TaskCommand::Cancel(vec![id])),
        Ok(TaskResponse::Cancelled(vec![]))
    );
    assert_eq!(
        apply(&mut tasks, context_at(SECOND), TaskCommand::Cancel(vec![99])),
        Err(TaskError::UnknownTask { task: 99 })
    );
}

#[test]
fn submission_is_accepted_whole_or_not_at_all() {
    let mut tasks = Tasks::default();
    let invalid_task = NewTask { timeout_ms: 0, ..new_task("a") };
    let many = |count| vec![new_task("a"); count];
    let call = |bytes| TaskPayload::Call { method: "do".to_owned(), params: "x".repeat(bytes) };
    let too_long_task = NewTask { payload: call(Tasks::MAX_TEXT + 1), ..new_task("a") };
    let large_task = NewTask { payload: call(Tasks::MAX_TEXT), ..new_task("a") };

    let invalid_field = |field: &str| Err(TaskError::InvalidField { field: field.to_owned() });
    let mut submit = |new_tasks| apply(&mut tasks, context_at(0), TaskCommand::Submit(new_tasks));
    assert_eq!(submit(vec![new_task("a"), invalid_task]), invalid_field("timeout_ms"));
    assert_eq!(submit(vec![too_long_task]), invalid_field("params"));
    assert!(matches!(submit(many(0)), Err(TaskError::Count { .. })));
    assert!(matches!(submit(many(Tasks::MAX_SUBMISSION + 1)), Err(TaskError::Count { .. })));
    assert!(matches!(submit(vec![large_task; 3]), Err(TaskError::TooLarge { .. })));
    for _ in 0..Tasks::MAX_OPEN / Tasks::MAX_SUBMISSION {
        submit(many(Tasks::MAX_SUBMISSION)).unwrap();
    }
    assert!(matches!(submit(many(1)), Err(TaskError::Full { .. })));
    assert_eq!(tasks.open_count(), Tasks::MAX_OPEN);
}

#[test]
fn refusal_of_a_field_names_its_limit() {
    let call = |method_len, params_len| {
        let payload =
            TaskPayload::Call { method: "m".repeat(method_len), params: "1".repeat(params_len) };
        NewTask { payload, ..new_task("a") }
    };

    for (task, limit) in [
        (call(1, 40_000), "params of a task must be at most 32768 bytes long"),
        (call(65, 1), "method of a task must be 1 to 64 bytes long"),
        (NewTask { attempts: 101, ..new_task("a") }, "from 1 to 100"),
        (NewTask { timeout_ms: 0, ..new_task("a") }, "from 1 to 2592000000"),
        (NewTask { ttl_ms: Some(0), ..new_task("a") }, "from 1 to 31536000000"),
    ] {
        let error = Tasks::default().check_one(&task).unwrap_err();
        assert!(error.to_string().ends_with(limit), "{error}");
    }
}

#[test]
fn deep_result_of_an_earlier_version_is_shown_as_text() {
    let deep = "[".repeat(127) + &"]".repeat(127);

    let shown = TaskValue::Response(deep.clone()).to_json();

    assert_eq!(shown, Some(deep.into()));
}

#[test]
fn finished_tasks_are_retained_for_a_while() {
    let mut tasks = Tasks::default();
    let mut ids = Vec::new();
    for _ in 0..=Tasks::MAX_ENDED / Tasks::MAX_SUBMISSION {
        ids.extend(accept(&mut tasks, vec![new_task("a"); Tasks::MAX_SUBMISSION]));
    }
    for chunk in ids.chunks(Tasks::MAX_SUBMISSION) {
        apply(&mut tasks, context_at(0), TaskCommand::Cancel(chunk.to_vec())).unwrap();
    }

    assert_eq!(tasks.iter().count(), Tasks::MAX_ENDED);
    assert!(tasks.get(ids[0]).is_none());
    assert_eq!(tasks.open_count(), 0);
}

/// A batch of large results evicts the oldest results of its own queue only.
#[test]
fn results_are_bounded_and_none_is_lost_to_another_queue() {
    let mut tasks = Tasks::default();
    let first = accept(&mut tasks, vec![new_task("b")])[0];
    let batch = accept(&mut tasks, vec![new_task("a"); 300]);
    for (clock, id) in (1..).zip([first].iter().chain(&batch)) {
        assert!(assign(&mut tasks, clock, *id, 1));
        let value = if *id == first {
            "42".to_owned()
        } else {
            "x".repeat(30_000)
        };
        let end = AttemptEnd::Done { value: TaskValue::Response(value), took_us: 1 };
        assert_eq!(super::settle(&mut tasks, clock, *id, 1, end), 1);
    }

    assert_eq!(tasks.view(first, 0).unwrap().value, Some(42.into()));
    let views = tasks.views(&batch, 0).unwrap();
    assert_eq!((views.tasks.len(), views.evicted), (300, vec![]));
    assert!(views.tasks.iter().all(|task| task.state == TaskPhase::Done));
    let is_evicted =
        |task: &TaskView| task.reason.as_deref() == Some("its result is no longer kept");
    let evicted_count = views.tasks.iter().filter(|task| is_evicted(task)).count();
    assert!((1..30).contains(&evicted_count), "{evicted_count}");
    assert!(views.tasks[..evicted_count].iter().all(is_evicted), "the oldest are dropped first");
    assert_eq!(tasks.views(&[999], 0), Err(TaskError::UnknownTask { task: 999 }));
}

/// Regression: a small batch evicted the results of the largest queue.
#[test]
fn small_batch_evicts_no_result_of_a_larger_queue() {
    let mut tasks = Tasks::default();
    let large = complete(&mut tasks, "a", 270, 30_000);

    let small = complete(&mut tasks, "b", 50, 20_000);

    assert_eq!((count_results(&tasks, &large), count_results(&tasks, &small)), (270, 50));
}

#[test]
fn thousand_large_results_evict_only_results_of_their_own_queue() {
    let mut tasks = Tasks::default();
    let large = complete(&mut tasks, "a", 270, 30_000);
    let small = complete(&mut tasks, "b", 1, 10);

    let batch = complete(&mut tasks, "c", 1_000, 20_000);

    assert_eq!((count_results(&tasks, &large), count_results(&tasks, &small)), (270, 1));
    let views = tasks.views(&batch, 0).unwrap();
    assert_eq!((views.tasks.len(), views.evicted), (1_000, vec![]));
    assert!(views.tasks.iter().all(|task| task.state == TaskPhase::Done));
    let retained_count = count_results(&tasks, &batch);
    assert!(
        (400..=Tasks::MAX_RETAINED_BYTES / 20_000).contains(&retained_count),
        "{retained_count}"
    );
    assert_eq!(
        count_results(&tasks, &batch[1_000 - retained_count..]),
        retained_count,
        "the latest stay"
    );
}

#[test]
fn total_of_all_results_is_bounded_and_shared_equally() {
    let mut tasks = Tasks::default();
    let small = complete(&mut tasks, "small", 50, 30_000);

    let queues: Vec<Vec<u64>> = (0..Tasks::FULL_QUEUES + 2)
        .map(|queue| complete(&mut tasks, &format!("q{queue}"), 280, 30_000))
        .collect();

    assert_eq!(count_results(&tasks, &small), 50, "less than an equal share");
    let retained_counts: Vec<usize> = queues.iter().map(|ids| count_results(&tasks, ids)).collect();
    let min_count = retained_counts.iter().min().unwrap();
    let max_count = retained_counts.iter().max().unwrap();
    assert!(max_count - min_count <= 1, "{retained_counts:?}");
    let total = (50 + retained_counts.iter().sum::<usize>()) * 30_000;
    let bound = Tasks::FULL_QUEUES * Tasks::MAX_RETAINED_BYTES;
    assert!((bound - 100_000..=bound).contains(&total), "{total} of {bound}");
}

#[test]
fn ended_tasks_evict_no_task_of_another_queue() {
    let mut tasks = Tasks::default();
    let full_history = std::iter::repeat_n("a", Tasks::MAX_ENDED / Tasks::MAX_SUBMISSION);

    for capability in full_history.chain(["b"]) {
        let ids = accept(&mut tasks, vec![new_task(capability); Tasks::MAX_SUBMISSION]);
        apply(&mut tasks, context_at(0), TaskCommand::Cancel(ids)).unwrap();
    }

    assert_eq!(tasks.iter().count(), Tasks::MAX_ENDED + Tasks::MAX_SUBMISSION);
}

/// Completes new tasks of one queue, `count` with results of `bytes` bytes each; returns their ids.
fn complete(tasks: &mut Tasks, capability: &str, count: usize, bytes: usize) -> Vec<u64> {
    let ids = accept(tasks, vec![new_task(capability); count]);
    let value = format!("{:?}", "x".repeat(bytes - 2));
    for id in &ids {
        assert!(assign(tasks, *id, *id, 1));
        let end = AttemptEnd::Done { value: TaskValue::Response(value.clone()), took_us: 1 };
        assert_eq!(super::settle(tasks, *id, *id, 1, end), 1);
    }
    ids
}

/// Returns the number of these tasks whose result is retained.
fn count_results(tasks: &Tasks, ids: &[u64]) -> usize {
    let views = tasks.views(ids, 0).unwrap();
    views.tasks.iter().filter(|task| task.value.is_some()).count()
}

#[test]
fn lost_task_is_retried_under_its_key_on_another_agent() {
    let (mut tasks, id) = single_task();
    let first_key = tasks.get(id).unwrap().call_key(id);
    assert!(assign(&mut tasks, SECOND, id, 1));

    let lost = AttemptEnd::Lost { reason: "it crashed".to_owned() };
    assert_eq!(super::settle(&mut tasks, SECOND, id, 1, lost), 1);

    assert_eq!(tasks.get(id).unwrap().call_key(id), first_key);
    assert_eq!(next_agent(&tasks, &[1, 2]), Some(agent(2)));
    assert_eq!(next_agent(&tasks, &[1]), Some(agent(1)), "there is no other");
}

/// While an agent runs and may still handle a task, no other agent starts that task.
#[test]
fn late_task_stays_with_its_agent() {
    let (mut tasks, id) = single_task();
    assert!(assign(&mut tasks, SECOND, id, 1));
    let key = tasks.get(id).unwrap().call_key(id);

    let late = AttemptEnd::Late { reason: "no answer".to_owned() };
    assert_eq!(super::settle(&mut tasks, SECOND, id, 1, late), 1);

    assert_eq!(next_agent(&tasks, &[1, 2, 3]), Some(agent(1)));
    assert_eq!(next_agent(&tasks, &[2]), Some(agent(2)), "the first is gone");
    assert_eq!(tasks.get(id).unwrap().call_key(id), key, "the call keeps its idempotency key");
}

/// Returns the agent that a steward chooses next for the only task, among the `running` agents.
fn next_agent(tasks: &Tasks, running: &[usize]) -> Option<Name> {
    let candidate = |number: &usize| TaskCandidate {
        agent: agent(*number),
        node: NODE,
        extra_capabilities: 0,
        node_load: None,
        ask: None,
        concurrency: Some(1),
    };
    let candidates = [(queue("a"), running.iter().map(candidate).collect())].into();
    let round = Dispatcher::new(7).round(tasks, 60 * SECOND, &candidates, LoadLimits::default());
    round.choices.first().map(|choice| choice.agent.clone())
}

#[test]
fn node_cancels_only_its_own_tasks() {
    let (mut tasks, id) = single_task();
    let other_node = ApplyContext { by: NodeId([9; 32]), ..context_at(0) };
    let withdraw = |session: Option<&Name>| TaskCommand::Withdraw {
        tasks: vec![id],
        session: session.cloned(),
    };

    let not_submitter = Err(TaskError::NotSubmitter { task: id });
    assert_eq!(apply(&mut tasks, other_node, withdraw(None)), not_submitter);
    assert_eq!(apply(&mut tasks, context_at(0), withdraw(Some(&agent(1)))), not_submitter);
    assert_eq!(
        apply(&mut tasks, context_at(0), withdraw(None)),
        Ok(TaskResponse::Cancelled(vec![id]))
    );
}

#[test]
fn strategy_is_set_per_queue_or_as_the_default() {
    let mut tasks = Tasks::default();
    let mut choose = |queue, strategy| {
        apply(&mut tasks, context_at(0), TaskCommand::SetStrategy { queue, strategy })
    };
    choose(None, Some(StrategyKind::Capability)).unwrap();
    choose(Some(queue("a")), Some(StrategyKind::RoundRobin)).unwrap();
    assert_eq!(tasks.strategy(&queue("a")), StrategyKind::RoundRobin);
    assert_eq!(tasks.strategy(&queue("b")), StrategyKind::Capability);

    apply(
        &mut tasks,
        context_at(0),
        TaskCommand::SetStrategy { queue: Some(queue("a")), strategy: None },
    )
    .unwrap();

    assert_eq!(tasks.strategy(&queue("a")), StrategyKind::Capability);
}
