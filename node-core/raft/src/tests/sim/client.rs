//! Client on a node that sends one request after another.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_sim::{
    dice::Dice,
    linear::{Asked, CounterOp, History, LockOp, LockRet, Said, VariableOp, VariableRet},
};
use covey_state::{
    cluster_state::{ApplyError, ApplyResponse},
    coordination::{Coordination, CoordinationCommand, CoordinationError, CoordinationResponse},
    request_key::IdempotencyKey,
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
    pub(super) life: u64,
    pub(super) group: Arc<RaftGroup>,
    pub(super) clock: Clock,
    pub(super) dice: Dice,
    pub(super) history: Shared<History>,
    pub(super) planted: Option<Planted>,
    pub(super) wishes: u64,
    pub(super) tokens: BTreeMap<u8, u64>,
    pub(super) versions: BTreeMap<u8, u64>,
}

/// Number of objects of each kind: few, to cause contention.
pub(super) const OBJECTS: u8 = 2;

impl Client {
    /// Duration of a lease: the minimum, so that some expire.
    const LEASE: Duration = Duration::from_secs(1);
    /// Pause between two requests, in milliseconds.
    const PAUSE: (u64, u64) = (5, 400);
    /// Retries of a request under its key while its outcome is unknown.
    const REPEATS: u32 = 2;

    pub(super) async fn run(mut self) {
        loop {
            let pause = self.dice.micros(Self::PAUSE.0, Self::PAUSE.1);
            tokio::time::sleep(Duration::from_millis(pause)).await;
            let object = u8::try_from(self.dice.below(OBJECTS.into())).unwrap();
            let asked = match self.dice.below(3) {
                0 => Asked::Lock(self.lock_op(object)),
                1 => Asked::Counter(self.counter_op()),
                _ => Asked::Variable(self.variable_op(object)),
            };
            self.ask(object, &asked).await;
        }
    }

    /// Reads everything, once each.
    pub(super) async fn read_all(mut self) {
        for object in 0..OBJECTS {
            self.ask(object, &Asked::Lock(LockOp::Look)).await;
            self.ask(object, &Asked::Counter(CounterOp::Read)).await;
            self.ask(object, &Asked::Variable(VariableOp::Read)).await;
        }
    }

    fn lock_op(&mut self, object: u8) -> LockOp {
        let lease = u64::try_from(Self::LEASE.as_micros()).unwrap();
        let token = self.tokens.get(&object).copied();
        match (token, self.dice.below(8)) {
            (_, 0) => LockOp::Look,
            (Some(token), 1..=4) => LockOp::Renew { token, lease },
            (Some(token), 5..=6) => LockOp::Release { token },
            _ => LockOp::Acquire { holder: self.node.try_into().unwrap(), lease, permits: 1 },
        }
    }

    fn counter_op(&mut self) -> CounterOp {
        let by = i64::try_from(self.dice.below(9)).unwrap() + 1;
        if self.dice.chance(400) { CounterOp::Read } else { CounterOp::Add(by) }
    }

    fn variable_op(&mut self, object: u8) -> VariableOp {
        let seen = self.versions.get(&object).copied().unwrap_or(0);
        let expected = self.dice.chance(600).then_some(seen);
        self.wishes += 1;
        let value = (self.life << 32) + self.wishes;
        match self.dice.below(10) {
            0..=4 => VariableOp::Write { value, expected },
            5 => VariableOp::Erase { expected },
            _ => VariableOp::Read,
        }
    }

    async fn ask(&mut self, object: u8, asked: &Asked) {
        let timeout = Duration::from_millis(self.dice.micros(200, 3_000));
        let name = name_of(object);
        let place = self.history.lock().begin(self.clock.now(), &name.to_string(), asked);
        let said = match self.act(&name, asked) {
            Some(act) => self.propose(asked, act, timeout).await,
            None => self.look(&name, asked, timeout).await,
        };
        if let Some(said) = said {
            self.learn(object, &said);
            self.history.lock().end(self.clock.now(), &place, asked, said);
        }
    }

    fn act(&self, name: &Name, asked: &Asked) -> Option<CoordinationCommand> {
        let lock = lock(name);
        let counter = name.clone();
        let variable = name.clone();
        Some(match asked {
            Asked::Lock(LockOp::Acquire { .. }) => {
                let holder = LeaseHolder::session(id(self.node), name_of(0));
                CoordinationCommand::Acquire {
                    lock,
                    holder,
                    permits: 1,
                    lease: Self::LEASE,
                    wait: false,
                }
            }
            Asked::Lock(LockOp::Renew { token, .. }) => {
                CoordinationCommand::Renew { lock, token: *token }
            }
            Asked::Lock(LockOp::Release { token }) => {
                CoordinationCommand::Release { lock, token: *token }
            }
            Asked::Counter(CounterOp::Add(by)) => CoordinationCommand::Add { counter, by: *by },
            Asked::Variable(VariableOp::Write { value, expected }) => CoordinationCommand::Write {
                variable,
                value: value.to_string(),
                expected: *expected,
            },
            Asked::Variable(VariableOp::Erase { expected }) => {
                CoordinationCommand::Erase { variable, expected: *expected }
            }
            Asked::Lock(_) | Asked::Counter(_) | Asked::Variable(_) => return None,
        })
    }

