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
    /// Time to wait, at most ten minutes; default: setting `calls.timeout`
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// Caller, for rate limits that count per caller
    #[arg(long, value_name = "NAME")]
    pub(crate) session: Option<Name>,
    /// Idempotency key: a repeated call gets the same response and is not executed again
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// Expect no response: return once the message is in the agent's mailbox
    #[arg(long, conflicts_with = "later")]
    pub(crate) notice: bool,
    /// Print a handle for `covey agent result` and do not wait
    #[arg(long)]
    pub(crate) later: bool,
    /// Trace the call, and print the id for `covey trace show`; with a trace context of W3C,
    /// continue that trace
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
    /// All agents with this capability; if repeated, with all of them
    #[arg(long, value_name = "CAPABILITY", conflicts_with = "to")]
    pub(crate) cap: Option<Vec<String>>,
    /// Time to wait for all responses, at most ten minutes; default: setting `calls.timeout`
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// Expect no responses: return once the message is in every mailbox
    #[arg(long)]
    pub(crate) notice: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum TopicVerb {
    /// Publish a message to every subscribed agent; exit code 1 if any did not get it
    Publish {
        /// Topic, a name without a namespace
        topic: Name,
        /// Message as JSON
        #[arg(value_parser = json)]
        body: serde_json::Value,
    },
    /// Subscribe an agent of this node, until the agent ends
    Subscribe {
        /// Name of the topic
        topic: Name,
        /// Name of the agent
        agent: Name,
    },
    /// Unsubscribe an agent of this node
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
