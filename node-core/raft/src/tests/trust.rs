//! Members that act for the agents of other nodes, or report on their work.

use std::time::Duration;

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, Proposal, ProposalEntry},
    coordination::{CoordinationCommand, CoordinationResponse},
    market::{self, Party, ledger},
    sessions::{self, ParticipantAnswer, ParticipantResponse, Session, SessionPlan},
    tasks::{
        AttemptEnd, Pay, Price, Queue, Settlement, StrategyKind, TaskAssignment, TaskCommand,
        TaskResponse, TaskValue,
    },
};
use covey_types::{Credits, Epoch, Name, account::Account, certificate::Role};

use super::{ProposeError, Site, TEST_TIMEOUT, Wall, door_lock, holder, id, name, submit_task};

/// Reports on an agent must come from its node, and reports on other work from its steward.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_reports_only_on_its_own_agents_and_work() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let impostor = (leader + 1) % 3;
    let victim = (leader + 2) % 3;
    let propose = async |node: usize, proposal: Proposal| {
        site.group(node)
            .propose(proposal, None, TEST_TIMEOUT)
            .await
            .unwrap_err()
    };
    let answer_as_agent = || -> Proposal {
        let agent = name(&format!("on-{victim}"));
        let response = "1".to_owned();
        sessions::SessionCommand::Answer {
            session: 1,
            round: None,
            agent,
            epoch: Epoch(9),
            response,
        }
        .into()
    };
    let membership = site.memberships[&leader].borrow().clone();
    let is_stewarded_by_victim = |session: &u64| {
        membership.steward(id(leader), &Session::steward_key(*session)) == Some(id(victim))
    };
    let session = (1..).find(is_stewarded_by_victim).unwrap();
    let report = || -> Proposal {
        sessions::SessionCommand::RecordResponses { session, round: 1, responses: Vec::new() }
            .into()
    };

    let party = || Party::Agent { name: name(&format!("on-{victim}")), epoch: Epoch(u64::MAX) };
    let to = Account::Owner(id(impostor));
    let amount = Credits::MAX;
    let spend = || -> Proposal {
        let from = party();
        let to = to.clone();
        market::MarketCommand::from(ledger::LedgerCommand::Transfer { from, to, amount }).into()
    };
    let close_account = || -> Proposal {
        let agent = name(&format!("on-{victim}"));
        let owner = id(impostor);
        market::MarketCommand::Close { agent, owner }.into()
    };

    // The leader is asked directly. A member would retry these until its deadline, which may pass
    // before the last response arrives.
    for forged_proposal in [answer_as_agent(), spend(), close_account()] {
        let entry = ProposalEntry::new(id(impostor), Wall(0), forged_proposal);
        let result = site.group(leader).propose_for(id(impostor), entry).await;
        assert_eq!(result, Err(ProposeError::NoLeader));
    }
    assert_eq!(propose(impostor, report()).await, ProposeError::Forbidden);
    for own_proposal in [answer_as_agent(), spend(), report()] {
        let error = propose(victim, own_proposal).await;
        assert!(matches!(error, ProposeError::Refused(_)), "there is none: {error:?}");
    }
}

/// Regression: a steward responded for the agents of other nodes, and decided a vote alone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn steward_passes_on_no_answer_without_the_signature_of_its_node() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let steward = (leader + 1) % 3;
    let third_node = (leader + 2) % 3;
    let [own_agent, foreign_agent] = [steward, third_node].map(|node| name(&format!("on-{node}")));
    let group = site.group(steward);
    let membership = site.memberships[&leader].borrow().clone();
    let session = loop {
        let plan =
            Box::new(SessionPlan::new("vote", vec![own_agent.clone(), foreign_agent.clone()]));
        let start_result = group
            .propose(sessions::SessionCommand::Start(plan), None, TEST_TIMEOUT)
            .await;
        let Ok(ApplyResponse::Sessions(sessions::SessionResponse::Started { session })) =
            start_result
        else {
            panic!("{start_result:?}")
        };
        if membership.steward(id(leader), &Session::steward_key(session)) == Some(id(steward)) {
            break session;
        }
    };
    let submit_response = async |agent: &Name, node: usize| {
        let response = r#"{"option":"approve"}"#.to_owned();
        let answer = ParticipantAnswer::Answered {
            epoch: Epoch(1),
            node: id(node),
            response,
            signature: None,
        };
        let responses = vec![ParticipantResponse { agent: agent.clone(), answer }];
        group
            .propose(
                sessions::SessionCommand::RecordResponses { session, round: 1, responses },
                None,
                TEST_TIMEOUT,
            )
            .await
    };

    assert_eq!(submit_response(&foreign_agent, third_node).await, Err(ProposeError::Forbidden));
    assert_eq!(submit_response(&foreign_agent, steward).await, Err(ProposeError::Forbidden));
    let accepted_response =
        ApplyResponse::Sessions(sessions::SessionResponse::ResponsesRecorded { taken: 1 });
    assert_eq!(submit_response(&own_agent, steward).await, Ok(accepted_response));
}

