//! Sessions: agents, models and people reach a common result, as a replicated state machine.
//!
//! A session asks its participants in one or more rounds, collects the responses, and ends with a
//! result. The log contains all input of the result: participants, options, responses with their
//! authors, failures, and the end. The *steward* of the session, the member that is selected to act
//! for it, sends the questions; a new steward continues from the state in the log.
//!
//! # Invariants
//!
//! - **K1 One end.** Every session ends exactly once, at its deadline at the latest, and the result
//!   is final.
//! - **K2 One answer.** In each round, only the first answer of a participant in the log counts.
//!   Repeated submissions, by any node, neither lose nor duplicate an answer.
//! - **K3 Own answers.** An answer counts only for its author. It is rejected if the author is not
//!   a participant, if it comes from an older instance of the agent than the known instance, or if
//!   it comes from a node on which the known instance does not run.
//! - **K4 Early only if safe.** A session ends before all answers have arrived only if no missing
//!   answer can change the result.
//! - **K5 Bounded.** Running sessions, their answers and the kept history are limited; a request
//!   beyond a limit returns an error.
//! - **K6 Within capacity.** An allocation never exceeds the capacity of a resource, and is max–min
//!   fair.
//! - **K7 People answer for themselves.** A person responds only by answering a question (see the
//!   `questions` module). That question is open exactly while the session waits for the person.
//! - **K8 People decide.** A round that asks people has no result unless one of them answers, and
//!   no answer of a model or an agent turns their rejection into an approval.
//!
//! Checked by `sessions/tests`, simulation `sessions`, and `tests/cluster/sessions.rs`.
//!
//! # What is checked where
//!
//! The log records which node proposes an entry, but knows the location of an agent only from
//! earlier entries. The state machine therefore rejects:
//!
//! - responses of non-participants, and repeated responses;
//! - responses for another round, or after the deadline;
//! - responses that a node proposes for an agent of another node;
//! - responses of an instance that is older than the last known instance, or on another node.
//!
//! The proposing node checks that the agent runs there. A response that the steward relays carries
//! the signature of the agent's node (see `ParticipantResponse::is_attested`), and the journal
//! records the relaying node of each response.
//!
//! # Out of scope
//!
//! Questions are delivered to agents and models by `covey_node::sessions`.

mod command;
mod engine;
mod error;
mod history;
mod machine;
mod people;
mod plan;
mod protocol;
mod request;
mod schema;
mod session;
#[cfg(test)]
mod tests;
mod turnout;
mod view;

pub use command::{
    ParticipantAnswer, ParticipantResponse, SessionCommand, SessionResponse, SessionResult,
};
pub use error::{InvalidOption, SessionError};
pub use history::{ParticipantHistory, ParticipantRecord, ParticipantRecordView, SessionFeedback};
pub use machine::{SessionContext, Sessions};
pub use plan::{FailurePolicy, ParticipantKind, SessionPlan, SessionPriority, StoredSubject};
use protocol::Run;
pub use protocol::{
    PROTOCOLS, ProtocolDescription, RunTally, TallyRow, TextResult, Threshold, protocol,
};
pub use request::SessionRequest;
pub use schema::{ProtocolOption, ProtocolOptionKind, SessionOptions};
pub use session::{
    AgentInstance, JournalEntry, JournalEvent, Participant, ParticipantFailure, ParticipantState,
    Session, SessionEnd,
};
pub use view::{
    FieldView, NoteKind, NoteView, ParticipantView, ProtocolView, SessionRow, SessionState,
    SessionView,
};
