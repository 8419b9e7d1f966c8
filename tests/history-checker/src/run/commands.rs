//! Commands of people, and the states of the agents that they ask for.

use std::{collections::BTreeSet, time::Duration};

use super::{Condition, Run, SECOND};
use crate::{
    Action, Agent, Command, Computer, Event, Outcome, Rule, Violation, WriteId, model::Cause,
};

/// Time after which a person no longer waits for a command.
const COMMAND_TIMEOUT: Duration = Duration::from_mins(3);
/// Time within which an agent must run again after the shutdown of its computer.
const HAND_OVER_TIMEOUT: Duration = Duration::from_mins(2);

/// State of an agent that people have asked for. Commands that fail, or that are given while
/// computers are apart, leave several states possible.
#[derive(Clone, Debug)]
pub(super) struct Wish {
    pub(super) may_run: bool,
    pub(super) may_rest: bool,
    /// Numbers of replicas of all versions.
    pub(super) replicas: BTreeSet<usize>,
    /// Computers to which a person has moved the agent.
    chosen: BTreeSet<Computer>,
    /// Command that may keep the agent from running, and that only a person can take back.
    pub(super) mistake: Option<Action>,
}

impl Default for Wish {
    fn default() -> Self {
        Self {
            may_run: true,
            may_rest: false,
            replicas: BTreeSet::from([1]),
            chosen: BTreeSet::new(),
            mistake: None,
        }
    }
}

impl Wish {
    /// Allows for the loss of a command to stop, with the only disk that had it.
    pub(super) fn doubt(&mut self) {
        self.may_run = true;
    }
}

