//! Linearizability of the histories of clients on all nodes, under failures of processes and
//! cables.

use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread::JoinHandle,
    time::{Duration, Instant},
};

use covey_cluster::{
    Caller, Cluster, ErrorResponse, TIMEOUT, acquire_lock, add_to_counter,
    api::{
        AcquireLease, CoordinationError, ErrorCode, LockKey, ReleaseLease, RenewLease, SetVariable,
    },
    eventually, get_counter, get_variable, hold, named, rounds, set_variable,
};
use covey_simulator::{
    linear::{CounterOp, History, LockOp, LockRet, OpResult, Operation, VariableOp, VariableRet},
    rng::SimRng,
};

/// Clients of one node.
const CLIENTS_PER_NODE: usize = 2;
/// Objects of each kind.
const OBJECTS: u64 = 2;
/// Time without faults before and after each fault.
const FAULT_FREE_TIME: Duration = Duration::from_secs(2);
/// Duration of a fault: long enough to elect another leader.
const FAULT_DURATION: Duration = Duration::from_secs(4);
/// Timeout of a request: one second longer than a node's own timeout for the Raft group.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(6);
/// Lease of the locks: longer than a round, so that no lease expires.
const LEASE: Duration = Duration::from_mins(10);

#[test]
fn client_histories_are_linearizable_under_faults() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();

    for round in 1..=rounds().max(2) {
        cluster.await_voters(3);
        let shared = Arc::new(RoundState::new(round, &cluster));
        let clients = shared.spawn_clients();
        hold(FAULT_FREE_TIME);

        let fault = inject_fault(round, &mut cluster, &shared);

        hold(FAULT_FREE_TIME);
        shared.stopped.store(true, Ordering::Relaxed);
        clients.into_iter().for_each(|client| client.join().unwrap());
        cluster.await_all();
        for node in 0..cluster.nodes.len() {
            eventually("it reads", TIMEOUT, || shared.read_all(node));
        }
        let history = shared.history.lock().unwrap();
        let answered = history.answered();
        let undone = history.undone();
        println!("round {round}, {fault}: {answered} answered, {undone} not done");
        assert_eq!(history.check(false), Ok(()), "round {round}, {fault}");
    }
}

/// Injects one fault, and ends it.
fn inject_fault(round: u32, cluster: &mut Cluster, shared: &RoundState) -> &'static str {
    let leader = cluster.leader_index();
    let followers: Vec<usize> = (0..3).filter(|node| *node != leader).collect();
    match round % 5 {
        0 => {
            for (index, node) in cluster.nodes.iter_mut().enumerate() {
                shared.disconnect(index);
                node.kill();
            }
            for node in &mut cluster.nodes {
                node.launch();
            }
            for node in 0..3 {
                cluster.nodes[node].await_endpoint();
                shared.reconnect(node, cluster);
            }
            "all killed"
        }
        1 => {
            shared.disconnect(leader);
            cluster.nodes[leader].kill();
            hold(FAULT_DURATION);
            cluster.nodes[leader].start();
            shared.reconnect(leader, cluster);
            "the leader killed"
        }
        2 => {
            cluster.nodes[leader].freeze();
            hold(FAULT_DURATION);
            cluster.nodes[leader].thaw();
            "the leader frozen"
        }
        3 => {
            let host = |node: usize| cluster.nodes[node].host();
            cluster
                .lan
                .split(&[&[host(leader)], &[host(followers[0]), host(followers[1])]]);
            hold(FAULT_DURATION);
            cluster.lan.heal();
            "the leader cut off"
        }
        _ => {
            shared.disconnect(followers[0]);
            cluster.nodes[followers[0]].kill();
            cluster.nodes[leader].freeze();
            hold(FAULT_DURATION);
            cluster.nodes[leader].thaw();
            cluster.nodes[followers[0]].start();
            shared.reconnect(followers[0], cluster);
            "a follower killed while the leader was frozen"
        }
    }
}

/// State that the clients of a round share.
struct RoundState {
    round: u32,
    started_at: Instant,
    history: Mutex<History>,
    /// Client of each node; `None` while the node is killed.
    callers: Vec<Mutex<Option<Caller>>>,
    stopped: AtomicBool,
}

impl RoundState {
    fn new(round: u32, cluster: &Cluster) -> Self {
        let callers = cluster.nodes.iter().map(|node| Mutex::new(node.caller())).collect();
        Self {
            round,
            started_at: Instant::now(),
            history: Mutex::default(),
            callers,
            stopped: AtomicBool::new(false),
        }
    }