/// Regression: a steward could choose the node that is paid for a task.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn paid_task_is_assigned_only_to_the_node_that_runs_the_agent() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let steward = (leader + 1) % 3;
    let agent_host = (leader + 2) % 3;
    let group = site.group(steward);
    let queue = queue_of(&site, steward);
    let amount = Credits::new(5).unwrap();
    let issue = ledger::LedgerCommand::Issue { to: Account::Owner(id(steward)), amount };
    let TaskCommand::Submit(mut tasks) = submit_task() else {
        panic!("it submits")
    };
    for task in &mut tasks {
        task.queue = queue.clone();
        task.pay = Some(Pay { max: amount, by: None });
    }
    let strategy = Some(StrategyKind::Auction);
    let setup_proposals: [Proposal; 3] = [
        market::MarketCommand::from(issue).into(),
        TaskCommand::SetStrategy { queue: None, strategy }.into(),
        TaskCommand::Submit(tasks).into(),
    ];
    for proposal in setup_proposals {
        group.propose(proposal, None, TEST_TIMEOUT).await.unwrap();
    }
    let assign = async |to: usize| {
        let price = Some(Price { to: id(to), amount });
        let agent = name(&format!("on-{agent_host}"));
        let choices = vec![TaskAssignment { task: 1, attempt: 1, agent, price }];
        group
            .propose(TaskCommand::Assign { choices, max_in_flight: 1 }, None, TEST_TIMEOUT)
            .await
    };

    assert_eq!(assign(steward).await, Err(ProposeError::Forbidden));
    assert_eq!(
        assign(agent_host).await,
        Ok(ApplyResponse::Tasks(TaskResponse::AttemptsChanged(1)))
    );
}

/// Regression: any member could report the end of a task in the name of another node.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_steward_of_a_queue_settles_its_tasks() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let steward = (leader + 1) % 3;
    let agent_host = (leader + 2) % 3;
    let TaskCommand::Submit(mut tasks) = submit_task() else {
        panic!("it submits")
    };
    tasks[0].queue = queue_of(&site, steward);
    let agent = name(&format!("on-{agent_host}"));
    let choice = TaskAssignment { task: 1, attempt: 1, agent: agent.clone(), price: None };
    for command in [
        TaskCommand::Submit(tasks),
        TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 },
    ] {
        site.group(steward)
            .propose(command, None, TEST_TIMEOUT)
            .await
            .unwrap();
    }
    let settle = async |by: usize| {
        let end = AttemptEnd::Done { value: TaskValue::Response("1".to_owned()), took_us: 1 };
        let settlement = Settlement { task: 1, attempt: 1, agent: agent.clone(), end };
        site.group(by)
            .propose(TaskCommand::Settle(vec![settlement]), None, TEST_TIMEOUT)
            .await
    };

    assert_eq!(
        settle(agent_host).await,
        Err(ProposeError::Forbidden),
        "forbidden, although the node runs the agent"
    );
    assert_eq!(settle(steward).await, Ok(ApplyResponse::Tasks(TaskResponse::AttemptsChanged(1))));
    // A former steward reports results in a batch. A result for a finished task blocks no other.
    assert_eq!(
        settle(agent_host).await,
        Ok(ApplyResponse::Tasks(TaskResponse::AttemptsChanged(0)))
    );
}

/// Regression: a worker could release the locks of other nodes, but could not cancel its own tasks.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn worker_cancels_its_own_tasks_and_revokes_no_lease() {
    let mut site = Site::new();
    site.role = Role::Worker;
    site.start_three().await;
    let acquire = CoordinationCommand::Acquire {
        lock: door_lock(),
        holder: holder(0),
        permits: 1,
        lease: Duration::from_mins(1),
        wait: false,
    };
    let Ok(CoordinationResponse::Held { token }) = site.execute(0, acquire).await else {
        panic!("not held")
    };

    // One of the nodes is the leader, which checks its own proposals.
    for node in 0..3 {
        let propose =
            async |proposal: Proposal| site.group(node).propose(proposal, None, TEST_TIMEOUT).await;
        let response = propose(submit_task().into()).await;
        let Ok(ApplyResponse::Tasks(response)) = response else {
            panic!("{response:?}")
        };
        let tasks = response.ids();

        let revoke = CoordinationCommand::Revoke { lock: door_lock(), token };
        assert_eq!(propose(revoke.into()).await, Err(ProposeError::Forbidden));
        let cancel = TaskCommand::Cancel(tasks.clone());
        assert_eq!(propose(cancel.into()).await, Err(ProposeError::Forbidden));
        let withdraw = TaskCommand::Withdraw { tasks: tasks.clone(), session: None };
        let cancel_response = ApplyResponse::Tasks(TaskResponse::Cancelled(tasks));
        assert_eq!(propose(withdraw.into()).await, Ok(cancel_response));
    }
}

/// Returns a queue whose steward is `steward`, as the leader sees it.
fn queue_of(site: &Site, steward: usize) -> Queue {
    let leader = site.leader().unwrap();
    let membership = site.memberships[&leader].borrow().clone();
    let has_that_steward = |queue: &Queue| {
        membership.steward(id(leader), &format!("tasks/{queue}")) == Some(id(steward))
    };
    let mut queues = (0..).map(|number| format!("q{number}").parse::<Queue>().unwrap());
    queues.find(has_that_steward).unwrap()
}
