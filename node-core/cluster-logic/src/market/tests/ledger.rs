//! Issue, transfer, hold, capture, release; statements, audit and bounds.

use super::{ADA, Account, BEN, CAL, Duration, Log, NodeId, Party, SECOND, Wall, agent, credits};
use crate::market::{
    Ledger,
    ledger::{CostPurpose, LedgerCommand, LedgerError, LedgerResponse, PostingReason, csv},
};

const MINUTE: Duration = Duration::from_mins(1);

#[test]
fn issued_credits_equal_the_sum_of_balances() {
    let mut log = Log::funded();

    log.apply_ledger(ADA, transfer(Account::Owner(BEN), 300)).unwrap();

    assert_eq!((log.owner_balance(ADA), log.owner_balance(BEN)), (700, 1_300));
    assert_eq!(log.balance(&Account::Issue), -3_000);
    assert_eq!(log.state.ledger().audit().faults, []);
}

#[test]
fn highest_balance_does_not_cover_holds_whose_sum_overflows() {
    let max = covey_types::Credits::MAX;
    let mut log = Log::default();
    log.issue(Account::Owner(ADA), max.get());
    let origin = log.next_origin(ADA);
    let claims = [(Party::Owner, max), (Party::Owner, credits(1))];

    let result = log.state.ledger().check_holds(&origin, &claims);

    assert!(matches!(result, Err(LedgerError::Insufficient { .. })));
}

#[test]
fn zero_excessive_and_uncovered_amounts_are_refused() {
    let mut log = Log::funded();
    let issue = |amount| LedgerCommand::Issue { to: Account::Owner(ADA), amount: credits(amount) };

    assert_eq!(
        log.apply_ledger(ADA, transfer(Account::Owner(BEN), 0)),
        Err(LedgerError::ZeroAmount)
    );
    assert!(matches!(
        log.apply_ledger(ADA, transfer(Account::Owner(BEN), 1_001)),
        Err(LedgerError::Insufficient { balance, .. }) if balance == credits(1_000)
    ));
    let max = covey_types::Credits::MAX.get();
    assert!(matches!(log.apply_ledger(ADA, issue(max)), Err(LedgerError::IssueFull { .. })));
    assert_eq!(
        log.apply_ledger(ADA, issue(max - 3_000)),
        Ok(LedgerResponse::Posted { posting: 4 })
    );
    assert!(serde_json::from_str::<covey_types::Credits>("-1").is_err());
    assert!(serde_json::from_str::<covey_types::Credits>("9007199254740992").is_err());
}

#[test]
fn transfer_to_escrow_issuer_or_self_is_refused() {
    let mut log = Log::funded();

    for account in [Account::Escrow, Account::Issue] {
        let result = log.apply_ledger(ADA, transfer(account.clone(), 1));
        assert_eq!(result, Err(LedgerError::NotPayable { account }));
    }
    let account = Account::Owner(ADA);
    assert_eq!(
        log.apply_ledger(ADA, transfer(account.clone(), 1)),
        Err(LedgerError::SameAccount { account })
    );
}

#[test]
fn partial_capture_releases_the_rest_of_the_hold() {
    let mut log = Log::funded();
    let hold = log.hold(100);

    assert_eq!((log.owner_balance(ADA), log.balance(&Account::Escrow)), (900, 100));
    assert!(matches!(log.capture(CAL, hold, None), Err(LedgerError::NotBeneficiary { .. })));
    assert!(matches!(log.capture(BEN, hold, Some(101)), Err(LedgerError::ExceedsHold { .. })));
    log.capture(BEN, hold, Some(60)).unwrap();

    assert_eq!((log.owner_balance(ADA), log.owner_balance(BEN)), (940, 1_060));
    assert_eq!(log.balance(&Account::Escrow), 0);
    assert_eq!(log.capture(BEN, hold, Some(1)), Err(LedgerError::UnknownHold { hold }), "once");
}

