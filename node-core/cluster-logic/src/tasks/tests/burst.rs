//! A burst of slow tasks on agents that handle one message at a time. Some tasks crash their
//! agents, a node is lost, and an urgent task arrives.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::{AgentExit, ExitConsequence, ExitReason, MessageQueue, RestartRule, TaskPriority},
    ids::NodeId,
    time::Wall,
};

use super::{accept, agent, apply, context_at, new_task, queue};
use crate::tasks::{
    AttemptEnd, Dispatcher, LoadLimits, NewTask, RandomSource, Settlement, TaskCandidate,
    TaskCommand, TaskEnd, TaskFailure, TaskResponse, TaskState, TaskValue, Tasks,
};

const MS: u64 = 1_000_000;
/// Two agents on each of three nodes.
const AGENTS: usize = 6;
const BURST: usize = 100;

#[test]
fn burst_completes_once_except_for_tasks_that_crash_agents_for_every_seed() {
    for seed in 1..=40 {
        let mut world = World::new(seed);
        let urgent_at = (1 + world.random.draw() % 20_000) * MS;
        let lost_at = (1 + world.random.draw() % 30_000) * MS;
        let mut urgent_task = None;

        while world.tasks.open_count() > 0 || urgent_task.is_none() {
            world.advance(urgent_at.min(lost_at));
            if world.clock >= urgent_at && urgent_task.is_none() {
                let urgent_submission = NewTask { priority: TaskPriority::High, ..new_task("a") };
                let id = accept(&mut world.tasks, vec![urgent_submission])[0];
                world.durations.insert(id, 100 * MS);
                urgent_task = Some((id, world.starts.len()));
            }
            if world.clock >= lost_at {
                world.lose_node();
            }
        }

        let (id, start_index) = urgent_task.unwrap();
        assert_eq!(world.starts[start_index].0, id, "seed {seed}: the urgent task is begun next");
        world.check(seed);
    }
}

/// An instance of an agent.
struct Program {
    queue: MessageQueue<u64>,
    /// Current task, and its completion time.
    current_task: Option<(u64, u64)>,
    /// Clock from which the agent runs, after its start or restart.
    runs_from: u64,
    /// Exits within the window of the restart rule.
    ends: Vec<Wall>,
}

