//! Events of problems: one episode for each cause, whichever node is the steward.

use std::{collections::BTreeSet, time::Duration};

use covey_simulator::rng::SimRng;
use covey_types::{alert::AlertRule, event::EventKind};

use super::{connection_problems, home::Home};
use crate::harness::each_seed;

const MACHINES: usize = 4;

#[test]
fn lost_computer_opens_and_ends_one_problem() {
    each_seed("problems::events::lost_computer", 0..40, |seed| {
        let mut home = Home::new(seed, MACHINES);
        let lost = SimRng::new(seed, 31).index(MACHINES);

        home.world.kill(lost);
        home.run(120);
        home.world.boot(lost);
        home.run(120);

        let episodes = Episodes::of(&home, AlertRule::NodeLost);
        assert_eq!(episodes.opened, [1]);
        assert_eq!(episodes.ended, [1]);
        Ok(())
    });
}

/// The seeds cover the three seconds in which the alert is raised, in steps of 25 ms.
#[test]
fn steward_that_dies_at_any_step_leaves_one_episode() {
    each_seed("problems::events::steward", 0..120, |seed| {
        let mut home = Home::new(seed, MACHINES);
        home.questions = vec![1];
        home.run(20);
        home.failed_schedules = vec!["backup"];
        home.run(30 + u32::try_from(seed % 3).unwrap());
        let rule = home.problems(0)[0].rule.unwrap();
        home.step(Duration::from_millis(seed / 3 % 40 * 25));

        let steward = home.sender;
        home.world.kill(steward);
        home.run(60);
        home.world.boot(steward);
        home.run(120);

        let Episodes { mut opened, ended } = Episodes::of(&home, rule);
        opened.dedup();
        assert_eq!(opened, [1]);
        assert!(ended.is_empty(), "{ended:?}");
        assert!(home.phone.take().iter().any(|text| text == "backup failed"));
        Ok(())
    });
}

#[test]
fn isolated_stationary_computer_blames_no_other() {
    each_seed("problems::events::isolated", 0..40, |seed| {
        let mut home = Home::new(seed, MACHINES);
        let isolated = SimRng::new(seed, 33).index(MACHINES);
        let loss = format!("No connection to {}", home.name(isolated));
        let isolation = "This computer is cut off: no connection to any other";

        let cut = home.world.isolate(&[isolated]);
        home.run(120);
        for index in 0..MACHINES {
            let expected = if index == isolated { isolation } else { loss.as_str() };
            assert_eq!(connection_problems(&home, index), [expected]);
        }
        assert_eq!(Episodes::of(&home, AlertRule::NodeLost).opened, [1]);

        home.world.restore_link(cut);
        home.run(120);
        assert!((0..MACHINES).all(|index| connection_problems(&home, index).is_empty()));
        Ok(())
    });
}

#[test]
fn flapping_problem_writes_few_events() {
    each_seed("problems::events::flapping", 0..5, |seed| {
        let mut home = Home::new(seed, MACHINES);
        home.run(30);

        for _ in 0..20 {
            home.busy_machine = Some(0);
            home.run(3);
            home.busy_machine = None;
            home.run(3);
        }
        home.world.run_for(Duration::from_mins(10));

        let opened = Episodes::of(&home, AlertRule::Cpu).opened;
        assert!((2..12).contains(&opened.len()), "{opened:?}");
        Ok(())
    });
}

/// Episode numbers in the events of one rule.
#[derive(Default)]
struct Episodes {
    opened: Vec<u64>,
    ended: Vec<u64>,
}

impl Episodes {
    /// Reads the events on all disks, each event once.
    fn of(home: &Home, wanted: AlertRule) -> Self {
        let mut episodes = Self::default();
        let mut seen = BTreeSet::new();
        let events = home.world.machines().iter().flat_map(|machine| &machine.disk.events);
        for event in events.filter(|event| seen.insert((event.origin, event.seq))) {
            if let EventKind::ProblemOpened { rule, episode, .. } = event.payload.base_kind() {
                episodes.opened.extend((*rule == wanted).then_some(*episode));
            }
            if let EventKind::ProblemEnded { rule, episode, .. } = event.payload.base_kind() {
                episodes.ended.extend((*rule == wanted).then_some(*episode));
            }
        }
        episodes
    }
}
