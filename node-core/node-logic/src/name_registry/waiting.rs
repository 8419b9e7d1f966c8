//! Commands that wait for a name to be registered.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    ids::{Name, Ticket},
    time::{Instant, Now},
};

use crate::outbox::{CommandError, CommandOutcome, NameError, NameOutcome, NameOwner};

/// Reply to a waiting command.
pub(super) type WaitReply = (Ticket, Result<CommandOutcome, CommandError>);

/// All waiting commands.
#[derive(Debug, Default)]
pub(super) struct WaitingCommands {
    names: BTreeMap<Name, BTreeMap<Ticket, Instant>>,
    deadlines: BTreeSet<(Instant, Ticket, Name)>,
    answers: Vec<WaitReply>,
}

impl WaitingCommands {
    /// Maximum number of waiting commands: about 2 MiB.
    const CAPACITY: usize = 10_000;
    /// Maximum timeout.
    pub(super) const MAX_TIMEOUT: Duration = Duration::from_hours(1);

    /// Replies to `ticket` once `name` is registered, or after `timeout`.
    pub(super) fn add(
        &mut self,
        now: Now,
        ticket: Ticket,
        name: Name,
        timeout: Duration,
    ) -> Result<(), CommandError> {
        if timeout > Self::MAX_TIMEOUT {
            let value = format!("{} s", timeout.as_secs());
            return Err(CommandError::Invalid { field: "timeout", value });
        }
        if self.deadlines.len() >= Self::CAPACITY {
            return Err(NameError::TooManyWait { capacity: Self::CAPACITY }.into());
        }
        let deadline = now.at + timeout;
        self.names.entry(name.clone()).or_default().insert(ticket, deadline);
        self.deadlines.insert((deadline, ticket, name));
        Ok(())
    }

    /// Replies to the commands that wait for `name`.
    pub(super) fn on_owner(&mut self, name: &Name, owner: NameOwner) {
        for (ticket, deadline) in self.names.remove(name).into_iter().flatten() {
            self.deadlines.remove(&(deadline, ticket, name.clone()));
            self.answers.push((ticket, Ok(CommandOutcome::Name(NameOutcome::Owner(owner)))));
        }
    }

    /// Replies to the commands whose timeout has expired.
    pub(super) fn on_timeout(&mut self, now: Now) {
        while let Some((deadline, ..)) = self.deadlines.first()
            && *deadline <= now.at
        {
            let Some((_, ticket, name)) = self.deadlines.pop_first() else { return };
            if let Some(waits) = self.names.get_mut(&name) {
                waits.remove(&ticket);
                if waits.is_empty() {
                    self.names.remove(&name);
                }
            }
            self.answers.push((ticket, Err(NameError::TimedOut { name }.into())));
        }
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.deadlines.first().map(|(deadline, ..)| *deadline)
    }

    pub(super) fn take_answers(&mut self) -> Vec<WaitReply> {
        std::mem::take(&mut self.answers)
    }
}
