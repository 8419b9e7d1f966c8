//! Implements `covey name group` and `covey name namespace`.

use covey_node::control::{
    CleanNamespace, JoinGroup, LeaveGroup, ListGroups, ListMembers, ListNamespaces, SetNamespace,
};
use covey_node_logic::name_registry::NamespaceView;

use super::{fields, metadata, watch::member_name};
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
                let line = |group: &covey_node::control::GroupSize| {
                    format!("{}  {} members", group.id, group.members)
                };
                groups.iter().map(line).collect::<Vec<_>>().join("\n")
            });
        }
        GroupVerb::Members { group } => {
            let members = client.request(&ListMembers { group }).await?;
            let names = node::names(client).await?;
            out.result(&members, || {
                let line = |member| {
                    format!("{}  {}", member_name(member, &names), fields(&member.metadata))
                };
                members.iter().map(line).collect::<Vec<_>>().join("\n")
            });
        }
        GroupVerb::Join { group, agent, meta } => {
            client.request(&JoinGroup { group, agent, metadata: metadata(&meta) }).await?;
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
                views.iter().map(|view| namespace_text(view, &names)).collect::<Vec<_>>().join("\n")
            });
        }
        NamespaceVerb::Set { namespace, backend } => {
            client.change(out, &SetNamespace { namespace, backend }, "set").await?;
        }
        NamespaceVerb::Clean { yes: false, namespace } => {
            return Err(CliError::Failed(format!(
                "this removes all names and agents of {namespace} on every node; confirm with --yes"
            )));
        }
        NamespaceVerb::Clean { namespace, .. } => {
            client.change(out, &CleanNamespace { namespace }, "cleaned up").await?;
        }
    }
    Ok(())
}

fn namespace_text(view: &NamespaceView, names: &NodeNameTable) -> String {
    let NamespaceView { id, backend, names: name_count, agents, nodes } = view;
    let backend = backend_label(*backend);
    let node_lines = nodes.iter().map(|node_counts| {
        format!(
            "\n  {}  {} names, {} agents",
            names.of(node_counts.node),
            node_counts.names,
            node_counts.agents
        )
    });
    let node_lines: String = node_lines.collect();
    format!("{id}  {name_count} names, {agents} agents, backend {backend}{node_lines}")
}
