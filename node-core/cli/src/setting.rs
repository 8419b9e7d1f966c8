//! Implements `covey setting`.
//!
//! The value of a setting comes from one of several *layers*: the default, the node's settings
//! file, the cluster's value for all nodes or for one node, or an override in the running node.
//! Each change to the cluster's values creates a new version, and needs a Raft quorum. While there
//! is no quorum, a change can be queued for later.

use covey_cluster_logic::settings::{
    SettingChange, SettingEdit, SettingLayerView, SettingTarget, SettingTopic, SettingView,
    SettingsChangeKind, SettingsVersionView,
};
use covey_node::{
    control::{
        ChangeSettings, DiffSettings, ListSettingVersions, ListSettings, OverrideSettings,
        ResetSettings, RollBackSettings, SettingOverride, Topic, WithdrawSetting,
    },
    handle::SettingsChanged,
    settings::SettingsView,
};
use covey_types::{Name, event::SettingLayer};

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
        SettingVerb::Ls { text, all } => list(client, out, &text, all).await,
        SettingVerb::Get { key } => get(client, out, &key).await,
        SettingVerb::Set { settings, how: change_args } => {
            let mut changes = Vec::new();
            for (key, value) in settings {
                let key = Name::new(&key).map_err(|error| CliError::Usage(error.to_string()))?;
                changes.push((key, Some(value)));
            }

            change(client, out, changes, change_args).await
        }
        SettingVerb::Unset { keys, how: change_args } => {
            let changes = keys.into_iter().map(|key| (key, None)).collect();
            change(client, out, changes, change_args).await
        }
        SettingVerb::History => history(client, out).await,
        SettingVerb::Diff { from, to } => diff(client, out, DiffSettings { from, to }).await,
        SettingVerb::Rollback { to, if_at: IfArgs { expect: expected, queue } } => {
            let done = format!("the settings are back as they were at version {to}");
            let request = RollBackSettings { to, expected, queue };
            client.show(out, &request, |reply| outcome_text(reply, &done)).await
        }
        SettingVerb::Reset { if_at: IfArgs { expect: expected, queue } } => {
            let done = "unset all of the cluster's settings";
            let request = ResetSettings { expected, queue };
            client.show(out, &request, |reply| outcome_text(reply, done)).await
        }
        SettingVerb::Watch { after } => watch(client, out, after).await,
        SettingVerb::Withdraw { id } => {
            client.change(out, &WithdrawSetting { id }, "change withdrawn").await
        }
    }
}

/// Lists the settings whose key or description contains `text`. Without a text or `all`, the table
/// leaves out the settings for programmers that nobody has set.
async fn list(client: &Client, out: &Out, text: &str, all: bool) -> CliResult<()> {
    let mut view = client.request(&ListSettings {}).await?;
    let text = text.to_lowercase();
    view.settings.retain(|setting| {
        setting.key.contains(&text) || setting.description.to_lowercase().contains(&text)
    });

    let total = view.settings.len();
    if text.is_empty() && !all && !out.json {
        view.settings.retain(|setting| {
            let is_set = setting.layer != SettingLayer::Default || !setting.nodes.is_empty();
            is_set || setting.topic != SettingTopic::Developer
        });
    }

    let names = node::names_for(client, out).await?;
    out.result(&view, || list_text(&view, &names));

    let hidden_count = total - view.settings.len();
    if hidden_count > 0 {
        out.note(&format!("{hidden_count} more for programmers; `covey setting ls -a` lists all"));
    }
    Ok(())
}

