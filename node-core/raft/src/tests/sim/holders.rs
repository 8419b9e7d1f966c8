//! Shells and agents that acquire locks, elections and permits in turn.
//!
//! A shell uses a new session for each command, and keeps the token that it received. An agent
//! keeps its identity. Both retry some requests under their keys, and try to use the leases of
//! others.

use std::{collections::BTreeMap, time::Duration};

use covey_sim::{
    linear::{History, LockOp, LockRet, OpResult, Operation},
    rng::SimRng,
};
use covey_state::{
    cluster_state::ApplyError,
    coordination::{CoordinationCommand, CoordinationError, CoordinationResponse, Lease},
    request_key::IdempotencyKey,
};
use covey_types::{
    Name,
    lease::{LeaseHolder, LockKey},
};
use tokio::time::timeout;

use super::{
    clock::Clock,
    planted::Planted,
    rules::Shared,
    world::{id, number},
};
use crate::{Acquire, Freshness, Primitives, ProposeError};

/// Shell or agent, which its machine drops at a power cut.
pub(super) struct Caller {
    pub(super) node: usize,
    /// Unique number of this client and incarnation.
    pub(super) incarnation: u64,
    pub(super) primitives: Primitives,
    pub(super) is_agent: bool,
    pub(super) clock: Clock,
    pub(super) rng: SimRng,
    pub(super) history: Shared<History>,
    /// Last request of any client that was granted under a key, by primitive.
    pub(super) granted: Shared<BTreeMap<usize, Request>>,
    pub(super) planted: Option<Planted>,
    pub(super) sessions: u64,
    pub(super) held: BTreeMap<usize, (u64, Request)>,
    pub(super) seen: BTreeMap<usize, Lease>,
}

/// A request for a lease.
#[derive(Clone, Debug)]
pub(super) struct Request {
    session: u64,
    key: Option<IdempotencyKey>,
    wait: Duration,
}

type Answer = Result<LockRet, ProposeError>;

impl Caller {
    /// Duration of a lease: the minimum, so that some expire.
    const LEASE: Duration = Duration::from_secs(1);
    /// Between two commands, in milliseconds.
    const PAUSE: (u64, u64) = (20, 800);
    /// Retries of a request under its key while its outcome is unknown.
    const REPEATS: u32 = 3;
    /// A lock, an election and a semaphore of two permits.
    const PLACES: usize = 3;

    pub(super) async fn run(mut self) {
        loop {
            let pause = self.rng.micros(Self::PAUSE.0, Self::PAUSE.1);
            tokio::time::sleep(Duration::from_millis(pause)).await;
            let at = self.rng.index(Self::PLACES);
            let held = self.held.get(&at).cloned();
            match (held, self.rng.below(12)) {
                (_, 0..=1) => self.look(at).await,
                (_, 2) => self.use_foreign_lease(at).await,
                (_, 3) => self.take_for_its_own(at).await,
                (Some((token, request)), 4) => self.repeat(at, token, request).await,
                (Some((token, _)), 5..=7) => self.renew(at, token).await,
                (Some((token, _)), 8..=10) => self.release(at, token).await,
                _ => self.acquire(at).await,
            }
        }
    }

    pub(super) async fn look_at_all(mut self) {
        for at in 0..Self::PLACES {
            self.look(at).await;
        }
    }

    async fn acquire(&mut self, at: usize) {
        self.sessions += 1;
        let session = if self.is_agent { number_of_agent(self.node) } else { self.session() };
        let key = self
            .rng
            .chance(500)
            .then(|| IdempotencyKey::new(&format!("k{}", self.session())).unwrap());
        let wait = if self.rng.chance(500) { self.rng.micros(100, 2_000) } else { 0 };
        let request = Request { session, key, wait: Duration::from_millis(wait) };
        let operation = self.op_of(at, &request);
        let mut answer = self.begin(at, operation);
        for _ in 0..=Self::REPEATS {
            let acquired = self.within(self.ask_for(at, &request)).await;
            let unknown = matches!(acquired, Err(ProposeError::Unknown));
            answer.add(acquired);
            if request.key.is_none() || !unknown {
                break;
            }
        }
        if let Some(LockRet::Held(token)) = self.end(answer) {
            if request.key.is_some() {
                self.granted.lock().insert(at, request.clone());
            }
            self.held.insert(at, (token, request));
        }
    }

