//! Implements `covey node retire`.
//!
//! A retirement removes a member without losing data: its agents and snapshots first move to the
//! other computers.

use std::io::{self, IsTerminal};

use covey_node::control::{ErrorCode, GetRetirement, RetireNode, RetirementView};
use covey_types::Name;

use crate::{
    CliError, CliResult,
    client::{self, Client},
    find_node,
    out::Out,
};

const VOLUME_WARNING: &str = "Covey copies only snapshots. Before you erase the disk, save your \
    own files, any leftover files, and volumes and bind mounts that have no snapshots";

/// Retires the member with this name or id. With `dry_run`, only prints what would have to move.
pub(super) async fn run(client: &Client, out: &Out, member: &str, dry_run: bool) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    out.note(VOLUME_WARNING);

    if dry_run {
        let view = client
            .request_within(&GetRetirement { node }, client::MAX_TIMEOUT)
            .await?;
        out.result(&view, || plan_text(&view));
        return Ok(());
    }

    let may_ask = !out.json && io::stdin().is_terminal() && io::stderr().is_terminal();
    if may_ask && !out.confirm(&format!("Remove {member} from the cluster for good?")) {
        return Err(CliError::Failed("nothing was changed".to_owned()));
    }

    out.note(&format!("moving the agents and snapshots of {member} ..."));
    let result = client.request_within(&RetireNode { node }, client::MAX_TIMEOUT).await;
    if let Err(CliError::Refused(refusal)) = &result
        && matches!(refusal.cause, ErrorCode::DataAtRisk { .. })
    {
        // This refusal is normally printed with a hint to use `--force`, which `retire` lacks.
        return Err(CliError::Failed(format!("{member} was not retired. {}", refusal.why)));
    }
    result?;

    out.done(&format!("retired {member}: its agents and snapshots are on the other computers"));
    Ok(())
}

fn plan_text(view: &RetirementView) -> String {
    let mut lines = vec![
        format!("agents to move     {}", list(&view.agents)),
        format!("snapshots to copy  {}", list(&view.data)),
    ];
    for obstacle in &view.obstacles {
        lines.push(format!("obstacle           {}", obstacle.text));
    }

    lines.join("\n")
}

fn list(names: &[Name]) -> String {
    if names.is_empty() {
        return "-".to_owned();
    }

    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}
