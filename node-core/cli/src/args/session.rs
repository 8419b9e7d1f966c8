//! Arguments of `covey session`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use covey_state::sessions::SessionPriority;
use covey_types::Name;

use super::{
    choices::{SESSION_PRIORITIES, choice},
    pair,
};
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum SessionVerb {
    /// Start a session: agents, models and people reach a result by a protocol
    #[command(after_help = "Examples:
  covey session start vote --about 'deploy 2.4' --with ada,ben,cal,dan,eve --wait 30s
  git diff | covey session start review --with model:qwen3,model:gemma3
  git diff | covey session start vote --about 'Safe to merge?' --with model:qwen3,person:anyone
  covey session start vote --cap reviewer -o rule=unanimous
  covey session start contract_net --about 'render scene 7' --cap render -o limit=50
  covey session start allocation --with web,db -o 'resources=cpu=8, memory=64' --wait 1m")]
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
    /// Protocol, from `covey session protocols`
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
    #[arg(long, value_name = "CAPABILITY", conflicts_with = "with")]
    pub(crate) cap: Option<Vec<String>>,
    /// Option of the protocol; see `covey session protocols`
    #[arg(short, long = "option", value_name = "NAME=VALUE", value_parser = pair)]
    pub(crate) options: Vec<(String, String)>,
    /// Substitutes for participants that fail
    #[arg(long, value_name = "AGENT", value_delimiter = ',')]
    pub(crate) spares: Vec<Name>,
    /// Abort the session when a participant fails
    #[arg(long, conflicts_with = "spares")]
    pub(crate) abort: bool,
    /// Deadline for each answer
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) answer: Option<Duration>,
    /// Deadline for the session
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) time: Option<Duration>,
    /// Quorum: percentage of participants that must answer
    #[arg(long, value_name = "PERCENT")]
    pub(crate) quorum: Option<u8>,
    /// Maximum number of messages sent and received
    #[arg(long, value_name = "COUNT")]
    pub(crate) messages: Option<u32>,
    /// Priority when session slots are scarce
    #[arg(
        long,
        value_parser = choice::<SessionPriority>(SESSION_PRIORITIES),
        default_value = "normal"
    )]
    pub(crate) priority: SessionPriority,
    /// Domain of knowledge, for the weights of participants
    #[arg(long, value_name = "NAME")]
    pub(crate) domain: Option<Name>,
    /// Tag for searches
    #[arg(long = "tag", value_name = "WORD")]
    pub(crate) tags: Vec<String>,
    /// Time to wait for the end of the session; the exit code is that of `covey session wait`;
    /// default: until the end with a file or standard input, and else 0s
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
