//! Payments for tasks: hold, single capture, and refund.

use covey_types::{
    account::Account,
    credits::Credits,
    ids::{Epoch, NodeId},
};

use super::{NODE, SECOND, agent, context_at, new_task, queue};
use crate::{
    cluster_state::{
        ApplyError, ApplyResponse, ApplyResult, ClusterState, Proposal, ProposalEntry,
    },
    market::{self, ledger},
    request_key::{IdempotencyKey, RequestKey},
    tasks::{
        AttemptEnd, NewTask, Pay, Price, Settlement, StrategyKind, TaskAssignment, TaskCommand,
        TaskError, TaskValue, TaskView,
    },
};

const WORKER: NodeId = NodeId([2; 32]);
const FUNDS: u64 = 100;

#[test]
fn payment_is_held_and_the_price_is_paid_once() {
    let mut log = Log::new();
    let task = log.submit(paying(10));
    assert_eq!(log.balances(), [90, 10, 0]);

    log.assign(task, 1, 7);
    assert_eq!(log.view(task).price, Some(credits(7)));
    log.end(task, 1, done());
    log.end(task, 1, done());

    assert_eq!(log.balances(), [93, 0, 7]);
    let view = log.view(task);
    assert_eq!((view.pay, view.price), (Some(credits(10)), Some(credits(7))));
}

#[test]
fn payment_is_refunded_on_any_other_outcome() {
    let endings: [fn(&mut Log, u64); 4] = [
        |log, task| log.end(task, 1, AttemptEnd::Failed { reason: "no".to_owned() }),
        |log, task| log.end(task, 1, AttemptEnd::Lost { reason: "gone".to_owned() }),
        |log, task| log.apply_ok(TaskCommand::Cancel(vec![task])),
        |log, task| {
            log.clock += 60 * SECOND;
            log.apply_ok(TaskCommand::Expire(vec![task]));
        },
    ];
    for end in endings {
        for is_running in [true, false] {
            let mut log = Log::new();
            let submission = NewTask { attempts: 1, ttl_ms: Some(1_000), ..paying(10) };
            let task = log.submit(submission);
            if is_running {
                log.assign(task, 1, 7);
            }

            end(&mut log, task);
            // Cancelling ends the task in any state.
            log.apply_ok(TaskCommand::Cancel(vec![task]));
            log.end(task, 1, done());

            assert_eq!(log.balances(), [100, 0, 0]);
            assert_eq!(log.view(task).price, None);
        }
    }
}

/// Two agents completed the task. The first one reported is paid the price of its attempt.
#[test]
fn price_is_that_of_the_successful_attempt() {
    let mut log = Log::new();
    let task = log.submit(paying(10));
    log.assign(task, 1, 3);
    log.end(task, 1, AttemptEnd::Lost { reason: "no answer".to_owned() });
    log.clock += SECOND;
    log.assign(task, 2, 8);

    log.end(task, 1, done());
    log.end(task, 2, done());

    assert_eq!(log.balances(), [97, 0, 3]);
}

#[test]
fn excessive_or_missing_price_starts_no_attempt() {
    let mut log = Log::new();
    let paid_task = log.submit(paying(10));
    let unpaid_task = log.submit(new_task("a"));

    assert_eq!(log.try_assign(paid_task, Some(credits(11))), 0);
    assert_eq!(log.try_assign(paid_task, None), 0);
    assert_eq!(log.try_assign(unpaid_task, Some(credits(1))), 0);
    assert_eq!(log.try_assign(paid_task, Some(credits(10))), 1);
}

#[test]
fn submission_that_cannot_be_paid_is_refused_whole() {
    let mut log = Log::new();

    let result = log.apply(TaskCommand::Submit(vec![paying(60), new_task("a"), paying(60)]).into());

    let account = Account::Owner(NODE);
    let amount = credits(120);
    let insufficient_funds =
        ledger::LedgerError::Insufficient { account, balance: credits(FUNDS), amount };
    assert_eq!(result, Err(ApplyError::Market(market::MarketError::Ledger(insufficient_funds))));
    assert_eq!(log.state.tasks().open_count(), 0);
    assert_eq!(log.balances(), [100, 0, 0]);
}

#[test]
fn resubmission_needs_no_second_hold() {
    let mut log = Log::new();
    let first = log.submit(with_key(paying(60)));

    assert_eq!(log.submit(with_key(paying(60))), first);

    assert_eq!(log.balances(), [40, 60, 0]);
}

