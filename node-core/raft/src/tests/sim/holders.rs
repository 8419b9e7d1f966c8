//! Shells and agents that acquire locks, elections and permits in turn.
//!
//! A shell uses a new session for each command, and keeps the token that it received. An agent
//! keeps its identity. Both retry some requests under their keys, and try to use the leases of
//! others.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster_logic::{
    cluster_state::ApplyError,
    coordination::{CoordinationCommand, CoordinationError, CoordinationResponse, Lease},
    request_key::IdempotencyKey,
};
use covey_simulator::{
    linear::{History, LockOp, LockRet, OpResult, Operation},
    rng::SimRng,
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
    /// Token and request of each lease that this client believes to hold, by primitive.
    pub(super) own_leases: BTreeMap<usize, (u64, Request)>,
    /// Last lease that this client has read, by primitive.
    pub(super) observed_leases: BTreeMap<usize, Lease>,
}

/// A request for a lease.
#[derive(Clone, Debug)]
pub(super) struct Request {
    session: u64,
    key: Option<IdempotencyKey>,
    wait: Duration,
}

type LockResult = Result<LockRet, ProposeError>;

impl Caller {
    /// Duration of a lease: the minimum, so that some expire.
    const LEASE: Duration = Duration::from_secs(1);
    /// Range of the pause between two commands, in milliseconds.
    const PAUSE_RANGE_MS: (u64, u64) = (20, 800);
    /// Retries of a request under its key while its outcome is unknown.
    const MAX_RETRIES: u32 = 3;
    /// Number of primitives: a lock, an election and a semaphore of two permits.
    const PRIMITIVES: usize = 3;

    pub(super) async fn run(mut self) {
        loop {
            let pause = self.rng.micros(Self::PAUSE_RANGE_MS.0, Self::PAUSE_RANGE_MS.1);
            tokio::time::sleep(Duration::from_millis(pause)).await;
            let primitive = self.rng.index(Self::PRIMITIVES);
            let own_lease = self.own_leases.get(&primitive).cloned();
            match (own_lease, self.rng.below(12)) {
                (_, 0..=1) => self.read_lease(primitive).await,
                (_, 2) => self.use_foreign_lease(primitive).await,
                (_, 3) => self.use_foreign_key(primitive).await,
                (Some((token, request)), 4) => self.repeat(primitive, token, request).await,
                (Some((token, _)), 5..=7) => self.renew(primitive, token).await,
                (Some((token, _)), 8..=10) => self.release(primitive, token).await,
                _ => self.acquire(primitive).await,
            }
        }
    }

    pub(super) async fn read_all(mut self) {
        for primitive in 0..Self::PRIMITIVES {
            self.read_lease(primitive).await;
        }
    }

    async fn acquire(&mut self, primitive: usize) {
        self.sessions += 1;
        let session = if self.is_agent {
            number_of_agent(self.node)
        } else {
            self.session()
        };
        let key = self
            .rng
            .chance(500)
            .then(|| IdempotencyKey::new(&format!("k{}", self.session())).unwrap());
        let wait = if self.rng.chance(500) {
            self.rng.micros(100, 2_000)
        } else {
            0
        };
        let request = Request { session, key, wait: Duration::from_millis(wait) };
        let operation = self.acquire_op(primitive, &request);
        let mut pending = self.begin(primitive, operation);
        for _ in 0..=Self::MAX_RETRIES {
            let result = self.with_timeout(self.request_lease(primitive, &request)).await;
            let is_unknown = matches!(result, Err(ProposeError::Unknown));
            pending.add(result);
            if request.key.is_none() || !is_unknown {
                break;
            }
        }
        if let Some(LockRet::Held(token)) = self.end(pending) {
            if request.key.is_some() {
                self.granted.lock().insert(primitive, request.clone());
            }
            self.own_leases.insert(primitive, (token, request));
        }
    }

    /// Repeats an earlier granted request under its key, which may only renew a lease that is still
    /// valid.
    async fn repeat(&mut self, primitive: usize, token: u64, request: Request) {
        if request.key.is_none() {
            return;
        }
        let mut pending = self.begin(primitive, LockOp::Renew { token, lease: lease_micros() });
        pending.add(self.with_timeout(self.request_lease(primitive, &request)).await);
        self.end(pending);
    }

