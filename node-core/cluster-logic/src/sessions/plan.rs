//! Configuration of a session.
//!
//! The client that starts a session submits a [`SessionPlan`]: the protocol, the subject, the
//! participants, the timeouts, and what to do if a participant fails. A *spare* is an agent that
//! may stand in for a failed participant. The plan is stored in the Raft log, so its size is
//! limited (invariant K5 in `sessions`).

use std::collections::BTreeMap;

use covey_types::{
    ContentId,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::sessions::{AgentInstance, InvalidOption, Session, SessionError};

/// Configuration of a session, fixed at its start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionPlan {
    pub protocol: String,
    /// Question or task that the session is about. If `stored_subject` is set, this is only the
    /// beginning of the text.
    pub subject: String,
    /// Options of the protocol as text, by name.
    pub options: BTreeMap<String, String>,
    /// Participants with their instance, if known; the order may decide ties.
    pub participants: Vec<(Name, Option<AgentInstance>)>,
    /// Agents that may stand in for failed participants, in order of use.
    pub spares: Vec<Name>,
    /// Timeout for a response in milliseconds.
    pub answer_timeout_ms: u64,
    /// Timeout for the session in milliseconds.
    pub timeout_ms: u64,
    /// Percentage of participants that must respond for a result; `None`: default of the protocol.
    pub quorum_percent: Option<u8>,
    /// Reaction to a failed participant.
    pub on_failure: FailurePolicy,
    /// Maximum number of messages, sent and received; `None`: unlimited.
    pub messages: Option<u32>,
    /// Priority, which decides whether the session may start when many others are running.
    pub priority: SessionPriority,
    /// Client that asked for the session, on the node that starts it.
    pub requester: Option<Name>,
    pub tags: Vec<String>,
    /// Field of knowledge that the subject belongs to. In a weighted vote, participants with a
    /// good record in this field count more.
    pub domain: Name,
    /// Models and people among the participants, by name. All other participants are agents.
    #[serde(default)]
    pub kinds: BTreeMap<Name, ParticipantKind>,
    /// Whole text of a subject that exceeds [`Self::MAX_SUBJECT_BYTES`].
    #[serde(default)]
    pub stored_subject: Option<StoredSubject>,
}

/// Participant that is not an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ParticipantKind {
    /// Language model served by the cluster. The node that drives the session prompts it.
    Model { model: String },
    /// Person, who gets a question in each round.
    Person {
        /// Node of the person; `None`: any admin.
        node: Option<NodeId>,
        /// Name of that person at the start, for the texts that the session stores.
        #[serde(default)]
        name: Option<String>,
    },
}

/// Returns how a participant is called in a sentence: "Ann" or "the person at attic" for the
/// person `person/attic`, and simply the name for a model or an agent.
pub(super) fn participant_label(name: &Name, kind: Option<&ParticipantKind>) -> String {
    match kind {
        Some(ParticipantKind::Person { name: Some(name), .. }) => name.clone(),
        Some(ParticipantKind::Person { node: None, .. }) => "a person".to_owned(),
        Some(ParticipantKind::Person { node: Some(_), .. }) => {
            format!("the person at {}", name.as_str().trim_start_matches("person/"))
        }
        Some(ParticipantKind::Model { .. }) | None => name.to_string(),
    }
}

/// Reference to a subject that is too long for the Raft log, and is kept in the content store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredSubject {
    /// Id of a stored folder that contains the file [`Self::FILE`].
    pub content: ContentId,
    /// Length of the text in bytes.
    pub bytes: u64,
}

impl StoredSubject {
    /// Name of the file with the text, in UTF-8.
    pub const FILE: &str = "subject";
    /// Maximum length in bytes: about two million tokens, beyond the context of any model.
    pub const MAX_BYTES: usize = 8 << 20;
}

/// Reaction to a participant that is lost, silent, or gives an invalid response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum FailurePolicy {
    /// Continues without the participant.
    #[default]
    Continue,
    /// Replaces the participant with the next spare, unless it has already answered in an earlier
    /// round. If no spare is left, the session continues. A person is never replaced.
    Replace,
    /// Ends the session.
    Abort,
}