#[test]
fn duplicate_keys_in_a_submission_are_paid_once() {
    let mut log = Log::new();

    log.apply_ok(TaskCommand::Submit(vec![with_key(paying(60)), with_key(paying(60))]));

    assert_eq!(log.balances(), [40, 60, 0]);
}

#[test]
fn paid_task_requires_the_auction_strategy() {
    let mut log = Log::new();
    log.apply_ok(set_strategy(Some("b"), Some(StrategyKind::RoundRobin)));

    let round_robin_task = NewTask { queue: queue("b"), ..paying(1) };
    let strategy = StrategyKind::RoundRobin;
    let wrong_strategy = TaskError::NotByAuction { queue: queue("b"), strategy };
    assert_eq!(
        log.apply(TaskCommand::Submit(vec![round_robin_task]).into()),
        Err(wrong_strategy.into())
    );
    let invalid_field = TaskError::InvalidField { field: "pay".to_owned() };
    assert_eq!(log.apply(TaskCommand::Submit(vec![paying(0)]).into()), Err(invalid_field.into()));
}

#[test]
fn resubmitted_task_is_the_same_under_any_strategy() {
    let mut log = Log::new();
    let task = log.submit(with_key(paying(10)));
    log.assign(task, 1, 7);
    log.end(task, 1, done());
    log.apply_ok(set_strategy(None, Some(StrategyKind::RoundRobin)));

    assert_eq!(log.submit(with_key(paying(10))), task);
    assert_eq!(log.balances(), [93, 0, 7]);
}

#[test]
fn queue_that_pays_keeps_its_strategy_until_its_tasks_are_over() {
    let mut log = Log::new();
    let task = log.submit(paying(1));
    let strategy_changes = [
        set_strategy(None, Some(StrategyKind::RoundRobin)),
        set_strategy(None, None),
        set_strategy(Some("a"), Some(StrategyKind::RoundRobin)),
    ];

    let expected_error = || TaskError::PaysByAuction { queue: queue("a"), tasks: 1 };
    for command in strategy_changes.clone() {
        assert_eq!(log.apply(command.into()), Err(expected_error().into()));
    }
    log.apply_ok(set_strategy(Some("a"), Some(StrategyKind::Auction)));
    log.apply_ok(set_strategy(None, Some(StrategyKind::RoundRobin)));
    let reset_command = set_strategy(Some("a"), None);
    assert_eq!(log.apply(reset_command.into()), Err(expected_error().into()));

    log.apply_ok(TaskCommand::Cancel(vec![task]));
    strategy_changes.into_iter().for_each(|command| log.apply_ok(command));
}

#[test]
fn hold_of_a_task_cannot_be_captured_manually() {
    let mut log = Log::new();
    let task = log.submit(paying(10));
    let (hold, _) = log.state.market_state().ledger().holds().next().unwrap();
    let by = market::Party::Owner;
    let commands = [
        ledger::LedgerCommand::Capture { hold, by: by.clone(), amount: None },
        ledger::LedgerCommand::Release { hold, by },
        ledger::LedgerCommand::Expire { hold },
    ];

    for command in commands {
        let expected_error =
            market::MarketError::Ledger(ledger::LedgerError::TaskHold { hold, task });
        assert_eq!(log.apply(Proposal::Market(command.into())), Err(expected_error.into()));
    }
    assert_eq!(log.state.market_state().due(u64::MAX), market::DueProposals::default());
}

#[test]
fn agent_pays_under_its_own_name_and_epoch() {
    let mut log = Log::new();
    log.issue(Account::Agent(agent(5)));
    let by = |epoch| Some((agent(5), Epoch(epoch)));
    let paying =
        |epoch| NewTask { pay: Some(Pay { max: credits(10), by: by(epoch) }), ..new_task("a") };

    log.submit(paying(2));

    let ledger = log.state.market_state().ledger();
    assert_eq!(ledger.balance(&Account::Agent(agent(5))), 90);
    let expected_error = ledger::LedgerError::StaleInstance { agent: agent(5) };
    let expected_error = ApplyError::Market(market::MarketError::Ledger(expected_error));
    assert_eq!(log.apply(TaskCommand::Submit(vec![paying(1)]).into()), Err(expected_error));
}

