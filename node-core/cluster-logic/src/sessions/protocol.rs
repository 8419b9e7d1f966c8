//! Protocols of sessions: common interface and registry.
//!
//! A protocol, such as a vote or a review, decides what the participants of a session are asked,
//! and how their responses become a result. A *run* is the state of the protocol in one session. An
//! *adviser* is a participant whose response is shown, but not counted.
//!
//! To add a protocol, write a module and add it to the `protocols!` list below. Do not change an
//! existing protocol in a way that alters its results: a running session must end under the rules
//! it started with. Add a new protocol instead.

mod allocation;
mod contract_net;
mod judges;
mod majority;
mod review;
mod text;
mod vote;
mod weighted;

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

pub use self::text::TextResult;
use crate::sessions::{
    InvalidOption, ParticipantHistory, ProtocolOption, Session, SessionError, SessionOptions,
    SessionPlan,
};

/// State machine of a protocol: asks questions, accepts responses, and computes a result.
///
/// Participants are identified by index, from 0. The engine handles names, timeouts and failures. A
/// protocol is deterministic and never panics.
pub(super) trait Protocol: Sized {
    /// Name in commands and messages.
    const NAME: &'static str;
    /// Version of the protocol.
    const VERSION: u32;
    /// Description in one or two sentences.
    const DOC: &'static str;
    /// Options of the protocol.
    const OPTIONS: &'static [ProtocolOption];
    /// Minimum and maximum number of participants.
    const PARTICIPANT_RANGE: (usize, usize);
    /// Default percentage of participants that must respond for a result.
    const QUORUM: u8;
    /// `true` if participants are notified of the result.
    const NOTIFIES: bool;
    /// Maximum length of a response in bytes.
    const MAX_ANSWER: usize = Session::MAX_ANSWER_BYTES;
    /// `true` if models and people cannot take part.
    const AGENTS_ONLY: bool = false;

    /// Starts a run.
    ///
    /// # Errors
    ///
    /// [`SessionError`] if the options are inconsistent.
    fn begin(options: &SessionOptions, table: &ParticipantTable<'_>) -> Result<Self, SessionError>;

    /// Returns the question of the current round.
    fn question(&self) -> Question;

    /// Accepts the first response of a participant that is asked in this round.
    ///
    /// # Errors
    ///
    /// [`InvalidOption`] if the response has the wrong format; nothing changes.
    fn accept_answer(&mut self, index: usize, answer: &str) -> Result<(), InvalidOption>;

    /// Returns the next step. `awaited` lists the participants that may still answer in this round,
    /// without the advisers.
    ///
    /// The result is never [`RunStep::Wait`] if `awaited` is empty. After a `Wait`, the engine
    /// calls this method again when fewer participants are awaited.
    fn next(&mut self, awaited: &[usize]) -> RunStep;

    /// Returns the state of the run, for display.
    fn tally(&self) -> RunTally;

    /// Returns a note on a participant for display; may be empty.
    fn participant_note(&self, index: usize) -> String;

    /// Returns whether the participant's response agreed with the result. Returns `None` if that
    /// cannot be said, as for an abstention, or in a protocol that does not collect opinions.
    fn matches_result(&self, index: usize) -> Option<bool>;

    /// Returns `true` if the response of a participant is shown, but neither counted nor awaited.
    fn is_adviser(&self, _index: usize) -> bool {
        false
    }
}

/// Information about the participants that a protocol gets when its run starts.
#[derive(Clone, Copy, Debug)]
pub(super) struct ParticipantTable<'a> {
    /// Names of the participants, by index.
    pub(super) agents: &'a [Name],
    /// Track record of each participant in earlier sessions.
    pub(super) history: &'a ParticipantHistory,
    pub(super) plan: &'a SessionPlan,
}

impl ParticipantTable<'_> {
    /// Returns the indices of the people.
    fn people(&self) -> Vec<usize> {
        self.agents
            .iter()
            .enumerate()
            .filter(|(_, name)| self.plan.is_person(name))
            .map(|(index, _)| index)
            .collect()
    }

    /// Returns the indices of the advisers. If people take part, they decide, and all models and
    /// agents only advise (invariant K8 in `sessions`). Otherwise there are no advisers.
    fn advisers(&self) -> Vec<usize> {
        let people = self.people();
        if people.is_empty() {
            return Vec::new();
        }

        (0..self.agents.len())
            .filter(|index| !people.contains(index))
            .collect()
    }
}

/// Question of a round.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Question {
    /// Purpose of the round.
    pub(super) phase: &'static str,
    /// Agent method to call.
    pub(super) method: &'static str,
    /// Indices of the asked participants.
    pub(super) recipients: Vec<usize>,
    /// Parameters specific to the protocol: a JSON object.
    pub(super) body: Value,
}

/// Next step of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RunStep {
    /// Waits for more responses.
    Wait,
    /// Starts another round.
    Ask,
    /// Ends the session.
    End(RunResult),
}

