//! Layers, events, and pending changes.

use covey_cluster_logic::{
    request_key::IdempotencyKey,
    settings::{ChangeOrigin, SettingChange, SettingTarget, Settings, SettingsCommand},
};
use covey_types::{
    ClusterId, NodeId, Wall,
    event::{EventKind, SettingLayer},
};
use serde_json::{Value, json};

use super::{TestNode, eventually};
use crate::{
    control::ErrorCode,
    settings::{LocalSettingsError, NodeSettings, PendingChange, SettingsFile},
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_setting_survives_a_restart_and_local_override_does_not() {
    let node = TestNode::start().await;
    node.set("locks.lease", "1m").await;
    let arguments = json!({ "changes": [{ "key": "locks.lease", "value": "5s" }] });
    node.call("setting.override", arguments).await.unwrap();
    let setting = node.setting("locks.lease").await;
    assert_eq!([&setting["value"], &setting["layer"]], ["5s", "runtime"]);

    let node = Box::pin(node.restart()).await;

    // Reads at once, without waiting for the Raft group.
    let setting = node.setting("locks.lease").await;
    assert_eq!([&setting["value"], &setting["layer"]], ["1m", "cluster"]);
    node.node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cluster_layer_overrides_the_file() {
    let configure = |options: &mut crate::StartOptions| {
        options
            .settings
            .insert("logs.lines".parse().unwrap(), "50".to_owned());
        options.weight = std::num::NonZeroU8::new(20).unwrap();
    };
    let node = TestNode::start_with(configure).await;
    let value = async |key| {
        let setting = node.setting(key).await;
        [setting["value"].clone(), setting["layer"].clone()]
    };

    assert_eq!(value("logs.lines").await, ["50", "file"]);
    assert_eq!(value("placement.weight").await, ["20", "file"]);
    node.set("logs.lines", "60").await;
    assert_eq!(value("logs.lines").await, ["60", "cluster"]);
    node.node.stop("test").await;
}

/// One event has the author, the old value, the new value and the version.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_change_is_one_event() {
    let node = TestNode::start().await;
    let first_version = node.set("locks.lease", "1m").await["version"].as_u64().unwrap();
    let node_target = json!({ "node": node.node.id() });
    let changes = json!([
        { "key": "locks.lease", "value": null },
        { "key": "logs.lines", "target": node_target, "value": "20" },
    ]);
    let second_version = node.change(changes).await["version"].as_u64().unwrap();
    let arguments = json!({ "changes": [{ "key": "logs.lines", "value": "30" }] });
    node.call("setting.override", arguments).await.unwrap();

    let events = eventually("all is logged", async || {
        let events = node.events().await;
        (events.len() >= 4).then_some(events)
    })
    .await;

    let me = node.node.id();
    let event = |key: &str, (layer, node), (old, new): (Option<&str>, Option<&str>), version| {
        EventKind::SettingChanged {
            key: key.parse().unwrap(),
            layer,
            node,
            old: old.map(str::to_owned),
            new: new.map(str::to_owned),
            version,
        }
    };
    let expected = [
        event(
            "locks.lease",
            (SettingLayer::Cluster, None),
            (None, Some("1m")),
            Some(first_version),
        ),
        event(
            "locks.lease",
            (SettingLayer::Cluster, None),
            (Some("1m"), None),
            Some(second_version),
        ),
        event(
            "logs.lines",
            (SettingLayer::Node, Some(me)),
            (None, Some("20")),
            Some(second_version),
        ),
        event("logs.lines", (SettingLayer::Runtime, Some(me)), (None, Some("30")), None),
    ];
    assert_eq!(events, expected);
    let node = Box::pin(node.restart()).await;
    assert_eq!(node.events().await.len(), expected.len(), "reported once");
    node.node.stop("test").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_change_is_refused_with_its_reason_and_changes_nothing() {
    let node = TestNode::start().await;
    let version = node.set("locks.lease", "1m").await["version"].clone();
    let rejection_reason = async |changes: Value| {
        let arguments = json!({ "changes": changes, "queue": true });
        let error = node.call("setting.change", arguments).await.unwrap_err();
        let ErrorCode::SettingsRejected { reason } = error.cause else {
            panic!("{error}")
        };
        reason.to_string()
    };

    let unknown_key = rejection_reason(json!([{ "key": "no.such", "value": "1" }])).await;
    let too_long = rejection_reason(json!([
        { "key": "logs.lines", "value": "20" },
        { "key": "locks.lease", "value": "13h" },
    ]))
    .await;

    assert_eq!(unknown_key, "there is no setting no.such");
    assert_eq!(too_long, "the value \"13h\" of locks.lease is invalid: expected 1s to 12h");
    assert_eq!(node.call("setting.list", json!({})).await.unwrap()["version"], version);
    node.node.stop("test").await;
}

/// Pending changes are on disk in order, and a change above the limit is refused.
#[tokio::test]
async fn pending_changes_survive_a_restart_in_order() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("settings");
    let open = || {
        let (file, stored) = SettingsFile::open(path.clone()).unwrap();
        NodeSettings::new(NodeId([1; 32]), Default::default(), file, stored)
    };
    let command = |to| SettingsCommand::RollBack { to, expected: None };
    let settings = open();
    for to in 0..u64::try_from(PendingChange::CAPACITY).unwrap() {
        settings.queue(command(to), None).await.unwrap();
    }
    assert!(settings.queue(command(0), None).await.is_err());

    let pending = open().view().pending;

    assert_eq!(pending.len(), PendingChange::CAPACITY);
    let expected: Vec<_> = (0..3).map(|to| format!("roll back to version {to}")).collect();
    let changes: Vec<_> = pending.iter().take(3).map(|view| view.change.clone()).collect();
    assert_eq!(changes, expected);
    let age = u64::try_from(PendingChange::MAX_AGE.as_millis()).unwrap();
    assert_eq!(pending[0].expires, Wall(pending[0].requested.0 + age));
    assert!(settings.withdraw(&pending[0].id).await.unwrap());
    assert!(!settings.withdraw(&pending[0].id).await.unwrap());
    assert_eq!(open().view().pending.len(), PendingChange::CAPACITY - 1);
}

#[tokio::test]
async fn request_that_is_repeated_under_its_key_is_queued_once() {
    let folder = tempfile::tempdir().unwrap();
    let (file, stored) = SettingsFile::open(folder.path().join("settings")).unwrap();
    let settings = NodeSettings::new(NodeId([1; 32]), Default::default(), file, stored);
    let queue = async |to| {
        let command = SettingsCommand::RollBack { to, expected: None };
        settings.queue(command, IdempotencyKey::new("deploy-7")).await
    };

    let first = queue(1).await.unwrap();
    let retry = queue(1).await.unwrap();
    let reused_key = queue(2).await;

    assert_eq!(retry, first);
    assert!(matches!(reused_key, Err(LocalSettingsError::KeyReused { .. })), "{reused_key:?}");
    assert_eq!(settings.view().pending, [first]);
    assert_eq!(settings.pending_events().len(), 1);
    let proposal_key = settings.next_pending().unwrap().proposal_key();
    assert_eq!(proposal_key, IdempotencyKey::new("deploy-7"));
}

#[tokio::test]
async fn change_that_cannot_be_saved_is_not_queued() {
    let folder = tempfile::tempdir().unwrap();
    let (file, stored) = SettingsFile::open(folder.path().join("gone").join("settings")).unwrap();
    let settings = NodeSettings::new(NodeId([1; 32]), Default::default(), file, stored);

    let result = settings.queue(SettingsCommand::Reset { expected: None }, None).await;

    assert!(matches!(result, Err(LocalSettingsError::Disk(_))), "{result:?}");
    assert_eq!((settings.view().pending, settings.pending_events()), (vec![], vec![]));
}

#[tokio::test]
async fn unreadable_file_is_quarantined() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("settings");
    std::fs::write(&path, b"garbled").unwrap();

    let (_, stored) = SettingsFile::open(path.clone()).unwrap();

    assert_eq!(stored, Default::default());
    assert_eq!(std::fs::read(path.with_extension("damaged")).unwrap(), b"garbled");
    assert!(!path.exists());
}