fn list_text(view: &SettingsView, names: &NodeNameTable) -> String {
    let mut rows = Vec::new();
    for setting in &view.settings {
        let is_set = setting.layer != SettingLayer::Default;
        let origin = text::or_dash(is_set.then(|| layer_label(setting.layer)));
        rows.push(vec![setting.key.clone(), setting.title.clone(), origin, setting.value.clone()]);
    }

    // A value can be a long list, so it is the last column.
    let mut parts = vec![table(&["SETTING", "MEANING", "FROM?", "VALUE"], &rows)];

    // The cluster may have settings that this version of Covey does not know.
    if !view.unknown.is_empty() {
        let mut rows = Vec::new();
        for setting in &view.unknown {
            let target = target_text(setting.target, names);
            rows.push(vec![setting.key.to_string(), setting.value.clone(), target]);
        }
        parts.push(table(&["UNKNOWN SETTING", "VALUE", "FOR"], &rows));
    }

    if !view.pending.is_empty() {
        let mut rows = Vec::new();
        for pending in &view.pending {
            let expires = text::format_time(pending.expires);
            rows.push(vec![pending.id.clone(), pending.change.clone(), expires]);
        }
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
    out.result(&setting, || setting_details(&setting, &names));
    Ok(())
}

/// Describes a setting. The table lists the layers that apply to this node, followed by the values
/// that are set for other nodes.
fn setting_details(setting: &SettingView, names: &NodeNameTable) -> String {
    let headline =
        format!("{}\n{} (default {})", setting.value, setting.description, setting.default);

    let other_node_layers = setting
        .nodes
        .iter()
        .filter(|layer_view| !setting.layers.contains(layer_view));
    let mut rows = Vec::new();
    for layer_view in setting.layers.iter().chain(other_node_layers) {
        rows.push(vec![
            layer_label(layer_view.layer).to_owned(),
            layer_view.node.map(|node| names.of(node)).unwrap_or_default(),
            layer_view.value.clone(),
            author_text(layer_view, names),
        ]);
    }

    if rows.is_empty() {
        return headline;
    }
    format!("{headline}\n\n{}", table(&["FROM", "COMPUTER?", "VALUE", "BY"], &rows))
}

/// Applies `changes`, which are pairs of a key and its new value. A value of `None` unsets the key.
async fn change(
    client: &Client,
    out: &Out,
    changes: Vec<(Name, Option<String>)>,
    change_args: ChangeArgs,
) -> CliResult<()> {
    let ChangeArgs { node: node_name, here, if_at: IfArgs { expect: expected, queue } } =
        change_args;

    // The confirmation leaves out the values, because some contain passwords.
    let keys: Vec<&str> = changes.iter().map(|(key, _)| key.as_str()).collect();
    let verb = if changes.iter().any(|(_, value)| value.is_some()) {
        "set"
    } else {
        "unset"
    };
    let done = format!("{verb} {}", keys.join(", "));

    // `--here` overrides the value in the running node only, without involving the cluster.
    if here {
        let changes = changes
            .into_iter()
            .map(|(key, value)| SettingOverride { key, value })
            .collect();
        client.request(&OverrideSettings { changes }).await?;
        out.done(&format!("{done} on this computer, until Covey stops"));
        return Ok(());
    }

    let done = format!("{done} for {}", node_name.as_deref().unwrap_or("all computers"));
    let target = match node_name {
        Some(node_name) => SettingTarget::Node(find_node::member(client, &node_name).await?),
        None => SettingTarget::Cluster,
    };
    let changes = changes
        .into_iter()
        .map(|(key, value)| SettingChange { key, target, value })
        .collect();
    let request = ChangeSettings { changes, expected, queue, key: None };
    client.show(out, &request, |reply| outcome_text(reply, &done)).await
}

async fn history(client: &Client, out: &Out) -> CliResult<()> {
    let mut versions = client.request(&ListSettingVersions::default()).await?;
    versions.reverse();
    let names = node::names_for(client, out).await?;
    out.result(&versions, || {
        let lines: Vec<_> = versions.iter().map(|entry| version_text(entry, &names)).collect();
        if lines.is_empty() {
            "No changes yet.".to_owned()
        } else {
            lines.join("\n")
        }
    });
    Ok(())
}

async fn diff(client: &Client, out: &Out, request: DiffSettings) -> CliResult<()> {
    let edits = client.request(&request).await?;
    let names = node::names_for(client, out).await?;
    out.result(&edits, || {
        let lines: Vec<_> = edits.iter().map(|entry| edit_text(entry, &names)).collect();
        if lines.is_empty() {
            "No differences.".to_owned()
        } else {
            lines.join("\n")
        }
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
            for line in version_text(&entry, &names).lines() {
                out.line(line);
            }
        }
    }

    Ok(())
}

/// Describes the outcome of a change; `done` is the text for a change that took effect.
fn outcome_text(response: &SettingsChanged, done: &str) -> String {
    match response {
        SettingsChanged::Committed { changed: 0, .. } => "nothing changed".to_owned(),
        SettingsChanged::Committed { .. } => done.to_owned(),
        SettingsChanged::Queued { pending } => format!(
            "too few computers are reachable, so the change waits, at most until {}\n\
             To take it back: covey setting withdraw {}",
            text::format_time(pending.expires),
            pending.id
        ),
    }
}

/// Formats one version of the settings: who made it and when, and a line for each changed value.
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

    let mut lines = vec![headline];
    for edit in &entry.edits {
        lines.push(format!("    {}", edit_text(edit, names)));
    }
    lines.join("\n")
}

fn edit_text(change: &SettingEdit, names: &NodeNameTable) -> String {
    let target = target_text(change.target, names);
    let old = change.old.as_deref().unwrap_or("unset");
    let new = change.new.as_deref().unwrap_or("unset");
    format!("{} {target}: {old} → {new}", change.key)
}

fn target_text(target: SettingTarget, names: &NodeNameTable) -> String {
    match target {
        SettingTarget::Cluster => "for all computers".to_owned(),
        SettingTarget::Node(node) => format!("for {}", names.of(node)),
    }
}

/// Formats the node that has set a value, and the time; empty if they are unknown.
fn author_text(layer_view: &SettingLayerView, names: &NodeNameTable) -> String {
    match (layer_view.by, layer_view.at) {
        (Some(node), Some(at)) => format!("{} at {}", names.of(node), text::format_time(at)),
        _ => String::new(),
    }
}

fn layer_label(layer: SettingLayer) -> &'static str {
    match layer {
        SettingLayer::Default => "default",
        SettingLayer::File => "file",
        SettingLayer::Cluster => "cluster",
        SettingLayer::Node => "computer",
        SettingLayer::Runtime => "until Covey stops",
    }
}