struct World {
    random: RandomSource,
    clock: u64,
    tasks: Tasks,
    dispatcher: Dispatcher,
    /// `None` for agents of the lost node.
    agents: Vec<Option<Program>>,
    /// Duration of each task in nanoseconds.
    durations: BTreeMap<u64, u64>,
    /// Tasks that crash any agent that handles them.
    crashing_tasks: BTreeSet<u64>,
    /// Task id and agent number of every start of a task, in order.
    starts: Vec<(u64, usize)>,
    next_poll: Option<u64>,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut random = RandomSource::new(seed);
        let mut tasks = Tasks::default();
        let template = NewTask { timeout_ms: 10_000, ..new_task("a") };
        let ids = accept(&mut tasks, vec![template; BURST]);
        let durations = ids
            .iter()
            .map(|id| (*id, (100 + random.draw() % 7_900) * MS))
            .collect();
        let program = || Program {
            queue: MessageQueue::new(1),
            current_task: None,
            runs_from: 0,
            ends: Vec::new(),
        };
        Self {
            clock: 0,
            tasks,
            dispatcher: Dispatcher::new(seed),
            agents: (0..AGENTS).map(|_| Some(program())).collect(),
            durations,
            crashing_tasks: ids.into_iter().filter(|id| id % 10 == 3).collect(),
            starts: Vec::new(),
            next_poll: None,
            random,
        }
    }

    /// Advances to the next event, but not beyond `at` if that is in the future.
    fn advance(&mut self, at: u64) {
        for number in 0..AGENTS {
            self.begin(number);
        }
        self.assign();
        let event_times = self
            .agents
            .iter()
            .flatten()
            .map(|program| match program.current_task {
                Some((_, ends_at)) => ends_at,
                None => program.runs_from,
            });
        let next = event_times
            .chain(self.next_poll)
            .chain([at])
            .filter(|next| *next > self.clock)
            .min();
        self.clock = next.unwrap_or(self.clock + 100 * MS);
        for number in 0..AGENTS {
            self.end(number);
        }
    }

    /// Runs the steward until it has nothing left to assign.
    fn assign(&mut self) {
        loop {
            let to_candidate = |(number, program): (usize, &Option<Program>)| {
                program.as_ref().filter(|program| program.runs_from <= self.clock)?;
                let node = NodeId([2 + u8::try_from(number / 2).unwrap(); 32]);
                let agent = agent(number);
                Some(TaskCandidate {
                    agent,
                    node,
                    extra_capabilities: 0,
                    node_load: None,
                    ask: None,
                    concurrency: Some(1),
                })
            };
            let candidates = self.agents.iter().enumerate().filter_map(to_candidate).collect();
            let candidates = [(queue("a"), candidates)].into();
            let round =
                self.dispatcher
                    .round(&self.tasks, self.clock, &candidates, LoadLimits::default());
            self.next_poll = round.next_round_at;
            for task_call in round.calls {
                let number = (0..AGENTS).find(|number| agent(*number) == task_call.agent).unwrap();
                let program = self.agents[number].as_mut().unwrap();
                program.queue.push(task_call.priority, true, task_call.task);
                self.begin(number);
            }
            let assign = TaskCommand::Assign { choices: round.choices, max_in_flight: 10 };
            if apply(&mut self.tasks, context_at(self.clock), assign)
                == Ok(TaskResponse::AttemptsChanged(0))
            {
                return;
            }
        }
    }

    fn begin(&mut self, number: usize) {
        let Some(program) = &mut self.agents[number] else {
            return;
        };
        if program.runs_from <= self.clock
            && let Some(task) = program.queue.begin()
        {
            program.current_task = Some((task, self.clock + self.durations[&task]));
            self.starts.push((task, number));
        }
    }

    /// An agent completes its current task, or crashes on it.
    fn end(&mut self, number: usize) {
        let Some(program) = &mut self.agents[number] else {
            return;
        };
        let Some((task, _)) = program.current_task.take_if(|(_, ends_at)| *ends_at <= self.clock)
        else {
            return;
        };
        program.queue.finish();
        let end = if self.crashing_tasks.contains(&task) {
            let reason = ExitReason::Exited { code: 1 };
            let tail = Vec::new();
            let exit = AgentExit { reason, tail, handling: true };
            let now = Wall(self.clock / MS);
            let consequence =
                ExitConsequence::from_exit(&mut program.ends, now, &RestartRule::default(), &exit);
            let ExitConsequence::Restart(backoff) = consequence else {
                panic!("{consequence:?}")
            };
            let downtime = backoff + Duration::from_millis(100);
            program.runs_from = self.clock + u64::try_from(downtime.as_nanos()).unwrap();
            AttemptEnd::Lost { reason: "it ended".to_owned() }
        } else {
            AttemptEnd::Done { value: TaskValue::Response(task.to_string()), took_us: 1 }
        };
        self.settle(task, number, end);
    }

    fn settle(&mut self, task: u64, number: usize, end: AttemptEnd) {
        let attempt = self.tasks.get(task).unwrap().attempt;
        let settlement = Settlement { task, attempt, agent: agent(number), end };
        apply(&mut self.tasks, context_at(self.clock), TaskCommand::Settle(vec![settlement]))
            .unwrap();
    }

    /// Loses the first node, with the current tasks of its agents.
    fn lose_node(&mut self) {
        for number in 0..2 {
            let current_task = self.agents[number].take().and_then(|program| program.current_task);
            if let Some((task, _)) = current_task {
                let reason = "the connection was lost".to_owned();
                self.settle(task, number, AttemptEnd::Late { reason });
            }
        }
    }

    fn check(&self, seed: u64) {
        for (id, task) in self.tasks.iter() {
            let TaskState::Ended { ending, .. } = &task.state else {
                panic!("seed {seed}: {id}")
            };
            if self.crashing_tasks.contains(&id) {
                let failure =
                    TaskFailure::OutOfAttempts { failures: 5, last: "it ended".to_owned() };
                assert_eq!(*ending, TaskEnd::Failed(failure), "seed {seed}: {id}");
                continue;
            }
            let value = Some(TaskValue::Response(id.to_string()));
            assert_eq!(*ending, TaskEnd::Done { value }, "seed {seed}");
            let surviving_starts = self
                .starts
                .iter()
                .filter(|(task, number)| *task == id && *number >= 2);
            let surviving_count = surviving_starts.count();
            let total_count = self.starts.iter().filter(|start| start.0 == id).count();
            assert!(
                surviving_count <= 1 && total_count <= 2,
                "seed {seed}: {id} was begun {total_count} times"
            );
        }
        assert_eq!(self.crashing_tasks.len(), BURST / 10);
    }
}