    /// Retries late under its own key. Only a lease that is still valid is renewed.
    async fn repeat(&mut self, at: usize, token: u64, request: Request) {
        if request.key.is_none() {
            return;
        }
        let mut answer = self.begin(at, LockOp::Renew { token, lease: lease() });
        answer.add(self.within(self.ask_for(at, &request)).await);
        self.end(answer);
    }

    /// Sends a request under the key of another client.
    async fn take_for_its_own(&mut self, at: usize) {
        let Some(other) = self.granted.lock().get(&at).cloned() else { return };
        let session = if self.is_agent { number_of_agent(self.node) } else { self.session() };
        if other.session == session {
            return;
        }
        let request = Request { session, ..other };
        let operation = self.op_of(at, &request);
        let mut answer = self.begin(at, operation);
        answer.add(self.within(self.ask_for(at, &request)).await);
        self.end(answer);
    }

    async fn renew(&mut self, at: usize, token: u64) {
        let mut answer = self.begin(at, LockOp::Renew { token, lease: lease() });
        answer.add(
            self.within(self.commit(CoordinationCommand::Renew { lock: place(at), token })).await,
        );
        self.forget_at(at, answer);
    }

    async fn release(&mut self, at: usize, token: u64) {
        let mut answer = self.begin(at, LockOp::Release { token });
        answer.add(
            self.within(self.commit(CoordinationCommand::Release { lock: place(at), token })).await,
        );
        self.forget_at(at, answer);
    }

    /// Tries to renew or release the lease of another holder.
    async fn use_foreign_lease(&mut self, at: usize) {
        let Some(Lease { holder, token, .. }) = self.seen.get(&at).cloned() else { return };
        // All shells of a node belong to one user, so the token alone identifies the holder.
        if holder.node == id(self.node) && holder.agent == self.is_agent {
            return;
        }
        let lock = place(at);
        let renews = self.rng.chance(500);
        let command = if renews {
            CoordinationCommand::Renew { lock, token }
        } else {
            CoordinationCommand::Release { lock, token }
        };
        let mut answer = self.begin(at, LockOp::Meddle { token });
        answer.add(self.within(self.commit(command)).await);
        self.end(answer);
    }

    async fn look(&mut self, at: usize) {
        let mut answer = self.begin(at, LockOp::Look);
        let lock = place(at);
        let seen = self.primitives.lock_state(&lock, Freshness::Linearizable);
        let hold = self
            .within(async { Ok(seen.await?.0.and_then(|seats| seats.leases.first().cloned())) });
        let hold = hold.await;
        answer.add(
            hold.clone()
                .map(|hold| LockRet::Was(hold.map(|hold| (number_of(&hold.holder), hold.token)))),
        );
        self.end(answer);
        if let Ok(Some(hold)) = hold {
            self.seen.insert(at, hold);
        }
    }

    async fn ask_for(&self, at: usize, request: &Request) -> Answer {
        let Request { session, key, wait } = request.clone();
        let session = Name::new(&format!("s{session}")).unwrap();
        let all_are_one = self.planted == Some(Planted::OneSession);
        let session = if all_are_one { Name::new("s9").unwrap() } else { session };
        let lock = place(at);
        let permits = u32::try_from(permits(at)).unwrap();
        let operation = Acquire { lock, session, permits, lease: Self::LEASE, wait, key };
        self.primitives.acquire(operation).await.map(LockRet::Held)
    }

    async fn commit(&self, command: CoordinationCommand) -> Answer {
        let done = self.primitives.propose(command, None).await?;
        if let CoordinationResponse::Held { token } = done {
            return Ok(LockRet::Held(token));
        }
        assert_eq!(done, CoordinationResponse::Free, "an answer to something else");
        Ok(LockRet::Freed)
    }

