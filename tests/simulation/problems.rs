//! Problems and their notifications: each message arrives once, and is true at that moment.

mod events;
mod home;
mod incidents;

use std::time::Duration;

use covey_node_logic::{
    Command,
    problems::{ProblemCommand, ProblemKind},
};

use self::home::Home;
use crate::harness::{each_seed, name, run_agent};

const NOTHING: [&str; 0] = [];

#[test]
fn receiver_that_was_down_for_an_hour_gets_each_open_problem_once() {
    each_seed("problems::receiver_that_was_down", 0..2, |seed| {
        let mut home = Home::new(seed, 3);
        home.failed_schedules = vec!["known", "mended"];
        home.run(60);
        assert_eq!(home.phone.take(), ["known failed", "mended failed"]);
        home.mail.take();
        let (lost, busy) = (home.sender, (home.sender + 1) % 3);
        let loss = format!("No connection to {}", home.name(lost));
        let load = format!("High CPU on {}: reached 97 %", home.name(busy));
        let mended = "Schedule mended no longer needs attention";

        home.phone.is_down = true;
        home.failed_schedules = vec!["known", "backup", "brief"];
        home.busy_machine = Some(busy);
        home.questions = vec![1, 2];
        home.run(900);
        home.restart(&[busy]);
        home.failed_schedules = vec!["known", "backup"];
        home.questions = vec![2];
        home.run(900);
        home.restart(&[0, 1, 2]);
        home.run(900);
        home.world.power_off(lost);
        home.run(900);

        let failure = "Notifications don't reach phone";
        for index in (0..3).filter(|index| *index != lost) {
            let texts: Vec<_> = home.problems(index).into_iter().map(|it| it.text).collect();
            assert_eq!(texts, [&loss, "known failed", "backup failed", failure, &load]);
        }
        let brief = "Schedule brief no longer needs attention";
        assert_eq!(
            home.mail.take(),
            [
                &load,
                &loss,
                failure,
                brief,
                mended,
                "backup failed",
                "brief failed",
                "question 1",
                "question 2"
            ]
        );

        home.phone.is_down = false;
        home.run(180);
        assert_eq!(home.phone.take(), [&load, &loss, mended, "backup failed", "question 2"]);
        assert_eq!(home.mail.take(), ["Notifications are no longer held up"]);

        home.restart(&[busy, (busy + 1) % 3]);
        home.run(300);
        assert_eq!(home.phone.take(), NOTHING);
        home.world.boot(lost);
        home.run(300);
        assert_eq!(home.phone.take(), [format!("{} is back", home.name(lost))]);
        Ok(())
    });
}

#[test]
fn problem_that_ends_just_before_the_receiver_returns_is_not_announced() {
    let mut home = Home::new(0, 1);
    home.phone.is_down = true;
    home.failed_schedules = vec!["backup"];
    home.run(45);
    assert_eq!(home.problems(0).len(), 2);

    home.failed_schedules.clear();
    home.phone.is_down = false;
    home.run(120);

    assert_eq!(home.phone.take(), ["missed"]);
    assert_eq!(home.problems(0), []);
}

#[test]
fn end_of_a_crash_loop_states_what_happened_to_the_agent() {
    let shop = name("shop");
    for (command, ending) in [
        (None, "shop is healthy again"),
        (Some(Command::StopAgent { name: shop.clone() }), "shop was stopped"),
        (Some(Command::RemoveAgent { name: shop.clone() }), "shop was removed"),
    ] {
        let mut home = Home::new(0, 1);
        run_agent(&mut home.world, 0, &shop);
        for _ in 0..6 {
            home.world.crash_agent(0, &shop);
            home.run(20);
        }
        assert_eq!(home.phone.take(), ["shop keeps crashing"]);
        assert_eq!(home.phone.detail, home.problems(0)[0].detail);

        if let Some(command) = command {
            home.world.ask(0, command).unwrap().unwrap();
        }
        home.run(180);

        assert_eq!(home.phone.take(), [ending]);
    }
}

#[test]
fn problem_does_not_end_by_a_dismissal_or_with_the_computer_that_reports_it() {
    each_seed("problems::problem_does_not_end", 0..4, |seed| {
        let mut home = Home::new(seed, 3);
        let busy = home.name(2);
        home.busy_machine = Some(2);
        home.run(60);
        assert_eq!(home.phone.take().len(), 1);

        let key = home.problems(0)[0].key().unwrap();
        home.world
            .ask(0, Command::Problem { key, command: ProblemCommand::Dismiss })
            .unwrap()
            .unwrap();
        home.run(120);
        assert!((0..3).all(|index| home.problems(index).is_empty()));
        home.world.power_off(2);
        home.run(300);
        assert_eq!(home.phone.take(), [format!("No connection to {busy}")]);

        home.busy_machine = None;
        home.world.boot(2);
        home.run(60);
        assert_eq!(home.phone.take(), [format!("{busy} is back")]);
        // After its start, the computer would need 15 minutes to find a high load again.
        home.run(900 + 90);
        assert_eq!(
            home.phone.take(),
            [format!("The CPU load of {busy} is no longer above the limit")]
        );
        Ok(())
    });
}