#[test]
fn postings_name_the_task() {
    let mut log = Log::new();
    let task = log.submit(paying(10));
    log.assign(task, 1, 7);
    log.end(task, 1, done());

    let postings = log.state.market_state().ledger().postings();
    let task_postings: Vec<_> =
        postings.filter(|posting| posting.within.task == Some(task)).collect();
    let summary: Vec<_> = task_postings
        .iter()
        .map(|posting| (posting.reason.as_str(), posting.amount.get()))
        .collect();
    assert_eq!(summary, [("held", 10), ("captured", 7), ("released", 3)]);
}

/// State after a log. The ledger is audited after every entry.
struct Log {
    state: ClusterState,
    clock: u64,
}

impl Log {
    /// Returns a log with the auction strategy, in which the submitting node has credits.
    fn new() -> Self {
        let mut log = Self { state: ClusterState::default(), clock: 0 };
        log.issue(Account::Owner(NODE));
        log.apply_ok(set_strategy(None, Some(StrategyKind::Auction)));
        log
    }

    fn issue(&mut self, to: Account) {
        let issue = ledger::LedgerCommand::Issue { to, amount: credits(FUNDS) };
        self.apply(Proposal::Market(issue.into())).unwrap();
    }

    fn apply(&mut self, proposal: Proposal) -> ApplyResult {
        let entry = ProposalEntry::new(NODE, context_at(0).at, proposal);
        let result = self.state.apply_checked(ProposalEntry { clock: self.clock, ..entry });
        assert_eq!(self.state.audit().faults, []);
        result
    }

    fn apply_ok(&mut self, command: TaskCommand) {
        self.apply(command.into()).unwrap();
    }

    fn submit(&mut self, submission: NewTask) -> u64 {
        let response = self.apply(TaskCommand::Submit(vec![submission]).into());
        let Ok(ApplyResponse::Tasks(response)) = response else {
            panic!("{response:?}")
        };
        response.ids()[0]
    }

    fn assign(&mut self, task: u64, attempt: u32, price: u64) {
        let price = Some(Price { to: WORKER, amount: credits(price) });
        let choices = vec![TaskAssignment { task, attempt, agent: agent(1), price }];
        self.apply_ok(TaskCommand::Assign { choices, max_in_flight: 10 });
    }

    fn try_assign(&mut self, task: u64, amount: Option<Credits>) -> u32 {
        let price = amount.map(|amount| Price { to: WORKER, amount });
        let choices = vec![TaskAssignment { task, attempt: 1, agent: agent(1), price }];
        match self.apply(TaskCommand::Assign { choices, max_in_flight: 10 }.into()) {
            Ok(ApplyResponse::Tasks(crate::tasks::TaskResponse::AttemptsChanged(count))) => count,
            result => panic!("{result:?}"),
        }
    }

    fn end(&mut self, task: u64, attempt: u32, end: AttemptEnd) {
        self.apply_ok(TaskCommand::Settle(vec![Settlement {
            task,
            attempt,
            agent: agent(1),
            end,
        }]));
    }

    fn view(&self, task: u64) -> TaskView {
        TaskView::new(task, self.state.tasks().get(task).unwrap(), self.clock)
    }

    /// Balances of the submitter, the escrow and the workers.
    fn balances(&self) -> [i64; 3] {
        let accounts = [Account::Owner(NODE), Account::Escrow, Account::Owner(WORKER)];
        accounts.map(|account| self.state.market_state().ledger().balance(&account))
    }
}

fn paying(max_price: u64) -> NewTask {
    NewTask { pay: Some(Pay { max: credits(max_price), by: None }), ..new_task("a") }
}

/// Returns `task` with a fixed idempotency key.
fn with_key(task: NewTask) -> NewTask {
    let proposal = TaskCommand::Submit(vec![task.clone()]).into();
    NewTask {
        key: Some(RequestKey::new(IdempotencyKey::new("k").unwrap(), NODE, None, &proposal)),
        ..task
    }
}

fn done() -> AttemptEnd {
    AttemptEnd::Done { value: TaskValue::Response("1".to_owned()), took_us: 1 }
}

fn set_strategy(capability: Option<&str>, strategy: Option<StrategyKind>) -> TaskCommand {
    TaskCommand::SetStrategy { queue: capability.map(queue), strategy }
}

fn credits(amount: u64) -> Credits {
    Credits::new(amount).unwrap()
}
