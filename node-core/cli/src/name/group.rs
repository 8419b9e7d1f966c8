//! Implements `covey name group` and `covey name namespace`.
//!
//! A group is a name that any number of agents or nodes can join. A namespace is a set of names
//! that are replicated in the same way (their *backend*), and that can be removed together.

use covey_node::control::{
    CleanNamespace, JoinGroup, LeaveGroup, ListGroups, ListMembers, ListNamespaces, SetNamespace,
};
use covey_node_logic::name_registry::NamespaceView;

use super::{metadata, metadata_text, watch::member_name};
use crate::{
    CliError, CliResult,
    args::{GroupVerb, NamespaceVerb},
    client::Client,
    node,
    out::Out,
    text::{NodeNameTable, backend_label},
};

pub(super) async fn run(client: &Client, out: &Out, verb: GroupVerb) -> CliResult<()> {
    match verb {
        GroupVerb::Ls => {
            let groups = client.request(&ListGroups {}).await?;
            out.result(&groups, || {
                groups
                    .iter()
                    .map(|group| format!("{}  {} members", group.id, group.members))
                    .collect::<Vec<_>>()
                    .join("\n")
            });
        }
        GroupVerb::Members { group } => {
            let members = client.request(&ListMembers { group }).await?;
            let names = node::names(client).await?;
            out.result(&members, || {
                let mut lines = Vec::new();
                for member in &members {
                    let name = member_name(member, &names);
                    lines.push(format!("{name}  {}", metadata_text(&member.metadata)));
                }
                lines.join("\n")
            });
        }
        GroupVerb::Join { group, agent, meta } => {
            client
                .request(&JoinGroup { group, agent, metadata: metadata(&meta) })
                .await?;
            out.done("joined");
        }
        GroupVerb::Leave { group, agent } => {
            client.change(out, &LeaveGroup { group, agent }, "left").await?;
        }
    }

    Ok(())
}

pub(super) async fn namespaces(client: &Client, out: &Out, verb: NamespaceVerb) -> CliResult<()> {
    match verb {
        NamespaceVerb::Ls => {
            let views = client.request(&ListNamespaces {}).await?;
            let names = node::names(client).await?;
            out.result(&views, || {
                views
                    .iter()
                    .map(|view| namespace_text(view, &names))
                    .collect::<Vec<_>>()
                    .join("\n")
            });
        }
        NamespaceVerb::Set { namespace, backend } => {
            client
                .change(out, &SetNamespace { namespace, backend }, "set")
                .await?;
        }
        NamespaceVerb::Clean { yes: false, namespace } => {
            return Err(CliError::Failed(format!(
                "this removes all names and agents in {namespace} on every computer; confirm with \
                 --yes"
            )));
        }
        NamespaceVerb::Clean { namespace, .. } => {
            client
                .change(out, &CleanNamespace { namespace }, "cleaned up")
                .await?;
        }
    }

    Ok(())
}

/// Formats the totals of a namespace, followed by a line for each node.
fn namespace_text(view: &NamespaceView, names: &NodeNameTable) -> String {
    let NamespaceView { id, backend, names: name_count, agents, nodes } = view;
    let backend = backend_label(*backend);

    let mut lines = vec![format!("{id}  {name_count} names, {agents} agents, backend {backend}")];
    for counts in nodes {
        let node = names.of(counts.node);
        lines.push(format!("  {node}  {} names, {} agents", counts.names, counts.agents));
    }

    lines.join("\n")
}