#[test]
fn isolated_laptop_blames_no_other_computer() {
    each_seed("problems::isolated_laptop", 0..8, |seed| {
        let mut home = Home::new(seed, 3);
        let laptop = home.name(2);
        home.world
            .ask(2, Command::SetPortable { portable: Some(true) })
            .unwrap()
            .unwrap();
        home.run(20);

        let cut = home.world.isolate(&[2]);
        home.run(300);
        assert_eq!(
            connection_problems(&home, 2),
            ["This computer is cut off: no connection to any other"]
        );
        assert_eq!(home.phone.take(), [format!("No connection to {laptop}")]);

        home.world.restore_link(cut);
        home.run(120);
        assert_eq!(home.phone.take(), [format!("{laptop} is back")]);
        Ok(())
    });
}

#[test]
fn restart_of_the_router_sends_nothing() {
    each_seed("problems::restart_of_the_router", 0..8, |seed| {
        let mut home = Home::new(seed, if seed % 2 == 0 { 2 } else { 3 });

        home.world.stop_router(&[]);
        home.run(120);
        home.world.start_router();
        home.run(120);

        assert_eq!(home.phone.take(), NOTHING);
        Ok(())
    });
}

/// The shorter pause counts as a stall, and the longer one as a sleep.
#[test]
fn overloaded_computers_still_notify() {
    for (machines, pause, work) in [(1, 2_u32, 1_u32), (2, 2, 1), (2, 6, 15)] {
        let mut home = Home::new(0, machines);
        home.failed_schedules = vec!["backup"];

        for _ in 0..120 / (pause + work) {
            (0..machines).for_each(|index| home.world.freeze(index));
            home.world.run_for(Duration::from_secs(pause.into()));
            (0..machines).for_each(|index| home.world.thaw(index));
            home.run(work);
        }

        assert_eq!(home.phone.take(), ["backup failed"], "{machines} pause for {pause} s");
    }
}

#[test]
fn last_computer_notifies_without_a_majority() {
    let mut home = Home::new(0, 3);
    home.world.power_off(1);
    home.world.power_off(2);
    home.run(120);
    assert_eq!(
        home.phone.take(),
        [format!("{} is cut off: no connection to any other", home.name(0))]
    );

    home.failed_schedules = vec!["backup"];
    home.run(60);
    assert_eq!(home.phone.take(), ["backup failed"]);
}

/// The steward dies around the time of raising the alert.
#[test]
fn steward_that_dies_at_any_step_leaves_one_message() {
    each_seed("problems::steward", 0..10, |seed| {
        let mut home = Home::new(seed, 3);
        home.questions = vec![1];
        home.run(20);
        home.failed_schedules = vec!["backup"];
        home.run(26 + u32::try_from(seed % 10).unwrap());

        let steward = home.sender;
        home.world.kill(steward);
        home.run(60);
        home.world.boot(steward);
        home.run(180);

        let texts = home.phone.take();
        assert_eq!(texts.iter().filter(|text| text.contains("backup")).count(), 1, "{texts:?}");
        Ok(())
    });
}

/// A node that starts during the absence of a member reports the member as lost, unless another
/// member saw a graceful leave.
#[test]
fn member_that_is_missing_at_the_start_of_a_node_is_reported() {
    each_seed("problems::member_that_is_missing", 0..40, |seed| {
        let mut home = Home::new(seed, 4);
        let [dead, leaver, starter] = [0, 1, 2];
        let loss = format!("No connection to {}", home.name(dead));
        home.world.kill(dead);
        home.world.command(leaver, Command::Leave);
        home.world.run_for(Duration::from_secs(1));
        home.world.kill(leaver);

        home.restart(&[starter]);
        home.run(10);

        for index in [starter, 3] {
            assert_eq!(connection_problems(&home, index), [loss.as_str()]);
        }
        Ok(())
    });
}

fn connection_problems(home: &Home, index: usize) -> Vec<String> {
    let mut problems = home.problems(index);
    problems.retain(|problem| matches!(problem.kind, ProblemKind::CutOff | ProblemKind::NodeDown));
    problems.into_iter().map(|problem| problem.text).collect()
}
