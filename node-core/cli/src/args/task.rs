//! Arguments of `covey task` and `covey balancer`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_cluster_logic::{
    request_key::IdempotencyKey,
    tasks::{Queue, StrategyKind, TaskPhase},
};
use covey_types::{Credits, Name, agent::TaskPriority};

use super::{
    auction::credits,
    choices::{TASK_PHASES, TASK_PRIORITIES, choice},
    json,
};
use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum TaskVerb {
    /// Submit a task for any agent with the required capabilities
    Submit(SubmitArgs),
    /// Show the state and the result of a task
    Show {
        /// Number of the task
        task: u64,
    },
    /// List open and recent tasks, newest first
    Ls {
        /// Only tasks of one queue: its capabilities joined by '+'
        #[arg(long)]
        queue: Option<Queue>,
        /// Only tasks in this state
        #[arg(long, value_parser = choice::<TaskPhase>(TASK_PHASES))]
        state: Option<TaskPhase>,
        /// Maximum number of tasks, up to 1,000
        #[arg(long, default_value_t = 20)]
        limit: u32,
    },
    /// Wait for tasks to finish. Exits with 1 unless all succeed
    Wait {
        /// Numbers of the tasks
        #[arg(required = true)]
        tasks: Vec<u64>,
        /// How long to wait, up to ten minutes
        #[arg(long, value_name = "DURATION", value_parser = parse_span, default_value = "10m")]
        timeout: Duration,
    },
    /// Cancel open tasks
    Cancel {
        /// Numbers of the tasks
        #[arg(required = true)]
        tasks: Vec<u64>,
    },
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey task submit --cap ocr read '{\"page\": 7}'
  covey task submit --cap ocr --cap gpu read --times 100 --wait
  covey task submit --cap ocr read --pay 10
  covey task submit --cap mail send '{\"to\": \"ada\"}' --key order-17 --expires 1h --priority high")]
pub(crate) struct SubmitArgs {
    /// Method to call
    pub(crate) method: String,
    /// Parameters as JSON: an object or a list
    #[arg(default_value = "null", value_parser = json)]
    pub(crate) params: serde_json::Value,
    /// Capability that the agent needs. Repeat it to require several
    #[arg(long, value_name = "CAPABILITY", required = true)]
    pub(crate) cap: Vec<String>,
    /// Priority in the queue
    #[arg(long, value_parser = choice::<TaskPriority>(TASK_PRIORITIES), default_value = "normal")]
    pub(crate) priority: TaskPriority,
    /// Time until an unfinished task expires. Default: never
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) expires: Option<Duration>,
    /// How long one attempt may run, up to 30 days. Default: 2m
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// How often to try if the agent stops or doesn't respond. Default: 5
    #[arg(long)]
    pub(crate) attempts: Option<u32>,
    /// Make retries safe: this key returns the same task while it is unfinished, or within ten
    /// minutes
    #[arg(long, conflicts_with = "times")]
    pub(crate) key: Option<String>,
    /// Maximum price in credits. Requires the strategy 'auction' for the queue
    #[arg(long, value_name = "CREDITS", value_parser = credits)]
    pub(crate) pay: Option<Credits>,
    /// Number of identical tasks, up to 1,000
    #[arg(long, default_value_t = 1)]
    pub(crate) times: u32,
    /// Wait until all tasks end, up to ten minutes
    #[arg(long)]
    pub(crate) wait: bool,
    /// Name to submit the task under
    #[arg(long, value_name = "NAME")]
    pub(crate) session: Option<Name>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum BalancerVerb {
    /// Simulate how another strategy would spread a burst of tasks
    Preview {
        /// Strategy to simulate
        #[arg(value_parser = parse_strategy)]
        strategy: StrategyKind,
        /// Capability that the tasks need. Repeat it to require several
        #[arg(long, value_name = "CAPABILITY", required = true)]
        cap: Vec<String>,
        /// Number of tasks
        #[arg(long)]
        burst: Option<u32>,
    },
    /// Choose how agents are picked for tasks
    Set {
        /// Strategy, from `covey balancer`
        #[arg(value_parser = parse_strategy)]
        strategy: StrategyKind,
        /// Only for one queue: its capabilities joined by '+'. Default: all queues without a
        /// strategy
        #[arg(long)]
        queue: Option<Queue>,
    },
    /// Return a queue to the default strategy
    Unset {
        /// Queue: its capabilities joined by '+'
        queue: Queue,
    },
}

/// Parses an idempotency key; returns `None` if its length is invalid.
pub(crate) fn parse_key(text: &str) -> Option<IdempotencyKey> {
    IdempotencyKey::new(text)
}

fn parse_strategy(text: &str) -> Result<StrategyKind, String> {
    StrategyKind::named(text).ok_or_else(|| {
        let valid_names: Vec<_> = StrategyKind::ALL.iter().map(|kind| kind.word()).collect();
        format!("one of {}", valid_names.join(", "))
    })
}