    /// Returns the outcome; `None` if it is unknown.
    async fn propose(
        &mut self,
        asked: &Asked,
        act: CoordinationCommand,
        timeout: Duration,
    ) -> Option<Said> {
        self.wishes += 1;
        let key = IdempotencyKey::new(&format!("{}-{}", self.life, self.wishes));
        let repeats = if self.dice.chance(500) { Self::REPEATS } else { 0 };
        let mut handed_in = false;
        for _ in 0..=repeats {
            match self.group.propose(act.clone(), key.clone(), timeout).await {
                // The lease was granted and has expired, so the client never held it.
                Err(ProposeError::Refused(ApplyError::Coordination(
                    CoordinationError::Fenced { .. },
                ))) if matches!(asked, Asked::Lock(LockOp::Acquire { .. })) => {
                    return None;
                }
                Ok(ApplyResponse::Coordination(done)) => return Some(granted(asked, &done)),
                Ok(other) => panic!("{asked:?}: {other:?}"),
                // An earlier attempt may still be applied.
                Err(ProposeError::Refused(_)) if handed_in => return None,
                Err(ProposeError::Refused(ApplyError::Coordination(refused))) => {
                    return Some(denied(asked, &refused));
                }
                Err(ProposeError::Unknown | ProposeError::Stopped { .. }) => handed_in = true,
                // Only this attempt failed. An earlier one may still be applied.
                Err(_) if handed_in => {}
                Err(_) => return Some(Said::Undone),
            }
        }
        None
    }

    async fn look(&self, name: &Name, asked: &Asked, timeout: Duration) -> Option<Said> {
        let see = |state: &Coordination| seen(name, asked, state);
        let leads = self.group.view().role == RaftRole::Leader;
        if self.planted == Some(Planted::StaleLeader) && leads {
            return Some(self.group.read_local(|agreed| see(agreed.coordination())).0);
        }
        let looked =
            self.group.read_linearizable(timeout, |agreed| see(agreed.coordination())).await;
        Some(looked.map_or(Said::Undone, |(said, _)| said))
    }

    fn learn(&mut self, object: u8, said: &Said) {
        match said {
            Said::Lock(LockRet::Held(token)) => drop(self.tokens.insert(object, *token)),
            // Sometimes reuses an expired token, which must always be refused.
            Said::Lock(LockRet::Freed | LockRet::Fenced) if self.dice.chance(700) => {
                self.tokens.remove(&object);
            }
            Said::Variable(
                VariableRet::Wrote(version)
                | VariableRet::Conflict(version)
                | VariableRet::Was(Some((_, version))),
            ) => drop(self.versions.insert(object, *version)),
            Said::Lock(_) | Said::Counter(_) | Said::Variable(_) | Said::Undone => {}
        }
    }
}

fn granted(asked: &Asked, done: &CoordinationResponse) -> Said {
    match (asked, done) {
        (Asked::Lock(_), CoordinationResponse::Held { token }) => Said::Lock(LockRet::Held(*token)),
        (Asked::Lock(_), CoordinationResponse::Free) => Said::Lock(LockRet::Freed),
        (Asked::Counter(_), CoordinationResponse::Counted { value }) => Said::Counter(*value),
        (Asked::Variable(_), CoordinationResponse::Wrote { version }) => {
            Said::Variable(VariableRet::Wrote(*version))
        }
        (Asked::Variable(_), CoordinationResponse::Erased) => Said::Variable(VariableRet::Erased),
        other => panic!("an answer to something else: {other:?}"),
    }
}

fn denied(asked: &Asked, refused: &CoordinationError) -> Said {
    match (asked, refused) {
        (Asked::Lock(_), CoordinationError::Held { holder, .. }) => {
            Said::Lock(LockRet::Taken { by: number(holder.node).try_into().unwrap() })
        }
        (Asked::Lock(_), CoordinationError::Fenced { .. }) => Said::Lock(LockRet::Fenced),
        (Asked::Variable(_), CoordinationError::VersionConflict { version, .. }) => {
            Said::Variable(VariableRet::Conflict(*version))
        }
        other => panic!("a refusal of something else: {other:?}"),
    }
}

fn seen(name: &Name, asked: &Asked, state: &Coordination) -> Said {
    match asked {
        Asked::Lock(_) => {
            let hold = state.lock_state(&lock(name)).and_then(|seats| seats.leases.first());
            let hold = hold.map(|hold| (number(hold.holder.node).try_into().unwrap(), hold.token));
            Said::Lock(LockRet::Was(hold))
        }
        Asked::Counter(_) => Said::Counter(state.counter(name).value),
        Asked::Variable(_) => {
            let there = state.variable(name).map(|variable| &variable.last);
            let there = there.map(|last| (last.value.parse().unwrap(), last.version));
            Said::Variable(VariableRet::Was(there))
        }
    }
}

fn name_of(object: u8) -> Name {
    Name::new(&format!("o{object}")).unwrap()
}

fn lock(name: &Name) -> LockKey {
    LockKey { kind: LockKind::Lock, name: name.clone() }
}
