//! Implements `covey setting`.

use covey_cluster_logic::settings::{
    SettingChange, SettingEdit, SettingLayerView, SettingTarget, SettingView, SettingsChangeKind,
    SettingsVersionView,
};
use covey_node::{
    control::{
        ChangeSettings, DiffSettings, ListNodes, ListSettingVersions, ListSettings,
        OverrideSettings, ResetSettings, RollBackSettings, SettingOverride, Topic, WithdrawSetting,
    },
    handle::SettingsChanged,
    settings::SettingsView,
};
use covey_types::{Name, NodeId, event::SettingLayer};

use super::{
    CliError, CliResult,
    args::{ChangeArgs, IfArgs, SettingVerb},
    client::Client,
    find_node, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: SettingVerb) -> CliResult<()> {
    match verb {
        SettingVerb::Ls { text } => list(client, out, &text).await,
        SettingVerb::Get { key } => get(client, out, &key).await,
        SettingVerb::Set { settings, how: change_args } => {
            let parse_assignment = |(key, value): (String, String)| {
                let key = Name::new(&key).map_err(|error| CliError::Usage(error.to_string()))?;
                Ok((key, Some(value)))
            };
            let changes: CliResult<Vec<_>> = settings.into_iter().map(parse_assignment).collect();
            change(client, out, changes?, change_args).await
        }
        SettingVerb::Unset { keys, how: change_args } => {
            change(client, out, keys.into_iter().map(|key| (key, None)).collect(), change_args)
                .await
        }
        SettingVerb::History => history(client, out).await,
        SettingVerb::Diff { from, to } => diff(client, out, DiffSettings { from, to }).await,
        SettingVerb::Rollback { to, if_at: IfArgs { expect: expected, queue } } => {
            client.show(out, &RollBackSettings { to, expected, queue }, outcome_text).await
        }
        SettingVerb::Reset { if_at: IfArgs { expect: expected, queue } } => {
            client.show(out, &ResetSettings { expected, queue }, outcome_text).await
        }
        SettingVerb::Watch { after } => watch(client, out, after).await,
        SettingVerb::Withdraw { id } => {
            client.change(out, &WithdrawSetting { id }, "change withdrawn").await
        }
    }
}

async fn list(client: &Client, out: &Out, text: &str) -> CliResult<()> {
    let mut view = client.request(&ListSettings {}).await?;
    let text = text.to_lowercase();
    view.settings.retain(|setting| {
        setting.key.contains(&text) || setting.description.to_lowercase().contains(&text)
    });
    let names = node::names_for(client, out).await?;
    out.result(&view, || list_text(&view, &names));
    Ok(())
}

fn list_text(view: &SettingsView, names: &NodeNameTable) -> String {
    let row = |setting: &SettingView| {
        let layer_name = layer_label(setting.layer).to_owned();
        let author = setting.layers.last();
        let author = author.map_or_else(String::new, |layer_view| author_text(layer_view, names));
        vec![setting.key.clone(), setting.value.clone(), layer_name, author]
    };
    let rows: Vec<_> = view.settings.iter().map(row).collect();
    let mut parts = vec![table(&["SETTING", "VALUE", "FROM", "BY"], &rows)];
    if !view.unknown.is_empty() {
        let row = |setting: &covey_cluster_logic::settings::UnknownSettingView| {
            vec![setting.key.to_string(), setting.value.clone(), target_text(setting.target, names)]
        };
        let rows: Vec<_> = view.unknown.iter().map(row).collect();
        parts.push(table(&["UNKNOWN SETTING", "VALUE", "FOR"], &rows));
    }
    if !view.pending.is_empty() {
        let row = |pending_change: &covey_node::settings::PendingView| {
            vec![
                pending_change.id.clone(),
                pending_change.change.clone(),
                text::format_time(pending_change.expires),
            ]
        };
        let rows: Vec<_> = view.pending.iter().map(row).collect();
        parts.push(table(&["QUEUED", "CHANGE", "EXPIRES"], &rows));
    }
    parts.join("\n\n")
}

async fn get(client: &Client, out: &Out, key: &Name) -> CliResult<()> {
    let view = client.request(&ListSettings {}).await?;
    let matching_setting = view.settings.into_iter().find(|setting| setting.key == key.as_str());
    let Some(setting) = matching_setting else {
        return Err(CliError::Failed(format!("there is no setting {key}")));
    };
    let names = node::names_for(client, out).await?;
    out.result(&setting, || {
        let row = |layer_view: &SettingLayerView| {
            let node_name = layer_view.node.map_or_else(String::new, |node| names.of(node));
            vec![
                layer_label(layer_view.layer).to_owned(),
                node_name,
                layer_view.value.clone(),
                author_text(layer_view, &names),
            ]
        };
        let other_node_layers =
            setting.nodes.iter().filter(|layer_view| !setting.layers.contains(layer_view));
        let rows: Vec<_> = setting.layers.iter().chain(other_node_layers).map(row).collect();
        let headline =
            format!("{}\n{} (default {})", setting.value, setting.description, setting.default);
        if rows.is_empty() {
            return headline;
        }
        format!("{headline}\n\n{}", table(&["FROM", "NODE", "VALUE", "BY"], &rows))
    });
    Ok(())
}

