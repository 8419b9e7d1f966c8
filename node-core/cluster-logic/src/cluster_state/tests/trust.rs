//! Assertions that the leader checks against its node's view.

use covey_types::{
    account::Account,
    credits::Credits,
    ids::{Epoch, Name, NodeId},
    job::JobSpec,
    time::Wall,
};

use super::{ONE, TWO, name, submission::task};
use crate::{
    cluster_state::{Assertion, ClusterState, Proposal, ProposalEntry},
    market::{self, Party, auction, ledger},
    sessions,
    tasks::{self, NewTask, Pay, Price, TaskAssignment},
};

/// Regression: a worker spent the credits of an agent on another node, by claiming a later
/// instance.
#[test]
fn request_for_an_agent_asserts_that_it_runs_on_the_sender() {
    let agent = name("planner");
    let amount = credits(5);
    let epoch = Epoch(9);
    let party = || Party::Agent { name: agent.clone(), epoch };
    let bid = auction::AuctionOffer::Bid(amount);
    let pay = Some(Pay { max: amount, by: Some((agent.clone(), epoch)) });
    let response = "1".to_owned();
    let requests: [Proposal; 4] = [
        market_state(ledger::LedgerCommand::Transfer {
            from: party(),
            to: Account::Owner(ONE),
            amount,
        }),
        market_state(auction::AuctionCommand::Offer {
            auction: 1,
            offers: vec![(Party::Owner, bid.clone()), (party(), bid)],
        }),
        tasks::TaskCommand::Submit(vec![task(), NewTask { pay, ..task() }]).into(),
        sessions::SessionCommand::Answer {
            session: 1,
            round: None,
            agent: agent.clone(),
            epoch,
            response,
        }
        .into(),
    ];

    for request in requests {
        assert_eq!(request.hosts(ONE), [(agent.clone(), ONE)].into(), "{request:?}");
    }
    let owner_transfer =
        ledger::LedgerCommand::Transfer { from: Party::Owner, to: Account::Owner(TWO), amount };
    assert!(market_state(owner_transfer).hosts(ONE).is_empty());
}

/// Regression: a node that started a session could answer for the agents of other nodes.
#[test]
fn start_of_a_session_asserts_the_participants_on_the_sender() {
    let mut plan = sessions::SessionPlan::new("vote", vec![name("a"), name("b")]);
    for ((_, instance), node) in plan.participants.iter_mut().zip([ONE, TWO]) {
        *instance = Some(sessions::AgentInstance { node, epoch: Epoch(1) });
    }

    let request = Proposal::from(sessions::SessionCommand::Start(Box::new(plan)));

    assert_eq!(request.hosts(ONE), [(name("a"), ONE)].into());
}

/// Regression: a steward could choose the node that is paid for a task.
#[test]
fn node_that_is_paid_for_a_task_runs_the_agent_that_is_chosen() {
    let choice = |agent, to: Option<NodeId>| {
        let price = to.map(|to| Price { to, amount: credits(5) });
        TaskAssignment { task: 1, attempt: 1, agent: name(agent), price }
    };
    let choices = vec![choice("a", Some(TWO)), choice("b", None)];

    let request: Proposal = tasks::TaskCommand::Assign { choices, max_in_flight: 1 }.into();

    assert_eq!(request.hosts(ONE), [(name("a"), TWO)].into());
}

#[test]
fn only_the_node_of_a_job_reports_its_end_besides_the_steward() {
    let mut state = ClusterState::default();
    let node = Name::from_node_id(ONE);
    let command = vec!["true".to_owned()];
    let job = NewTask::job(&JobSpec { command, ..JobSpec::default() }, TWO).unwrap();
    let choice = TaskAssignment { task: 1, attempt: 1, agent: node.clone(), price: None };
    let assign = tasks::TaskCommand::Assign { choices: vec![choice], max_in_flight: 0 };
    for task_command in [tasks::TaskCommand::Submit(vec![job]), assign] {
        state.apply(ProposalEntry::new(TWO, Wall(7), task_command)).unwrap();
    }
    let end = tasks::AttemptEnd::Lost { reason: "killed".to_owned() };
    let end = tasks::Settlement { task: 1, attempt: 1, agent: node, end };

    let report = Proposal::from(tasks::TaskCommand::Settle(vec![end]));

    assert!(report.steward_keys(ONE, &state).is_empty());
    assert_eq!(report.steward_keys(TWO, &state).len(), 1);
    assert!(state.tasks().runs_job_of(ONE, TWO));
    assert!(!state.tasks().runs_job_of(TWO, TWO) && !state.tasks().runs_job_of(ONE, ONE));
}

#[test]
fn closing_an_account_asserts_the_owner_of_the_agent() {
    let agent = name("planner");
    let owner = TWO;
    let close = market::MarketCommand::Close { agent: agent.clone(), owner };

    let assertion = Assertion::Owned { agent, owner };
    assert_eq!(Proposal::Market(close).assertion(), Some(assertion));
}

fn market_state(command: impl Into<market::MarketCommand>) -> Proposal {
    Proposal::Market(command.into())
}

fn credits(amount: u64) -> Credits {
    Credits::new(amount).unwrap()
}
