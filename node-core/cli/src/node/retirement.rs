//! Implements `covey node retire`.
//!
//! A retirement removes a member without losing data: its agents and snapshots first move to the
//! other computers.

use covey_node::control::{ErrorCode, GetRetirement, RetireNode, RetirementView};
use covey_types::Name;

use crate::{
    CliError, CliResult,
    client::{self, Client},
    find_node,
    out::Out,
};

const VOLUME_WARNING: &str = "leftover files, and volumes and mounted folders of containers are not \
    copied: save them, and your own files, before you erase the disk";

/// Retires the member that `text` names; with `plan`, only prints what depends on the member.
pub(super) async fn run(client: &Client, out: &Out, text: &str, plan: bool) -> CliResult<()> {
    let node = find_node::member(client, text).await?;
    out.note(VOLUME_WARNING);

    if plan {
        let view = client.request_within(&GetRetirement { node }, client::MAX_TIMEOUT).await?;
        out.result(&view, || plan_text(&view));
        return Ok(());
    }

    out.note(&format!("moving the agents and snapshots of {text} ..."));
    let result = client.request_within(&RetireNode { node }, client::MAX_TIMEOUT).await;
    if let Err(CliError::Refused(refusal)) = &result
        && matches!(refusal.cause, ErrorCode::DataAtRisk { .. })
    {
        // This refusal is normally printed with a hint to use `--force`, which `retire` lacks.
        return Err(CliError::Failed(format!("{text} was not retired. {}", refusal.why)));
    }
    result?;

    out.done(&format!("retired {text}: its agents and snapshots are on the other computers"));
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
