//! Implements `covey data unattended`: the agents that continue without asking.

use covey_node::control::{ListAgents, ListNodes, SetUnattended, UnattendedTarget};
use serde_json::json;

use crate::{CliResult, args::UnattendedOptions, client::Client, find_node, out::Out};

pub(super) async fn run(client: &Client, out: &Out, options: UnattendedOptions) -> CliResult<()> {
    let UnattendedOptions { choice, name, computer } = options;
    let (target, label) = match (name, computer) {
        (Some(name), _) => (UnattendedTarget::Agent(name.clone()), name.to_string()),
        (None, Some(computer)) => {
            let node = find_node::member(client, &computer).await?;
            (UnattendedTarget::Node(node), format!("the agents of {computer}"))
        }
        (None, None) => return list(client, out).await,
    };

    let on = choice.as_deref() == Some("on");
    let text = if on {
        format!("{label} will continue without asking, even if the last changes may be missing")
    } else {
        format!("turned off continuing without asking for {label}")
    };
    client.change(out, &SetUnattended { target, on }, &text).await
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let agents = client.request(&ListAgents {}).await?;
    let agents = Vec::from_iter(agents.into_iter().filter(|it| it.unattended).map(|it| it.id));
    let nodes = client.request(&ListNodes {}).await?;
    let computers = Vec::from_iter(nodes.into_iter().filter(|it| it.unattended).map(|it| it.name));

    let mut labels = Vec::from_iter(agents.iter().map(ToString::to_string));
    labels.extend(computers.iter().map(|name| format!("the agents of {name}")));
    out.result(&json!({ "agents": agents, "computers": computers }), || {
        if labels.is_empty() {
            "off: agents wait for a computer that may have their newest data".to_owned()
        } else {
            format!("on for {}", labels.join(", "))
        }
    });
    Ok(())
}
