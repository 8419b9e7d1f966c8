//! API views of sessions.
//!
//! The command line and the panel show these types: a row for lists, a detailed view with the
//! journal, and the description of a protocol for input forms. Times of the cluster's Raft clock
//! mean nothing to a client, so they are converted to durations.

use std::collections::BTreeMap;

use covey_types::{
    ids::{Epoch, Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::sessions::{
    FailurePolicy, JournalEntry, JournalEvent, ParticipantKind, ParticipantState, ProtocolOption,
    ProtocolOptionKind, RunTally, Session, SessionEnd, SessionFeedback, SessionPriority,
    TextResult, plan::participant_label, protocol::ProtocolDescription,
};

/// State of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SessionState {
    /// Running.
    Running,
    /// Ended with a decision.
    Settled,
    /// Ended without a decision.
    Unsettled,
    /// Ended because too few participants answered.
    NoQuorum,
    /// Ended because a participant failed.
    Aborted,
    /// Ended because the message budget was exhausted.
    OverBudget,
    /// Ended by the deadline without a result.
    Expired,
    /// Cancelled by a user.
    Cancelled,
}

/// Session in a list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SessionRow {
    pub id: u64,
    pub protocol: String,
    pub subject: String,
    pub state: SessionState,
    /// Purpose of the current round.
    pub phase: String,
    /// Number of participants whose responses count. Those that only advise are left out.
    pub participants: u32,
    /// Number of these participants that have answered.
    pub answered: u32,
    /// Node that started the session.
    pub by: NodeId,
    /// Start time in milliseconds since the Unix epoch, by the clock of that node.
    pub at: Wall,
    /// Duration until the end, or until now, in milliseconds.
    pub elapsed_ms: u64,
    /// Time left for the answers of the current round, in milliseconds; 0 after the end.
    pub remaining_ms: u64,
    /// Result in one sentence; empty while running.
    pub summary: String,
    pub tags: Vec<String>,
    /// Number of participants that must respond for a result.
    pub quorum: u32,
}

/// Session with all details.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SessionView {
    /// Summary, as shown in a list.
    pub row: SessionRow,
    pub version: u32,
    /// Options, including defaults.
    pub options: BTreeMap<String, String>,
    /// Current round, from 1.
    pub round: u32,
    /// Reaction to a failed participant.
    pub on_failure: FailurePolicy,
    /// Agents that can still stand in for a failed participant.
    pub spares: Vec<Name>,
    /// Number of messages sent and received.
    pub messages: u32,
    /// Maximum number of messages; `None`: unlimited.
    pub max_messages: Option<u32>,
    pub priority: SessionPriority,
    /// Client that asked for the session, on the node that started it.
    pub requester: Option<Name>,
    /// Field of knowledge.
    pub domain: Name,
    pub participants: Vec<ParticipantView>,
    pub tally: RunTally,
    /// Journal of events, in order.
    pub journal: Vec<NoteView>,
    /// End of the session; `None` while running.
    pub end: Option<SessionEnd>,
    /// Result as text, for protocols whose participants write text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub text: Option<TextResult>,
    /// Full length of the subject in bytes. Set only if the subject is so long that `row` holds
    /// just its beginning.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub subject_bytes: Option<u64>,
}

/// Participant of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ParticipantView {
    pub agent: Name,
    /// Last known node of the agent.
    pub node: Option<NodeId>,
    pub state: ParticipantState,
    /// Summary of the participant's response, such as "bids 40".
    pub remark: String,
    pub assessed: Option<SessionFeedback>,
    /// Model or person; `None` for an agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub kind: Option<ParticipantKind>,
    /// `true` if the response is advice for the people, and is not counted.
    pub advises: bool,
    /// Device, paired with `node`, on which a person answered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub device: Option<Name>,
}

impl ParticipantView {
    /// Returns how the participant is called in a sentence, such as "the person at attic".
    #[must_use]
    pub fn label(&self) -> String {
        participant_label(&self.agent, self.kind.as_ref())
    }
}

/// Journal entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NoteView {
    /// Time in milliseconds since the Unix epoch, by the clock of the node that recorded the event.
    pub at: Wall,
    /// Time since the start of the session in microseconds, by the cluster clock.
    pub after_us: u64,
    pub round: u32,
    pub kind: NoteKind,
    /// Participant, if the event concerns one.
    pub agent: Option<Name>,
    /// Node of the agent instance.
    pub node: Option<NodeId>,
    /// Epoch of the agent instance.
    pub epoch: Option<Epoch>,
    /// Node that submitted the response.
    pub submitted_by: Option<NodeId>,
    /// Depending on `kind`: the phase, the response, the failure, the spare's name, or the result.
    pub text: String,
    /// Asked participants.
    pub participants: Vec<Name>,
}

