//! Implements `covey rm`, and `covey rm --undo`.

use covey_node::control::{GetAgentSpec, RemoveAgent, UndoRemoval};
use covey_types::{Name, agent::AgentSpec};

use super::check_names;
use crate::{CliResult, client::Client, out::Out};

/// Removes agents. Stops at the first failure.
pub(super) async fn remove(
    client: &Client,
    out: &Out,
    names: Vec<Name>,
    force: bool,
) -> CliResult<()> {
    check_names(client, &names).await?;

    for name in names {
        // For an unknown name, the removal has the better error.
        let spec = client.request(&GetAgentSpec { name: name.clone() }).await.ok();
        client.request(&RemoveAgent { name: name.clone(), force }).await?;

        if !out.json {
            out.line(&format!("removed {name}"));
            if let Some(hint) = spec.as_ref().and_then(undo_hint) {
                out.note(&hint);
            }
        }
    }

    if out.json {
        out.done("removed");
    }
    Ok(())
}

/// Names the way back for an agent whose data only Covey has.
fn undo_hint(spec: &AgentSpec) -> Option<String> {
    if !spec.keeps_state() || spec.home_of_data().is_some() {
        return None;
    }

    let data = if spec.handoff.state { "state" } else { "data" };
    Some(format!("its {data} is kept; `covey rm --undo {}` brings both back", spec.name))
}

/// Brings back removed agents. Stops at the first failure.
pub(super) async fn undo(client: &Client, out: &Out, names: Vec<Name>) -> CliResult<()> {
    for name in names {
        client.request(&UndoRemoval { name: name.clone() }).await?;
        if !out.json {
            out.line(&format!("{name} is back"));
        }
    }

    if out.json {
        out.done("undone");
    }
    Ok(())
}