    fn disconnect(&self, node: usize) {
        *self.callers[node].lock().unwrap() = None;
    }

    fn reconnect(&self, node: usize, cluster: &Cluster) {
        *self.callers[node].lock().unwrap() = cluster.nodes[node].caller();
    }

    fn caller(&self, node: usize) -> Option<Caller> {
        let caller = self.callers[node].lock();
        caller.unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn spawn_clients(self: &Arc<Self>) -> Vec<JoinHandle<()>> {
        let start = |number: usize| {
            let shared = Arc::clone(self);
            let node = number % self.callers.len();
            let client = Client::new(shared, node, number);
            std::thread::spawn(move || client.run())
        };
        (0..CLIENTS_PER_NODE * self.callers.len()).map(start).collect()
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started_at.elapsed().as_micros()).unwrap()
    }

    fn object(&self, object: u64) -> String {
        format!("r{}-{object}", self.round)
    }

    /// Sends a request once. Without a response, the call stays open in the history.
    fn ask(
        &self,
        caller: &Caller,
        object: &str,
        operation: &Operation,
        session: usize,
    ) -> Option<OpResult> {
        let call_id = self.history.lock().unwrap().begin(self.now(), object, operation);
        let result = match execute(caller, object, operation, session) {
            Ok(result) => Some(result),
            Err(error) => result_of_error(operation, &error),
        };
        if let Some(result) = &result {
            self.history
                .lock()
                .unwrap()
                .end(self.now(), &call_id, operation, result.clone());
        }
        result
    }

