//! Arguments of the commands that send messages to agents.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_types::{Name, trace::TraceContext};

use crate::{args::json, text::parse_span};

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey agent call adder add '{\"by\": 2}'
  covey agent call greeter greet '{\"name\": \"Ada\"}' --timeout 5s
  covey agent call mailer send '{\"to\": \"ada\"}' --key order-17
  covey agent call adder add '{\"by\": 2}' --retry --timeout 2m
  covey agent call sorter sort --later
  covey agent call greeter greet --trace")]
pub(crate) struct CallArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Method to call
    pub(crate) method: String,
    /// Parameters as JSON: an object or a list
    #[arg(default_value = "null", value_parser = json)]
    pub(crate) params: serde_json::Value,
    /// How long to wait, up to ten minutes. Default: the setting `calls.timeout`
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// Name to call under, for rate limits that count per caller
    #[arg(long, value_name = "NAME")]
    pub(crate) session: Option<Name>,
    /// Make retries safe: a second call with this key gets the same response, and doesn't run again
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// Repeat the call with the same key until the timeout, if the agent exits or its computer fails
    #[arg(long)]
    pub(crate) retry: bool,
    /// Only deliver the message, and don't wait for a response
    #[arg(long, conflicts_with = "later")]
    pub(crate) notice: bool,
    /// Print a handle for `covey agent result` and don't wait
    #[arg(long)]
    pub(crate) later: bool,
    /// Trace the call, and print an id for `covey trace show`. Give a W3C traceparent to continue
    /// that trace
    #[arg(long, value_name = "TRACEPARENT", require_equals = true)]
    pub(crate) trace: Option<Option<TraceContext>>,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey agent broadcast status --cap worker
  covey agent broadcast reload --to web,api --notice")]
pub(crate) struct BroadcastArgs {
    /// Method to call
    pub(crate) method: String,
    /// Parameters as JSON: an object or a list
    #[arg(default_value = "null", value_parser = json)]
    pub(crate) params: serde_json::Value,
    /// Names of the agents
    #[arg(long, value_name = "AGENT", value_delimiter = ',', required_unless_present = "cap")]
    pub(crate) to: Option<Vec<Name>>,
    /// Send to all agents with this capability. Repeat it to require several
    #[arg(long, value_name = "CAPABILITY", conflicts_with = "to")]
    pub(crate) cap: Option<Vec<String>>,
    /// How long to wait for all responses, up to ten minutes. Default: the setting `calls.timeout`
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// Only deliver the message, and don't wait for responses
    #[arg(long)]
    pub(crate) notice: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TopicVerb {
    /// Send a message to every subscriber. Exits with 1 if one didn't get it
    Publish {
        /// Topic, a name without a namespace
        topic: Name,
        /// Message as JSON
        #[arg(value_parser = json)]
        body: serde_json::Value,
    },
    /// Subscribe an agent on this computer, until it stops
    Subscribe {
        /// Name of the topic
        topic: Name,
        /// Name of the agent
        agent: Name,
    },
    /// Unsubscribe an agent on this computer
    Unsubscribe {
        /// Name of the topic
        topic: Name,
        /// Name of the agent
        agent: Name,
    },
    /// List the subscribers of a topic
    Subscribers {
        /// Name of the topic
        topic: Name,
    },
}
