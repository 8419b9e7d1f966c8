//! Client on a node that sends one request after another.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse},
    coordination::{Coordination, CoordinationCommand, CoordinationError, CoordinationResponse},
    request_key::IdempotencyKey,
};
use covey_simulator::{
    linear::{CounterOp, History, LockOp, LockRet, OpResult, Operation, VariableOp, VariableRet},
    rng::SimRng,
};
use covey_types::{
    Name,
    lease::{LeaseHolder, LockKey, LockKind},
};

use super::{
    clock::Clock,
    planted::Planted,
    rules::Shared,
    world::{id, number},
};
use crate::{ProposeError, RaftGroup, RaftRole};

/// Client, which its machine drops at a power cut.
pub(super) struct Client {
    pub(super) node: usize,
    /// Incarnation of the client, which makes its keys and values unique.
    pub(super) incarnation: u64,
    pub(super) group: Arc<RaftGroup>,
    pub(super) clock: Clock,
    pub(super) rng: SimRng,
    pub(super) history: Shared<History>,
    pub(super) planted: Option<Planted>,
    pub(super) requests: u64,
    /// Last fencing token that the client received, by object.
    pub(super) tokens: BTreeMap<u8, u64>,
    /// Last version of a variable that the client saw, by object.
    pub(super) versions: BTreeMap<u8, u64>,
}

/// Number of objects of each kind: few, to cause contention.
pub(super) const OBJECTS: u8 = 2;

impl Client {
    /// Duration of a lease: the minimum, so that some expire.
    const LEASE: Duration = Duration::from_secs(1);
    /// Range of the pause between two requests, in milliseconds.
    const PAUSE_RANGE_MS: (u64, u64) = (5, 400);
    /// Retries of a request under its key while its outcome is unknown.
    const MAX_RETRIES: u32 = 2;

    pub(super) async fn run(mut self) {
        loop {
            let pause = self.rng.micros(Self::PAUSE_RANGE_MS.0, Self::PAUSE_RANGE_MS.1);
            tokio::time::sleep(Duration::from_millis(pause)).await;
            let object = u8::try_from(self.rng.below(OBJECTS.into())).unwrap();
            let operation = match self.rng.below(3) {
                0 => Operation::Lock(self.lock_op(object)),
                1 => Operation::Counter(self.counter_op()),
                _ => Operation::Variable(self.variable_op(object)),
            };
            self.execute(object, &operation).await;
        }
    }

    /// Reads every lock, counter and variable once.
    pub(super) async fn read_all(mut self) {
        for object in 0..OBJECTS {
            self.execute(object, &Operation::Lock(LockOp::Read)).await;
            self.execute(object, &Operation::Counter(CounterOp::Read)).await;
            self.execute(object, &Operation::Variable(VariableOp::Read)).await;
        }
    }

    fn lock_op(&mut self, object: u8) -> LockOp {
        let lease = u64::try_from(Self::LEASE.as_micros()).unwrap();
        let token = self.tokens.get(&object).copied();
        match (token, self.rng.below(8)) {
            (_, 0) => LockOp::Read,
            (Some(token), 1..=4) => LockOp::Renew { token, lease },
            (Some(token), 5..=6) => LockOp::Release { token },
            _ => LockOp::Acquire { holder: self.node.try_into().unwrap(), lease, permits: 1 },
        }
    }

    fn counter_op(&mut self) -> CounterOp {
        let by = i64::try_from(self.rng.below(9)).unwrap() + 1;
        if self.rng.chance(400) {
            CounterOp::Read
        } else {
            CounterOp::Add(by)
        }
    }

    fn variable_op(&mut self, object: u8) -> VariableOp {
        let last_version = self.versions.get(&object).copied().unwrap_or(0);
        let expected = self.rng.chance(600).then_some(last_version);
        self.requests += 1;
        let value = (self.incarnation << 32) + self.requests;
        match self.rng.below(10) {
            0..=4 => VariableOp::Write { value, expected },
            5 => VariableOp::Erase { expected },
            _ => VariableOp::Read,
        }
    }

    /// Executes an operation, and records it in the history.
    async fn execute(&mut self, object: u8, operation: &Operation) {
        let timeout = Duration::from_millis(self.rng.micros(200, 3_000));
        let name = name_of(object);
        let call = self
            .history
            .lock()
            .begin(self.clock.now(), &name.to_string(), operation);
        let result = match self.command_for(&name, operation) {
            Some(command) => self.propose(operation, command, timeout).await,
            None => self.read(&name, operation, timeout).await,
        };
        if let Some(result) = result {
            self.remember(object, &result);
            self.history.lock().end(self.clock.now(), &call, operation, result);
        }
    }

    /// Returns the command for an operation; `None` for a read.
    fn command_for(&self, name: &Name, operation: &Operation) -> Option<CoordinationCommand> {
        let lock = lock(name);
        let counter = name.clone();
        let variable = name.clone();
        Some(match operation {
            Operation::Lock(LockOp::Acquire { .. }) => {
                let holder = LeaseHolder::session(id(self.node), name_of(0));
                CoordinationCommand::Acquire {
                    lock,
                    holder,
                    permits: 1,
                    lease: Self::LEASE,
                    wait: false,
                }
            }
            Operation::Lock(LockOp::Renew { token, .. }) => {
                CoordinationCommand::Renew { lock, token: *token }
            }
            Operation::Lock(LockOp::Release { token }) => {
                CoordinationCommand::Release { lock, token: *token }
            }
            Operation::Counter(CounterOp::Add(by)) => CoordinationCommand::Add { counter, by: *by },
            Operation::Variable(VariableOp::Write { value, expected }) => {
                CoordinationCommand::Write {
                    variable,
                    value: value.to_string(),
                    expected: *expected,
                }
            }
            Operation::Variable(VariableOp::Erase { expected }) => {
                CoordinationCommand::Erase { variable, expected: *expected }
            }
            Operation::Lock(_) | Operation::Counter(_) | Operation::Variable(_) => return None,
        })
    }

