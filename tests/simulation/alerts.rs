//! Alerts: a single alert per rule and subject, whichever node is the steward, cleared with the
//! cause.

use std::{collections::BTreeSet, time::Duration};

use covey_core::{
    Command, Input,
    monitor::{AlertCommand, AlertNotice, AlertState, AlertView},
    problems::{ProblemKind, ProblemView},
    records::{AlertChange, Breach},
    supervision::placement,
};
use covey_sim::{World, invariant::Violation, network::LinkQuality, rng::SimRng};
use covey_types::{
    NodeId, Wall,
    alert::{AlertRule, Subject},
    event::EventKind,
};

use crate::harness::{each_seed, setup};

const MACHINES: usize = 4;

#[test]
fn lost_node_is_one_alert_everywhere_until_it_is_back() {
    each_seed("alerts::lost", 0..40, |seed| {
        let mut world = settled_cluster(seed);
        let lost_machine = SimRng::new(seed, 31).index(MACHINES);
        let subject = Subject::Node(world.id(lost_machine));
        measure(&mut world, 3, &|_| Vec::new());
        world.kill(lost_machine);

        measure(&mut world, 25, &|_| Vec::new());
        check_alert_state(&world, &subject, Some(AlertState::Active))?;
        world.boot(lost_machine);
        measure(&mut world, 80, &|_| Vec::new());

        check_alert_state(&world, &subject, Some(AlertState::Cleared))?;
        expect("one raised, one cleared", event_counts(&world) == (1, 1))
    });
}

/// The steward dies around the time of raising the alert.
#[test]
fn steward_that_dies_at_any_step_leaves_one_alert() {
    each_seed("alerts::steward", 0..120, |seed| {
        let mut world = settled_cluster(seed);
        let busy = SimRng::new(seed, 32).index(MACHINES);
        let subject = Subject::Node(world.id(busy));
        let steward = steward(&world, busy);
        if steward == busy {
            return Ok(());
        }
        measure(&mut world, 3, &|_| Vec::new());
        let breach = breach(&world, busy);
        let breaches_of =
            |index: usize| if index == busy { vec![breach.clone()] } else { Vec::new() };

        send_measurements(&mut world, &breaches_of);
        world.run_for(Duration::from_millis(seed * 25));
        world.kill(steward);
        measure(&mut world, 20, &breaches_of);
        check_alert_state(&world, &subject, Some(AlertState::Active))?;
        world.boot(steward);
        measure(&mut world, 60, &breaches_of);
        check_alert_state(&world, &subject, Some(AlertState::Active))?;
        expect("one episode", episodes(&world, AlertRule::Cpu).len() == 1)?;
        measure(&mut world, 10, &|_| Vec::new());

        check_alert_state(&world, &subject, Some(AlertState::Cleared))?;
        expect("one episode", episodes(&world, AlertRule::Cpu).len() == 1)
    });
}

/// The steward dies after one notification, and its successor sends only the next one.
#[test]
fn each_change_of_an_alert_is_to_be_notified_by_one_node() {
    each_seed("alerts::each_change_of_an", 0..20, |seed| {
        let mut world = settled_cluster(seed);
        let busy = SimRng::new(seed, 34).index(MACHINES);
        let steward = steward(&world, busy);
        if steward == busy {
            return Ok(());
        }
        let breach = breach(&world, busy);
        let breaches_of =
            |index: usize| if index == busy { vec![breach.clone()] } else { Vec::new() };
        measure(&mut world, 5, &breaches_of);
        let raise_notices = notices(&world);
        let [(sender, notice)] = &raise_notices[..] else {
            return expect(&format!("{raise_notices:?}"), false);
        };
        expect("the steward sends", (*sender, notice.change) == (steward, AlertChange::Raised))?;

        world.send_input(steward, Input::AlertNotified(notice.clone()));
        measure(&mut world, 5, &breaches_of);
        world.kill(steward);
        measure(&mut world, 20, &breaches_of);
        expect("the successor repeats nothing", notices(&world).is_empty())?;
        measure(&mut world, 5, &|_| Vec::new());

        let clear_notices = notices(&world);
        let changes: Vec<_> = clear_notices.iter().map(|(_, notice)| notice.change).collect();
        expect(&format!("{clear_notices:?}"), changes == [AlertChange::Cleared])
    });
}

