//! Tests of the coordination primitives, which apply one log entry at a time.

mod barriers;
mod locks;
mod variables;

use std::time::Duration;

use covey_types::{
    event::BarrierOutcome,
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey},
};

use super::{
    Coordination, CoordinationCommand, CoordinationResponse, CoordinationResult, Lease, ValueRule,
    VariableTerms,
};

const LEASE: Duration = Duration::from_secs(10);
const NODE: NodeId = NodeId([1; 32]);

/// Coordination state under test, and the index of the last applied entry.
#[derive(Default)]
struct Log {
    state: Coordination,
    index: u64,
}

impl Log {
    fn execute(&mut self, command: CoordinationCommand) -> CoordinationResult {
        self.index += 1;
        self.state.apply(self.index, NODE, None, command)
    }

    fn execute_as_node(
        &mut self,
        node: NodeId,
        command: CoordinationCommand,
    ) -> CoordinationResult {
        self.index += 1;
        self.state.apply(self.index, node, None, command)
    }

    fn execute_as_agent(
        &mut self,
        agent: &str,
        command: CoordinationCommand,
    ) -> CoordinationResult {
        self.index += 1;
        self.state.apply(self.index, NODE, Some(&name(agent)), command)
    }

    /// Returns the first lease of the default lock.
    fn first_lease(&self) -> &Lease {
        &self.state.lock_state(&lock()).unwrap().leases[0]
    }

    /// Executes an arrival, and returns the round of the barrier.
    fn expect_round(&mut self, command: CoordinationCommand) -> u64 {
        match self.execute(command) {
            Ok(CoordinationResponse::Arrived { round, .. }) => round,
            other => panic!("{other:?}"),
        }
    }

    fn barrier_outcome(&self, round: u64) -> Option<&BarrierOutcome> {
        self.state
            .barrier(&name("gate"))
            .and_then(|barrier| barrier.outcome(round))
    }

    /// Executes a command that must grant a lease, and returns the fencing token.
    fn expect_token(&mut self, command: CoordinationCommand) -> u64 {
        match self.execute(command) {
            Ok(CoordinationResponse::Held { token }) => token,
            other => panic!("{other:?}"),
        }
    }

    /// Executes a write that must succeed, and returns the new version.
    fn expect_version(&mut self, command: CoordinationCommand) -> u64 {
        match self.execute(command) {
            Ok(CoordinationResponse::Wrote { version }) => version,
            other => panic!("{other:?}"),
        }
    }
}

fn acquire(session: &str, wait: bool) -> CoordinationCommand {
    acquire_permit(lock(), session, 1, wait)
}

fn acquire_permit(lock: LockKey, session: &str, permits: u32, wait: bool) -> CoordinationCommand {
    CoordinationCommand::Acquire { lock, holder: holder(session), permits, lease: LEASE, wait }
}

fn arrive(session: &str, parties: u32) -> CoordinationCommand {
    CoordinationCommand::Arrive { barrier: name("gate"), party: holder(session), parties }
}

fn register(value: &str, rule: ValueRule, writers: &[NodeId]) -> CoordinationCommand {
    let terms = VariableTerms { rule, writers: writers.iter().copied().collect() };
    CoordinationCommand::Register { variable: name("mode"), value: value.to_owned(), terms }
}

fn lock() -> LockKey {
    LockKey::lock(name("lock"))
}

fn write(value: &str, expected: Option<u64>) -> CoordinationCommand {
    CoordinationCommand::Write { variable: name("mode"), value: value.to_owned(), expected }
}

fn holder(session: &str) -> LeaseHolder {
    LeaseHolder::session(NODE, name(session))
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
