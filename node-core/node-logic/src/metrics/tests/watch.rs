//! A2: an alert is raised and cleared after its delays, and does not flap in between.

use std::time::Duration;

use covey_cluster_logic::settings::Values;
use covey_types::{alert::AlertRule, time::Instant};

use crate::metrics::{AlertThresholds, Watch};

#[test]
fn every_measured_rule_raises_and_clears_by_its_settings() {
    let values = Values::default();
    let measured_rules: Vec<AlertRule> = AlertRule::ALL
        .into_iter()
        .filter(|rule| AlertThresholds::of(*rule, &values).is_some())
        .collect();
    assert_eq!(
        measured_rules.len(),
        AlertRule::ALL.len() - 2,
        "all rules except those for a lost node and a lost majority"
    );

    for rule in measured_rules {
        let thresholds = AlertThresholds::of(rule, &values).unwrap();
        let mut watch = Watch::default();
        let raised_at = feed(&mut watch, 0, thresholds.raise, &thresholds);
        let cleared_at = feed(&mut watch, 1_000, thresholds.clear - 0.5, &thresholds);

        assert_eq!(raised_at, Some(thresholds.raise_after.as_secs()), "{rule:?}");
        assert_eq!(cleared_at, Some(1_000 + thresholds.clear_after.as_secs()), "{rule:?}");
    }
}

#[test]
fn value_within_the_hysteresis_band_changes_nothing() {
    let mut watch = Watch::default();
    for second in 0..600 {
        assert!(!watch.judge(at(second), Some(80.0), &THRESHOLDS));
    }
    assert_eq!(feed(&mut watch, 600, 95.0, &THRESHOLDS), Some(630));
    for second in 700..1_300 {
        assert!(watch.judge(at(second), Some(80.0), &THRESHOLDS));
    }
}

#[test]
fn one_value_below_the_threshold_restarts_the_timer() {
    let mut watch = Watch::default();
    for second in 0..600 {
        let value = if second % 20 == 0 { 10.0 } else { 99.0 };
        assert!(!watch.judge(at(second), Some(value), &THRESHOLDS));
    }
}

#[test]
fn missing_metric_raises_nothing_and_clears() {
    let mut watch = Watch::default();
    for second in 0..600 {
        assert!(!watch.judge(at(second), None, &THRESHOLDS));
    }
    assert_eq!(feed(&mut watch, 600, 95.0, &THRESHOLDS), Some(630));

    let cleared_at = (631..800).find(|second| !watch.judge(at(*second), None, &THRESHOLDS));

    assert_eq!(cleared_at, Some(641));
}

#[test]
fn gap_in_samples_is_ignored() {
    let mut watch = Watch::default();
    assert!(!watch.judge(at(0), Some(99.0), &THRESHOLDS));

    assert!(!watch.judge(at(3_600), Some(99.0), &THRESHOLDS));
}

#[test]
fn disabled_rules_have_no_band() {
    let values = Values {
        alert_cpu: 0,
        alert_memory: 0,
        alert_disk: 0,
        alert_errors: 0,
        alert_mailbox: 0,
        alert_restarts: 0,
        ..Values::default()
    };

    let enabled_rules = AlertRule::ALL
        .into_iter()
        .filter(|rule| AlertThresholds::of(*rule, &values).is_some());

    assert_eq!(enabled_rules.collect::<Vec<_>>(), [AlertRule::ClockSkew]);
}

#[test]
fn rule_names_round_trip() {
    for rule in AlertRule::ALL {
        assert_eq!(rule.name().parse(), Ok(rule));
        assert!(rule.subject_kind().is_some());
    }
}

const THRESHOLDS: AlertThresholds = AlertThresholds {
    raise: 85.0,
    raise_after: Duration::from_secs(30),
    clear: 75.0,
    clear_after: Duration::from_secs(10),
    inverted: false,
};

/// Evaluates a value once per second, and returns the second in which the state changed.
fn feed(watch: &mut Watch, from: u64, value: f32, thresholds: &AlertThresholds) -> Option<u64> {
    let expected_state = value >= thresholds.raise;
    (from..from + 1_000)
        .find(|second| watch.judge(at(*second), Some(value), thresholds) == expected_state)
}

fn at(second: u64) -> Instant {
    Instant(second * 1_000_000)
}