/// Every node reports the problem, and one node restarts while the problem lasts.
#[test]
fn lasting_problem_is_notified_once_and_so_is_its_end() {
    each_seed("alerts::lasting_problem_is_notified", 0..10, |seed| {
        let mut world = settled_cluster(seed);
        let subject = Subject::Schedule("backup".parse().unwrap());
        let problem = ProblemView::new(ProblemKind::ScheduleFailed, subject, "backup failed");
        let mut sent_changes = Vec::new();
        let mut run_with_problems = |world: &mut World, seconds, open_problems: &[ProblemView]| {
            for _ in 0..seconds {
                for index in 0..MACHINES {
                    world.send_input(index, Input::Problems(open_problems.to_vec()));
                    let due_notices = world.node(index).unwrap().alert_notices();
                    for notice in due_notices
                        .into_iter()
                        .filter(|due_notice| problem.is_reported_by(&due_notice.alert))
                    {
                        sent_changes.push(notice.change);
                        world.send_input(index, Input::AlertNotified(notice));
                    }
                }
                measure(world, 1, &|_| Vec::new());
            }
            sent_changes.clone()
        };
        let open_problems = std::slice::from_ref(&problem);

        expect(
            "a short problem sends no notification",
            run_with_problems(&mut world, 20, open_problems).is_empty(),
        )?;
        expect(
            "one is sent",
            run_with_problems(&mut world, 25, open_problems) == [AlertChange::Raised],
        )?;
        let restarted_machine = SimRng::new(seed, 35).index(MACHINES);
        world.kill(restarted_machine);
        world.boot(restarted_machine);
        run_with_problems(&mut world, 10, &[]);
        expect(
            "a pause repeats nothing",
            run_with_problems(&mut world, 45, open_problems) == [AlertChange::Raised],
        )?;

        let all_changes = run_with_problems(&mut world, 45, &[]);
        expect(
            &format!("{all_changes:?}"),
            all_changes == [AlertChange::Raised, AlertChange::Cleared],
        )
    });
}

#[test]
fn alert_is_removed_with_the_node_that_reported_it() {
    each_seed("alerts::alert_is_removed_with", 0..20, |seed| {
        let mut world = settled_cluster(seed);
        let busy = SimRng::new(seed, 33).index(MACHINES);
        let subject = Subject::Node(world.id(busy));
        let breach = breach(&world, busy);
        let breaches_of =
            |index: usize| if index == busy { vec![breach.clone()] } else { Vec::new() };
        measure(&mut world, 5, &breaches_of);
        check_alert_state(&world, &subject, Some(AlertState::Active))?;

        world.kill(busy);
        measure(&mut world, 20, &|_| Vec::new());

        let is_cpu_alert = |alert: &AlertView| alert.rule == AlertRule::Cpu;
        for (_, process) in world.live() {
            let alerts = process.node.alerts(Wall(0));
            let state = alerts.iter().find(|alert| is_cpu_alert(alert)).map(|alert| alert.state);
            expect(&format!("{alerts:?}"), state == Some(AlertState::Cleared))?;
        }
        Ok(())
    });
}

#[test]
fn acknowledgement_applies_on_every_node_and_to_one_episode_only() {
    each_seed("alerts::acknowledgement_applies_on_every", 0..10, |seed| {
        let mut world = settled_cluster(seed);
        let subject = Subject::Node(world.id(0));
        let breach = breach(&world, 0);
        let breaches_of = |index: usize| if index == 0 { vec![breach.clone()] } else { Vec::new() };
        measure(&mut world, 5, &breaches_of);

        let command = AlertCommand::Acknowledge;
        let acknowledge =
            Command::Alert { rule: AlertRule::Cpu, subject: subject.clone(), command };
        let reply = world.ask(1, acknowledge.clone());
        expect(&format!("{reply:?}"), matches!(reply, Some(Ok(_))))?;
        measure(&mut world, 5, &breaches_of);
        check_alert_state(&world, &subject, Some(AlertState::Acknowledged))?;
        measure(&mut world, 5, &|_| Vec::new());
        expect("over", matches!(world.ask(1, acknowledge), Some(Err(_))))?;
        let next_breach = Breach { since: Wall(breach.since.0 + 9_000), ..breach.clone() };
        measure(&mut world, 5, &|index| {
            if index == 0 { vec![next_breach.clone()] } else { Vec::new() }
        });

        check_alert_state(&world, &subject, Some(AlertState::Active))
    });
}

