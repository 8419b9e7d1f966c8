//! Describes events of a single node: circuit breakers, rate limits and values outside consensus.

use covey_types::{
    event::{BreakerTransition, EventKind, Excerpt},
    scope::ReplicationScope,
};

/// Describes an event of a single node.
pub(super) fn node_event(fact: &EventKind) -> String {
    #[expect(clippy::wildcard_enum_match_arm, reason = "all others have words elsewhere")]
    match fact {
        EventKind::BreakerChanged { name, to } => match to {
            BreakerTransition::Opened => format!("circuit breaker of {name} opened: calls failed"),
            BreakerTransition::HalfOpen => format!("circuit breaker of {name} half open: probing"),
            BreakerTransition::Closed => format!("circuit breaker of {name} closed: calls succeed"),
            BreakerTransition::Reset => format!("reset the circuit breaker of {name}"),
        },
        EventKind::RateReset { operation, actor } => {
            let whose = actor.as_ref().map_or_else(String::new, |actor| format!(" of {actor}"));
            format!("reset the rate limit of {operation}{whose} on every node")
        }
        EventKind::CounterChanged { counter, by, value } => {
            format!("added {by} to the counter {counter}, now {value} on this node")
        }
        EventKind::VariableWritten {
            variable, scope: ReplicationScope::Local, removed, ..
        } => {
            format!("{} the local variable {variable}", if *removed { "removed" } else { "wrote" })
        }
        EventKind::VariableWritten { variable, old, new, removed, .. } => {
            let old = old.as_ref().map_or("nothing", Excerpt::as_str);
            match new {
                _ if *removed => format!("removed the variable {variable} (was {old})"),
                Some(new) => format!("wrote {variable}: {} (was {old})", new.as_str()),
                None => format!("wrote {variable} concurrently with other nodes (was {old})"),
            }
        }
        EventKind::EventsOmitted { name, count } => {
            let whose = name.as_ref().map_or_else(String::new, |name| format!(" of {name}"));
            match count {
                Some(count) => format!("omitted {count} events{whose} within a minute"),
                None => {
                    format!("too many events{whose}: the rest of this minute is omitted")
                }
            }
        }
        _ => String::new(),
    }
}