/// Priority of a session: part of the capacity is reserved for higher priorities.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum SessionPriority {
    /// Starts only while fewer than 80 sessions run.
    Low,
    /// Starts only while fewer than 90 sessions run.
    #[default]
    Normal,
    /// Starts while fewer than 100 sessions run.
    High,
}

impl SessionPriority {
    /// Returns the maximum number of running sessions at this priority.
    #[must_use]
    pub const fn capacity(self) -> usize {
        match self {
            Self::Low => 80,
            Self::Normal => 90,
            Self::High => 100,
        }
    }
}

impl SessionPlan {
    /// Maximum length of a subject in the Raft log, in bytes.
    pub const MAX_SUBJECT_BYTES: usize = 1_024;
    /// Maximum length of the name of a model in bytes, enough for the path of a file.
    pub const MAX_MODEL_BYTES: usize = 256;
    /// Maximum number of spares.
    pub const MAX_SPARES: usize = 10;
    /// Maximum number of tags.
    pub const MAX_TAGS: usize = 8;
    /// Maximum length of a tag in bytes.
    pub const MAX_TAG_BYTES: usize = 32;
    /// Maximum size of all options in bytes.
    pub const MAX_OPTIONS_BYTES: usize = 4_096;
    /// Minimum and maximum of the timeouts in milliseconds.
    pub const TIMEOUT_RANGE_MS: (u64, u64) = (10, 24 * 60 * 60 * 1_000);
    /// Default timeout for a response in milliseconds.
    pub const DEFAULT_ANSWER_TIMEOUT_MS: u64 = 10_000;
    /// Default timeout for the session in milliseconds.
    pub const DEFAULT_TIMEOUT_MS: u64 = 60_000;
    /// Default domain.
    pub const DOMAIN: &str = "general";

    /// Creates a plan with default values for a protocol and its participants.
    ///
    /// # Panics
    ///
    /// Never: the default domain is a valid name.
    #[must_use]
    #[expect(clippy::expect_used, reason = "a constant that a test reads")]
    pub fn new(protocol: &str, participants: Vec<Name>) -> Self {
        Self {
            protocol: protocol.to_owned(),
            subject: String::new(),
            options: BTreeMap::new(),
            participants: participants.into_iter().map(|name| (name, None)).collect(),
            spares: Vec::new(),
            answer_timeout_ms: Self::DEFAULT_ANSWER_TIMEOUT_MS,
            timeout_ms: Self::DEFAULT_TIMEOUT_MS,
            quorum_percent: None,
            on_failure: FailurePolicy::default(),
            messages: None,
            priority: SessionPriority::default(),
            requester: None,
            tags: Vec::new(),
            domain: Name::new(Self::DOMAIN).expect("the domain is a name"),
            kinds: BTreeMap::new(),
            stored_subject: None,
        }
    }

    /// Returns `true` if the session has a budget of tokens or credits.
    ///
    /// A participant that fails may already have spent its part of the budget, and asking again
    /// could spend that part twice. So a session with a budget does not repeat the question, either
    /// to a spare or to the restarted participant.
    #[must_use]
    pub fn has_budget(&self) -> bool {
        ["tokens", "credits"]
            .into_iter()
            .filter_map(|option| self.options.get(option))
            .any(|value| !value.trim().is_empty())
    }

    /// Returns `true` if a participant is a person.
    #[must_use]
    pub fn is_person(&self, participant: &Name) -> bool {
        matches!(self.kinds.get(participant), Some(ParticipantKind::Person { .. }))
    }

    /// Returns `true` if a participant is a model.
    #[must_use]
    pub fn is_model(&self, participant: &Name) -> bool {
        matches!(self.kinds.get(participant), Some(ParticipantKind::Model { .. }))
    }

