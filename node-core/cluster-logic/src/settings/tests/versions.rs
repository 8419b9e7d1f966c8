//! Changes, versions, and rollback.

use covey_types::wire;

use super::{A, B, Log, change, changes, key};
use crate::settings::{
    SettingEdit, SettingProblem, SettingTarget, Settings, SettingsChangeKind, SettingsCommand,
    SettingsError, SettingsResponse,
};

#[test]
fn value_is_stored_normalized_with_its_author() {
    let mut log = Log::default();

    let response = log.set("locks.lease", " 120s").unwrap();

    assert_eq!(response, SettingsResponse { version: 1, changed: 1 });
    let entry = log
        .settings
        .value(SettingTarget::Cluster, &key("locks.lease"))
        .unwrap();
    assert_eq!((entry.value.as_str(), entry.origin.by, entry.origin.at.0), ("2m", A, 1_000));
}

#[test]
fn one_invalid_change_rejects_the_whole_batch() {
    let mut log = Log::default();
    log.set("locks.lease", "1m").unwrap();
    let before = log.settings.clone();

    let result = log.apply(changes(vec![
        change(SettingTarget::Cluster, "locks.lease", Some("2m")),
        change(SettingTarget::Node(B), "log.level", Some("loud")),
    ]));

    let value = "loud".to_owned();
    let problem = SettingProblem::NotLogLevel;
    assert_eq!(result, Err(SettingsError::Invalid { key: key("log.level"), value, problem }));
    assert_eq!(log.settings, before);
}

#[test]
fn cluster_wide_setting_cannot_be_set_for_one_node() {
    let change = change(SettingTarget::Node(B), "voters.absence", Some("2m"));

    let result = Log::default().apply(changes(vec![change]));

    assert_eq!(result, Err(SettingsError::ClusterOnly { key: key("voters.absence") }));
}

#[test]
fn command_with_a_duplicate_key_or_without_changes_is_refused() {
    let lease = || change(SettingTarget::Cluster, "locks.lease", Some("2m"));
    let mut log = Log::default();

    let duplicate = log.apply(changes(vec![lease(), lease()]));
    let empty = log.apply(changes(Vec::new()));
    let too_many = log.apply(changes(vec![lease(); Settings::MAX_CHANGES + 1]));

    assert_eq!(duplicate, Err(SettingsError::Duplicate { key: key("locks.lease") }));
    assert_eq!(empty, Err(SettingsError::NoChanges));
    assert_eq!(too_many, Err(SettingsError::Full { capacity: Settings::MAX_CHANGES }));
}

/// A newer node set the key. This node keeps it without knowing its type.
#[test]
fn unknown_key_is_refused_when_proposed_and_kept_when_applied() {
    let unknown = change(SettingTarget::Node(B), "market.fee", Some("3 %"));
    let mut log = Log::default();

    assert_eq!(
        Settings::check(std::slice::from_ref(&unknown)),
        Err(SettingsError::Unknown { key: key("market.fee") })
    );
    log.apply(changes(vec![unknown])).unwrap();
    assert_eq!(log.text(SettingTarget::Node(B), "market.fee"), Some("3 %"));
    let oversized_change =
        change(SettingTarget::Cluster, "market.fee", Some(&"é".repeat(Settings::MAX_LEN)));
    assert!(matches!(
        log.apply(changes(vec![oversized_change])),
        Err(SettingsError::Invalid { .. })
    ));
}

#[test]
fn change_that_expects_another_version_is_refused() {
    let mut log = Log::default();
    log.set("locks.lease", "1m").unwrap();

    let with_old_version = log.apply(SettingsCommand::Reset { expected: Some(0) });
    let with_current_version = log.apply(SettingsCommand::Reset { expected: Some(1) });

    assert_eq!(with_old_version, Err(SettingsError::VersionConflict { version: 1 }));
    assert_eq!(with_current_version, Ok(SettingsResponse { version: 3, changed: 1 }));
}

#[test]
fn change_that_changes_nothing_makes_no_version() {
    let mut log = Log::default();
    log.set("locks.lease", "1m").unwrap();

    let response = log.set("locks.lease", "60s").unwrap();

    assert_eq!(response, SettingsResponse { version: 1, changed: 0 });
    assert_eq!(log.settings.versions().count(), 1);
}

