//! Sessions with a steward that is killed at every step: the log decides, not the steward.
//!
//! A single log replaces the Raft group. The seed decides the lag at which a node applies the log
//! and learns of other nodes, so there may be two stewards for a while, or none. Agents answer at
//! random, but repeat the answer for the same key until they restart. Messages and proposals may be
//! lost.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use covey_cluster_logic::sessions::{
    JournalEvent, ParticipantAnswer, ParticipantResponse, ParticipantState, Session,
    SessionCommand, SessionContext, SessionEnd, SessionPlan, Sessions,
};
use covey_simulator::{invariant::Violation, rng::SimRng};
use covey_types::{Epoch, Name, NodeId, Wall, event::EventKind};
use serde_json::{Value, json};

use crate::harness::{each_seed, first_failure, name};

const NODES: usize = 3;
const AGENTS: [&str; 5] = ["a", "b", "c", "d", "e"];
/// One millisecond in nanoseconds, the unit of the clock.
const MS: u64 = 1_000_000;
/// Maximum number of steps. A session that needs more counts as stuck.
const MAX_STEPS: usize = 2_000;

/// All nodes see the same end, and no accepted answer is lost or counts twice. Each seed
/// covers one protocol.
#[test]
fn session_ends_once_whichever_step_its_steward_is_killed_at_for_every_seed() {
    each_seed("sessions::session_ends_once", 0..500, |seed| {
        let protocols = ["vote", "weighted", "contract_net", "allocation"];
        let protocol = protocols[usize::try_from(seed % 4).unwrap_or(0)];
        let mut uninterrupted_run = Scenario::new(seed, protocol, Planted::Nothing);
        uninterrupted_run.run(None)?;
        for step in 0..uninterrupted_run.steps {
            Scenario::new(seed, protocol, Planted::Nothing).run(Some(step))?;
        }
        Ok(())
    });
}

#[test]
fn steward_that_restarts_instead_of_continuing_is_detected() {
    let failure = first_failure(0..50, |seed| {
        (0..40).try_for_each(|step| Scenario::new(seed, "vote", Planted::Restart).run(Some(step)))
    });

    assert!(failure.is_some());
}

/// Planted bug that the test must detect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Planted {
    Nothing,
    /// A new steward restarts the session, like a coordinator without a log.
    Restart,
}

/// State of a node.
#[derive(Default)]
struct Node {
    /// Sessions as this node has applied them.
    sessions: Sessions,
    /// Number of applied log entries.
    applied_count: usize,
    up: bool,
    /// Nodes that this node reports as alive.
    reachable: BTreeSet<usize>,
    /// Participants asked since the start of the process, by round.
    asked: BTreeSet<(u32, Name)>,
    /// Responses received and not yet proposed, with their rounds.
    inbox: Vec<(u32, ParticipantResponse)>,
    /// Set while the node considers itself the steward.
    is_steward: bool,
}

/// Message in flight.
enum InFlight {
    Question { to: usize, from: usize, round: u32 },
    Answer { to: usize, agent: usize, round: u32, response: String, boot_count: u64 },
    Proposal { from: usize, command: SessionCommand },
}

struct Scenario {
    rng: SimRng,
    nodes: Vec<Node>,
    log: Vec<(SessionContext, SessionCommand)>,
    committed: Sessions,
    events: Vec<EventKind>,
    session: u64,
    clock: u64,
    in_flight: VecDeque<InFlight>,
    /// Answer of each agent in each round, by (agent, round), since the agent's last restart.
    cached_answers: BTreeMap<(usize, u32), String>,
    boot_counts: [u64; 5],
    /// Acknowledged answers, as (round, agent, answer).
    acknowledged: Vec<(u32, Name, String)>,
    planted: Planted,
    steps: usize,
}

impl Scenario {
    fn new(seed: u64, protocol: &str, planted: Planted) -> Self {
        let node = || Node { up: true, reachable: (0..NODES).collect(), ..Node::default() };
        let mut scenario = Self {
            rng: SimRng::new(seed, 31),
            nodes: (0..NODES).map(|_| node()).collect(),
            log: Vec::new(),
            committed: Sessions::default(),
            events: Vec::new(),
            session: 1,
            clock: MS,
            in_flight: VecDeque::new(),
            cached_answers: BTreeMap::new(),
            boot_counts: [1; 5],
            acknowledged: Vec::new(),
            planted,
            steps: 0,
        };
        let mut plan = SessionPlan::new(protocol, AGENTS.map(name).to_vec());
        if protocol == "allocation" {
            plan.options = [("resources".to_owned(), "cpu=7".to_owned())].into();
        }
        scenario.commit(0, SessionCommand::Start(Box::new(plan)));
        scenario
    }