/// Type of a journal entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
#[ts(rename = "SessionNoteKind")]
pub enum NoteKind {
    /// Participants were asked.
    Asked,
    /// A participant answered.
    Answered,
    /// A participant failed.
    Failed,
    /// A spare replaced a failed participant.
    Replaced,
    /// The session ended.
    Ended,
}

/// Description of a protocol, for input forms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ProtocolView {
    pub name: String,
    pub version: u32,
    /// Description in one or two sentences.
    pub description: String,
    /// Minimum number of participants.
    pub min_participants: u32,
    /// Maximum number of participants.
    pub max_participants: u32,
    /// Default percentage of participants that must respond for a result.
    pub quorum_percent: u8,
    pub options: Vec<FieldView>,
    /// `true` if models and people cannot take part.
    pub agents_only: bool,
}

/// Option of a protocol.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(rename = "ProtocolOption")]
pub struct FieldView {
    pub name: String,
    /// Description in one sentence.
    pub description: String,
    /// Default value; empty if the option has no default.
    pub default: String,
    /// Value type: `choice`, `integer`, `texts` or `amounts`.
    pub kind: String,
    /// Permitted values of a choice.
    pub choices: Vec<String>,
    pub unit: String,
}

impl Session {
    /// Returns the state of the session.
    #[must_use]
    pub fn state(&self) -> SessionState {
        match &self.end {
            None => SessionState::Running,
            Some(SessionEnd::Finished { settled: true, .. }) => SessionState::Settled,
            Some(SessionEnd::Finished { settled: false, .. }) => SessionState::Unsettled,
            Some(SessionEnd::NoQuorum { .. } | SessionEnd::Unanswered) => SessionState::NoQuorum,
            Some(SessionEnd::Aborted { .. }) => SessionState::Aborted,
            Some(SessionEnd::OverBudget { .. }) => SessionState::OverBudget,
            Some(SessionEnd::Expired) => SessionState::Expired,
            Some(SessionEnd::Cancelled { .. }) => SessionState::Cancelled,
        }
    }

    /// Creates the list row at the cluster time `clock`.
    #[must_use]
    pub fn row(&self, clock: u64) -> SessionRow {
        // The last entry in the journal of an ended session records the end.
        let end_entry = if self.end.is_some() { self.journal.last() } else { None };
        let ended_at = end_entry.map(|entry| entry.clock);
        let until = ended_at.unwrap_or(clock);
        let remaining_nanos = if ended_at.is_some() {
            0
        } else {
            self.round_deadline.saturating_sub(clock)
        };

        SessionRow {
            id: self.id,
            protocol: self.plan.protocol.clone(),
            subject: self.plan.subject.clone(),
            state: self.state(),
            phase: self.phase.clone(),
            participants: self.voter_count(),
            answered: self.answered(),
            by: self.by,
            at: self.at,
            elapsed_ms: until.saturating_sub(self.began) / 1_000_000,
            remaining_ms: remaining_nanos / 1_000_000,
            summary: self.result_text(),
            tags: self.plan.tags.clone(),
            quorum: self.quorum(),
        }
    }

    /// Creates the detailed view at the cluster time `clock`.
    #[must_use]
    pub fn view(&self, clock: u64) -> SessionView {
        let participants =
            self.participants
                .iter()
                .enumerate()
                .map(|(index, participant)| ParticipantView {
                    agent: participant.agent.clone(),
                    node: participant.instance.map(|instance| instance.node),
                    state: participant.state,
                    remark: self.run.participant_note(index),
                    assessed: self.assessed.get(&participant.agent).copied(),
                    kind: self.plan.kinds.get(&participant.agent).cloned(),
                    advises: self.run.is_adviser(index),
                    device: participant.device.clone(),
                });

        SessionView {
            row: self.row(clock),
            version: self.version,
            options: self.plan.options.clone(),
            round: self.round,
            on_failure: self.plan.on_failure,
            spares: self.spares.iter().cloned().collect(),
            messages: self.messages,
            max_messages: self.plan.messages,
            priority: self.plan.priority,
            requester: self.plan.requester.clone(),
            domain: self.plan.domain.clone(),
            participants: participants.collect(),
            tally: self.run.tally(),
            journal: self.journal.iter().map(|entry| self.note_view(entry)).collect(),
            end: self.end.clone(),
            text: self.text_result(),
            subject_bytes: self.plan.stored_subject.map(|stored| stored.bytes),
        }
    }