/// A node that starts during the absence of a member reports the member as lost, unless another
/// member saw a graceful leave.
#[test]
fn member_that_is_missing_at_the_start_of_a_node_is_reported() {
    each_seed("alerts::member_that_is_missing", 0..40, |seed| {
        let mut world = settled_cluster(seed);
        let [dead, leaver, starter] = [0, 1, 2];
        let dead_name = world.node_view(starter, dead).unwrap().name;
        world.kill(dead);
        world.command(leaver, Command::Leave);
        world.run_for(Duration::from_secs(1));
        world.kill(leaver);

        world.kill(starter);
        world.boot(starter);
        world.run_for(Duration::from_secs(10));

        for index in [starter, 3] {
            let problems = connection_problems(&world, index);
            let is_correct = match &problems[..] {
                [ProblemView { kind: ProblemKind::NodeDown, subject, text, .. }] => {
                    subject.node() == Some(world.id(dead)) && text.ends_with(&dead_name)
                }
                _ => false,
            };
            expect(&format!("{index}: {problems:?}"), is_correct)?;
        }
        Ok(())
    });
}

/// Each side of a partition reports only what it observed, and no returned node counts as lost.
#[test]
fn partitioned_node_reports_its_isolation_and_blames_no_peer() {
    each_seed("alerts::partitioned_node_reports_its", 0..40, |seed| {
        let mut world = settled_cluster(seed);
        let isolated = SimRng::new(seed, 33).index(MACHINES);
        let no_breaches = |_: usize| Vec::new();

        let cut = world.isolate(&[isolated]);
        measure(&mut world, 30, &no_breaches);
        for index in 0..MACHINES {
            let problems = connection_problems(&world, index);
            let is_correct = match &problems[..] {
                [ProblemView { kind: ProblemKind::CutOff, .. }] => index == isolated,
                [ProblemView { subject, .. }] => subject.node() == Some(world.id(isolated)),
                _ => false,
            };
            expect(&format!("{index}: {problems:?}"), is_correct)?;
        }
        expect(
            "the isolated node raises no alert about the others",
            event_counts(&world) == (1, 0),
        )?;
        world.restore_link(cut);
        let has_no_problems =
            |world: &World| (0..MACHINES).all(|index| connection_problems(world, index).is_empty());
        expect("all are back", world.run_until(Duration::from_secs(30), has_no_problems))?;
        measure(&mut world, 4, &no_breaches);

        check_alert_state(&world, &Subject::Node(world.id(isolated)), Some(AlertState::Cleared))
    });
}

#[test]
fn recurring_alert_is_one_alert_with_a_count() {
    each_seed("alerts::recurring_alert_is_one", 0..5, |seed| {
        let mut world = settled_cluster(seed);
        let subject = Subject::Node(world.id(0));
        let breach = breach(&world, 0);
        for round in 0..20 {
            let since = Wall(breach.since.0 + round);
            let recurrence = Breach { since, ..breach.clone() };
            let breaches_of =
                |index| if index == 0 { vec![recurrence.clone()] } else { Vec::new() };
            measure(&mut world, 3, &breaches_of);
            measure(&mut world, 3, &|_| Vec::new());
        }

        check_alert_state(&world, &subject, Some(AlertState::Cleared))?;
        let alerts = world.node(1).unwrap().alerts(Wall(0));
        expect(&format!("{alerts:?}"), alerts.iter().any(|alert| alert.times == 20))?;
        world.run_for(Duration::from_mins(10));
        expect(&format!("{:?}", event_counts(&world)), event_counts(&world).0 < 12)
    });
}

fn settled_cluster(seed: u64) -> World {
    let mut world = World::cluster(setup(seed, MACHINES));
    world.network.link_quality = LinkQuality::FAIR;
    world.run_for(Duration::from_secs(5));
    world
}