    /// Runs until all nodes know the result. Kills the steward after `kill_step` steps, and restarts it
    /// later.
    fn run(&mut self, kill_step: Option<usize>) -> Result<(), Violation> {
        let mut killed_node = None;
        while self.steps < MAX_STEPS && !self.has_ended_everywhere() {
            if kill_step == Some(self.steps) {
                killed_node = Some(self.kill());
            }
            if let Some(node) = killed_node
                && kill_step.is_some_and(|kill_step| self.steps == kill_step + 60)
            {
                self.boot(node);
            }
            self.step();
            self.steps += 1;
        }
        self.check()
    }

    /// Executes one random step: a steward acts, a message arrives, a node applies log entries, or
    /// an agent restarts.
    fn step(&mut self) {
        self.clock += MS * (1 + self.rng.below(100));
        let node = self.rng.index(NODES);
        match self.rng.below(4) {
            0 | 1 => self.run_steward(node),
            2 => {
                let position = self.rng.index(self.in_flight.len());
                if let Some(message) = self.in_flight.remove(position)
                    && !self.rng.chance(100)
                {
                    self.deliver(message);
                }
            }
            _ => {
                self.apply_log(node);
                if self.rng.chance(20) {
                    // The new instance chooses its answers again.
                    let agent = self.rng.index(AGENTS.len());
                    self.boot_counts[agent] += 1;
                    self.cached_answers
                        .retain(|(answering_agent, _), _| *answering_agent != agent);
                }
            }
        }
    }

    /// Applies some log entries on a node, and may update the node's view of the cluster.
    fn apply_log(&mut self, node: usize) {
        if !self.nodes[node].up {
            return;
        }
        let log_len = self.log.len();
        let from = self.nodes[node].applied_count;
        let batch_len = self.rng.index(log_len - from + 1);
        for (context, command) in &self.log[from..from + batch_len] {
            drop(
                self.nodes[node]
                    .sessions
                    .apply(*context, command.clone(), &mut Vec::new()),
            );
        }
        self.nodes[node].applied_count += batch_len;
        if self.rng.chance(300) {
            self.nodes[node].reachable = (0..NODES).filter(|other| self.nodes[*other].up).collect();
        }
    }

    /// Acts for a node that considers itself the steward: asks participants, submits answers, and
    /// reports the time.
    fn run_steward(&mut self, node: usize) {
        self.apply_log(node);
        let state = &self.nodes[node];
        // The steward is the reachable node with the lowest index.
        let is_steward = state.up && state.reachable.iter().min() == Some(&node);
        let was_steward = std::mem::replace(&mut self.nodes[node].is_steward, is_steward);
        if !is_steward {
            return;
        }
        let Some(session) = self.nodes[node].sessions.get(self.session).cloned() else {
            return;
        };
        if session.end.is_some() {
            return;
        }
        if self.planted == Planted::Restart
            && !was_steward
            && !session.journal.is_empty()
            && node > 0
        {
            self.session += 1_000;
            self.commit(node, SessionCommand::Start(Box::new(session.plan)));
            return;
        }
        let round = session.round;
        for participant in session
            .participants
            .iter()
            .filter(|participant| participant.state == ParticipantState::Awaited)
        {
            if self.nodes[node].asked.insert((round, participant.agent.clone()))
                || self.rng.chance(50)
            {
                let to = AGENTS.iter().position(|agent| *agent == participant.agent.as_str());
                let question = InFlight::Question { to: to.unwrap_or(0), from: node, round };
                self.in_flight.push_back(question);
            }
        }
        let responses: Vec<ParticipantResponse> = std::mem::take(&mut self.nodes[node].inbox)
            .into_iter()
            .filter(|(response_round, _)| *response_round == round)
            .map(|(_, response)| response)
            .collect();
        if !responses.is_empty() {
            let command =
                SessionCommand::RecordResponses { session: self.session, round, responses };
            self.in_flight.push_back(InFlight::Proposal { from: node, command });
        }
        if self.clock >= session.round_deadline {
            let command = SessionCommand::ExpireRound { session: self.session, round };
            self.in_flight.push_back(InFlight::Proposal { from: node, command });
        }
    }