/// Settings of the previous cluster no longer apply, and its pending changes are reported as
/// dropped.
#[tokio::test]
async fn node_that_joins_another_cluster_adopts_its_settings() {
    let me = NodeId([1; 32]);
    let folder = tempfile::tempdir().unwrap();
    let (file, stored) = SettingsFile::open(folder.path().join("settings")).unwrap();
    let settings = NodeSettings::new(me, Default::default(), file, stored);
    settings
        .queue(SettingsCommand::Reset { expected: None }, None)
        .await
        .unwrap();

    settings.adopt(ClusterId([1; 32]), cluster_settings(7));
    let in_first_cluster = (settings.values().log_lines, settings.view().pending.len());
    settings.adopt(ClusterId([2; 32]), Settings::default());

    assert_eq!(in_first_cluster, (20, 1));
    assert_eq!((settings.values().log_lines, settings.view().pending.len()), (1_000, 0));
    assert_eq!(*settings.version().borrow(), 0);
    let events = settings.pending_events();
    assert!(matches!(events.last(), Some(EventKind::SettingsDropped { .. })), "{events:?}");
}

/// After a restart, the Raft group reports old settings until a majority confirms its log.
#[tokio::test]
async fn cached_settings_apply_until_the_log_catches_up() {
    let folder = tempfile::tempdir().unwrap();
    let (file, stored) = SettingsFile::open(folder.path().join("settings")).unwrap();
    let settings = NodeSettings::new(NodeId([1; 32]), Default::default(), file, stored);
    let cluster = ClusterId([1; 32]);

    settings.adopt(cluster, cluster_settings(7));
    settings.adopt(cluster, Settings::default());

    assert_eq!(settings.values().log_lines, 20);
}

/// Returns settings in which another node has set `logs.lines` to 20.
fn cluster_settings(version: u64) -> Settings {
    let mut settings = Settings::default();
    let key = "logs.lines".parse().unwrap();
    let changes =
        vec![SettingChange { key, target: SettingTarget::Cluster, value: Some("20".to_owned()) }];
    let origin = ChangeOrigin { version, by: NodeId([2; 32]), at: Wall(7) };
    settings
        .apply(origin, SettingsCommand::Change { changes, expected: None })
        .unwrap();
    settings
}