#[test]
fn released_or_expired_hold_is_refunded_in_full() {
    let mut log = Log::funded();
    let released_hold = log.hold(100);
    let expiring_hold = log.hold(50);

    log.apply_ledger(BEN, LedgerCommand::Release { hold: released_hold, by: Party::Owner })
        .unwrap();
    let early = log.apply_ledger(CAL, LedgerCommand::Expire { hold: expiring_hold });
    log.clock = 60 * SECOND;
    let late = log.capture(BEN, expiring_hold, None);
    log.apply_ledger(CAL, LedgerCommand::Expire { hold: expiring_hold })
        .unwrap();

    assert!(matches!(early, Err(LedgerError::TooEarly { retry_ms: 60_000, .. })));
    assert_eq!(late, Err(LedgerError::HoldExpired { hold: expiring_hold }));
    assert_eq!((log.owner_balance(ADA), log.state.ledger().holds().count()), (1_000, 0));
    assert_eq!(
        log.apply_ledger(CAL, LedgerCommand::Expire { hold: expiring_hold }),
        Err(LedgerError::UnknownHold { hold: expiring_hold })
    );
}

#[test]
fn statement_explains_the_balance_line_by_line() {
    let mut log = Log::funded();
    let hold = log.hold(100);
    log.capture(BEN, hold, Some(60)).unwrap();
    log.apply_ledger(BEN, transfer(Account::Owner(ADA), 5)).unwrap();

    let full_statement = log.state.ledger().statement(&Account::Owner(ADA), 100, 0);
    let short_statement = log.state.ledger().statement(&Account::Owner(ADA), 2, 0);

    let lines: Vec<_> = full_statement
        .lines
        .iter()
        .map(|line| (line.reason, line.change, line.balance))
        .collect();
    assert_eq!(
        lines,
        [
            (PostingReason::Issued, 1_000, 1_000),
            (PostingReason::Held(hold), -100, 900),
            (PostingReason::Released(hold), 40, 940),
            (PostingReason::Transferred, 5, 945),
        ]
    );
    assert_eq!((full_statement.brought_forward, full_statement.balance), (0, 945));
    assert_eq!(
        (short_statement.brought_forward, short_statement.balance, short_statement.lines.len()),
        (900, 945, 2)
    );
}

#[test]
fn costs_name_the_payer_of_a_hold_and_omit_released_credits() {
    let mut log = Log::funded();
    let hold = log.hold(100);
    log.capture(BEN, hold, Some(60)).unwrap();
    log.apply_ledger(BEN, transfer(Account::Owner(ADA), 5)).unwrap();

    let costs = |since| {
        let costs = log.state.ledger().costs(Wall(since)).into_iter();
        let lines =
            costs.map(|cost| (cost.account, cost.purpose, cost.paid.get(), cost.received.get()));
        lines.collect::<Vec<_>>()
    };

    let ada = Account::Owner(ADA);
    let ben = Account::Owner(BEN);
    let direct = CostPurpose::Transfer;
    assert_eq!(costs(0), [(ada.clone(), direct, 60, 5), (ben.clone(), direct, 5, 60)]);
    assert_eq!(costs(log.number), [(ada, direct, 0, 5), (ben, direct, 5, 0)]);
}

#[test]
fn old_postings_are_carried_forward_and_the_ledger_balances() {
    let mut log = Log::funded();
    let mut from = ADA;
    let mut to = BEN;
    for _ in 0..Ledger::MAX_POSTINGS + 11 {
        let origin = log.next_origin(from);
        let command = transfer(Account::Owner(to), 7);
        log.state.apply(&origin, command.into(), &mut log.events).unwrap();
        (from, to) = (to, from);
    }
    let ledger = log.state.ledger();

    let statement = ledger.statement(&Account::Owner(CAL), 10, 0);

    assert_eq!(ledger.postings().len(), Ledger::MAX_POSTINGS);
    assert_eq!(ledger.audit().faults, []);
    assert_eq!((statement.brought_forward, statement.lines.len()), (1_000, 0));
}