/// Result of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct RunResult {
    /// `true` if the run reached a decision.
    pub(super) settled: bool,
    /// Result in one sentence, for display.
    pub(super) summary: String,
    /// Result for programs.
    pub(super) result: Value,
}

/// Progress of a run for display, such as the votes for each option and the number needed to win.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RunTally {
    /// Unit of the amounts, for display.
    pub unit: String,
    /// Amounts, in order.
    pub rows: Vec<TallyRow>,
    /// Threshold, if the protocol has one.
    pub threshold: Option<Threshold>,
}

/// One line of a tally, such as an option with its number of votes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TallyRow {
    pub label: String,
    pub amount: u64,
    /// Maximum amount.
    pub max: u64,
}

/// Amount that the rows of a tally are measured against, such as "more than half".
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Threshold {
    pub label: String,
    pub amount: u64,
}

/// Generates the `Run` enum, which forwards each call to its protocol, and the `PROTOCOLS` list.
macro_rules! protocols {
    ($($name:ident($machine:ty)),* $(,)?) => {
        /// Run of a protocol.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub(super) enum Run {
            $(#[doc = "By this protocol."] $name($machine),)*
        }

        /// All protocols, in the order of their introduction.
        pub const PROTOCOLS: &[ProtocolDescription] = &[$(ProtocolDescription {
            name: <$machine>::NAME,
            version: <$machine>::VERSION,
            doc: <$machine>::DOC,
            options: <$machine>::OPTIONS,
            participant_range: <$machine>::PARTICIPANT_RANGE,
            quorum: <$machine>::QUORUM,
            notifies: <$machine>::NOTIFIES,
            max_answer: <$machine>::MAX_ANSWER,
            agents_only: <$machine>::AGENTS_ONLY,
            begin: |options, table| <$machine>::begin(options, table).map(Run::$name),
        }),*];

        impl Run {
            pub(super) fn question(&self) -> Question {
                match self { $(Self::$name(run) => run.question(),)* }
            }

            pub(super) fn accept_answer(
                &mut self,
                index: usize,
                answer: &str,
            ) -> Result<(), InvalidOption> {
                match self { $(Self::$name(run) => run.accept_answer(index, answer),)* }
            }

            pub(super) fn next(&mut self, awaited: &[usize]) -> RunStep {
                match self { $(Self::$name(run) => run.next(awaited),)* }
            }

            pub(super) fn tally(&self) -> RunTally {
                match self { $(Self::$name(run) => run.tally(),)* }
            }

            pub(super) fn participant_note(&self, index: usize) -> String {
                match self { $(Self::$name(run) => run.participant_note(index),)* }
            }

            pub(super) fn matches_result(&self, index: usize) -> Option<bool> {
                match self { $(Self::$name(run) => run.matches_result(index),)* }
            }

            pub(super) fn is_adviser(&self, index: usize) -> bool {
                match self { $(Self::$name(run) => run.is_adviser(index),)* }
            }
        }
    };
}

protocols! {
    Vote(vote::Vote),
    Weighted(weighted::Weighted),
    ContractNet(contract_net::ContractNet),
    Allocation(allocation::Allocation),
    Review(review::Review),
    Panel(judges::Panel),
    Majority(majority::Majority),
}

/// Description of a protocol.
#[derive(Clone, Copy, Debug)]
pub struct ProtocolDescription {
    /// Name in commands and messages.
    pub name: &'static str,
    pub version: u32,
    /// Description in one or two sentences.
    pub doc: &'static str,
    pub options: &'static [ProtocolOption],
    /// Minimum and maximum number of participants.
    pub participant_range: (usize, usize),
    /// Default percentage of participants that must respond for a result.
    pub quorum: u8,
    /// `true` if participants are notified of the result.
    pub notifies: bool,
    /// Maximum length of a response in bytes.
    pub max_answer: usize,
    /// `true` if models and people cannot take part.
    pub agents_only: bool,
    /// See [`Protocol::begin`].
    pub(super) begin: fn(&SessionOptions, &ParticipantTable<'_>) -> Result<Run, SessionError>,
}

/// Returns the protocol called `name`.
#[must_use]
pub fn protocol(name: &str) -> Option<&'static ProtocolDescription> {
    PROTOCOLS.iter().find(|protocol| protocol.name == name)
}

/// Parses a response.
fn parse_answer<'a, T: Deserialize<'a>>(answer: &'a str) -> Result<T, InvalidOption> {
    serde_json::from_str(answer).map_err(|error| InvalidOption::from_json_error(&error))
}

/// Returns the error for an option that has no effect without another option.
fn option_without_effect(option: &str) -> SessionError {
    SessionError::Option { option: option.to_owned(), problem: InvalidOption::NoEffect }
}

/// Formats thousandths as a percentage.
fn percent(thousandths: u64) -> String {
    match thousandths % 10 {
        0 => format!("{} %", thousandths / 10),
        tenth => format!("{}.{tenth} %", thousandths / 10),
    }
}
