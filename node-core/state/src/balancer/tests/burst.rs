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

use super::{accept, agent, apply, mark, new_task, queue};
use crate::balancer::{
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
        let mut urgent = None;

        while world.tasks.open_count() > 0 || urgent.is_none() {
            world.go(urgent_at.min(lost_at));
            if world.clock >= urgent_at && urgent.is_none() {
                let high = NewTask { priority: TaskPriority::High, ..new_task("a") };
                let id = accept(&mut world.tasks, vec![high])[0];
                world.lengths.insert(id, 100 * MS);
                urgent = Some((id, world.begun.len()));
            }
            if world.clock >= lost_at {
                world.lose_node();
            }
        }

        let (id, place) = urgent.unwrap();
        assert_eq!(world.begun[place].0, id, "seed {seed}: the urgent task is begun next");
        world.check(seed);
    }
}

/// An instance of an agent.
struct Program {
    queue: MessageQueue<u64>,
    /// Current task, and its completion time.
    handles: Option<(u64, u64)>,
    runs_from: u64,
    ends: Vec<Wall>,
}

struct World {
    random: RandomSource,
    clock: u64,
    tasks: Tasks,
    dispatcher: Dispatcher,
    /// `None` for agents of the lost node.
    agents: Vec<Option<Program>>,
    lengths: BTreeMap<u64, u64>,
    /// Tasks that crash any agent that handles them.
    bad: BTreeSet<u64>,
    /// Every beginning of a task, and the agent.
    begun: Vec<(u64, usize)>,
    next_poll: Option<u64>,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut random = RandomSource::new(seed);
        let mut tasks = Tasks::default();
        let new = NewTask { timeout_ms: 10_000, ..new_task("a") };
        let ids = accept(&mut tasks, vec![new; BURST]);
        let lengths = ids.iter().map(|id| (*id, (100 + random.draw() % 7_900) * MS)).collect();
        let program = || Program {
            queue: MessageQueue::new(1),
            handles: None,
            runs_from: 0,
            ends: Vec::new(),
        };
        Self {
            clock: 0,
            tasks,
            dispatcher: Dispatcher::new(seed),
            agents: (0..AGENTS).map(|_| Some(program())).collect(),
            lengths,
            bad: ids.into_iter().filter(|id| id % 10 == 3).collect(),
            begun: Vec::new(),
            next_poll: None,
            random,
        }
    }

    /// Advances to the next event, but not beyond `at` if that is in the future.
    fn go(&mut self, at: u64) {
        for number in 0..AGENTS {
            self.begin(number);
        }
        self.assign();
        let ends = self.agents.iter().flatten().map(|program| match program.handles {
            Some((_, ends)) => ends,
            None => program.runs_from,
        });
        let next = ends.chain(self.next_poll).chain([at]).filter(|next| *next > self.clock).min();
        self.clock = next.unwrap_or(self.clock + 100 * MS);
        for number in 0..AGENTS {
            self.end(number);
        }
    }

    /// Runs the steward until it has nothing left to assign.
    fn assign(&mut self) {
        loop {
            let runs = |(number, program): (usize, &Option<Program>)| {
                program.as_ref().filter(|program| program.runs_from <= self.clock)?;
                let node = NodeId([2 + u8::try_from(number / 2).unwrap(); 32]);
                let agent = agent(number);
                Some(TaskCandidate {
                    agent,
                    node,
                    extra: 0,
                    node_load: None,
                    ask: None,
                    places: Some(1),
                })
            };
            let able = self.agents.iter().enumerate().filter_map(runs).collect();
            let able = [(queue("a"), able)].into();
            let round =
                self.dispatcher.round(&self.tasks, self.clock, &able, LoadLimits::default());
            self.next_poll = round.again;
            for task_call in round.calls {
                let number = (0..AGENTS).find(|number| agent(*number) == task_call.agent).unwrap();
                let program = self.agents[number].as_mut().unwrap();
                program.queue.push(task_call.priority, true, task_call.task);
                self.begin(number);
            }
            let assign = TaskCommand::Assign { choices: round.choices, most: 10 };
            if apply(&mut self.tasks, mark(self.clock), assign) == Ok(TaskResponse::Moved(0)) {
                return;
            }
        }
    }

    fn begin(&mut self, number: usize) {
        let Some(program) = &mut self.agents[number] else { return };
        if program.runs_from <= self.clock
            && let Some(task) = program.queue.begin()
        {
            program.handles = Some((task, self.clock + self.lengths[&task]));
            self.begun.push((task, number));
        }
    }

    /// An agent completes its current task, or crashes on it.
    fn end(&mut self, number: usize) {
        let Some(program) = &mut self.agents[number] else { return };
        let Some((task, _)) = program.handles.take_if(|(_, ends)| *ends <= self.clock) else {
            return;
        };
        program.queue.finish();
        let end = if self.bad.contains(&task) {
            let reason = ExitReason::Exited { code: 1 };
            let tail = Vec::new();
            let exit = AgentExit { reason, tail, handling: true };
            let now = Wall(self.clock / MS);
            let verdict =
                ExitConsequence::of(&mut program.ends, now, &RestartRule::default(), &exit);
            let ExitConsequence::Restart(wait) = verdict else { panic!("{verdict:?}") };
            let starts = wait + Duration::from_millis(100);
            program.runs_from = self.clock + u64::try_from(starts.as_nanos()).unwrap();
            AttemptEnd::Lost { reason: "it ended".to_owned() }
        } else {
            AttemptEnd::Done { value: TaskValue::Response(task.to_string()), took_us: 1 }
        };
        self.settle(task, number, end);
    }

    fn settle(&mut self, task: u64, number: usize, end: AttemptEnd) {
        let attempt = self.tasks.get(task).unwrap().attempt;
        let settlement = Settlement { task, attempt, agent: agent(number), end };
        apply(&mut self.tasks, mark(self.clock), TaskCommand::Settle(vec![settlement])).unwrap();
    }

    /// Loses the first node, with the current tasks of its agents.
    fn lose_node(&mut self) {
        for number in 0..2 {
            let handles = self.agents[number].take().and_then(|program| program.handles);
            if let Some((task, _)) = handles {
                let reason = "the connection was lost".to_owned();
                self.settle(task, number, AttemptEnd::Late { reason });
            }
        }
    }

    fn check(&self, seed: u64) {
        for (id, task) in self.tasks.iter() {
            let TaskState::Over { ending, .. } = &task.state else { panic!("seed {seed}: {id}") };
            if self.bad.contains(&id) {
                let failure =
                    TaskFailure::OutOfAttempts { failures: 5, last: "it ended".to_owned() };
                assert_eq!(*ending, TaskEnd::Failed(failure), "seed {seed}: {id}");
                continue;
            }
            let value = Some(TaskValue::Response(id.to_string()));
            assert_eq!(*ending, TaskEnd::Done { value }, "seed {seed}");
            let begun = self.begun.iter().filter(|(task, number)| *task == id && *number >= 2);
            let kept = begun.count();
            let all = self.begun.iter().filter(|it| it.0 == id).count();
            assert!(kept <= 1 && all <= 2, "seed {seed}: {id} was begun {all} times");
        }
        assert_eq!(self.bad.len(), BURST / 10);
    }
}
