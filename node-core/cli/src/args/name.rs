//! Arguments of `covey name`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_node_logic::name_registry::NameState;
use covey_types::{Name, agent::RuntimeKind, name_claim::NameBackend};

use crate::{
    args::{
        choices::{BACKENDS, NAME_STATES, RUNTIMES, choice},
        pair,
    },
    text::parse_span,
};

#[derive(Debug, Subcommand)]
pub(crate) enum NameVerb {
    /// Register names for this computer
    Register {
        /// Names to register
        #[arg(required = true)]
        names: Vec<Name>,
        /// Metadata of each name, as `key=value`
        #[arg(long, value_name = "K=V", value_parser = pair)]
        meta: Vec<(String, String)>,
        /// Agent on this computer that owns the names. They are released when it stops
        #[arg(long = "for", value_name = "AGENT")]
        holder: Option<Name>,
    },
    /// Release names of this computer
    Deregister {
        /// Names to release
        #[arg(required_unless_present = "matching", conflicts_with_all = ["matching", "TermArgs"])]
        names: Vec<Name>,
        /// Release all names that match the filters
        #[arg(long)]
        matching: bool,
        #[command(flatten)]
        terms: TermArgs,
    },
    /// Show who owns a name
    Lookup {
        /// Name to look up
        name: Name,
        /// Ask a majority of the computers, so that the answer is up to date. Needs the consensus
        /// backend
        #[arg(long)]
        linearizable: bool,
    },
    /// List names that match all filters
    Search {
        #[command(flatten)]
        terms: TermArgs,
        /// Only names after this one, for the next page
        #[arg(long, value_name = "NAME")]
        after: Option<Name>,
        /// Maximum number of names
        #[arg(long, default_value_t = 20)]
        limit: u32,
        /// Print only the number of matches
        #[arg(long, conflicts_with_all = ["after", "limit"])]
        count: bool,
    },
    /// Print every change of names as it happens
    Watch {
        /// Prefix of the names
        #[arg(default_value = "")]
        prefix: String,
    },
    /// Wait until any computer registers a name
    Wait {
        /// Name to wait for
        name: Name,
        /// How long to wait
        #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = parse_span)]
        timeout: Duration,
    },
    /// Replace the metadata of a name of this computer
    Set {
        /// Name to change
        name: Name,
        /// Complete metadata, as `key=value`
        #[arg(value_parser = pair)]
        meta: Vec<(String, String)>,
        /// Only if the name is at this revision
        #[arg(long, value_name = "REVISION")]
        expect: Option<u64>,
    },
    /// Manage groups, which are names that several owners share
    Group {
        #[command(subcommand)]
        verb: GroupVerb,
    },
    /// List, configure and clean up namespaces
    Namespace {
        #[command(subcommand)]
        verb: NamespaceVerb,
    },
}

/// Filters for names.
#[derive(Debug, Default, Args)]
pub(crate) struct TermArgs {
    /// Namespace of the name
    #[arg(long)]
    pub(crate) namespace: Option<String>,
    /// Prefix of the name
    #[arg(long)]
    pub(crate) prefix: Option<String>,
    /// Computer that holds the name
    #[arg(long, value_name = "NODE")]
    pub(crate) on: Option<String>,
    /// Capability of the agent. You can repeat it
    #[arg(long, value_name = "WHAT")]
    pub(crate) capability: Vec<String>,
    /// Runtime of the agent
    #[arg(long = "type", value_name = "TYPE", value_parser = choice::<RuntimeKind>(RUNTIMES))]
    pub(crate) kind: Option<RuntimeKind>,
    /// State of the name. Default: registered and running
    #[arg(long, value_parser = choice::<NameState>(NAME_STATES))]
    pub(crate) state: Option<NameState>,
    /// Field with exactly this value. You can repeat it
    #[arg(long = "where", value_name = "K=V", value_parser = pair)]
    pub(crate) equals: Vec<(String, String)>,
    /// Field that is an integer of at least this value. You can repeat it
    #[arg(long, value_name = "K=N", value_parser = parse_bound)]
    pub(crate) min: Vec<(String, i64)>,
    /// Field that is an integer of at most this value. You can repeat it
    #[arg(long, value_name = "K=N", value_parser = parse_bound)]
    pub(crate) max: Vec<(String, i64)>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum GroupVerb {
    /// List all groups with members
    Ls,
    /// List the members of a group
    Members {
        /// Name of the group
        group: Name,
    },
    /// Join a group
    Join {
        /// Name of the group
        group: Name,
        /// Agent on this computer that joins, instead of the computer
        #[arg(long)]
        agent: Option<Name>,
        /// Metadata of the member, as `key=value`
        #[arg(long, value_name = "K=V", value_parser = pair)]
        meta: Vec<(String, String)>,
    },
    /// Leave a group
    Leave {
        /// Name of the group
        group: Name,
        /// Agent on this computer that leaves, instead of the computer
        #[arg(long)]
        agent: Option<Name>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum NamespaceVerb {
    /// List all namespaces with names and agents per computer
    Ls,
    /// Choose the backend of a namespace
    Set {
        /// Name of the namespace
        namespace: String,
        /// Storage backend
        #[arg(value_parser = choice::<NameBackend>(BACKENDS))]
        backend: NameBackend,
    },
    /// Remove every name and agent of a namespace, on every computer
    Clean {
        /// Name of the namespace
        namespace: String,
        /// Confirm the removal
        #[arg(long)]
        yes: bool,
    },
}

/// Parses `field=number`, the value of `--min` and `--max`.
fn parse_bound(text: &str) -> Result<(String, i64), String> {
    let (field, number) = pair(text)?;
    let number = number
        .parse()
        .map_err(|error| format!("{number:?} is no whole number: {error}"))?;
    Ok((field, number))
}
