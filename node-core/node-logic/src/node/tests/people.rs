//! Names of people, and the words for them.

use covey_types::{Name, NodeId, alert::Subject};

use super::TestNode;
use crate::{
    node::{Command, Input, NodeView, People},
    problems::{PersonalText, ProblemKind, ProblemView},
};

const ATTIC: NodeId = NodeId([9; 32]);

#[test]
fn names_of_people_survive_a_restart_and_can_be_removed() {
    let phone = Name::new("phone").unwrap();
    let mut node = TestNode::start();
    name(&mut node, None, Some(" Ann "));
    name(&mut node, Some(&phone), Some("Ben"));
    for invalid in ["", "You", "Ann\nBen"] {
        name(&mut node, None, Some(invalid));
    }

    let mut node = node.restart();
    assert_eq!(view(&node).person.as_deref(), Some("Ann"));
    assert_eq!(view(&node).device_people[&phone], "Ben");

    name(&mut node, None, None);
    name(&mut node, Some(&phone), None);
    assert_eq!(view(&node).person, None);
    assert!(view(&node).device_people.is_empty());
}

#[test]
fn reader_is_you_on_every_computer_with_that_name() {
    let phone = Name::new("phone").unwrap();
    let words = |own, other| {
        let nodes = members(own, other);
        let people = People::new(&nodes);
        assert_eq!(people.name_or_you(nodes[0].id, None), "you");
        assert_eq!(people.name_or_you(nodes[0].id, Some(&phone)), "someone on phone");
        [people.name_or_you(ATTIC, None), people.name(ATTIC, None)]
    };

    assert_eq!(words(None, None), ["the person at attic"; 2]);
    assert_eq!(words(Some("Ann"), Some("Ben")), ["Ben"; 2]);
    assert_eq!(words(Some("ann"), Some("Ann")), ["you", "Ann"]);
}

#[test]
fn own_leading_bid_is_no_problem_and_only_the_status_says_you() {
    let mut node = TestNode::start();
    let me = node.node.id();

    node.input(Input::Problems(vec![contest(me, ATTIC)]));
    assert_eq!(contest_texts(node.node.status().problems), ["yours"]);
    assert_eq!(contest_texts(node.node.problems()), ["Ann's"]);

    node.input(Input::Problems(vec![contest(ATTIC, me)]));
    assert!(contest_texts(node.node.status().problems).is_empty());
    assert_eq!(contest_texts(node.node.problems()), ["Ann's"], "the holder is still notified");
}

#[test]
fn rival_cannot_hide_a_bid_behind_the_name_of_the_holder() {
    let nodes = members(Some("Ann"), Some("Ann"));
    let mut problems = vec![contest(nodes[0].id, ATTIC)];

    People::new(&nodes).address(&mut problems);

    assert_eq!(contest_texts(problems), ["yours"]);
}

fn name(node: &mut TestNode, device: Option<&Name>, name: Option<&str>) {
    let name = name.map(str::to_owned);
    node.command(Command::NamePerson { node: node.node.id(), device: device.cloned(), name });
}

fn view(node: &TestNode) -> NodeView {
    node.node.nodes().remove(0)
}

/// Returns the reporting node and `attic`, with these people.
fn members(own: Option<&str>, other: Option<&str>) -> [NodeView; 2] {
    let this = NodeView { person: own.map(str::to_owned), ..view(&TestNode::start()) };
    let person = other.map(str::to_owned);
    let attic =
        NodeView { id: ATTIC, name: "attic".to_owned(), this: false, person, ..this.clone() };
    [this, attic]
}

fn contest(holder: NodeId, rival: NodeId) -> ProblemView {
    ProblemView {
        personal: Some(PersonalText { own: "yours".to_owned(), others: "Ann's".to_owned() }),
        wanted_by: Some(rival),
        ..ProblemView::new(ProblemKind::ReservationContested, Subject::Node(holder), "Ann's")
    }
}

fn contest_texts(mut problems: Vec<ProblemView>) -> Vec<String> {
    problems.retain(|problem| problem.kind == ProblemKind::ReservationContested);
    problems.into_iter().map(|problem| problem.text).collect()
}
