//! Enums of the control interface as values of arguments. Each value has the name of its variant,
//! with `-` for `_`, and a help text.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use serde::de::DeserializeOwned;

/// Name and help text of each value.
type Choices = &'static [(&'static str, &'static str)];

/// Returns a parser for the values of `T` that `choices` names.
pub(crate) fn choice<T>(choices: Choices) -> impl TypedValueParser<Value = T>
where
    T: DeserializeOwned + Clone + Send + Sync + 'static,
{
    let values = choices.iter().map(|&(name, help)| {
        let value = PossibleValue::new(name);
        if help.is_empty() { value } else { value.help(help) }
    });

    // Serde maps the name to its variant, so the enum needs no trait of clap.
    PossibleValuesParser::new(values)
        .try_map(|name| serde_json::from_value::<T>(name.replace('-', "_").into()))
}

pub(crate) const ROLES: Choices = &[
    ("observer", "Sees computers, agents and events; can't change or run anything"),
    ("worker", "Runs agents and calls them"),
    ("admin", "Does everything: runs programs on the others, adds and removes computers"),
];

pub(crate) const MCP_ACCESS: Choices = &[
    ("read", "Lists agents, and reads logs, events and the output of jobs"),
    ("change", "Also controls agents and runs any command, which gives it all your rights"),
];

pub(crate) const MCP_ADVISERS: Choices = &[
    ("person", "A person, who answers on any computer or paired device"),
    ("models", "The models of several computers, for a second opinion"),
];

pub(crate) const PROGRAMS: Choices = &[
    ("own", "Programs that you started on this computer"),
    ("cluster", "Programs that any admin of the cluster started"),
    ("confined", "Yours, and others' containers and sandboxed programs that use no local paths"),
];

pub(crate) const BUILTINS: Choices = &[
    ("echo", "Answers `echo` with its parameters"),
    ("counter", "Keeps a counter: `add {by}` and `get`"),
    ("ticker", "Counts seconds: `get`"),
    ("bidder", "Bids in auctions that solicit bids: `value {lot, credits}`"),
    ("delegate", "Takes part in sessions; decides by the load of its machine"),
];

pub(crate) const RESTARTS: Choices = &[
    ("permanent", "Restart after every exit, like Docker's unless-stopped"),
    ("transient", "Restart after a failure, like Docker's on-failure"),
    ("temporary", "Never restart"),
];

pub(crate) const PLACEMENTS: Choices = &[
    ("rendezvous", "By a hash of the agent's name, so that the choice rarely changes"),
    ("pinned", "Only on the computer given with `--on`"),
    ("least-loaded", "On the computer with the most idle processor time"),
    ("spread", "On the computer with the fewest agents relative to its weight"),
    ("random", "On a random computer"),
    ("auction", "On the computer with the lowest price for a second of work"),
];

pub(crate) const PARTITION_CLASSES: Choices = &[
    ("any-partition", "Runs on each side of a network split; one copy remains afterwards"),
    ("majority-only", "Runs only on the side with more than half of the computers"),
    ("exclusive", "Never runs twice at any moment"),
    ("witnessed", "Starts elsewhere once its computer is known to be lost (default)"),
];

pub(crate) const TASK_PRIORITIES: Choices = &[("low", ""), ("normal", ""), ("high", "")];

pub(crate) const TASK_PHASES: Choices = &[
    ("queued", ""),
    ("running", ""),
    ("done", ""),
    ("failed", ""),
    ("expired", ""),
    ("cancelled", ""),
];

pub(crate) const SESSION_PRIORITIES: Choices = &[
    ("low", "Starts while fewer than 80 sessions run"),
    ("normal", "Starts while fewer than 90 sessions run"),
    ("high", "Starts while fewer than 100 sessions run"),
];

pub(crate) const RUNTIMES: Choices = &[
    ("builtin", "Built into Covey"),
    ("program", "Program on the computer"),
    ("endpoint", "Server that runs on the computer already"),
    ("project", "One or more containers on the computer"),
];