#[test]
fn rollback_is_one_version_and_can_be_undone() {
    let mut log = Log::default();
    log.set("locks.lease", "1m").unwrap();
    log.set("locks.lease", "2m").unwrap();
    log.set("log.level", "debug").unwrap();

    let response = log
        .apply(SettingsCommand::RollBack { to: 1, expected: None })
        .unwrap();

    assert_eq!(response, SettingsResponse { version: 4, changed: 2 });
    assert_eq!(log.text(SettingTarget::Cluster, "locks.lease"), Some("1m"));
    assert_eq!(log.text(SettingTarget::Cluster, "log.level"), None);
    assert_eq!(
        log.settings.versions().last().unwrap().kind,
        SettingsChangeKind::RolledBack { to: 1 }
    );
    log.apply(SettingsCommand::RollBack { to: 3, expected: None })
        .unwrap();
    assert_eq!(log.text(SettingTarget::Cluster, "locks.lease"), Some("2m"));
    assert_eq!(log.text(SettingTarget::Cluster, "log.level"), Some("debug"));
}

#[test]
fn reset_is_one_version_and_rolls_back_to_before_the_first() {
    let mut log = Log::default();
    log.set("locks.lease", "1m").unwrap();
    log.set("log.level", "warn").unwrap();

    let reset = log.apply(SettingsCommand::Reset { expected: None }).unwrap();

    assert_eq!(reset, SettingsResponse { version: 3, changed: 2 });
    assert_eq!(log.settings.values().count(), 0);
    assert_eq!(log.settings.diff(0, 3), Ok(Vec::new()));
    log.apply(SettingsCommand::RollBack { to: 2, expected: None })
        .unwrap();
    assert_eq!(log.settings.diff(2, 4), Ok(Vec::new()));
}

#[test]
fn diff_lists_the_changes_between_two_versions() {
    let mut log = Log::default();
    log.set("locks.lease", "1m").unwrap();
    log.set("locks.lease", "2m").unwrap();
    log.set("locks.lease", "3m").unwrap();
    let edit = |old: &str, new: &str| SettingEdit {
        target: SettingTarget::Cluster,
        key: key("locks.lease"),
        old: Some(old.to_owned()),
        new: Some(new.to_owned()),
    };

    assert_eq!(log.settings.diff(1, 3), Ok(vec![edit("1m", "3m")]));
    assert_eq!(log.settings.diff(3, 1), Ok(vec![edit("3m", "1m")]));
    assert_eq!(log.settings.diff(1, 9), Err(SettingsError::UnknownVersion { version: 9 }));
}

#[test]
fn history_is_bounded_and_pruned_versions_cannot_be_restored() {
    let mut log = Log::default();
    let versions = u64::try_from(Settings::HISTORY).unwrap() + 5;
    for number in 1..=versions {
        log.set("logs.lines", &(10 + number).to_string()).unwrap();
    }

    assert_eq!(log.settings.versions().count(), Settings::HISTORY);
    assert_eq!(
        log.apply(SettingsCommand::RollBack { to: 4, expected: None }),
        Err(SettingsError::UnknownVersion { version: 4 })
    );
    log.apply(SettingsCommand::RollBack { to: 5, expected: None })
        .unwrap();
    assert_eq!(log.text(SettingTarget::Cluster, "logs.lines"), Some("15"));
}

#[test]
fn values_are_bounded_and_large_versions_shorten_the_history() {
    let mut log = Log::default();
    let batch = |from: usize, value: &str| {
        let keys = (from..from + Settings::MAX_CHANGES).map(|number| format!("new.k{number}"));
        changes(
            keys.map(|key| change(SettingTarget::Cluster, &key, Some(value)))
                .collect(),
        )
    };
    for from in (0..Settings::CAPACITY).step_by(Settings::MAX_CHANGES) {
        log.apply(batch(from, "1")).unwrap();
    }

    let result = log.set("locks.lease", "1m");
    for _ in 0..3 {
        let to = log.settings.version();
        log.apply(SettingsCommand::Reset { expected: None }).unwrap();
        log.apply(SettingsCommand::RollBack { to, expected: None }).unwrap();
    }

    assert_eq!(result, Err(SettingsError::Full { capacity: Settings::CAPACITY }));
    let edits: usize = log.settings.versions().map(|version| version.edits.len()).sum();
    assert!(edits <= Settings::MAX_EDITS, "{edits}");
}

#[test]
fn settings_and_commands_round_trip() {
    let mut log = Log::default();
    log.apply(changes(vec![change(SettingTarget::Node(B), "log.level", Some("warn"))]))
        .unwrap();
    log.set("locks.lease", "1m").unwrap();

    let bytes = wire::to_bytes(&log.settings).unwrap();
    assert_eq!(wire::from_bytes::<Settings>(&bytes).unwrap(), log.settings);
    let command = SettingsCommand::RollBack { to: 7, expected: Some(9) };
    let bytes = wire::to_bytes(&command).unwrap();
    assert_eq!(wire::from_bytes::<SettingsCommand>(&bytes).unwrap(), command);
}
