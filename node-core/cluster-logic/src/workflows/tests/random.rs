//! Random plans whose tasks succeed, fail, get lost and are cancelled.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::time::Wall;
use serde_json::json;

use super::{Log, OWNER, job, name, start};
use crate::{
    cluster_state::{Proposal, ProposalEntry},
    tasks::{
        AttemptEnd, NewTask, RandomSource, Settlement, Task, TaskAssignment, TaskCommand,
        TaskState, TaskValue,
    },
    workflows::{StepPlan, StepState, WorkflowCommand, WorkflowPhase},
};

#[test]
fn effects_happen_once_or_are_undone_in_reverse_for_every_seed() {
    let mut ends = BTreeMap::<&str, u32>::new();
    for seed in 1..=1_000 {
        let mut world = World::new(seed);
        while !world.log.workflow().is_over() {
            assert!(world.entries < 2_000, "seed {seed}: no end");
            world.apply_random_entry();
        }
        *ends.entry(world.check_end()).or_default() += 1;
    }
    assert!(ends.len() == 3 && ends.values().all(|count| *count > 50), "{ends:?}");
}

/// Name of a step, and an element of its list.
type Part = (String, String);

struct World {
    seed: u64,
    rng: RandomSource,
    log: Log,
    /// Number of entries after the start.
    entries: usize,
    /// Tasks with their parts, and `true` for an undo.
    tasks: BTreeMap<u64, (bool, Part)>,
    /// For each step, the number of the latest entry that ended one of its tasks.
    ended: BTreeMap<String, usize>,
    /// Value of `ended` for the step that was undone last.
    undone: Option<usize>,
    /// Steps with an undo.
    undoable: BTreeSet<String>,
    effects: BTreeSet<Part>,
    successes: BTreeSet<Part>,
}

impl World {
    fn new(seed: u64) -> Self {
        let mut rng = RandomSource::new(seed);
        let names: Vec<String> = (0..=rng.below(9)).map(|step| format!("s{step}")).collect();
        let mut steps = Vec::new();
        for (index, name) in names.iter().enumerate() {
            steps.push((name.as_str(), plan(&mut rng, name, &names[..index])));
        }
        let undoable = steps.iter().filter(|(_, step)| step.undo.is_some());
        let undoable = undoable.map(|(name, _)| (*name).to_owned()).collect();
        let mut log = Log::default();
        log.state.apply(entry(0, start(steps).into())).unwrap();
        let mut world = Self {
            seed,
            rng,
            log,
            entries: 0,
            tasks: BTreeMap::new(),
            ended: BTreeMap::new(),
            undone: None,
            undoable,
            effects: BTreeSet::new(),
            successes: BTreeSet::new(),
        };
        world.check_new_tasks();
        world
    }

    /// A node takes or ends a task, or a person cancels a task or the workflow.
    fn apply_random_entry(&mut self) {
        // Often longer than the delay before a retry.
        self.log.clock += self.rng.draw() % 90_000_000_000;
        let tasks = self.log.state.tasks().iter().filter(|(_, task)| !task.is_over());
        let open: Vec<(u64, Task)> = tasks.map(|(id, task)| (id, task.clone())).collect();
        assert!(!open.is_empty(), "seed {}: no task, and no end", self.seed);
        let (id, task) = &open[self.rng.below(open.len())];
        let command: Proposal = match self.rng.below(120) {
            0 => {
                open.iter().for_each(|(id, task)| self.stop(*id, task));
                WorkflowCommand::Cancel { name: name() }.into()
            }
            1 => {
                self.stop(*id, task);
                TaskCommand::Cancel(vec![*id]).into()
            }
            _ if matches!(task.state, TaskState::Queued { .. }) => {
                let attempt = task.attempt + 1;
                let task = *id;
                let agent = name();
                let choices = vec![TaskAssignment { task, attempt, agent, price: None }];
                TaskCommand::Assign { choices, max_in_flight: 1 }.into()
            }
            _ => {
                let attempt = task.attempt;
                let task = *id;
                let agent = name();
                let end = self.run(*id);
                // A result may be reported twice.
                TaskCommand::Settle(vec![Settlement { task, attempt, agent, end }; 2]).into()
            }
        };
        self.entries += 1;
        self.log.state.apply(entry(self.log.clock, command)).unwrap();
        for (id, _) in open {
            let (is_undo, (step, _)) = &self.tasks[&id];
            if !is_undo && self.is_over(id) {
                self.ended.insert(step.clone(), self.entries);
            }
        }
        self.check_new_tasks();
    }

    /// Runs the program of a task to its end, or to the loss of its node.
    fn run(&mut self, id: u64) -> AttemptEnd {
        let (is_undo, part) = self.tasks[&id].clone();
        let (has_effect, code) = match self.rng.below(12) {
            0 => (false, Some(1)),
            1 => (true, None),
            2 => (false, None),
            _ => (true, Some(0)),
        };
        if has_effect && is_undo {
            self.effects.remove(&part);
        } else if has_effect {
            self.effects.insert(part.clone());
        }
        let Some(code) = code else {
            return AttemptEnd::Lost { reason: "lost".to_owned() };
        };
        if code == 0 && !is_undo {
            assert!(self.successes.insert(part), "seed {}: {id} has its effect again", self.seed);
        }
        // The task id makes each list element unique.
        let stdout = [format!("{id}"), format!("{id}\n-{id}")][self.rng.below(2)].clone();
        let value = json!({ "exit": { "code": code }, "stdout": stdout }).to_string();
        AttemptEnd::Done { value: TaskValue::of_job(&value), took_us: 1 }
    }

