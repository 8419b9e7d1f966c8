//! A group that has left nothing behind returns at night, or on request.

use covey_node_logic::{Command, Input, problems::RemedyAction};

use super::household::{Household, LATER, MOVABLE, SOON};
use crate::harness::name;

#[test]
fn complete_group_returns_at_night_and_says_so() {
    let mut home = after_outage(&[]);
    home.run_for(LATER * 5).unwrap();
    home.assert_on(&MOVABLE, Some(1));

    let problems = home.world.node(1).unwrap().status().problems;
    let notice = problems
        .iter()
        .find(|problem| problem.text.ends_with("is back"))
        .unwrap();
    assert!(notice.next.as_ref().unwrap().text.contains("at night"), "{notice:?}");
    assert!(matches!(notice.remedies[0].action, Some(RemedyAction::MoveAgent { group: true, .. })));
    assert!(problems.iter().all(|problem| !problem.text.contains("out of date")), "{problems:?}");

    home.world.send_input(1, Input::Night(true));
    home.run_for(SOON).unwrap();
    home.assert_on(&MOVABLE, Some(0));
}

#[test]
fn move_of_one_stack_brings_the_whole_group_back() {
    let mut home = after_outage(&[]);

    home.execute(Command::MoveAgent { name: name("wiki"), to: Some(home.world.id(0)) });
    home.run_for(SOON * 2).unwrap();

    home.assert_on(&MOVABLE, Some(0));
}

#[test]
fn server_outside_covey_brings_the_group_back_soon() {
    let home = after_outage(&["Samba"]);

    home.assert_on(&MOVABLE, Some(0));
}

/// Returns a household whose home has been back for some minutes, with these servers outside Covey.
fn after_outage(servers: &[&str]) -> Household {
    let mut home = Household::movable(0);
    home.world.power_off(0);
    home.run_for(LATER).unwrap();

    home.world.boot(0);
    home.run_for(SOON).unwrap();
    let servers = servers.iter().map(|&server| server.to_owned()).collect();
    home.world.send_input(0, Input::OutsideServers(servers));
    home.run_for(LATER).unwrap();
    home
}
