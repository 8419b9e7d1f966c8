//! Precedence of layers.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{event::SettingLayer, ids::Name, time::Wall};

use super::{A, B, Log, change, changes, key};
use crate::settings::{
    ChangeOrigin, Level, Resolved, SettingSources, SettingTarget, SettingValue, SettingView,
    StoredSetting, UnknownSettingView, setting,
};

#[test]
fn higher_layer_wins_and_names_its_author() {
    let mut log = Log::default();
    let mut file = BTreeMap::new();
    let mut runtime = BTreeMap::new();
    let level =
        |log: &Log, file: &BTreeMap<Name, String>, runtime: &BTreeMap<Name, StoredSetting>| {
            let sources = SettingSources { me: A, file, cluster: &log.settings, runtime };
            let Resolved { value, layer, .. } = sources.resolve(setting("log.level").unwrap());
            let SettingValue::Level(level) = value else {
                panic!("{value:?}")
            };
            (layer, level)
        };

    let mut effective = vec![level(&log, &file, &runtime)];
    file.insert(key("log.level"), "error".to_owned());
    effective.push(level(&log, &file, &runtime));
    log.set("log.level", "warn").unwrap();
    effective.push(level(&log, &file, &runtime));
    log.apply(changes(vec![change(SettingTarget::Node(A), "log.level", Some("debug"))]))
        .unwrap();
    effective.push(level(&log, &file, &runtime));
    let origin = ChangeOrigin { version: 0, by: A, at: Wall(7) };
    runtime.insert(key("log.level"), StoredSetting { value: "trace".to_owned(), origin });
    effective.push(level(&log, &file, &runtime));

    let expected = [
        (SettingLayer::Default, Level::Info),
        (SettingLayer::File, Level::Error),
        (SettingLayer::Cluster, Level::Warn),
        (SettingLayer::Node, Level::Debug),
        (SettingLayer::Runtime, Level::Trace),
    ];
    assert_eq!(effective, expected);
    let sources = SettingSources { me: A, file: &file, cluster: &log.settings, runtime: &runtime };
    let view = SettingView::new(setting("log.level").unwrap(), sources);
    let versions: Vec<_> = view.layers.iter().map(|layer| (layer.layer, layer.version)).collect();
    assert_eq!(
        versions,
        [
            (SettingLayer::File, None),
            (SettingLayer::Cluster, Some(1)),
            (SettingLayer::Node, Some(2)),
            (SettingLayer::Runtime, None)
        ]
    );
    let times: Vec<_> = view.layers.iter().map(|layer| layer.at).collect();
    assert_eq!(times, [None, Some(Wall(1_000)), Some(Wall(2_000)), Some(Wall(7))]);
}

#[test]
fn override_for_another_node_is_shown_and_not_applied() {
    let mut log = Log::default();
    log.apply(changes(vec![change(SettingTarget::Node(B), "logs.lines", Some("50"))]))
        .unwrap();
    let file = BTreeMap::new();
    let runtime = BTreeMap::new();
    let sources = SettingSources { me: A, file: &file, cluster: &log.settings, runtime: &runtime };

    let view = SettingView::new(setting("logs.lines").unwrap(), sources);

    assert_eq!(sources.values().log_lines, 1_000);
    assert_eq!((view.layer, view.value.as_str()), (SettingLayer::Default, "1000"));
    assert_eq!((view.nodes[0].node, view.nodes[0].value.as_str()), (Some(B), "50"));
}

#[test]
fn local_layers_do_not_override_cluster_wide_settings() {
    let log = Log::default();
    let file = BTreeMap::from([(key("voters.absence"), "2m".to_owned())]);
    let runtime = BTreeMap::new();
    let sources = SettingSources { me: A, file: &file, cluster: &log.settings, runtime: &runtime };

    assert_eq!(sources.values().voter_absence, Duration::from_mins(1));
}

#[test]
fn key_of_a_newer_node_is_shown_and_has_no_effect() {
    let mut log = Log::default();
    log.apply(changes(vec![change(SettingTarget::Cluster, "market.fee", Some("3"))]))
        .unwrap();
    let file = BTreeMap::new();
    let runtime = BTreeMap::new();
    let sources = SettingSources { me: A, file: &file, cluster: &log.settings, runtime: &runtime };

    assert_eq!(sources.values(), crate::settings::Values::default());
    let unknown_setting = &UnknownSettingView::all(&log.settings)[0];
    assert_eq!((unknown_setting.key.as_str(), unknown_setting.value.as_str()), ("market.fee", "3"));
}