#[test]
fn refused_account_evicts_no_other_account() {
    let origin = Log::default().next_origin(ADA);
    let mut ledger = Ledger::default();
    let issue = |ledger: &mut Ledger, to| {
        ledger.apply(&origin, LedgerCommand::Issue { to, amount: credits(1) }, &mut Vec::new())
    };
    // The account of the issuer is the first one.
    for number in 1..Ledger::MAX_ACCOUNTS {
        issue(&mut ledger, numbered_account(number)).unwrap();
    }
    ledger.record_instance(ADA, &agent("idle", 1));
    let count = ledger.accounts().count();

    let result = issue(&mut ledger, Account::Owner(BEN));

    assert_eq!(result, Err(LedgerError::Full { capacity: Ledger::MAX_ACCOUNTS }));
    assert_eq!(ledger.accounts().count(), count);
}

#[test]
fn refused_hold_evicts_no_account() {
    let origin = Log::default().next_origin(ADA);
    let mut ledger = Ledger::default();
    let issue = LedgerCommand::Issue { to: Account::Owner(ADA), amount: credits(1_000_000) };
    ledger.apply(&origin, issue, &mut Vec::new()).unwrap();
    let hold = |ledger: &mut Ledger| {
        let to = Account::Owner(BEN);
        let hold = LedgerCommand::Hold { from: Party::Owner, to, amount: credits(1), span: MINUTE };
        ledger.apply(&origin, hold, &mut Vec::new())
    };
    for _ in 0..Ledger::MAX_HOLDS {
        hold(&mut ledger).unwrap();
    }
    for number in ledger.accounts().count()..Ledger::MAX_ACCOUNTS {
        ledger.open(&numbered_account(number)).unwrap();
    }

    let result = hold(&mut ledger);

    assert_eq!(result, Err(LedgerError::Full { capacity: Ledger::MAX_HOLDS }));
    assert_eq!(ledger.accounts().count(), Ledger::MAX_ACCOUNTS);
}

#[test]
fn audit_finds_a_balance_that_was_tampered_with() {
    let log = Log::funded();
    let mut json = serde_json::to_value(log.state.ledger()).unwrap();

    json["accounts"][Account::Owner(ADA).to_string()]["balance"] = 1_001.into();
    let ledger: Ledger = serde_json::from_value(json).unwrap();

    assert_eq!(ledger.audit().faults.len(), 2, "one fault for the balance, and one for the sum");
}

#[test]
fn csv_has_a_line_for_each_posting() {
    let log = Log::funded();
    let rows: Vec<_> = log.state.ledger().postings().map(Into::into).collect();

    let table = csv(&rows);

    assert_eq!(table.lines().count(), 4);
    let owner = Account::Owner(ADA);
    let line = format!("1,1,1,{ADA},issued,,,,issue,{owner},1000");
    assert_eq!(table.lines().nth(1), Some(line.as_str()));
}

impl Log {
    fn hold(&mut self, amount: u64) -> u64 {
        let from = Party::Owner;
        let to = Account::Owner(BEN);
        let command = LedgerCommand::Hold { from, to, amount: credits(amount), span: MINUTE };
        let LedgerResponse::Held { hold, .. } = self.apply_ledger(ADA, command).unwrap() else {
            panic!("it holds")
        };
        hold
    }

    fn capture(
        &mut self,
        by: NodeId,
        hold: u64,
        amount: Option<u64>,
    ) -> Result<LedgerResponse, LedgerError> {
        self.apply_ledger(
            by,
            LedgerCommand::Capture { hold, by: Party::Owner, amount: amount.map(credits) },
        )
    }
}

fn transfer(to: Account, amount: u64) -> LedgerCommand {
    LedgerCommand::Transfer { from: Party::Owner, to, amount: credits(amount) }
}

fn numbered_account(number: usize) -> Account {
    let mut id = [0; 32];
    id[..size_of::<usize>()].copy_from_slice(&number.to_le_bytes());
    Account::Owner(NodeId(id))
}
