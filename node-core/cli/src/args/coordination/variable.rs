//! Arguments of `covey variable`.

use clap::Subcommand;
use covey_cluster_logic::coordination::{MergeStrategy, ValueRule};
use covey_node::control::Fence;
use covey_types::{Name, scope::ReplicationScope};

use super::{parse_fence, parse_word};

#[derive(Debug, Subcommand)]
pub(crate) enum VariableVerb {
    /// Create a variable with a rule for its values; prints its version
    Register {
        /// Name of the variable; must not exist
        variable: Name,
        /// Initial value, at most 64 KiB
        value: String,
        /// `local`: this node only; `global`: all nodes, always writable, merged; `cluster`: all
        /// nodes, by consensus, the default
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Merge strategy for concurrent writes in scope `global`: `last_write_wins`, the default,
        /// `max`, `min`, `union` of JSON arrays, or `keep_all`
        #[arg(long, value_name = "STRATEGY", value_parser = parse_word::<MergeStrategy>)]
        strategy: Option<MergeStrategy>,
        /// Allow only whole numbers within these bounds; default: any text
        #[arg(long = "integer", value_name = "MIN..MAX")]
        #[arg(value_parser = parse_range, allow_hyphen_values = true)]
        rule: Option<ValueRule>,
        /// Node whose users may write the variable, by name or id; default: all
        #[arg(long = "writer", value_name = "NODE")]
        writers: Vec<String>,
    },
    /// Write a variable; prints its version
    Set {
        /// Name of the variable
        variable: Name,
        /// New value, at most 64 KiB
        value: String,
        /// `local`, `global` or `cluster`, if the variable is new or exists in several scopes
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Only if the variable is at this version; 0: only if it does not exist
        #[arg(long, value_name = "VERSION")]
        expect: Option<u64>,
        /// Only while this lock is held under this fencing token
        #[arg(long, value_name = "LOCK:TOKEN", value_parser = parse_fence)]
        fence: Option<Fence>,
        /// Idempotency key: a request repeated within ten minutes writes the variable once
        #[arg(long)]
        key: Option<String>,
    },
    /// Print the value of a variable
    Get {
        /// Name of the variable
        variable: Name,
        /// `local`, `global` or `cluster`, if the variable exists in several scopes
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Read this node's replica, which may be stale, without asking other nodes
        #[arg(long)]
        stale: bool,
    },
    /// Print the previous values and the rule of a variable
    History {
        /// Name of the variable
        variable: Name,
        /// `local`, `global` or `cluster`, if the variable exists in several scopes
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
    },
    /// Print each write as it happens, until Ctrl-C
    Watch {
        /// Name of the variable
        variable: Name,
        /// Writes after this version; 0: all that are retained
        #[arg(long, value_name = "VERSION", default_value_t = 0)]
        since: u64,
    },
    /// Remove a variable
    Rm {
        /// Name of the variable
        variable: Name,
        /// `local`, `global` or `cluster`, if the variable exists in several scopes
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Only if the variable is at this version
        #[arg(long, value_name = "VERSION")]
        expect: Option<u64>,
    },
}

/// Parses a range of integers.
fn parse_range(text: &str) -> Result<ValueRule, String> {
    const EXPECTED: &str = "expected two whole numbers, like 1..10";

    let (min, max) = text.split_once("..").ok_or(EXPECTED)?;
    let min = min.parse::<i64>().map_err(|_| EXPECTED)?;
    let max = max.parse::<i64>().map_err(|_| EXPECTED)?;
    Ok(ValueRule::Integer { min, max })
}
