//! Sessions with a steward that is killed at every step: the log decides, not the steward.
//!
//! A single log replaces the Raft group. The seed decides the lag at which a node applies the log
//! and
//! learns of other nodes, so there may be two stewards for a while, or none. Agents answer at
//! random,
//! but repeat the answer for the same key until they restart; messages and proposals may be lost.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use covey_sim::{invariant::Violation, rng::SimRng};
use covey_state::sessions::{
    JournalEvent, ParticipantAnswer, ParticipantResponse, ParticipantState, Session,
    SessionCommand, SessionContext, SessionEnd, SessionPlan, Sessions,
};
use covey_types::{Epoch, Name, NodeId, Wall, event::EventKind};
use serde_json::{Value, json};

use crate::harness::{each_seed, first_failure, name};

const NODES: usize = 3;
const AGENTS: [&str; 5] = ["a", "b", "c", "d", "e"];
const MS: u64 = 1_000_000;
/// Maximum number of steps. A session that needs more counts as stuck.
const MOST_STEPS: usize = 2_000;

/// All nodes see the same end, and no accepted answer is lost or counts twice. Each seed
/// covers one protocol.
#[test]
fn session_ends_once_whichever_step_its_steward_is_killed_at_for_every_seed() {
    each_seed("sessions::session_ends_once", 0..500, |seed| {
        let protocols = ["vote", "weighted", "contract_net", "allocation"];
        let protocol = protocols[usize::try_from(seed % 4).unwrap_or(0)];
        let mut whole = Scenario::new(seed, protocol, Planted::Nothing);
        whole.run(None)?;
        for step in 0..whole.steps {
            Scenario::new(seed, protocol, Planted::Nothing).run(Some(step))?;
        }
        Ok(())
    });
}

#[test]
fn steward_that_restarts_instead_of_continuing_is_detected() {
    let found = first_failure(0..50, |seed| {
        (0..40).try_for_each(|step| Scenario::new(seed, "vote", Planted::Restart).run(Some(step)))
    });

    assert!(found.is_some());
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
    copy: Sessions,
    /// Number of applied log entries.
    taken: usize,
    up: bool,
    /// Nodes that this node reports as alive.
    reachable: BTreeSet<usize>,
    /// Participants asked since the start of the process, by round.
    asked: BTreeSet<(u32, Name)>,
    heard: Vec<(u32, ParticipantResponse)>,
    /// Set while the node considers itself the steward.
    leads: bool,
}

/// Message in flight.
enum InFlight {
    Question { to: usize, from: usize, round: u32 },
    Answer { to: usize, agent: usize, round: u32, word: String, boot_count: u64 },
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
    /// Responses of each agent by key, since the last restart.
    answer: BTreeMap<(usize, u32), String>,
    boot_counts: [u64; 5],
    /// Acknowledged answers.
    taken: Vec<(u32, Name, String)>,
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
            answer: BTreeMap::new(),
            boot_counts: [1; 5],
            taken: Vec::new(),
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