/// Returns the due notifications about high CPU load, each with the machine that has to send it.
fn notices(world: &World) -> Vec<(usize, AlertNotice)> {
    let all_notices = world.live().flat_map(|(index, process)| {
        process.node.alert_notices().into_iter().map(move |notice| (index, notice))
    });
    all_notices.filter(|(_, notice)| notice.alert.rule == AlertRule::Cpu).collect()
}

/// Returns the connection problems that a node reports.
fn connection_problems(world: &World, index: usize) -> Vec<ProblemView> {
    let problems = world.node(index).unwrap().status().problems.into_iter();
    let matches_problem =
        |problem: &ProblemView| matches!(problem.kind, ProblemKind::CutOff | ProblemKind::NodeDown);
    problems.filter(matches_problem).collect()
}

/// Runs for `seconds`. Once a second, each live node measures the breaches that `breaches_of`
/// returns for its machine.
fn measure(world: &mut World, seconds: u32, breaches_of: &dyn Fn(usize) -> Vec<Breach>) {
    for _ in 0..seconds {
        send_measurements(world, breaches_of);
        world.run_for(Duration::from_secs(1));
    }
}

fn send_measurements(world: &mut World, breaches_of: &dyn Fn(usize) -> Vec<Breach>) {
    let live: Vec<usize> = world.live().map(|(index, _)| index).collect();
    for index in live {
        world.send_input(index, Input::Measured(breaches_of(index)));
    }
}

fn breach(world: &World, index: usize) -> Breach {
    let subject = Subject::Node(world.id(index));
    Breach { rule: AlertRule::Cpu, subject, since: Wall(1_000), value: 97 }
}

fn steward(world: &World, busy: usize) -> usize {
    let nodes: Vec<NodeId> = (0..MACHINES).map(|index| world.id(index)).collect();
    let key = format!("alert/cpu/{}", world.id(busy));
    let steward = placement::steward(&key, nodes).unwrap();
    world.index(steward).unwrap()
}

/// Checks the alert of a subject on every live node.
fn check_alert_state(
    world: &World,
    subject: &Subject,
    state: Option<AlertState>,
) -> Result<(), Violation> {
    for (index, process) in world.live() {
        let alerts = process.node.alerts(Wall(0));
        let subject_alerts: Vec<&AlertView> =
            alerts.iter().filter(|alert| alert.subject == *subject).collect();
        let shown_state = subject_alerts.first().map(|alert| alert.state);
        expect(
            &format!("{index}: {subject_alerts:?}"),
            shown_state == state && subject_alerts.len() <= 1,
        )?;
    }
    Ok(())
}

/// Number of raised and of cleared alerts in the events.
fn event_counts(world: &World) -> (usize, usize) {
    let kinds = events(world);
    let is_raised = |kind: &EventKind| matches!(kind.base_kind(), EventKind::AlertRaised { .. });
    let is_cleared = |kind: &EventKind| matches!(kind.base_kind(), EventKind::AlertCleared { .. });
    let raised = kinds.iter().filter(|(_, _, kind)| is_raised(kind));
    let cleared = kinds.iter().filter(|(_, _, kind)| is_cleared(kind));
    (raised.count(), cleared.count())
}

fn episodes(world: &World, expected_rule: AlertRule) -> BTreeSet<u64> {
    let episode = |(_, _, kind): (NodeId, u64, EventKind)| {
        let EventKind::AlertRaised { rule, episode, .. } = kind else { return None };
        (rule == expected_rule).then_some(episode)
    };
    events(world).into_iter().filter_map(episode).collect()
}

/// Returns the events on all disks as (origin, sequence number, kind), each event once.
fn events(world: &World) -> Vec<(NodeId, u64, EventKind)> {
    let mut seen = BTreeSet::new();
    let events = world.machines().iter().flat_map(|machine| &machine.disk.events);
    let unique_events = events.filter(|event| seen.insert((event.origin, event.seq)));
    unique_events.map(|event| (event.origin, event.seq, event.payload.clone())).collect()
}

fn expect(what: &str, holds: bool) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(Violation::new("alerts", what.to_owned())) }
}
