//! Arguments of `covey coordination variable`.

use clap::Subcommand;
use covey_cluster_logic::coordination::{MergeStrategy, ValueRule};
use covey_node::control::Fence;
use covey_types::{Name, scope::ReplicationScope};

use super::{parse_fence, parse_word};

#[derive(Debug, Subcommand)]
pub(crate) enum VariableVerb {
    /// Create a variable with a rule for its values, and print its version
    Register {
        /// Name of the variable. Must not exist
        variable: Name,
        /// Initial value, up to 64 KiB
        value: String,
        /// `local` stays on this computer. `global` is shared, works offline, and is merged later.
        /// `cluster` is shared, and needs a majority of the computers. Default: `cluster`
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// How to merge simultaneous writes in scope `global`: `last_write_wins` (default), `max`,
        /// `min`, `union` (for JSON arrays) or `keep_all`
        #[arg(long, value_name = "STRATEGY", value_parser = parse_word::<MergeStrategy>)]
        strategy: Option<MergeStrategy>,
        /// Allow only whole numbers within these bounds. Default: any text
        #[arg(long = "integer", value_name = "MIN..MAX")]
        #[arg(value_parser = parse_range, allow_hyphen_values = true)]
        rule: Option<ValueRule>,
        /// Computer whose users may write the variable, by name or id. Default: all
        #[arg(long = "writer", value_name = "NODE")]
        writers: Vec<String>,
    },
    /// Write a variable, and print its version
    Set {
        /// Name of the variable
        variable: Name,
        /// New value, up to 64 KiB
        value: String,
        /// `local`, `global` or `cluster`, if the variable is new or exists in several scopes
        #[arg(long, value_name = "SCOPE", value_parser = parse_word::<ReplicationScope>)]
        scope: Option<ReplicationScope>,
        /// Only if the variable is at this version; 0: only if it doesn't exist
        #[arg(long, value_name = "VERSION")]
        expect: Option<u64>,
        /// Only while this lock is held under this fencing token
        #[arg(long, value_name = "LOCK:TOKEN", value_parser = parse_fence)]
        fence: Option<Fence>,
        /// Make retries safe: requests with this key within ten minutes count as one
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
        /// Read this computer's copy, which may be out of date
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
        /// Start after this version. Use 0 for all stored writes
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
