//! Arguments of `covey question`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_types::certificate::Role;

use super::choices::{ROLES, choice};
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum QuestionVerb {
    /// Ask people, and print the answer. Exits with 1 if they reject, and with 4 if nobody answers
    Ask(Box<QuestionArgs>),
    /// Answer a question, or cast your vote in a session
    Answer {
        /// Number of the question
        question: u64,
        /// `approve`, `reject`, an option, or the fields of a form as JSON
        answer: String,
    },
    /// List open and recent questions to people
    Ls,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey question ask 'Deploy 2.4?' && ./deploy
  covey question ask 'Which disk?' --option sda --option sdb --default sda --timeout 10m
  covey question ask 'Which port?' --schema '{\"properties\": {\"port\": {\"type\": \"integer\"}}}'")]
pub(crate) struct QuestionArgs {
    /// Text of the question
    pub(crate) question: String,
    /// Offer this choice instead of approve and reject. Repeat it for each choice
    #[arg(long = "option", value_name = "TEXT")]
    pub(crate) options: Vec<String>,
    /// Form to fill in: JSON Schema of an object with texts, numbers and booleans
    #[arg(long, value_name = "SCHEMA", conflicts_with = "options", value_parser = super::json)]
    pub(crate) schema: Option<serde_json::Value>,
    /// Answer that counts if nobody answers in time
    #[arg(long, value_name = "ANSWER")]
    pub(crate) default: Option<String>,
    /// How long to wait for an answer
    #[arg(long, value_name = "DURATION", default_value = "1h", value_parser = parse_span)]
    pub(crate) timeout: Duration,
    /// Person who may answer, by name or by computer. Default: anyone
    #[arg(long, value_name = "NODE")]
    pub(crate) to: Option<String>,
    /// Lowest role that may answer. Default: admin, or worker with `--to`
    #[arg(long, value_parser = choice::<Role>(ROLES))]
    pub(crate) role: Option<Role>,
    /// Make retries safe: asking again with this key returns the first answer
    #[arg(long)]
    pub(crate) key: Option<String>,
}