    /// Returns the result if the protocol produced a text; other results do not parse as one.
    fn text_result(&self) -> Option<TextResult> {
        let Some(SessionEnd::Finished { result, .. }) = &self.end else {
            return None;
        };
        serde_json::from_str(result).ok()
    }

    fn note_view(&self, entry: &JournalEntry) -> NoteView {
        // Start with the common fields. The match below sets the kind and the fields that it uses.
        let mut view = NoteView {
            at: entry.at,
            after_us: entry.clock.saturating_sub(self.began) / 1_000,
            round: entry.round,
            kind: NoteKind::Ended,
            agent: None,
            node: None,
            epoch: None,
            submitted_by: None,
            text: String::new(),
            participants: Vec::new(),
        };

        match &entry.event {
            JournalEvent::Asked { phase, participants } => {
                view.kind = NoteKind::Asked;
                view.text = phase.clone();
                view.participants = participants.clone();
            }
            JournalEvent::Answered { agent, instance, submitted_by, response } => {
                view.kind = NoteKind::Answered;
                view.agent = Some(agent.clone());
                view.node = Some(instance.node);
                view.epoch = Some(instance.epoch);
                view.submitted_by = Some(*submitted_by);
                view.text = response.clone();
            }
            JournalEvent::Failed { agent, failure } => {
                view.kind = NoteKind::Failed;
                view.agent = Some(agent.clone());
                view.text = failure.to_string();
            }
            JournalEvent::Replaced { agent, by } => {
                view.kind = NoteKind::Replaced;
                view.agent = Some(agent.clone());
                view.text = by.to_string();
            }
            JournalEvent::Ended => view.text = self.result_text(),
        }

        view
    }

    /// Returns the result in one sentence; empty while running.
    #[must_use]
    pub fn result_text(&self) -> String {
        match &self.end {
            None => String::new(),
            Some(SessionEnd::Finished { summary, .. }) => summary.clone(),
            Some(SessionEnd::NoQuorum { have, need }) => {
                format!("too few answers: {have} answered, and {need} are required")
            }
            Some(SessionEnd::Unanswered) => "no person answered".to_owned(),
            Some(SessionEnd::Aborted { agent, failure }) => {
                format!("aborted: {} {failure}", self.plan.label_of(agent))
            }
            Some(SessionEnd::OverBudget { messages }) => {
                format!("stopped: it would have taken more than {messages} messages")
            }
            Some(SessionEnd::Expired) => "expired before it came to a result".to_owned(),
            Some(SessionEnd::Cancelled { reason, .. }) if reason.is_empty() => {
                "cancelled".to_owned()
            }
            Some(SessionEnd::Cancelled { reason, .. }) => format!("cancelled: {reason}"),
        }
    }
}

impl From<&ProtocolDescription> for ProtocolView {
    fn from(description: &ProtocolDescription) -> Self {
        let (min_participants, max_participants) = description.participant_range;

        Self {
            name: description.name.to_owned(),
            version: description.version,
            description: description.doc.to_owned(),
            min_participants: saturating_u32(min_participants),
            max_participants: saturating_u32(max_participants),
            quorum_percent: description.quorum,
            options: description.options.iter().map(field_view).collect(),
            agents_only: description.agents_only,
        }
    }
}

fn field_view(option: &ProtocolOption) -> FieldView {
    let kind = match option.kind {
        ProtocolOptionKind::Choice(_) => "choice",
        ProtocolOptionKind::Integer { .. } => "integer",
        ProtocolOptionKind::Texts { .. } => "texts",
        ProtocolOptionKind::Amounts { .. } => "amounts",
    };
    let choices: &[&str] = match option.kind {
        ProtocolOptionKind::Choice(choices) => choices,
        _ => &[],
    };
    let unit = match option.kind {
        ProtocolOptionKind::Integer { unit, .. } => unit,
        _ => "",
    };

    FieldView {
        name: option.name.to_owned(),
        description: option.doc.to_owned(),
        default: option.default.to_owned(),
        kind: kind.to_owned(),
        choices: choices.iter().map(|&choice| choice.to_owned()).collect(),
        unit: unit.to_owned(),
    }
}

fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}