    /// Returns how a participant is called in a sentence.
    pub(super) fn label_of(&self, participant: &Name) -> String {
        participant_label(participant, self.kinds.get(participant))
    }

    /// Validates the plan, apart from the protocol's options. `participant_range` is the minimum
    /// and maximum number of participants that the protocol supports.
    pub(super) fn check(&self, participant_range: (usize, usize)) -> Result<(), SessionError> {
        let (min, max) = participant_range;
        self.check_counts(min, max.min(Session::MAX_PARTICIPANTS))?;
        self.check_names()?;
        self.check_kinds()?;
        self.check_sizes()?;
        self.check_timeouts()?;

        if self.quorum_percent.is_some_and(|percent| percent > 100) {
            let problem = InvalidOption::OutOfRange { min: 0, max: 100 };
            return Err(SessionError::Option { option: "quorum_percent".to_owned(), problem });
        }

        // Spares that could never be used are reported, rather than silently ignored.
        let may_replace = self.on_failure == FailurePolicy::Replace && !self.has_budget();
        if !may_replace && !self.spares.is_empty() {
            let option = "spares".to_owned();
            return Err(SessionError::Option { option, problem: InvalidOption::NoEffect });
        }

        Ok(())
    }

    /// Checks that there are `min` to `max` participants, and not too many spares.
    fn check_counts(&self, min: usize, max: usize) -> Result<(), SessionError> {
        let have = self.participants.len();
        if have < min {
            return Err(SessionError::TooFewParticipants { have, min });
        }
        if have > max {
            return Err(SessionError::TooManyParticipants { have, max });
        }

        let spares = self.spares.len();
        if spares > Self::MAX_SPARES {
            return Err(SessionError::TooManyParticipants { have: spares, max: Self::MAX_SPARES });
        }
        Ok(())
    }

    fn check_sizes(&self) -> Result<(), SessionError> {
        let options_bytes: usize =
            self.options.iter().map(|(key, value)| key.len() + value.len()).sum();
        let has_invalid_tag = self
            .tags
            .iter()
            .any(|tag| tag.is_empty() || tag.len() > Self::MAX_TAG_BYTES);

        if options_bytes > Self::MAX_OPTIONS_BYTES
            || self.subject.len() > Self::MAX_SUBJECT_BYTES
            || self.tags.len() > Self::MAX_TAGS
            || has_invalid_tag
        {
            return Err(SessionError::TooLong);
        }
        Ok(())
    }

    fn check_timeouts(&self) -> Result<(), SessionError> {
        let (min_ms, max_ms) = Self::TIMEOUT_RANGE_MS;
        let range = min_ms..=max_ms;
        let are_in_range =
            range.contains(&self.answer_timeout_ms) && range.contains(&self.timeout_ms);

        if !are_in_range || self.answer_timeout_ms > self.timeout_ms {
            return Err(SessionError::Timeouts { min_ms, max_ms });
        }
        Ok(())
    }

    /// Checks that each model and person is a participant, and that none has too long a name.
    fn check_kinds(&self) -> Result<(), SessionError> {
        for (name, kind) in &self.kinds {
            if self.participants.iter().all(|(participant, _)| participant != name) {
                let option = "participants".to_owned();
                return Err(SessionError::Option { option, problem: InvalidOption::Unknown });
            }
            if let ParticipantKind::Model { model: label }
            | ParticipantKind::Person { name: Some(label), .. } = kind
                && label.len() > Self::MAX_MODEL_BYTES
            {
                return Err(SessionError::TooLong);
            }
        }
        Ok(())
    }

    /// Checks that no name occurs twice among the participants and the spares.
    fn check_names(&self) -> Result<(), SessionError> {
        let mut names: Vec<&Name> = self.participants.iter().map(|(name, _)| name).collect();
        names.extend(&self.spares);
        names.sort_unstable();

        match names.array_windows().find(|[a, b]| a == b) {
            Some([agent, _]) => Err(SessionError::DuplicateParticipant { agent: (*agent).clone() }),
            None => Ok(()),
        }
    }
}