    /// Returns the outcome; `None` if it is unknown.
    async fn propose(
        &mut self,
        operation: &Operation,
        command: CoordinationCommand,
        timeout: Duration,
    ) -> Option<OpResult> {
        self.requests += 1;
        let key = IdempotencyKey::new(&format!("{}-{}", self.incarnation, self.requests));
        let repeats = if self.rng.chance(500) { Self::MAX_RETRIES } else { 0 };
        let mut was_submitted = false;
        for _ in 0..=repeats {
            match self.group.propose(command.clone(), key.clone(), timeout).await {
                // The lease was granted and has expired, so the client never held it.
                Err(ProposeError::Refused(ApplyError::Coordination(
                    CoordinationError::Fenced { .. },
                ))) if matches!(operation, Operation::Lock(LockOp::Acquire { .. })) => {
                    return None;
                }
                Ok(ApplyResponse::Coordination(response)) => {
                    return Some(result_of_response(operation, &response));
                }
                Ok(other) => panic!("{operation:?}: {other:?}"),
                // An earlier attempt may still be applied.
                Err(ProposeError::Refused(_)) if was_submitted => return None,
                Err(ProposeError::Refused(ApplyError::Coordination(error))) => {
                    return Some(result_of_error(operation, &error));
                }
                Err(ProposeError::Unknown) => was_submitted = true,
                // Only this attempt failed. An earlier one may still be applied.
                Err(_) if was_submitted => {}
                Err(_) => return Some(OpResult::NoEffect),
            }
        }
        None
    }

    async fn read(
        &self,
        name: &Name,
        operation: &Operation,
        timeout: Duration,
    ) -> Option<OpResult> {
        let read_state = |state: &Coordination| result_of_read(name, operation, state);
        let is_leader = self.group.view().role == RaftRole::Leader;
        if self.planted == Some(Planted::StaleLeader) && is_leader {
            return Some(
                self.group
                    .read_local(|cluster_state| read_state(cluster_state.coordination()))
                    .0,
            );
        }
        let read_result = self
            .group
            .read_linearizable(timeout, |cluster_state| read_state(cluster_state.coordination()))
            .await;
        Some(read_result.map_or(OpResult::NoEffect, |(result, _)| result))
    }

    /// Remembers the token or the version in a result for later requests.
    fn remember(&mut self, object: u8, result: &OpResult) {
        match result {
            OpResult::Lock(LockRet::Held(token)) => drop(self.tokens.insert(object, *token)),
            // Sometimes reuses an expired token, which must always be refused.
            OpResult::Lock(LockRet::Freed | LockRet::Fenced) if self.rng.chance(700) => {
                self.tokens.remove(&object);
            }
            OpResult::Variable(
                VariableRet::Wrote(version)
                | VariableRet::Conflict(version)
                | VariableRet::Read(Some((_, version))),
            ) => drop(self.versions.insert(object, *version)),
            OpResult::Lock(_)
            | OpResult::Counter(_)
            | OpResult::Variable(_)
            | OpResult::NoEffect => {}
        }
    }
}

fn result_of_response(operation: &Operation, response: &CoordinationResponse) -> OpResult {
    match (operation, response) {
        (Operation::Lock(_), CoordinationResponse::Held { token }) => {
            OpResult::Lock(LockRet::Held(*token))
        }
        (Operation::Lock(_), CoordinationResponse::Free) => OpResult::Lock(LockRet::Freed),
        (Operation::Counter(_), CoordinationResponse::Counted { value }) => {
            OpResult::Counter(*value)
        }
        (Operation::Variable(_), CoordinationResponse::Wrote { version }) => {
            OpResult::Variable(VariableRet::Wrote(*version))
        }
        (Operation::Variable(_), CoordinationResponse::Erased) => {
            OpResult::Variable(VariableRet::Erased)
        }
        other => panic!("a response to another request: {other:?}"),
    }
}

fn result_of_error(operation: &Operation, error: &CoordinationError) -> OpResult {
    match (operation, error) {
        (Operation::Lock(_), CoordinationError::Held { holder, .. }) => {
            OpResult::Lock(LockRet::Taken { by: number(holder.node).try_into().unwrap() })
        }
        (Operation::Lock(_), CoordinationError::Fenced { .. }) => OpResult::Lock(LockRet::Fenced),
        (Operation::Variable(_), CoordinationError::VersionConflict { version, .. }) => {
            OpResult::Variable(VariableRet::Conflict(*version))
        }
        other => panic!("an error for another request: {other:?}"),
    }
}

fn result_of_read(name: &Name, operation: &Operation, state: &Coordination) -> OpResult {
    match operation {
        Operation::Lock(_) => {
            let lease = state
                .lock_state(&lock(name))
                .and_then(|lock_state| lock_state.leases.first());
            let holder =
                lease.map(|lease| (number(lease.holder.node).try_into().unwrap(), lease.token));
            OpResult::Lock(LockRet::Read(holder))
        }
        Operation::Counter(_) => OpResult::Counter(state.counter(name).value),
        Operation::Variable(_) => {
            let current = state.variable(name).map(|variable| &variable.last);
            let current = current.map(|last| (last.value.parse().unwrap(), last.version));
            OpResult::Variable(VariableRet::Read(current))
        }
    }
}

fn name_of(object: u8) -> Name {
    Name::new(&format!("o{object}")).unwrap()
}

fn lock(name: &Name) -> LockKey {
    LockKey { kind: LockKind::Lock, name: name.clone() }
}