    fn deliver(&mut self, message: InFlight) {
        match message {
            InFlight::Question { to, from, round } => {
                let session = self.committed.get(self.session).cloned();
                let Some(session) = session.filter(|current| current.round == round) else {
                    return;
                };
                let new_answer = self.produce_answer(&session);
                let response = self.cached_answers.entry((to, round)).or_insert(new_answer).clone();
                let boot_count = self.boot_counts[to];
                self.in_flight.push_back(InFlight::Answer {
                    to: from,
                    agent: to,
                    round,
                    response,
                    boot_count,
                });
            }
            InFlight::Answer { to, agent, round, response, boot_count } if self.nodes[to].up => {
                let epoch = Epoch(boot_count);
                let node = NodeId([9; 32]);
                let answer = ParticipantAnswer::Answered { epoch, node, response, signature: None };
                let received = ParticipantResponse { agent: name(AGENTS[agent]), answer };
                self.nodes[to].inbox.push((round, received));
            }
            // A proposal in flight arrives even if its proposer was killed, and perhaps twice.
            InFlight::Proposal { from, command } => {
                self.commit(from, command.clone());
                if self.rng.chance(200) {
                    self.commit(from, command);
                }
            }
            InFlight::Answer { .. } => {}
        }
    }

    /// Random answer of an agent.
    fn produce_answer(&mut self, session: &Session) -> String {
        let number = self.rng.below(9);
        let response: Value = match session.question().0 {
            "session.vote" => json!({ "option": if number < 5 { "approve" } else { "reject" } }),
            "session.weigh" => json!({ "vote": number * 12 }),
            "session.offer" => json!({ "price": number }),
            "session.accept" => json!({ "accept": number < 5 }),
            _ => json!({ "demands": { "cpu": number } }),
        };
        response.to_string()
    }

    fn commit(&mut self, by: usize, command: SessionCommand) {
        let revision = self.log.len() as u64 + 1;
        let actor = NodeId([u8::try_from(by).unwrap_or(0); 32]);
        let context =
            SessionContext { revision, actor, at: Wall(self.clock / MS), clock: self.clock };
        let before = self.responses();
        drop(self.committed.apply(context, command.clone(), &mut self.events));
        self.log.push((context, command));
        let after = self.responses();
        self.acknowledged.extend(after.into_iter().skip(before.len()));
    }

    fn responses(&self) -> Vec<(u32, Name, String)> {
        let journal = self
            .committed
            .get(self.session)
            .map(|session| session.journal.clone());
        let answers = journal.into_iter().flatten().filter_map(|note| {
            let JournalEvent::Answered { agent, response, .. } = note.event else {
                return None;
            };
            Some((note.round, agent, response))
        });
        answers.collect()
    }

    /// Kills the node that considers itself the steward, else the first.
    fn kill(&mut self) -> usize {
        let leader = (0..NODES).find(|node| self.nodes[*node].is_steward && self.nodes[*node].up);
        let node = leader.unwrap_or(0);
        self.nodes[node].up = false;
        node
    }

    /// Restarts a node with its disk.
    fn boot(&mut self, node: usize) {
        let old = std::mem::take(&mut self.nodes[node]);
        let reachable_nodes = (0..NODES).collect();
        self.nodes[node] = Node {
            sessions: old.sessions,
            applied_count: old.applied_count,
            up: true,
            reachable: reachable_nodes,
            ..Node::default()
        };
    }

    fn has_ended_everywhere(&self) -> bool {
        let has_ended = |sessions: &Sessions| {
            sessions
                .get(self.session)
                .is_some_and(|session| session.end.is_some())
        };
        has_ended(&self.committed)
            && self
                .nodes
                .iter()
                .filter(|node| node.up)
                .all(|node| has_ended(&node.sessions))
    }

    fn check(&self) -> Result<(), Violation> {
        let violation = |what: &str| Err(Violation::new("one end", what.to_owned()));
        let Some(session) = self.committed.get(self.session) else {
            return violation("the session is lost");
        };
        let Some(SessionEnd::Finished { .. } | SessionEnd::NoQuorum { .. } | SessionEnd::Expired) =
            &session.end
        else {
            return violation(&format!("the session ended with {:?}", session.end));
        };
        for node in self.nodes.iter().filter(|node| node.up) {
            if node.sessions.get(self.session).map(|copy| &copy.end) != Some(&session.end) {
                return violation("one node has a different end of the session");
            }
        }
        if self.responses() != self.acknowledged {
            return violation("the stored responses differ from the acknowledged ones");
        }
        let mut speakers: Vec<_> = self
            .acknowledged
            .iter()
            .map(|(round, agent, _)| (round, agent))
            .collect();
        speakers.sort();
        speakers.dedup();
        if speakers.len() != self.acknowledged.len() {
            return violation("a response counts twice");
        }
        if self.events.len() != 2 {
            return violation(&format!("{} events are logged", self.events.len()));
        }
        Ok(())
    }
}