    /// Runs until all nodes know the result. Kills the steward after `kill` steps, and restarts it
    /// later.
    fn run(&mut self, kill: Option<usize>) -> Result<(), Violation> {
        let mut back = None;
        while self.steps < MOST_STEPS && !self.all_know() {
            if kill == Some(self.steps) {
                back = Some(self.kill());
            }
            if let Some(node) = back
                && kill.is_some_and(|kill| self.steps == kill + 60)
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
                let place = self.rng.index(self.in_flight.len());
                if let Some(one) = self.in_flight.remove(place)
                    && !self.rng.chance(100)
                {
                    self.arrive(one);
                }
            }
            _ => {
                self.follow(node);
                if self.rng.chance(20) {
                    // The new instance chooses its answers again.
                    let agent = self.rng.index(AGENTS.len());
                    self.boot_counts[agent] += 1;
                    self.answer.retain(|(who, _), _| *who != agent);
                }
            }
        }
    }

    /// Applies some log entries on a node, and may update the node's view of the cluster.
    fn follow(&mut self, node: usize) {
        if !self.nodes[node].up {
            return;
        }
        let upto = self.log.len();
        let from = self.nodes[node].taken;
        let more = self.rng.index(upto - from + 1);
        for (mark, command) in &self.log[from..from + more] {
            drop(self.nodes[node].copy.apply(*mark, command.clone(), &mut Vec::new()));
        }
        self.nodes[node].taken += more;
        if self.rng.chance(300) {
            self.nodes[node].reachable = (0..NODES).filter(|other| self.nodes[*other].up).collect();
        }
    }

    /// Acts for a node that considers itself the steward: asks participants, submits answers, and
    /// reports the time.
    fn run_steward(&mut self, node: usize) {
        self.follow(node);
        let here = &self.nodes[node];
        // The steward is the first visible node, from the session's position on.
        let leads = here.up && here.reachable.iter().min() == Some(&node);
        let begins = leads && !std::mem::replace(&mut self.nodes[node].leads, leads);
        if !leads {
            return;
        }
        let Some(session) = self.nodes[node].copy.get(self.session).cloned() else { return };
        if session.end.is_some() {
            return;
        }
        if self.planted == Planted::Restart && begins && !session.journal.is_empty() && node > 0 {
            self.session += 1_000;
            self.commit(node, SessionCommand::Start(Box::new(session.plan)));
            return;
        }
        let round = session.round;
        for place in session.places.iter().filter(|place| place.state == ParticipantState::Awaited)
        {
            if self.nodes[node].asked.insert((round, place.agent.clone())) || self.rng.chance(50) {
                let to = AGENTS.iter().position(|agent| *agent == place.agent.as_str());
                let question = InFlight::Question { to: to.unwrap_or(0), from: node, round };
                self.in_flight.push_back(question);
            }
        }
        let received: Vec<ParticipantResponse> = std::mem::take(&mut self.nodes[node].heard)
            .into_iter()
            .filter(|(of, _)| *of == round)
            .map(|(_, received)| received)
            .collect();
        if !received.is_empty() {
            let command = SessionCommand::Hear { session: self.session, round, heard: received };
            self.in_flight.push_back(InFlight::Proposal { from: node, command });
        }
        if self.clock >= session.round_deadline {
            let command = SessionCommand::Time { session: self.session, round };
            self.in_flight.push_back(InFlight::Proposal { from: node, command });
        }
    }

    fn arrive(&mut self, one: InFlight) {
        match one {
            InFlight::Question { to, from, round } => {
                let session = self.committed.get(self.session).cloned();
                let Some(session) = session.filter(|it| it.round == round) else { return };
                let fresh = self.produce_answer(&session);
                let word = self.answer.entry((to, round)).or_insert(fresh).clone();
                let boot_count = self.boot_counts[to];
                self.in_flight.push_back(InFlight::Answer {
                    to: from,
                    agent: to,
                    round,
                    word,
                    boot_count,
                });
            }
            InFlight::Answer { to, agent, round, word, boot_count } if self.nodes[to].up => {
                let epoch = Epoch(boot_count);
                let node = NodeId([9; 32]);
                let response = ParticipantAnswer::Word { epoch, node, word, seal: None };
                let received = ParticipantResponse { agent: name(AGENTS[agent]), answer: response };
                self.nodes[to].heard.push((round, received));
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
        let word: Value = match session.question().0 {
            "session.vote" => json!({ "option": if number < 5 { "approve" } else { "reject" } }),
            "session.weigh" => json!({ "vote": number * 12 }),
            "session.offer" => json!({ "price": number }),
            "session.accept" => json!({ "accept": number < 5 }),
            _ => json!({ "demands": { "cpu": number } }),
        };
        word.to_string()
    }

    fn commit(&mut self, by: usize, command: SessionCommand) {
        let revision = if matches!(command, SessionCommand::Start(_)) {
            self.session
        } else {
            self.log.len() as u64 + 10_000
        };
        let actor = NodeId([u8::try_from(by).unwrap_or(0); 32]);
        let mark = SessionContext { revision, actor, at: Wall(self.clock / MS), clock: self.clock };
        let before = self.responses();
        drop(self.committed.apply(mark, command.clone(), &mut self.events));
        self.log.push((mark, command));
        let after = self.responses();
        self.taken.extend(after.into_iter().skip(before.len()));
    }

    fn responses(&self) -> Vec<(u32, Name, String)> {
        let journal = self.committed.get(self.session).map(|session| session.journal.clone());
        let response = journal.into_iter().flatten().filter_map(|note| {
            let JournalEvent::Said { agent, word, .. } = note.what else { return None };
            Some((note.round, agent, word))
        });
        response.collect()
    }

    /// Kills the node that considers itself the steward, else the first.
    fn kill(&mut self) -> usize {
        let leader = (0..NODES).find(|node| self.nodes[*node].leads && self.nodes[*node].up);
        let node = leader.unwrap_or(0);
        self.nodes[node].up = false;
        node
    }

    /// Restarts a node with its disk.
    fn boot(&mut self, node: usize) {
        let old = std::mem::take(&mut self.nodes[node]);
        let sees = (0..NODES).collect();
        self.nodes[node] =
            Node { copy: old.copy, taken: old.taken, up: true, reachable: sees, ..Node::default() };
    }

    fn all_know(&self) -> bool {
        let over = |sessions: &Sessions| {
            sessions.get(self.session).is_some_and(|session| session.end.is_some())
        };
        over(&self.committed)
            && self.nodes.iter().filter(|node| node.up).all(|node| over(&node.copy))
    }

    fn check(&self) -> Result<(), Violation> {
        let wrong = |what: &str| Err(Violation::new("one end", what.to_owned()));
        let Some(session) = self.committed.get(self.session) else { return wrong("it is lost") };
        let Some(SessionEnd::Finished { .. } | SessionEnd::NoQuorum { .. } | SessionEnd::Expired) =
            &session.end
        else {
            return wrong(&format!("it ended with {:?}", session.end));
        };
        for node in self.nodes.iter().filter(|node| node.up) {
            if node.copy.get(self.session).map(|copy| &copy.end) != Some(&session.end) {
                return wrong("another end on one node");
            }
        }
        if self.responses() != self.taken {
            return wrong("words that were taken are not those that are there");
        }
        let mut speakers: Vec<_> = self.taken.iter().map(|(round, who, _)| (round, who)).collect();
        speakers.sort();
        speakers.dedup();
        if speakers.len() != self.taken.len() {
            return wrong("a word counts twice");
        }
        if self.events.len() != 2 {
            return wrong(&format!("{} events are logged", self.events.len()));
        }
        Ok(())
    }
}
