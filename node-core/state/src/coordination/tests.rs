//! The rules of the primitives, entry by entry.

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

/// The state after a log, and the index of its last entry.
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

    fn as_node(&mut self, node: NodeId, command: CoordinationCommand) -> CoordinationResult {
        self.index += 1;
        self.state.apply(self.index, node, None, command)
    }

    fn as_agent(&mut self, agent: &str, command: CoordinationCommand) -> CoordinationResult {
        self.index += 1;
        self.state.apply(self.index, NODE, Some(&name(agent)), command)
    }

    fn hold(&self) -> &Lease {
        &self.state.lock_state(&lock()).unwrap().leases[0]
    }

    fn generation(&mut self, command: CoordinationCommand) -> u64 {
        match self.execute(command) {
            Ok(CoordinationResponse::Arrived { generation, .. }) => generation,
            other => panic!("{other:?}"),
        }
    }

    fn barrier_outcome(&self, generation: u64) -> Option<&BarrierOutcome> {
        self.state.barrier(&name("gate")).and_then(|barrier| barrier.outcome(generation))
    }

    fn token(&mut self, command: CoordinationCommand) -> u64 {
        match self.execute(command) {
            Ok(CoordinationResponse::Held { token }) => token,
            other => panic!("{other:?}"),
        }
    }

    fn version(&mut self, command: CoordinationCommand) -> u64 {
        match self.execute(command) {
            Ok(CoordinationResponse::Wrote { version }) => version,
            other => panic!("{other:?}"),
        }
    }
}

fn acquire(who: &str, wait: bool) -> CoordinationCommand {
    take(lock(), who, 1, wait)
}

fn take(lock: LockKey, who: &str, permits: u32, wait: bool) -> CoordinationCommand {
    CoordinationCommand::Acquire { lock, holder: holder(who), permits, lease: LEASE, wait }
}

fn arrive(who: &str, parties: u32) -> CoordinationCommand {
    CoordinationCommand::Arrive { barrier: name("gate"), party: holder(who), parties }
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

fn holder(who: &str) -> LeaseHolder {
    LeaseHolder::session(NODE, name(who))
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
