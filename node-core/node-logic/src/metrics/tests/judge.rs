//! Each alert rule, from metrics to a breach and its end.

use covey_cluster_logic::settings::Values;
use covey_types::{
    alert::{AlertRule, Subject},
    ids::{Name, NodeId},
    time::{Instant, Now, Wall},
};

use crate::{
    metrics::{AgentVitals, AlertEvaluator, AlertReading, Vitals},
    records::Breach,
};

const ME: NodeId = NodeId([1; 32]);

#[test]
fn high_cpu_raises_only_after_a_quarter_of_an_hour_and_clears() {
    let high = || node_vitals(|v| v.cpu = Some(97.0));
    let low = || node_vitals(|v| v.cpu = Some(20.0));

    assert_eq!(raise_and_clear_delays(AlertRule::Cpu, high, low), (900, 30));
}

#[test]
fn high_memory_use_raises_and_clears() {
    let high = || node_vitals(|v| v.memory = Some(95.0));
    let low = || node_vitals(|v| v.memory = Some(50.0));

    assert_eq!(raise_and_clear_delays(AlertRule::Memory, high, low), (30, 30));
}

#[test]
fn high_disk_use_raises_and_clears() {
    let high = || node_vitals(|v| v.disk = Some(99.0));
    let low = || node_vitals(|v| v.disk = Some(10.0));

    assert_eq!(raise_and_clear_delays(AlertRule::Disk, high, low), (30, 30));
}

#[test]
fn clock_skew_in_either_direction_raises_and_clears() {
    for offset_ms in [5_000.0, -5_000.0] {
        let high = || node_vitals(|v| v.clock_offset = Some(offset_ms));
        let low = || node_vitals(|v| v.clock_offset = Some(3.0));

        assert_eq!(
            raise_and_clear_delays(AlertRule::ClockSkew, high, low),
            (30, 30),
            "{offset_ms}"
        );
    }
}

#[test]
fn full_mailbox_raises_and_clears() {
    let high = || agent_vitals(|a| a.mailbox = (60, 64));
    let low = || agent_vitals(|a| a.mailbox = (1, 64));

    assert_eq!(raise_and_clear_delays(AlertRule::Mailbox, high, low), (30, 30));
}

#[test]
fn failing_calls_raise_and_clear() {
    let mut judge = AlertEvaluator::new(ME);
    let mut calls = (0, 0);
    let mut has_error_breach = |second: u64, failed: u64| {
        calls = (calls.0 + 10, calls.1 + failed);
        let breaches =
            judge.judge(at(second), &agent_vitals(|a| a.calls = calls), &Values::default());
        breaches.iter().any(|breach| breach.rule == AlertRule::Errors)
    };

    let raised = (0..200).find(|second| has_error_breach(*second, 5));
    let cleared = (32..300).find(|second| !has_error_breach(*second, 0));

    // After a second there are ten calls, and half of all calls fail from then on.
    assert_eq!(raised, Some(31));
    // The rate is below 9 % once 49 s of the window have no failure, and must stay there for 30 s.
    assert!(cleared.is_some_and(|second| (108..=114).contains(&second)), "{cleared:?}");
}

#[test]
fn failure_rate_of_few_calls_raises_nothing() {
    let mut judge = AlertEvaluator::new(ME);
    for second in 0..300 {
        let calls = (second / 10, second / 10);
        let breaches =
            judge.judge(at(second), &agent_vitals(|a| a.calls = calls), &Values::default());
        assert_eq!(breaches, [], "{second}");
    }
}

#[test]
fn repeated_exits_raise_and_clear() {
    let mut judge = AlertEvaluator::new(ME);
    let mut breaches_at = |second: u64, ended: u64| {
        let vitals = agent_vitals(|a| a.crashes = ended);
        judge.judge(at(second), &vitals, &Values::default())
    };
    assert_eq!(breaches_at(0, 7), [], "crashes before the window are not counted");

    assert_eq!(breaches_at(10, 9), []);
    let raised = breaches_at(20, 10);
    assert_eq!(raised, [breach(AlertRule::Restarts, adder(), 20, 3)]);
    assert_eq!(breaches_at(21, 10), raised, "it is the same breach");

    let cleared = (22..1_000).find(|second| breaches_at(*second, 10).is_empty());
    // The last exit was at 20 s. Add the window of five minutes, and the delay of 30 s.
    assert_eq!(cleared, Some(20 + 301 + 30));
}

