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
    /// Start a vote or another session. If people take part, they decide and the others advise
    #[command(after_help = USES)]
    Start(Box<SessionArgs>),
    /// List running and recent sessions
    Ls,
    /// Show participants, messages and the state or result
    Show {
        /// Number of the session
        session: u64,
    },
    /// Print the full text that a session is about
    Subject {
        /// Number of the session
        session: u64,
    },
    /// Wait for a session's result. Exits with 1 after a rejection or without a decision, and with
    /// 4 if it is still running
    Wait {
        /// Number of the session
        session: u64,
        /// How long to wait
        #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = parse_span)]
        timeout: Duration,
    },
    /// Send a message to a session as an agent on this computer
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
    /// Rate a participant's result. This changes how much its later answers count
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
    /// List the kinds of sessions and their options
    Protocols,
}

#[derive(Debug, Args)]
pub(crate) struct SessionArgs {
    /// Kind of session: `vote`, or another one from `covey session protocols`
    pub(crate) protocol: String,
    /// What the session is about. Text from `--file` or standard input is added
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) about: String,
    #[command(flatten)]
    pub(crate) input: SubjectArgs,
    /// Participants: the name of an agent, `model:NAME`, `person:NAME`, `person:COMPUTER` or
    /// `person:anyone`. A
    /// model may be listed several times
    #[arg(
        long,
        value_name = "PARTICIPANT",
        value_delimiter = ',',
        required_unless_present = "cap"
    )]
    pub(crate) with: Option<Vec<String>>,
    /// Invite all agents with this capability. Repeat it to require several
    #[arg(long, value_name = "CAPABILITY", conflicts_with = "with", help_heading = "Advanced")]
    pub(crate) cap: Option<Vec<String>>,
    /// Option of the protocol. See `covey session protocols`
    #[arg(short, long = "option", value_name = "NAME=VALUE", value_parser = pair)]
    pub(crate) options: Vec<(String, String)>,
    /// Substitutes for participants that fail
    #[arg(long, value_name = "AGENT", value_delimiter = ',', help_heading = "Advanced")]
    pub(crate) spares: Vec<Name>,
    /// Abort the session when a participant fails
    #[arg(long, conflicts_with = "spares", help_heading = "Advanced")]
    pub(crate) abort: bool,
    /// Time to answer. Default: 1h with people, 5m with models, otherwise 10s
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) answer: Option<Duration>,
    /// Deadline for the session
    #[arg(long, value_name = "DURATION", value_parser = parse_span, help_heading = "Advanced")]
    pub(crate) time: Option<Duration>,
    /// Percentage of the participants that must answer
    #[arg(long, value_name = "PERCENT", help_heading = "Advanced")]
    pub(crate) quorum: Option<u8>,
    /// Maximum number of messages sent and received
    #[arg(long, value_name = "COUNT", help_heading = "Advanced")]
    pub(crate) messages: Option<u32>,
    /// Priority when many sessions run at once
    #[arg(
        long,
        value_parser = choice::<SessionPriority>(SESSION_PRIORITIES),
        default_value = "normal", help_heading = "Advanced")]
    pub(crate) priority: SessionPriority,
    /// Field of knowledge, which affects how much each participant's answer counts
    #[arg(long, value_name = "NAME", help_heading = "Advanced")]
    pub(crate) domain: Option<Name>,
    /// Tag for searches
    #[arg(long = "tag", value_name = "WORD", help_heading = "Advanced")]
    pub(crate) tags: Vec<String>,
    /// How long to wait for the result, as with `covey session wait`. By default, Covey waits only
    /// if people take part, or if you pass a file or standard input
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

/// Source of the text that follows the subject.
#[derive(Debug, Args)]
pub(crate) struct SubjectArgs {
    /// Text file to append, instead of standard input
    #[arg(long, value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    /// Don't read standard input, for example in a `while read` loop
    #[arg(long, short, conflicts_with = "file")]
    pub(crate) no_input: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey ask 'Which planet is the largest?'
  git diff | covey ask 'Does this patch change the API? Yes or no.' --model qwen3,gemma3

Exits with 1 if no answer has a majority.")]
pub(crate) struct AskModelsArgs {
    /// A question with a short answer. Text from `--file` or standard input is added
    #[arg(default_value = "", hide_default_value = true)]
    pub(crate) question: String,
    #[command(flatten)]
    pub(crate) input: SubjectArgs,
    /// Models to ask. Default: one chat model of each computer, and no hosted API
    #[arg(long = "model", short, value_name = "MODEL", value_delimiter = ',')]
    pub(crate) models: Vec<String>,
    /// Number of answers, up to 8. Default: one per model, or 5 from a single model
    #[arg(long, value_name = "COUNT")]
    pub(crate) answers: Option<u8>,
    /// Wait for all answers, even when the majority is already clear
    #[arg(long)]
    pub(crate) all: bool,
    /// How long the models may take. Default: 5m
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
}
