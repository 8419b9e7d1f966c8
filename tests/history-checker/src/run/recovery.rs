//! End of all faults, and the checks of agents and data that follow it.

use std::{collections::BTreeSet, time::Duration};

use super::{Run, SECOND};
use crate::{
    Action, Agent, Command, Event, Instance, Load, Rule, SnapshotKind, Target, Violation,
    model::Observation,
};

/// Time without a start or an end of a program after which the agents count as settled; longer
/// than a trial.
const STEADY_TIME: Duration = Duration::from_secs(8);
/// Time for which a person waits for the agents, before and after each remedy.
const PATIENCE: Duration = Duration::from_mins(3);
/// Time within which a node notices an edit of an original folder.
const SCAN_TIME: Duration = Duration::from_mins(1);
/// Number of remedies that a person tries in turn.
const MAX_REMEDIES: usize = 3;
/// Number of further looks at data that seems wrong, since members need time to compare theirs.
const MAX_RECHECKS: usize = 8;

impl Run<'_> {
    pub(super) fn recover(&mut self) -> Result<(), Violation> {
        self.note("the faults end");
        self.load = Load::Idle;
        let ends = [Event::FreeDisk, Event::FastLink, Event::Plug, Event::Wake, Event::PowerOn];
        for event in [Event::RepairDisk, Event::Mount]
            .into_iter()
            .chain(ends)
            .chain([Event::Join])
        {
            (0..self.home.computers).for_each(|computer| self.inject(computer, event));
        }
        self.conditions.clear();

        if !self.model.round.edits.is_empty() {
            self.wait(SCAN_TIME);
        }

        self.await_agents()?;
        self.start_resting_agents()?;
        for snapshot in std::mem::take(&mut self.pending_restores) {
            self.model.restore(&snapshot);
        }
        self.check_data()?;
        self.check_floor()?;

        for snapshot in self.driver.snapshots(0) {
            if snapshot.kind == SnapshotKind::Conflict {
                self.command(0, &Command::Discard(snapshot.id), None);
            }
        }
        self.anchor = self.resolve(Target::Primary);
        self.load = Load::Clients;
        Ok(())
    }

    /// Starts the agents that a person may have stopped or removed.
    fn start_resting_agents(&mut self) -> Result<(), Violation> {
        for agent in Agent::ALL {
            let wish = self.wishes.entry(agent).or_default();
            if std::mem::take(&mut wish.may_rest) {
                self.command(0, &Command::Agent(agent, Action::Start), None);
                self.await_agents()?;
            }
        }
        Ok(())
    }

    /// Waits until the agents run as people have asked, if necessary with the offered remedies.
    pub(super) fn await_agents(&mut self) -> Result<(), Violation> {
        for _ in 0..MAX_REMEDIES {
            let Some(agent) = self.unsettled_agent() else {
                return Ok(());
            };
            if self.wishes.entry(agent).or_default().mistake.take().is_some() {
                self.command(0, &Command::Agent(agent, Action::Update(0)), None);
                continue;
            }
            let remedies = self.driver.apply_remedies(0);
            self.note(&format!("remedies: {remedies:?}"));
            if remedies.iter().any(|line| line.contains("data discard")) {
                self.model.give_up(&self.driver.original_folder());
            }
            if remedies.is_empty() {
                break;
            }
        }

        let Some(agent) = self.unsettled_agent() else {
            return Ok(());
        };
        let instances = self.driver.instances(agent);
        let status = self.driver.status(0);
        let evidence = format!("{} does not run as asked: {instances:?}; {status}", agent.name());
        Err(Violation::new(Rule::RunsOnce, evidence))
    }

    /// Waits until all agents have run as asked for [`STEADY_TIME`]; returns an agent that does not.
    fn unsettled_agent(&mut self) -> Option<Agent> {
        let deadline = self.driver.now() + PATIENCE;
        let mut steady_since = self.driver.now();
        let mut previous = Agent::ALL.map(|agent| self.driver.instances(agent));

        while self.driver.now() < steady_since + STEADY_TIME {
            self.wait(SECOND);
            for (agent, previous) in Agent::ALL.into_iter().zip(&mut previous) {
                let instances = self.driver.instances(agent);
                if instances != *previous || !self.is_as_asked(agent, &instances) {
                    steady_since = self.driver.now();
                    if steady_since > deadline {
                        return Some(agent);
                    }
                }
                *previous = instances;
            }
        }
        None
    }

    fn is_as_asked(&self, agent: Agent, instances: &[Instance]) -> bool {
        let names: BTreeSet<&String> = instances.iter().map(|instance| &instance.name).collect();
        self.wishes.get(&agent).is_some_and(|wish| match instances.len() {
            0 => wish.may_rest,
            count => wish.may_run && count == names.len() && wish.replicas.contains(&count),
        })
    }

    fn check_data(&mut self) -> Result<(), Violation> {
        for _ in 0..MAX_RECHECKS {
            let seen = self.observe();
            if self.model.check(&seen).is_ok() {
                return Ok(());
            }
            self.await_agents()?;
        }

        let status = self.driver.status(0);
        self.note(&status);
        let seen = self.observe();
        self.model.check(&seen)
    }

    /// Checks that the snapshot before a mass change is on as many computers as the newest one
    /// must be.
    fn check_floor(&mut self) -> Result<(), Violation> {
        for _ in 0..MAX_RECHECKS {
            let floor = self.driver.floor(0);
            let snapshots = self.driver.snapshots(0);
            let newest = snapshots
                .iter()
                .find(|snapshot| snapshot.kind == SnapshotKind::Newest);
            let copies = newest.map_or(0, |newest| newest.computers.len().min(2));

            let mut of_floor = snapshots.iter().filter(|snapshot| floor.contains(&snapshot.id));
            if of_floor.all(|snapshot| snapshot.computers.len() >= copies) {
                return Ok(());
            }
            self.wait(SCAN_TIME);
        }

        let evidence = "the files from before a mass change are on one computer only";
        Err(Violation::new(Rule::SafeDataSurvives, evidence.to_owned()))
    }

    fn observe(&mut self) -> Observation {
        let original = self.driver.original_folder();
        let mut seen = Observation { original, ..Observation::default() };
        for instance in self.driver.instances(Agent::Notes) {
            seen.data.extend(self.driver.folder(&instance));
        }
        for snapshot in self.driver.snapshots(0) {
            let writes = self.driver.read(0, &snapshot.id);
            seen.snapshots.extend(writes.map(|writes| (snapshot.kind, writes)));
        }
        seen
    }
}
