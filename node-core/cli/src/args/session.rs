//! Arguments of `covey session`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use covey_cluster_logic::sessions::SessionPriority;
use covey_types::Name;

use super::{
    choices::{SESSION_PRIORITIES, choice},
    pair,
};
use crate::text::parse_span;

/// Uses of sessions, for the help.
pub(super) const USES: &str = "Examples:
  # Approve a step of a script: the model advises, and you decide
  git diff | covey session start vote --about 'Safe?' --with model:qwen3,person:anyone && ./merge
  # Ask people
  covey session start vote --about 'Restart the router?' --with person:kitchen,person:attic
  # Ask the models
  covey ask 'Which planet is the largest?'

For other kinds of sessions, see `covey session protocols`.";

#[derive(Debug, Subcommand)]
pub(crate) enum SessionVerb {
    /// Start a vote or another session; if people take part, they decide and the others advise
    #[command(after_help = USES)]
    Start(Box<SessionArgs>),
    /// List running and recent sessions
    Ls,
    /// Show participants, messages and the state or result
    Show {
        /// Number of the session
        session: u64,
    },
    /// Print the whole subject of a session
    Subject {
        /// Number of the session
        session: u64,
    },
    /// Wait until a session ends; exit code 1 after a rejection or without a decision, 4 if it still runs
    Wait {
        /// Number of the session
        session: u64,
        /// Time to wait
        #[arg(long, value_name = "SPAN", default_value = "1m", value_parser = parse_span)]
        timeout: Duration,
    },
    /// Send a message to a session as an agent of this node
    Say {
        /// Number of the session
        session: u64,
        /// Name of the agent
        agent: Name,
        /// Message as JSON: '{"option": "approve"}'
        #[arg(value_parser = super::json)]
        word: serde_json::Value,
    },
    /// Cancel a session without a result
    Cancel {
        /// Number of the session
        session: u64,
        /// Reason, shown to waiting callers
        #[arg(default_value = "")]
        reason: String,
    },
    /// Rate the result of a participant; determines its later weights
    Assess {
        /// Number of the session
        session: u64,
        /// Name of the agent
        agent: Name,
        /// Accuracy in percent
        #[arg(long)]
        accuracy: u8,
        /// Efficiency in percent
        #[arg(long)]
        efficiency: u8,
    },
    /// List the protocols and their options
    Protocols,
}

#[derive(Debug, Args)]
pub(crate) struct SessionArgs {
    /// Kind of session: `vote`, or another one from `covey session protocols`
    pub(crate) protocol: String,
    /// Subject of the session; a file or standard input is appended
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) about: String,
    #[command(flatten)]
    pub(crate) input: SubjectArgs,
    /// Participants: the name of an agent, `model:NAME`, `person:COMPUTER` or `person:anyone`; a
    /// model may be listed several times
    #[arg(
        long,
        value_name = "PARTICIPANT",
        value_delimiter = ',',
        required_unless_present = "cap"
    )]
    pub(crate) with: Option<Vec<String>>,
    /// All agents with this capability take part; if repeated, with all of them
    #[arg(long, value_name = "CAPABILITY", conflicts_with = "with", help_heading = "Advanced")]
    pub(crate) cap: Option<Vec<String>>,
    /// Option of the protocol; see `covey session protocols`
    #[arg(short, long = "option", value_name = "NAME=VALUE", value_parser = pair)]
    pub(crate) options: Vec<(String, String)>,
    /// Substitutes for participants that fail
    #[arg(long, value_name = "AGENT", value_delimiter = ',', help_heading = "Advanced")]
    pub(crate) spares: Vec<Name>,
    /// Abort the session when a participant fails
    #[arg(long, conflicts_with = "spares", help_heading = "Advanced")]
    pub(crate) abort: bool,
    /// Time to answer; default: 1h with people, 5m with models, and else 10s
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) answer: Option<Duration>,
    /// Deadline for the session
    #[arg(long, value_name = "SPAN", value_parser = parse_span, help_heading = "Advanced")]
    pub(crate) time: Option<Duration>,
    /// Quorum: percentage of participants that must answer
    #[arg(long, value_name = "PERCENT", help_heading = "Advanced")]
    pub(crate) quorum: Option<u8>,
    /// Maximum number of messages sent and received
    #[arg(long, value_name = "COUNT", help_heading = "Advanced")]
    pub(crate) messages: Option<u32>,
    /// Priority when session slots are scarce
    #[arg(
        long,
        value_parser = choice::<SessionPriority>(SESSION_PRIORITIES),
        default_value = "normal", help_heading = "Advanced")]
    pub(crate) priority: SessionPriority,
    /// Domain of knowledge, for the weights of participants
    #[arg(long, value_name = "NAME", help_heading = "Advanced")]
    pub(crate) domain: Option<Name>,
    /// Tag for searches
    #[arg(long = "tag", value_name = "WORD", help_heading = "Advanced")]
    pub(crate) tags: Vec<String>,
    /// Time to wait for the end of the session; the exit code is that of `covey session wait`;
    /// default: until the end with people, a file or standard input, and else 0s
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

/// Source of the text that follows the subject.
#[derive(Debug, Args)]
pub(crate) struct SubjectArgs {
    /// Text file to append, instead of standard input
    #[arg(long, value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    /// Leave standard input unread, as in a loop that reads it
    #[arg(long, short, conflicts_with = "file")]
    pub(crate) no_input: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey ask 'Which planet is the largest?'
  git diff | covey ask 'Does this patch change the API? Yes or no.' --model qwen3,gemma3

Standard output gets the answer of the majority. The exit code is 1 without a majority.")]
pub(crate) struct AskModelsArgs {
    /// Question with a short answer; a file or standard input is appended
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) question: String,
    #[command(flatten)]
    pub(crate) input: SubjectArgs,
    /// Models to ask; default: one chat model of each computer, and no hosted API
    #[arg(long = "model", short, value_name = "MODEL", value_delimiter = ',')]
    pub(crate) models: Vec<String>,
    /// Number of answers, at most 8; default: one for each of several models, and else 5
    #[arg(long, value_name = "COUNT")]
    pub(crate) answers: Option<u8>,
    /// Wait for all answers, also once the majority is certain
    #[arg(long)]
    pub(crate) all: bool,
    /// Time for the answers; default: 5m
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
}
