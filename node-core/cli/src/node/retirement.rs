//! Implements `covey node retire`.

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
    result.map_err(|error| {
        // This refusal would be printed with a hint at `--force`, which a retirement lacks.
        if let CliError::Refused(refusal) = &error
            && matches!(refusal.cause, ErrorCode::DataAtRisk { .. })
        {
            return CliError::Failed(format!("{text} was not retired. {}", refusal.why));
        }
        error
    })?;
    out.done(&format!("retired {text}: its agents and snapshots are on the other computers"));
    Ok(())
}

fn plan_text(view: &RetirementView) -> String {
    let list = |names: &[Name]| {
        let names: Vec<_> = names.iter().map(Name::as_str).collect();
        if names.is_empty() { "-".to_owned() } else { names.join(", ") }
    };
    let mut lines = vec![
        format!("agents to move     {}", list(&view.agents)),
        format!("snapshots to copy  {}", list(&view.data)),
    ];
    let obstacles = view.obstacles.iter();
    lines.extend(obstacles.map(|obstacle| format!("obstacle           {}", obstacle.text)));
    lines.join("\n")
}