    /// Sends a request under the key of another client.
    async fn use_foreign_key(&mut self, primitive: usize) {
        let Some(foreign_request) = self.granted.lock().get(&primitive).cloned() else {
            return;
        };
        let session = if self.is_agent {
            number_of_agent(self.node)
        } else {
            self.session()
        };
        if foreign_request.session == session {
            return;
        }
        let request = Request { session, ..foreign_request };
        let operation = self.acquire_op(primitive, &request);
        let mut pending = self.begin(primitive, operation);
        pending.add(self.with_timeout(self.request_lease(primitive, &request)).await);
        self.end(pending);
    }

    async fn renew(&mut self, primitive: usize, token: u64) {
        let mut pending = self.begin(primitive, LockOp::Renew { token, lease: lease_micros() });
        pending.add(
            self.with_timeout(
                self.commit(CoordinationCommand::Renew { lock: lock_key(primitive), token }),
            )
            .await,
        );
        self.end_and_forget(primitive, pending);
    }

    async fn release(&mut self, primitive: usize, token: u64) {
        let mut pending = self.begin(primitive, LockOp::Release { token });
        pending.add(
            self.with_timeout(
                self.commit(CoordinationCommand::Release { lock: lock_key(primitive), token }),
            )
            .await,
        );
        self.end_and_forget(primitive, pending);
    }

    /// Tries to renew or release the lease of another holder.
    async fn use_foreign_lease(&mut self, primitive: usize) {
        let Some(Lease { holder, token, .. }) = self.observed_leases.get(&primitive).cloned()
        else {
            return;
        };
        // All shells of a node belong to one user, so the token alone identifies the holder.
        if holder.node == id(self.node) && holder.agent == self.is_agent {
            return;
        }
        let lock = lock_key(primitive);
        let renews = self.rng.chance(500);
        let command = if renews {
            CoordinationCommand::Renew { lock, token }
        } else {
            CoordinationCommand::Release { lock, token }
        };
        let mut pending = self.begin(primitive, LockOp::UseForeignToken { token });
        pending.add(self.with_timeout(self.commit(command)).await);
        self.end(pending);
    }

    async fn read_lease(&mut self, primitive: usize) {
        let mut pending = self.begin(primitive, LockOp::Read);
        let lock = lock_key(primitive);
        let read = self.primitives.lock_state(&lock, Freshness::Linearizable);
        let result = self.with_timeout(async {
            Ok(read
                .await?
                .0
                .and_then(|lock_state| lock_state.leases.first().cloned()))
        });
        let result = result.await;
        pending.add(result.clone().map(|first| {
            LockRet::Read(first.map(|lease| (holder_number(&lease.holder), lease.token)))
        }));
        self.end(pending);
        if let Ok(Some(lease)) = result {
            self.observed_leases.insert(primitive, lease);
        }
    }

    async fn request_lease(&self, primitive: usize, request: &Request) -> LockResult {
        let Request { session, key, wait } = request.clone();
        let session = Name::new(&format!("s{session}")).unwrap();
        let shares_session = self.planted == Some(Planted::OneSession);
        let session = if shares_session {
            Name::new("s9").unwrap()
        } else {
            session
        };
        let lock = lock_key(primitive);
        let permits = u32::try_from(permits(primitive)).unwrap();
        let operation = Acquire { lock, session, permits, lease: Self::LEASE, wait, key };
        self.primitives.acquire(operation).await.map(LockRet::Held)
    }

    async fn commit(&self, command: CoordinationCommand) -> LockResult {
        let response = self.primitives.propose(command, None).await?;
        if let CoordinationResponse::Held { token } = response {
            return Ok(LockRet::Held(token));
        }
        assert_eq!(response, CoordinationResponse::Free, "a response to another request");
        Ok(LockRet::Freed)
    }