    /// Models a program that is stopped, and may have had its effect by then.
    fn stop(&mut self, id: u64, task: &Task) {
        let (is_undo, part) = &self.tasks[&id];
        if !is_undo && task.attempt > 0 && self.rng.below(2) == 0 {
            self.effects.insert(part.clone());
        }
    }

    fn is_over(&self, id: u64) -> bool {
        self.log.state.tasks().get(id).unwrap().is_over()
    }

    /// Checks the tasks that the last entry has submitted.
    fn check_new_tasks(&mut self) {
        let first_new_id = self.tasks.keys().next_back().map_or(1, |last| last + 1);
        for id in first_new_id..self.log.state.tasks().next_id() {
            let command = self.log.command(id);
            let (verb, part) = command.split_once(' ').unwrap();
            let (step, item) = part.split_once(' ').unwrap();
            let new_task = (verb == "undo", (step.to_owned(), item.to_owned()));
            // The same entry may have stopped the workflow.
            if !self.is_over(id) {
                self.check_new_task(&new_task);
            }
            self.tasks.insert(id, new_task);
        }
    }

    fn check_new_task(&mut self, (is_undo, part): &(bool, Part)) {
        let seed = self.seed;
        let open = self.tasks.iter().filter(|(id, _)| !self.is_over(**id));
        let mut open_parts = open.map(|(_, other)| other);
        if *is_undo {
            let is_early = open_parts.any(|(is_undo, (step, _))| !is_undo || *step != part.0);
            assert!(!is_early, "seed {seed}: undo of {part:?} beside other tasks");
            let order = self.ended[&part.0];
            assert!(self.undone.is_none_or(|last| order <= last), "seed {seed}: undo of {part:?}");
            self.undone = Some(order);
            return;
        }
        assert!(open_parts.all(|(_, other)| other != part), "seed {seed}: {part:?} runs twice");
        let view = self.log.workflow().view(0, self.log.state.tasks());
        assert_eq!(view.workflow.state, WorkflowPhase::Running, "seed {seed}");
        let step = view.steps.iter().find(|step| step.name == part.0).unwrap();
        let mut dependencies = view.steps.iter().filter(|other| step.needs.contains(&other.name));
        let is_open =
            |state| matches!(state, StepState::Waiting | StepState::Queued | StepState::Running);
        assert!(!dependencies.any(|other| is_open(other.state)), "seed {seed}: {part:?} is early");
    }

    /// Checks the remaining effects, and returns the kind of the end.
    fn check_end(&self) -> &'static str {
        let seed = self.seed;
        let view = self.log.workflow().view(0, self.log.state.tasks());
        assert_eq!(self.log.state.tasks().open_count(), 0, "seed {seed}");
        let has_failed = view.workflow.state == WorkflowPhase::Failed;
        for step in &view.steps {
            let is_part = |(step_name, _): &&Part| *step_name == step.name;
            if step.state == StepState::Done {
                let count = self.successes.iter().filter(is_part).count();
                assert_eq!(count, step.total, "seed {seed}: {}", step.name);
            }
            if has_failed && self.undoable.contains(&step.name) {
                let has_effect_left = self.effects.iter().any(|part| is_part(&part));
                let is_reported = step.state == StepState::UndoFailed;
                assert!(
                    !has_effect_left || is_reported,
                    "seed {seed}: the effect of {} remains",
                    step.name
                );
            }
        }
        match view.workflow.reason {
            None => "done",
            Some(reason) if reason.as_str().ends_with("cancelled") => "cancelled",
            Some(_) => "failed",
        }
    }
}

/// Returns a random step that may depend on `earlier` ones.
fn plan(rng: &mut RandomSource, name: &str, earlier: &[String]) -> StepPlan {
    let mut pick_earlier = || earlier.get(rng.below(earlier.len() + 1)).cloned();
    let dependency = pick_earlier();
    let list_source = pick_earlier();
    let tested_step = pick_earlier();
    let task = |verb: &str| NewTask { attempts: 2, ..job(&format!("{verb} {name} ${{item}}")) };
    let test = ["succeeded", "failed", "exit == 0", "exit != 0"][rng.below(4)];
    let tested_step = tested_step.filter(|_| rng.below(2) == 0);
    let each = match rng.below(4) {
        0 => Some(r#"["a","b","c"]"#.to_owned()),
        1 => list_source.map(|list_source| format!(r#""${{{list_source}.stdout}}""#)),
        _ => None,
    };
    StepPlan {
        task: task("do"),
        undo: (rng.below(3) > 0).then(|| task("undo")),
        needs: dependency.into_iter().collect(),
        condition: tested_step.map(|tested_step| format!("{tested_step}.{test}").parse().unwrap()),
        each,
        retries: u32::try_from(rng.below(3)).unwrap(),
    }
}

fn entry(clock: u64, proposal: Proposal) -> ProposalEntry {
    ProposalEntry { clock, ..ProposalEntry::new(OWNER, Wall(7), proposal) }
}
