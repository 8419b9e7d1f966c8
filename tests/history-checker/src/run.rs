//! Run of a history: takes each step that is possible, and tells the model.

mod commands;
mod events;
mod recovery;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use self::{commands::Wish, events::Condition};
use crate::{
    Action, Agent, Command, Computer, Driver, Failure, History, Home, Load, Step, Target,
    Violation, Write, WriteId,
    model::{Model, describe},
};

const SECOND: Duration = Duration::from_secs(1);

/// Starts the agents, takes the steps of a history, and recovers. Returns the log of the run.
///
/// # Errors
///
/// The first [`Rule`](crate::Rule) that the cluster breaks.
pub fn run(history: &History, driver: &mut dyn Driver) -> Result<String, Failure> {
    let mut run = Run {
        driver,
        home: &history.home,
        model: Model::default(),
        conditions: BTreeSet::new(),
        wishes: BTreeMap::new(),
        pending_restores: Vec::new(),
        load: Load::Clients,
        primary: 0,
        anchor: 0,
        unlogged: Vec::new(),
        log: vec![format!("{:?}", history.home)],
    };
    let mut steps = history.steps.iter().chain([&Step::Recover]);
    let result = run
        .start_agents()
        .and_then(|()| steps.try_for_each(|step| run.take(step)));

    let log = run.log.join("\n");
    match result {
        Ok(()) => Ok(log),
        Err(violation) => Err(Failure { violation, log }),
    }
}

struct Run<'a> {
    driver: &'a mut dyn Driver,
    home: &'a Home,
    model: Model,
    conditions: BTreeSet<(Computer, Condition)>,
    wishes: BTreeMap<Agent, Wish>,
    /// Writes in the snapshots of restores that may still take effect.
    pending_restores: Vec<Vec<WriteId>>,
    load: Load,
    /// Computer of [`Target::Primary`].
    primary: Computer,
    /// Computer from which [`Target::Offset`] counts.
    anchor: Computer,
    /// Writes since the last line of the log.
    unlogged: Vec<Write>,
    log: Vec<String>,
}

impl Run<'_> {
    fn start_agents(&mut self) -> Result<(), Violation> {
        for agent in Agent::ALL {
            self.command(0, &Command::Agent(agent, Action::Start), None);
        }
        self.await_agents()?;
        self.anchor = self.resolve(Target::Primary);
        Ok(())
    }

    fn take(&mut self, step: &Step) -> Result<(), Violation> {
        match step {
            Step::Wait(duration) => self.wait(*duration),
            Step::Load(load) => {
                self.load = *load;
                self.note(&format!("load: {load:?}"));
            }
            Step::Command(from, Command::Shutdown) => {
                let computer = self.resolve(*from);
                return self.shut_down(computer);
            }
            Step::Command(_, Command::Release) => return self.release(),
            Step::Command(from, command) => {
                if let Some(from) = self.seat(*from) {
                    self.command(from, command, None);
                }
            }
            Step::Interrupted { from, command, victim, after } => {
                let victim = self.resolve(*victim);
                if let Some(from) = self.seat(*from) {
                    self.command(from, command, Some((victim, *after)));
                }
            }
            Step::Event(target, event) => {
                let computer = self.resolve(*target);
                self.record_statements();
                self.inject(computer, *event);
            }
            Step::Outage(duration) => self.outage(*duration),
            Step::Recover => return self.recover(),
        }
        Ok(())
    }

    fn resolve(&mut self, target: Target) -> Computer {
        if let Some(instance) = self.driver.instances(Agent::Notes).first() {
            self.primary = instance.computer;
        }
        match target {
            Target::Primary => self.primary,
            Target::Founder => 0,
            Target::Offset(offset) => (self.anchor + offset) % self.home.computers,
        }
    }

    /// Returns the computer at which a person gives a command: the target, or else any usable one.
    fn seat(&mut self, target: Target) -> Option<Computer> {
        let mut choices = [self.resolve(target)].into_iter().chain(0..self.home.computers);
        choices.find(|computer| self.is_usable(*computer))
    }

    fn wait(&mut self, duration: Duration) {
        let end = self.driver.now() + duration;
        while self.driver.now() < end {
            self.driver
                .wait(end.saturating_sub(self.driver.now()).min(SECOND), self.load);
        }
        self.collect_writes();
    }

    fn collect_writes(&mut self) {
        for write in self.driver.take_writes() {
            self.model.acknowledge(write);
            self.unlogged.push(write);
        }
    }

    /// Adds a line to the log, after the writes that preceded it.
    fn note(&mut self, text: &str) {
        self.collect_writes();
        if !self.unlogged.is_empty() {
            self.log
                .push(format!("{:12}  writes {}", "", describe(&self.unlogged)));
            self.unlogged.clear();
        }
        self.log
            .push(format!("{:8.3} s  {text}", self.driver.now().as_secs_f64()));
    }
}