    /// Runs a command with a timeout, as a client may cancel its wait.
    async fn with_timeout<T>(
        &self,
        operation: impl Future<Output = Result<T, ProposeError>>,
    ) -> Result<T, ProposeError> {
        let limit = Duration::from_millis(
            SimRng::new(self.incarnation, self.clock.now()).micros(200, 9_000),
        );
        timeout(limit, operation).await.unwrap_or(Err(ProposeError::Unknown))
    }

    fn begin(&self, primitive: usize, op: LockOp) -> Pending {
        let operation = Operation::Lock(op);
        let handle = self.history.lock().begin(
            self.clock.now(),
            &lock_key(primitive).to_string(),
            &operation,
        );
        Pending { operation, handle, result: None, may_still_apply: false }
    }

    /// Records the outcome; `None` if it is unknown.
    fn end(&self, pending: Pending) -> Option<LockRet> {
        let Pending { operation, handle, result, .. } = pending;
        let result = result?;
        self.history
            .lock()
            .end(self.clock.now(), &handle, &operation, result.clone());
        if let OpResult::Lock(ret) = result {
            Some(ret)
        } else {
            None
        }
    }

    /// Records the outcome, and usually forgets the lease if it has ended.
    fn end_and_forget(&mut self, primitive: usize, pending: Pending) {
        let has_ended = matches!(self.end(pending), Some(LockRet::Freed | LockRet::Fenced));
        // Sometimes reuses an expired token, which must always be refused.
        if has_ended && self.rng.chance(700) {
            self.own_leases.remove(&primitive);
        }
    }

    fn acquire_op(&self, primitive: usize, request: &Request) -> LockOp {
        let holder = if self.is_agent {
            number_of_agent(self.node)
        } else {
            request.session
        };
        LockOp::Acquire { holder, lease: lease_micros(), permits: permits(primitive) }
    }

    /// Returns a unique session.
    fn session(&self) -> u64 {
        self.incarnation * 100_000 + self.sessions
    }
}

/// A call that is not answered yet.
struct Pending {
    operation: Operation,
    handle: covey_simulator::linear::CallHandle,
    result: Option<OpResult>,
    /// Set while an earlier attempt may still be applied.
    may_still_apply: bool,
}

impl Pending {
    /// Records the result of one attempt.
    fn add(&mut self, result: LockResult) {
        let acquires = matches!(self.operation, Operation::Lock(LockOp::Acquire { .. }));
        self.result = match result {
            Ok(ret) => Some(OpResult::Lock(ret)),
            Err(_) if self.may_still_apply => None,
            Err(ProposeError::Refused(ApplyError::Coordination(error))) => {
                match (error, acquires) {
                    (CoordinationError::Held { holder, .. }, _) => {
                        Some(OpResult::Lock(LockRet::Taken { by: holder_number(&holder) }))
                    }
                    (CoordinationError::NotHolder { .. }, _) => {
                        Some(OpResult::Lock(LockRet::NotHolder))
                    }
                    // The lease was granted and has expired, so the client never held it.
                    (CoordinationError::Fenced { .. }, true) => None,
                    (CoordinationError::Fenced { .. }, false) => {
                        Some(OpResult::Lock(LockRet::Fenced))
                    }
                    other => panic!("an error for another request: {other:?}"),
                }
            }
            Err(ProposeError::Unknown) => {
                self.may_still_apply = true;
                None
            }
            Err(_) => Some(OpResult::NoEffect),
        };
    }
}

fn lock_key(primitive: usize) -> LockKey {
    let name = Name::new("it").unwrap();
    [LockKey::lock(name.clone()), LockKey::election(name.clone()), LockKey::semaphore(name)]
        [primitive]
        .clone()
}

fn permits(primitive: usize) -> usize {
    [1, 1, 2][primitive]
}

fn lease_micros() -> u64 {
    u64::try_from(Caller::LEASE.as_micros()).unwrap()
}

fn holder_number(holder: &LeaseHolder) -> u64 {
    if holder.agent {
        return number_of_agent(number(holder.node));
    }
    holder.session.as_str().trim_start_matches('s').parse().unwrap()
}

/// Returns the holder number of an agent. All agents have the same name, so their nodes identify
/// them.
fn number_of_agent(node: usize) -> u64 {
    node.try_into().unwrap()
}