    fn read_all(&self, node: usize) -> Result<(), String> {
        let Some(caller) = self.caller(node) else {
            return Err("it does not run".to_owned());
        };
        for object in 0..OBJECTS {
            let object = self.object(object);
            for operation in
                [Operation::Counter(CounterOp::Read), Operation::Variable(VariableOp::Read)]
            {
                match self.ask(&caller, &object, &operation, node) {
                    Some(OpResult::NoEffect) | None => return Err(format!("{object} is not read")),
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }
}

/// Client on a node that sends one request after another.
struct Client {
    shared: Arc<RoundState>,
    node: usize,
    number: usize,
    rng: SimRng,
    writes: u64,
    /// Object and fencing token of the lock that this client holds.
    token: Option<(u64, u64)>,
    /// Last version of a variable that this client has seen; used for conditional writes.
    version: u64,
}

impl Client {
    /// Pause between two requests, in milliseconds. It keeps the history small enough for the
    /// checker.
    const PAUSE_RANGE_MS: (u64, u64) = (10, 80);

    fn new(shared: Arc<RoundState>, node: usize, number: usize) -> Self {
        let rng = SimRng::new(shared.round.into(), number.try_into().unwrap());
        Self { shared, node, number, rng, writes: 0, token: None, version: 0 }
    }

    fn run(mut self) {
        while !self.shared.stopped.load(Ordering::Relaxed) {
            hold(Duration::from_millis(
                self.rng.micros(Self::PAUSE_RANGE_MS.0, Self::PAUSE_RANGE_MS.1),
            ));
            let Some(caller) = self.shared.caller(self.node) else {
                continue;
            };
            let object = self.rng.below(OBJECTS);
            let operation = self.random_operation(object);
            let name = self.shared.object(object);
            match self.shared.ask(&caller, &name, &operation, self.number) {
                Some(OpResult::Lock(LockRet::Held(token))) => self.token = Some((object, token)),
                Some(OpResult::Lock(LockRet::Freed)) => self.token = None,
                Some(OpResult::Variable(
                    VariableRet::Wrote(version)
                    | VariableRet::Conflict(version)
                    | VariableRet::Read(Some((_, version))),
                )) => self.version = version,
                _ => {}
            }
        }
    }

    fn random_operation(&mut self, object: u64) -> Operation {
        self.writes += 1;
        // The value is unique across clients, so that the checker can match reads with writes.
        let value = u64::try_from(self.number).unwrap() * 1_000_000 + self.writes;
        let expected = self.rng.chance(500).then_some(self.version);
        let lease = u64::try_from(LEASE.as_micros()).unwrap();
        let token = self
            .token
            .filter(|(locked_object, _)| *locked_object == object)
            .map(|(_, token)| token);
        match (self.rng.below(9), token) {
            (0..=1, _) => Operation::Counter(CounterOp::Add(i64::try_from(value).unwrap())),
            (2, _) => Operation::Counter(CounterOp::Read),
            (3..=4, _) => Operation::Variable(VariableOp::Write { value, expected }),
            (5, _) => Operation::Variable(VariableOp::Read),
            (6, Some(token)) => Operation::Lock(LockOp::Renew { token, lease }),
            (_, Some(token)) => Operation::Lock(LockOp::Release { token }),
            (_, None) => Operation::Lock(LockOp::Acquire {
                holder: self.number.try_into().unwrap(),
                lease,
                permits: 1,
            }),
        }
    }
}

/// Sends the request for an operation, and returns the result.
fn execute(
    caller: &Caller,
    object: &str,
    operation: &Operation,
    session: usize,
) -> Result<OpResult, ErrorResponse> {
    let lock = LockKey::lock(named(object));
    let result = match *operation {
        Operation::Lock(LockOp::Acquire { .. }) => {
            let request = AcquireLease {
                session: Some(named(&format!("s{session}"))),
                lease_ms: Some(LEASE.as_secs() * 1_000),
                ..acquire_lock(object)
            };
            OpResult::Lock(LockRet::Held(caller.request(&request, RESPONSE_TIMEOUT)?.token))
        }
        Operation::Lock(LockOp::Renew { token, .. }) => {
            caller.request(&RenewLease { lock, token }, RESPONSE_TIMEOUT)?;
            OpResult::Lock(LockRet::Held(token))
        }
        Operation::Lock(LockOp::Release { token }) => {
            caller.request(&ReleaseLease { lock, token, key: None }, RESPONSE_TIMEOUT)?;
            OpResult::Lock(LockRet::Freed)
        }
        Operation::Counter(CounterOp::Add(by)) => {
            let counter = caller.request(&add_to_counter(object, by), RESPONSE_TIMEOUT)?;
            OpResult::Counter(parse_number(&counter.value))
        }
        Operation::Counter(CounterOp::Read) => {
            let counter = caller.request(&get_counter(object), RESPONSE_TIMEOUT)?.found;
            OpResult::Counter(parse_number(&counter.value))
        }
        Operation::Variable(VariableOp::Write { value, expected }) => {
            let request = SetVariable { expected, ..set_variable(object, &value.to_string()) };
            let version = caller.request(&request, RESPONSE_TIMEOUT)?.version;
            OpResult::Variable(VariableRet::Wrote(version))
        }
        Operation::Variable(VariableOp::Read) => {
            let found = caller.request(&get_variable(object), RESPONSE_TIMEOUT)?.found;
            let read =
                found.map(|found| (parse_number(&found.value.unwrap_or_default()), found.version));
            OpResult::Variable(VariableRet::Read(read))
        }
        Operation::Lock(_) | Operation::Variable(_) => panic!("no client issues {operation:?}"),
    };
    Ok(result)
}

/// Returns the result that an error implies; `None` if the request may have been applied.
fn result_of_error(operation: &Operation, error: &ErrorResponse) -> Option<OpResult> {
    match &error.code {
        Some(ErrorCode::NoQuorum { .. } | ErrorCode::NoLeader) => Some(OpResult::NoEffect),
        Some(ErrorCode::CoordinationRejected { reason }) => {
            Some(coordination_result(operation, reason))
        }
        None | Some(ErrorCode::NoAnswer | ErrorCode::ReadOnly { .. } | ErrorCode::Stopping) => None,
        _ => panic!("{operation:?}: {error}"),
    }
}

fn coordination_result(operation: &Operation, reason: &CoordinationError) -> OpResult {
    match (operation, reason) {
        (Operation::Lock(_), CoordinationError::Held { holder, .. }) => {
            let (_, client) = holder.session.as_str().rsplit_once('s').unwrap();
            OpResult::Lock(LockRet::Taken { by: parse_number(client) })
        }
        (Operation::Lock(_), CoordinationError::Fenced { .. }) => OpResult::Lock(LockRet::Fenced),
        (Operation::Variable(_), CoordinationError::VersionConflict { version, .. }) => {
            OpResult::Variable(VariableRet::Conflict(*version))
        }
        _ => panic!("{operation:?}: {reason}"),
    }
}

fn parse_number<T: std::str::FromStr>(text: &str) -> T {
    text.parse().unwrap_or_else(|_| panic!("{text:?} is no number"))
}
