//! Histories that have shown a fault.

use std::{collections::BTreeSet, time::Duration};

use covey_history_checker::{Action, Agent, Command, Event, History, Home, Load, Step, Target};

const SERVER: Target = Target::Offset(0);

#[test]
fn agent_that_crashes_on_its_preferred_computer_has_a_remedy() {
    let steps = vec![notes(SERVER, Action::Move(1))];

    assert_passes(Home { broken: Some(1), ..home(2) }, steps);
}

#[test]
fn computer_from_an_image_of_several_starts_ago_is_heard() {
    let mut steps = vec![Step::Event(SERVER, Event::SaveImage)];
    for _ in 0..3 {
        steps.extend([Event::PowerOff, Event::PowerOn].map(|event| Step::Event(SERVER, event)));
        steps.push(wait(5));
    }
    steps.extend([Event::PowerOff, Event::RestoreImage].map(|event| Step::Event(SERVER, event)));
    steps.extend([Step::Event(SERVER, Event::PowerOn), wait(90)]);

    assert_passes(home(2), steps);
}

#[test]
fn primary_that_crashed_after_a_snapshot_yields_to_a_logger() {
    let standby = Target::Offset(1);
    let steps = vec![
        Step::Event(standby, Event::SlowLink),
        wait(3),
        Step::Load(Load::Idle),
        wait(6),
        Step::Event(SERVER, Event::PowerOff),
        Step::Load(Load::Logger),
        wait(90),
    ];

    assert_passes(home(2), steps);
}

#[test]
fn shutdown_is_refused_as_soon_as_the_standby_refuses_a_copy() {
    let fill = Step::Event(Target::Offset(1), Event::FillDisk);
    let steps = vec![fill, wait(10), Step::Command(SERVER, Command::Shutdown)];

    assert_passes(home(2), steps);
}

#[test]
fn agent_can_be_created_again_after_a_concurrent_removal_and_edit() {
    let steps = vec![
        Step::Event(SERVER, Event::Unplug),
        notes(Target::Offset(1), Action::Remove),
        wait(1),
        notes(SERVER, Action::Update(1)),
    ];

    assert_passes(home(2), steps);
}

#[test]
fn primary_yields_to_a_standby_whose_first_copy_it_has_not_seen() {
    super::run(6_699, &History::generate(6_699)).unwrap_or_else(|report| panic!("{report}"));
}

#[test]
fn last_writes_of_a_primary_that_slept_through_an_update_are_a_way_back() {
    super::run(7_245, &History::generate(7_245)).unwrap_or_else(|report| panic!("{report}"));
}

/// The actions of a hand-over are 50 ms apart, and the wait for the first start takes 5 seconds.
#[test]
fn adoption_survives_a_power_loss_after_each_action() {
    let start = Command::Agent(Agent::Notes, Action::Start);
    for after_ms in (150..=650).step_by(50).chain([3_000]) {
        let release = Step::Command(Target::Founder, Command::Release);
        assert_stack_passes(vec![wait(3), release, power_loss_in(start.clone(), after_ms)]);
    }
}

#[test]
fn release_of_a_stack_that_is_away_survives_a_power_loss() {
    for after_ms in (250..=2_000).step_by(250) {
        let away = notes(SERVER, Action::Move(1));
        assert_stack_passes(vec![away, wait(5), power_loss_in(Command::Release, after_ms)]);
    }
}

fn power_loss_in(command: Command, after_ms: u64) -> Step {
    let after = Duration::from_millis(after_ms);
    Step::Interrupted { from: Target::Founder, command, victim: Target::Founder, after }
}

fn assert_stack_passes(steps: Vec<Step>) {
    assert_passes(Home { has_stack: true, ..home(2) }, steps);
}

fn home(computers: usize) -> Home {
    Home {
        computers,
        portable: BTreeSet::new(),
        broken: None,
        preferred: Some(0),
        has_stack: false,
    }
}

fn notes(from: Target, action: Action) -> Step {
    Step::Command(from, Command::Agent(Agent::Notes, action))
}

fn wait(seconds: u64) -> Step {
    Step::Wait(Duration::from_secs(seconds))
}

fn assert_passes(home: Home, steps: Vec<Step>) {
    super::run(0, &History { home, steps }).unwrap_or_else(|report| panic!("{report}"));
}