pub(crate) const NAME_STATES: Choices = &[
    ("registered", "Held by a computer, for itself or for an agent"),
    ("running", "Agent accepts messages"),
    ("starting", "Agent is starting"),
    ("backing-off", "Agent waits for its restart"),
    ("stopping", "Agent is stopping"),
    ("finished", "Agent finished normally"),
    ("failed", "Agent crashed too often"),
];

pub(crate) const BACKENDS: Choices = &[
    ("local", "Names are local to each computer"),
    ("replicated", "Names are replicated to every computer"),
    ("consensus", "Names have at most one holder; requires consensus"),
];

pub(crate) const METRIC_FORMATS: Choices =
    &[("csv", "CSV by RFC 4180"), ("json", "One JSON object")];

pub(crate) const MISSED_RULES: Choices = &[
    ("run", "Start the latest missed run as soon as a computer can"),
    ("skip", "Report missed runs, and wait for the next time"),
];

pub(crate) const ALONE_RULES: Choices = &[
    ("run", "Start runs; two computers that have only lost each other may both start one"),
    ("wait", "Wait for the other computer; a run never starts on both"),
];

pub(crate) const OVERLAP_RULES: Choices = &[
    ("skip", "Skip the run"),
    ("wait", "Start the run when the previous one is done; at most one run waits"),
];

#[cfg(test)]
mod tests {
    use covey_cluster_logic::{
        schedules::{AloneRule, MissedRule, OverlapRule},
        sessions::SessionPriority,
        tasks::TaskPhase,
    };
    use covey_node_logic::name_registry::NameState;
    use covey_types::{
        agent::{
            Builtin, PartitionClass, PlacementStrategy, ProgramPolicy, RestartPolicy, RuntimeKind,
            TaskPriority,
        },
        certificate::Role,
        name_claim::NameBackend,
    };

    use super::*;
    use covey_node::control::ExportFormat;

    #[test]
    fn choices_match_the_variants_of_their_enums() {
        let mut roles = variants::<Role>();
        roles.retain(|role| role != "operator"); // Only stored certificates have it.
        assert_eq!(names(ROLES), roles);
        assert_eq!(names(PROGRAMS), variants::<ProgramPolicy>());
        assert_eq!(names(BUILTINS), variants::<Builtin>());
        assert_eq!(names(RESTARTS), variants::<RestartPolicy>());
        assert_eq!(names(PLACEMENTS), variants::<PlacementStrategy>());
        assert_eq!(names(PARTITION_CLASSES), variants::<PartitionClass>());
        assert_eq!(names(TASK_PRIORITIES), variants::<TaskPriority>());
        assert_eq!(names(TASK_PHASES), variants::<TaskPhase>());
        assert_eq!(names(SESSION_PRIORITIES), variants::<SessionPriority>());
        assert_eq!(names(RUNTIMES), variants::<RuntimeKind>());
        assert_eq!(names(NAME_STATES), variants::<NameState>());
        assert_eq!(names(BACKENDS), variants::<NameBackend>());
        assert_eq!(names(METRIC_FORMATS), variants::<ExportFormat>());
        assert_eq!(names(MISSED_RULES), variants::<MissedRule>());
        assert_eq!(names(OVERLAP_RULES), variants::<OverlapRule>());
        assert_eq!(names(ALONE_RULES), variants::<AloneRule>());
    }

    fn names(choices: Choices) -> Vec<String> {
        choices.iter().map(|(name, _)| name.replace('-', "_")).collect()
    }

    /// Returns the variant names that serde lists in the error for an unknown variant.
    fn variants<T: DeserializeOwned>() -> Vec<String> {
        let error = serde_json::from_value::<T>("?".into()).err().unwrap().to_string();
        error.split('`').skip(3).step_by(2).map(str::to_owned).collect()
    }
}