    /// Runs a command with a timeout, as a client may cancel its wait.
    async fn within<T>(
        &self,
        operation: impl Future<Output = Result<T, ProposeError>>,
    ) -> Result<T, ProposeError> {
        let patience = Duration::from_millis(
            SimRng::new(self.incarnation, self.clock.now()).micros(200, 9_000),
        );
        timeout(patience, operation).await.unwrap_or(Err(ProposeError::Unknown))
    }

    fn begin(&self, at: usize, op: LockOp) -> Pending {
        let operation = Operation::Lock(op);
        let place = self.history.lock().begin(self.clock.now(), &place(at).to_string(), &operation);
        Pending { operation, place, result: None, open: false }
    }

    /// Records the outcome; `None` if it is unknown.
    fn end(&self, pending: Pending) -> Option<LockRet> {
        let Pending { operation, place, result, .. } = pending;
        let result = result?;
        self.history.lock().end(self.clock.now(), &place, &operation, result.clone());
        if let OpResult::Lock(ret) = result { Some(ret) } else { None }
    }

    fn forget_at(&mut self, at: usize, pending: Pending) {
        let over = matches!(self.end(pending), Some(LockRet::Freed | LockRet::Fenced));
        // Sometimes reuses an expired token, which must always be refused.
        if over && self.rng.chance(700) {
            self.held.remove(&at);
        }
    }

    fn op_of(&self, at: usize, request: &Request) -> LockOp {
        let holder = if self.is_agent { number_of_agent(self.node) } else { request.session };
        LockOp::Acquire { holder, lease: lease(), permits: permits(at) }
    }

    /// Returns a unique session.
    fn session(&self) -> u64 {
        self.incarnation * 100_000 + self.sessions
    }
}

/// A call that is not answered yet.
struct Pending {
    operation: Operation,
    place: covey_sim::linear::CallHandle,
    result: Option<OpResult>,
    /// Set while an earlier attempt may still be applied.
    open: bool,
}

impl Pending {
    /// Records the result of one attempt.
    fn add(&mut self, answer: Answer) {
        let acquires = matches!(self.operation, Operation::Lock(LockOp::Acquire { .. }));
        self.result = match answer {
            Ok(ret) => Some(OpResult::Lock(ret)),
            Err(_) if self.open => None,
            Err(ProposeError::Refused(ApplyError::Coordination(refused))) => {
                match (refused, acquires) {
                    (CoordinationError::Held { holder, .. }, _) => {
                        Some(OpResult::Lock(LockRet::Taken { by: number_of(&holder) }))
                    }
                    (CoordinationError::NotHolder { .. }, _) => {
                        Some(OpResult::Lock(LockRet::NotHolder))
                    }
                    // The lease was granted and has expired, so the client never held it.
                    (CoordinationError::Fenced { .. }, true) => None,
                    (CoordinationError::Fenced { .. }, false) => {
                        Some(OpResult::Lock(LockRet::Fenced))
                    }
                    other => panic!("a refusal of something else: {other:?}"),
                }
            }
            Err(ProposeError::Unknown | ProposeError::Stopped { .. }) => {
                self.open = true;
                None
            }
            Err(_) => Some(OpResult::Undone),
        };
    }
}

fn place(at: usize) -> LockKey {
    let name = Name::new("it").unwrap();
    [LockKey::lock(name.clone()), LockKey::election(name.clone()), LockKey::semaphore(name)][at]
        .clone()
}

fn permits(at: usize) -> usize {
    [1, 1, 2][at]
}

fn lease() -> u64 {
    u64::try_from(Caller::LEASE.as_micros()).unwrap()
}

fn number_of(holder: &LeaseHolder) -> u64 {
    if holder.agent {
        return number_of_agent(number(holder.node));
    }
    holder.session.as_str().trim_start_matches('s').parse().unwrap()
}

/// All agents have the same name, so their nodes identify them.
fn number_of_agent(node: usize) -> u64 {
    node.try_into().unwrap()
}