#[test]
fn restart_breach_lasts_while_no_instance_runs() {
    let mut judge = AlertEvaluator::new(ME);
    let values = Values::default();
    judge.judge(at(0), &agent_vitals(|a| a.crashes = 0), &values);
    judge.judge(at(1), &agent_vitals(|a| a.crashes = 3), &values);

    let breaches = judge.judge(at(2), &Vitals::default(), &values);

    assert_eq!(breaches.len(), 1);
}

#[test]
fn breach_of_a_moved_agent_is_cleared() {
    let mut judge = AlertEvaluator::new(ME);
    let values = Values::default();
    for second in 0..60 {
        judge.judge(at(second), &agent_vitals(|a| a.mailbox = (64, 64)), &values);
    }

    let cleared_at =
        (60..200).find(|second| judge.judge(at(*second), &Vitals::default(), &values).is_empty());

    assert_eq!(cleared_at, Some(90));
}

#[test]
fn disabled_rule_reports_no_breach() {
    let mut judge = AlertEvaluator::new(ME);
    let mut values = Values::default();
    for second in 0..1_000 {
        judge.judge(at(second), &node_vitals(|v| v.cpu = Some(99.0)), &values);
    }
    values.alert_cpu = 0;

    assert_eq!(judge.judge(at(1_000), &node_vitals(|v| v.cpu = Some(99.0)), &values), []);
}

#[test]
fn custom_rule_raises_beyond_its_limit_and_clears_with_a_margin() {
    let rules = "late: agent * queue > 100 for 30s; idle: agent * queue < 10 for 5s";
    let values = Values { alert_rules: rules.parse().unwrap(), ..Values::default() };
    let mut judge = AlertEvaluator::new(ME);
    let mut breaches_at = |second: u64, queue: f32| -> Vec<(String, i64)> {
        let reading = |rule: &str| AlertReading {
            rule: AlertRule::Own(rule.parse().unwrap()),
            subject: adder(),
            value: Some(queue),
        };
        let vitals = node_vitals(|v| v.readings = vec![reading("late"), reading("idle")]);
        let breaches = judge.judge(at(second), &vitals, &values).into_iter();
        breaches
            .map(|breach| (breach.rule.name().to_owned(), breach.value))
            .collect()
    };

    assert!(
        (0..60).all(|second| breaches_at(second, 100.0).is_empty()),
        "a value equal to the threshold is no breach"
    );
    assert_eq!((60..200).find(|second| !breaches_at(*second, 200.5).is_empty()), Some(90));
    assert_eq!(breaches_at(91, 95.0), [("late".to_owned(), 200_500)]);
    assert!((92..200).all(|second| !breaches_at(second, 95.0).is_empty()));
    assert_eq!((200..300).find(|second| breaches_at(*second, 90.0).is_empty()), Some(230));
    assert_eq!((231..300).find(|second| !breaches_at(*second, 9.5).is_empty()), Some(236));
    assert_eq!(breaches_at(237, 9.5), [("idle".to_owned(), 9_500)]);
}

/// Returns the seconds until the rule was raised, and until it was cleared.
fn raise_and_clear_delays(
    rule: AlertRule,
    high: impl Fn() -> Vitals,
    low: impl Fn() -> Vitals,
) -> (u64, u64) {
    let mut judge = AlertEvaluator::new(ME);
    let values = Values::default();
    let has_breach = |breaches: &[Breach]| breaches.iter().any(|breach| breach.rule == rule);
    let raised = (0..1_000).find(|second| has_breach(&judge.judge(at(*second), &high(), &values)));
    let begin = raised.unwrap() + 1;
    let cleared =
        (begin..begin + 300).find(|second| !has_breach(&judge.judge(at(*second), &low(), &values)));
    (raised.unwrap(), cleared.unwrap() - begin)
}

fn node_vitals(change: impl FnOnce(&mut Vitals)) -> Vitals {
    let mut vitals = Vitals::default();
    change(&mut vitals);
    vitals
}

fn agent_vitals(change: impl FnOnce(&mut AgentVitals)) -> Vitals {
    let mut agent = AgentVitals {
        name: Name::new("adder").unwrap(),
        mailbox: (0, 64),
        calls: (0, 0),
        crashes: 0,
    };
    change(&mut agent);
    node_vitals(|vitals| vitals.agents.push(agent))
}

fn adder() -> Subject {
    Subject::Agent(Name::new("adder").unwrap())
}

fn breach(rule: AlertRule, subject: Subject, second: u64, value: i64) -> Breach {
    Breach { rule, subject, since: at(second).wall, value }
}

fn at(second: u64) -> Now {
    Now { at: Instant(second * 1_000_000), wall: Wall(1_700_000_000_000 + second * 1_000) }
}
