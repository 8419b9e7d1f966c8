//! Arguments of `covey question`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_types::certificate::Role;

use super::choices::{ROLES, choice};
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum QuestionVerb {
    /// Ask people, and print the answer; exit code 1 after a rejection, 4 without an answer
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
    /// Option to choose from, instead of an approval; repeated for each option
    #[arg(long = "option", value_name = "TEXT")]
    pub(crate) options: Vec<String>,
    /// Form to fill in: JSON Schema of an object with texts, numbers and booleans
    #[arg(long, value_name = "SCHEMA", conflicts_with = "options", value_parser = super::json)]
    pub(crate) schema: Option<serde_json::Value>,
    /// Answer that counts if nobody answers in time
    #[arg(long, value_name = "ANSWER")]
    pub(crate) default: Option<String>,
    /// Time for an answer
    #[arg(long, value_name = "SPAN", default_value = "1h", value_parser = parse_span)]
    pub(crate) timeout: Duration,
    /// Computer whose user may answer; default: any computer
    #[arg(long, value_name = "NODE")]
    pub(crate) to: Option<String>,
    /// Least role of the computers whose users may answer; default: operator, or worker with `--to`
    #[arg(long, value_parser = choice::<Role>(ROLES))]
    pub(crate) role: Option<Role>,
    /// Idempotency key: a repeated question returns the answer to the first one
    #[arg(long)]
    pub(crate) key: Option<String>,
}
