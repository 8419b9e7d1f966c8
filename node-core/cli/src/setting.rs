//! Implements `covey setting`.

use covey_node::{
    control::{
        ChangeSettings, DiffSettings, ListNodes, ListSettingVersions, ListSettings,
        OverrideSettings, ResetSettings, RollBackSettings, SettingOverride, Topic, WithdrawSetting,
    },
    handle::SettingsChanged,
    settings::SettingsView,
};
use covey_state::settings::{
    SettingChange, SettingEdit, SettingLayerView, SettingTarget, SettingView, SettingsHow,
    SettingsVersionView,
};
use covey_types::{Name, NodeId, event::SettingLayer};

use super::{
    CliError, CliResult,
    args::{ChangeArgs, IfArgs, SettingVerb},
    client::Client,
    find, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: SettingVerb) -> CliResult<()> {
    match verb {
        SettingVerb::Ls { text } => list(client, out, &text).await,
        SettingVerb::Get { key } => get(client, out, &key).await,
        SettingVerb::Set { settings, how } => {
            let named = |(key, value): (String, String)| {
                let key = Name::new(&key).map_err(|error| CliError::Usage(error.to_string()))?;
                Ok((key, Some(value)))
            };
            let changes: CliResult<Vec<_>> = settings.into_iter().map(named).collect();
            change(client, out, changes?, how).await
        }
        SettingVerb::Unset { keys, how } => {
            change(client, out, keys.into_iter().map(|key| (key, None)).collect(), how).await
        }
        SettingVerb::History => history(client, out).await,
        SettingVerb::Diff { from, to } => diff(client, out, DiffSettings { from, to }).await,
        SettingVerb::Rollback { to, if_at: IfArgs { expect: expected, queue } } => {
            client.show(out, &RollBackSettings { to, expected, queue }, outcome).await
        }
        SettingVerb::Reset { if_at: IfArgs { expect: expected, queue } } => {
            client.show(out, &ResetSettings { expected, queue }, outcome).await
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
    view.settings.retain(|there| {
        there.key.contains(&text) || there.description.to_lowercase().contains(&text)
    });
    let names = node::names_for(client, out).await?;
    out.result(&view, || list_text(&view, &names));
    Ok(())
}

fn list_text(view: &SettingsView, names: &NodeNameTable) -> String {
    let row = |existing: &SettingView| {
        let from = layer(existing.layer).to_owned();
        let by = existing.layers.last();
        let by = by.map_or_else(String::new, |set| editor(set, names));
        vec![existing.key.clone(), existing.value.clone(), from, by]
    };
    let rows: Vec<_> = view.settings.iter().map(row).collect();
    let mut parts = vec![table(&["SETTING", "VALUE", "FROM", "BY"], &rows)];
    if !view.unknown.is_empty() {
        let row = |existing: &covey_state::settings::UnknownSettingView| {
            vec![existing.key.to_string(), existing.value.clone(), target(existing.target, names)]
        };
        let rows: Vec<_> = view.unknown.iter().map(row).collect();
        parts.push(table(&["UNKNOWN SETTING", "VALUE", "FOR"], &rows));
    }
    if !view.pending.is_empty() {
        let row = |existing: &covey_node::settings::PendingView| {
            vec![existing.id.clone(), existing.change.clone(), text::format_time(existing.expires)]
        };
        let rows: Vec<_> = view.pending.iter().map(row).collect();
        parts.push(table(&["QUEUED", "CHANGE", "EXPIRES"], &rows));
    }
    parts.join("\n\n")
}

async fn get(client: &Client, out: &Out, key: &Name) -> CliResult<()> {
    let view = client.request(&ListSettings {}).await?;
    let found = view.settings.into_iter().find(|there| there.key == key.as_str());
    let Some(there) = found else {
        return Err(CliError::Failed(format!("there is no setting {key}")));
    };
    let names = node::names_for(client, out).await?;
    out.result(&there, || {
        let row = |set: &SettingLayerView| {
            let whom = set.node.map_or_else(String::new, |node| names.of(node));
            vec![layer(set.layer).to_owned(), whom, set.value.clone(), editor(set, &names)]
        };
        let others = there.nodes.iter().filter(|set| !there.layers.contains(set));
        let rows: Vec<_> = there.layers.iter().chain(others).map(row).collect();
        let head = format!("{}\n{} (default {})", there.value, there.description, there.default);
        if rows.is_empty() {
            return head;
        }
        format!("{head}\n\n{}", table(&["FROM", "NODE", "VALUE", "BY"], &rows))
    });
    Ok(())
}

async fn change(
    client: &Client,
    out: &Out,
    changes: Vec<(Name, Option<String>)>,
    how: ChangeArgs,
) -> CliResult<()> {
    let ChangeArgs { node: text, here, if_at: IfArgs { expect: expected, queue } } = how;
    if here {
        let changes =
            changes.into_iter().map(|(key, value)| SettingOverride { key, value }).collect();
        client.request(&OverrideSettings { changes }).await?;
        out.done("set on this node until it stops");
        return Ok(());
    }
    let target = match text {
        Some(text) => {
            let nodes = client.request(&ListNodes {}).await?;
            SettingTarget::Node(find::node(&text, &find::named(&nodes))?)
        }
        None => SettingTarget::Cluster,
    };
    let change = |(key, value)| SettingChange { key, target, value };
    let changes = changes.into_iter().map(change).collect();
    client.show(out, &ChangeSettings { changes, expected, queue, key: None }, outcome).await
}

async fn history(client: &Client, out: &Out) -> CliResult<()> {
    let mut versions = client.request(&ListSettingVersions::default()).await?;
    versions.reverse();
    let names = node::names_for(client, out).await?;
    out.result(&versions, || {
        let lines: Vec<_> = versions.iter().map(|there| version(there, &names)).collect();
        if lines.is_empty() { "No changes yet.".to_owned() } else { lines.join("\n") }
    });
    Ok(())
}

async fn diff(client: &Client, out: &Out, asked: DiffSettings) -> CliResult<()> {
    let edits = client.request(&asked).await?;
    let names = node::names_for(client, out).await?;
    out.result(&edits, || {
        let lines: Vec<_> = edits.iter().map(|there| edit(there, &names)).collect();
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
            let existing: SettingsVersionView =
                serde_json::from_value(row).map_err(|_| CliError::Garbled)?;
            version(&existing, &names).lines().for_each(|line| out.line(line));
        }
    }
    Ok(())
}

fn outcome(changed: &SettingsChanged) -> String {
    match changed {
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

fn version(existing: &SettingsVersionView, names: &NodeNameTable) -> String {
    let how = match existing.how {
        SettingsHow::Changed => String::new(),
        SettingsHow::RolledBack { to } => format!(", rolled back to {to}"),
        SettingsHow::Reset => ", reset".to_owned(),
    };
    let head = format!(
        "{}  {}  {}{how}",
        existing.version,
        text::format_time(existing.at),
        names.of(existing.by)
    );
    let edits = existing.edits.iter().map(|there| format!("    {}", edit(there, names)));
    [head].into_iter().chain(edits).collect::<Vec<_>>().join("\n")
}

fn edit(existing: &SettingEdit, names: &NodeNameTable) -> String {
    let word = |value: &Option<String>| value.clone().unwrap_or_else(|| "unset".to_owned());
    let SettingEdit { key, old, new, .. } = existing;
    format!("{key} {}: {} → {}", target(existing.target, names), word(old), word(new))
}

fn target(target: SettingTarget, names: &NodeNameTable) -> String {
    match target {
        SettingTarget::Cluster => "for all nodes".to_owned(),
        SettingTarget::Node(node) => format!("for {}", names.of(node)),
    }
}

fn editor(set: &SettingLayerView, names: &NodeNameTable) -> String {
    let by = |node: NodeId| names.of(node);
    match (set.by, set.at) {
        (Some(node), Some(at)) => format!("{} at {}", by(node), text::format_time(at)),
        _ => String::new(),
    }
}

fn layer(layer: SettingLayer) -> &'static str {
    match layer {
        SettingLayer::Default => "default",
        SettingLayer::File => "file",
        SettingLayer::Cluster => "cluster",
        SettingLayer::Node => "node",
        SettingLayer::Runtime => "running node",
    }
}
