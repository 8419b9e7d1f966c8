//! Commands that wait for a name to be registered.
//!
//! A client may wait for a name instead of polling. Each wait is indexed twice, by name and by
//! deadline, because either a new owner or the timeout ends it.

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
    /// Ticket and deadline of the commands that wait for each name.
    names: BTreeMap<Name, BTreeMap<Ticket, Instant>>,
    /// The same commands, the earliest deadline first.
    deadlines: BTreeSet<NameWait>,
    /// Replies that the node has yet to collect.
    answers: Vec<WaitReply>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct NameWait {
    deadline: Instant,
    ticket: Ticket,
    name: Name,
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
        self.deadlines.insert(NameWait { deadline, ticket, name });
        Ok(())
    }

    /// Replies to the commands that wait for `name`.
    pub(super) fn on_owner(&mut self, name: &Name, owner: NameOwner) {
        let Some(waits) = self.names.remove(name) else { return };

        for (ticket, deadline) in waits {
            self.deadlines
                .remove(&NameWait { deadline, ticket, name: name.clone() });
            self.answers
                .push((ticket, Ok(CommandOutcome::Name(NameOutcome::Owner(owner)))));
        }
    }

    /// Replies to the commands whose timeout has expired.
    pub(super) fn on_timeout(&mut self, now: Now) {
        while self.next_timeout().is_some_and(|deadline| deadline <= now.at) {
            let Some(NameWait { ticket, name, .. }) = self.deadlines.pop_first() else {
                return;
            };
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
        self.deadlines.first().map(|wait| wait.deadline)
    }

    pub(super) fn take_answers(&mut self) -> Vec<WaitReply> {
        std::mem::take(&mut self.answers)
    }
}