impl Run<'_> {
    /// Gives a command, and returns `true` if it succeeds. With an `interruption`, a computer loses
    /// power after the given time.
    pub(super) fn command(
        &mut self,
        from: Computer,
        command: &Command,
        interruption: Option<(Computer, Duration)>,
    ) -> bool {
        let Some((command, restored)) = self.prepare(from, command) else {
            return false;
        };
        self.note(&format!("at computer {from}: {command:?}"));
        self.driver.begin(from, &command);
        if let Some((victim, after)) = interruption {
            self.wait(after);
            self.inject(victim, Event::PowerOff);
        }

        let outcome = self.await_outcome(from);
        self.note(&format!("  {outcome:?}"));
        let is_done = outcome == Outcome::Done;
        match command {
            Command::Agent(agent, action) => self.record_action(agent, action, is_done),
            Command::Restore(_) if is_done => self.model.restore(&restored),
            Command::Restore(_) => self.pending_restores.push(restored),
            Command::AcceptLoss => self.model.round.causes.extend([Cause::Choice]),
            Command::Release => self.record_action(Agent::Notes, Action::Remove, is_done),
            // Even a shutdown that failed may have ended the node.
            Command::Shutdown => self.inject(from, Event::PowerOff),
            Command::Leave => self.record_departure(from),
            Command::Retire(computer) => self.record_departure(computer),
            Command::Discard(_) => {}
        }
        is_done
    }

    /// Returns the command to give, and the writes that it restores; `None` if it is impossible.
    fn prepare(&mut self, from: Computer, command: &Command) -> Option<(Command, Vec<WriteId>)> {
        let is_possible = match command {
            Command::Restore(_) => {
                let snapshots = self.driver.snapshots(from);
                let snapshot = snapshots.get(self.log.len().checked_rem(snapshots.len())?)?;
                let writes = self.driver.read(from, &snapshot.id)?;
                return Some((Command::Restore(snapshot.id.clone()), writes));
            }
            Command::Release => self.home.has_stack && from == 0,
            Command::Leave => self.can_spare_a_computer(),
            Command::Retire(computer) => self.can_spare_a_computer() && *computer != from,
            Command::Agent(..) | Command::Discard(_) | Command::AcceptLoss | Command::Shutdown => {
                true
            }
        };
        is_possible.then(|| (command.clone(), Vec::new()))
    }

    fn await_outcome(&mut self, from: Computer) -> Outcome {
        let deadline = self.driver.now() + COMMAND_TIMEOUT;
        loop {
            if let Some(outcome) = self.driver.outcome() {
                return outcome;
            }
            if self.is(from, Condition::Off) || self.driver.now() > deadline {
                return Outcome::Failed("no answer".to_owned());
            }
            self.wait(SECOND / 10);
        }
    }

    fn record_action(&mut self, agent: Agent, action: Action, is_done: bool) {
        let is_certain = is_done && self.model.round.absences.is_empty();
        // An agent without data takes a version without a trial while it does not run, and a
        // removal at another computer deletes the earlier versions.
        let may_lack_fallback =
            agent == Agent::Web || self.model.round.causes.contains(&Cause::Removal);
        let wish = self.wishes.entry(agent).or_default();
        wish.may_run = !(is_certain && matches!(action, Action::Stop | Action::Remove));
        match action {
            Action::Start => wish.may_rest &= !is_certain,
            Action::Stop | Action::Remove => wish.may_rest = true,
            Action::Move(to) => wish.chosen.extend([to]),
            Action::Scale(replicas) => wish.replicas.extend([replicas as usize]),
            Action::BadUpdate(_) if is_done || may_lack_fallback => wish.mistake = Some(action),
            Action::Restart
            | Action::Edit
            | Action::Update(_)
            | Action::BadUpdate(_)
            | Action::RollBack => {}
        }
        if agent != Agent::Notes {
            return;
        }

        if let (Action::Update(version), true) = (action, is_done) {
            self.model.updates.insert(version);
        }
        if matches!(action, Action::Update(_) | Action::BadUpdate(_) | Action::RollBack) {
            self.model.round.causes.insert(Cause::Trial);
        }
        if action == Action::Remove {
            self.model.round.causes.insert(Cause::Removal);
            self.model.updates.clear();
        }
    }

    fn record_departure(&mut self, computer: Computer) {
        self.conditions.insert((computer, Condition::Outside));
        self.record_presence(computer, false);
        self.model.retire(computer);
    }

    /// Releases the stack. If nothing else is amiss, its original folder must then have all its data.
    pub(super) fn release(&mut self) -> Result<(), Violation> {
        let is_calm = self.model.round.absences.is_empty() && self.model.round.causes.is_empty();
        let instance = self.driver.instances(Agent::Notes).pop().filter(|_| is_calm);
        let data = instance
            .map(|instance| self.driver.folder(&instance))
            .unwrap_or_default();

        let is_released = self.is_usable(0) && self.command(0, &Command::Release, None);
        if is_released && !self.driver.original_folder().starts_with(&data) {
            return Err(Violation::new(Rule::ReleaseLeavesData, "the folder is out of date"));
        }
        Ok(())
    }

    /// Shuts a computer down. If nothing else is amiss, its agent must continue on another one.
    pub(super) fn shut_down(&mut self, computer: Computer) -> Result<(), Violation> {
        if !self.is_usable(computer) {
            return Ok(());
        }
        let is_heir = |other| other != computer && !self.home.portable.contains(&other);
        // An agent travels with the portable computer that a person has chosen for it.
        let travels =
            |wish: &Wish| wish.chosen.contains(&computer) && self.home.portable.contains(&computer);
        let must_continue = self.model.round.absences.is_empty()
            && self.home.broken.is_none()
            && self.model.round.edits.is_empty()
            && !self.is(0, Condition::Unmounted)
            && (0..self.home.computers).any(is_heir)
            && self
                .wishes
                .get(&Agent::Notes)
                .is_some_and(|wish| !wish.may_rest && !travels(wish))
            && !self.driver.instances(Agent::Notes).is_empty();
        if !self.command(computer, &Command::Shutdown, None) || !must_continue {
            return Ok(());
        }

        let deadline = self.driver.now() + HAND_OVER_TIMEOUT;
        while self.driver.instances(Agent::Notes).is_empty() {
            if self.driver.now() > deadline {
                let status = self.driver.status((computer + 1) % self.home.computers);
                let evidence = format!("the agent does not continue: {status}");
                return Err(Violation::new(Rule::ShutdownHandsOver, evidence));
            }
            self.wait(SECOND);
        }
        Ok(())
    }
}