async fn change(
    client: &Client,
    out: &Out,
    changes: Vec<(Name, Option<String>)>,
    change_args: ChangeArgs,
) -> CliResult<()> {
    let ChangeArgs { node: node_name, here, if_at: IfArgs { expect: expected, queue } } =
        change_args;
    if here {
        let changes =
            changes.into_iter().map(|(key, value)| SettingOverride { key, value }).collect();
        client.request(&OverrideSettings { changes }).await?;
        out.done("set on this node until it stops");
        return Ok(());
    }
    let target = match node_name {
        Some(node_name) => {
            let nodes = client.request(&ListNodes {}).await?;
            SettingTarget::Node(find_node::node(&node_name, &find_node::named(&nodes))?)
        }
        None => SettingTarget::Cluster,
    };
    let change = |(key, value)| SettingChange { key, target, value };
    let changes = changes.into_iter().map(change).collect();
    client.show(out, &ChangeSettings { changes, expected, queue, key: None }, outcome_text).await
}

async fn history(client: &Client, out: &Out) -> CliResult<()> {
    let mut versions = client.request(&ListSettingVersions::default()).await?;
    versions.reverse();
    let names = node::names_for(client, out).await?;
    out.result(&versions, || {
        let lines: Vec<_> = versions.iter().map(|entry| version_text(entry, &names)).collect();
        if lines.is_empty() { "No changes yet.".to_owned() } else { lines.join("\n") }
    });
    Ok(())
}

async fn diff(client: &Client, out: &Out, request: DiffSettings) -> CliResult<()> {
    let edits = client.request(&request).await?;
    let names = node::names_for(client, out).await?;
    out.result(&edits, || {
        let lines: Vec<_> = edits.iter().map(|entry| edit_text(entry, &names)).collect();
        if lines.is_empty() { "No differences.".to_owned() } else { lines.join("\n") }
    });
    Ok(())
}

async fn watch(client: &Client, out: &Out, after: Option<u64>) -> CliResult<()> {
    let names = node::names(client).await?;
    let mut feed = client.watch(&Topic::Settings { after }).await?;
    while let Some(rows) = feed.next_rows(out).await? {
        for row in rows {
            if out.json {
                out.json_line(&row);
                continue;
            }
            let entry: SettingsVersionView =
                serde_json::from_value(row).map_err(CliError::malformed)?;
            version_text(&entry, &names).lines().for_each(|line| out.line(line));
        }
    }
    Ok(())
}

fn outcome_text(response: &SettingsChanged) -> String {
    match response {
        SettingsChanged::Committed { version, changed: 0 } => {
            format!("nothing changed; the settings are at version {version}")
        }
        SettingsChanged::Committed { version, .. } => format!("version {version}"),
        SettingsChanged::Queued { pending } => {
            format!(
                "queued until there is a quorum, at most until {}, as {}",
                text::format_time(pending.expires),
                pending.id
            )
        }
    }
}

fn version_text(entry: &SettingsVersionView, names: &NodeNameTable) -> String {
    let origin = match entry.kind {
        SettingsChangeKind::Changed => String::new(),
        SettingsChangeKind::RolledBack { to } => format!(", rolled back to {to}"),
        SettingsChangeKind::Reset => ", reset".to_owned(),
    };
    let headline = format!(
        "{}  {}  {}{origin}",
        entry.version,
        text::format_time(entry.at),
        names.of(entry.by)
    );
    let edits = entry.edits.iter().map(|change| format!("    {}", edit_text(change, names)));
    [headline].into_iter().chain(edits).collect::<Vec<_>>().join("\n")
}

fn edit_text(change: &SettingEdit, names: &NodeNameTable) -> String {
    let value_text = |value: &Option<String>| value.clone().unwrap_or_else(|| "unset".to_owned());
    let SettingEdit { key, old, new, .. } = change;
    format!(
        "{key} {}: {} → {}",
        target_text(change.target, names),
        value_text(old),
        value_text(new)
    )
}

fn target_text(target: SettingTarget, names: &NodeNameTable) -> String {
    match target {
        SettingTarget::Cluster => "for all nodes".to_owned(),
        SettingTarget::Node(node) => format!("for {}", names.of(node)),
    }
}

/// Formats the node that has set a value, and the time; empty if they are unknown.
fn author_text(layer_view: &SettingLayerView, names: &NodeNameTable) -> String {
    let node_name = |node: NodeId| names.of(node);
    match (layer_view.by, layer_view.at) {
        (Some(node), Some(at)) => format!("{} at {}", node_name(node), text::format_time(at)),
        _ => String::new(),
    }
}

fn layer_label(layer: SettingLayer) -> &'static str {
    match layer {
        SettingLayer::Default => "default",
        SettingLayer::File => "file",
        SettingLayer::Cluster => "cluster",
        SettingLayer::Node => "node",
        SettingLayer::Runtime => "running node",
    }
}
