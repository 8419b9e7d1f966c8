//! Tests of allowances.

use std::time::Duration;

use covey_types::{account::Account, certificate::Role};

use super::{ADA, BEN, CAL, Log, SECOND, credits};
use crate::market::{
    MarketCommand, Party,
    allowance::AllowanceCommand,
    ledger::{LedgerCommand, LedgerError},
};

const HOUR: Duration = Duration::from_hours(1);

#[test]
fn allowance_is_paid_once_in_each_interval_until_it_ends() {
    let mut log = Log::default();
    log.apply(ADA, set(100, HOUR)).unwrap();
    log.apply(ADA, set(100, HOUR)).unwrap();
    log.apply(CAL, AllowanceCommand::Pay { to: Account::Owner(BEN) })
        .unwrap();
    assert_eq!(log.owner_balance(BEN), 100, "neither a change nor an early proposal pays");

    pass_an_hour(&mut log);
    assert_eq!(log.owner_balance(BEN), 200);

    log.apply(ADA, set(0, HOUR)).unwrap();
    pass_an_hour(&mut log);
    assert_eq!(log.owner_balance(BEN), 200);
}

#[test]
fn every_user_begins_the_default_allowance_once_unless_an_admin_ended_it() {
    let mut log = Log::default();
    log.apply(ADA, set(0, HOUR)).unwrap();
    let pending = log.state.allowances().views(0, &[BEN, CAL].map(Account::Owner));
    assert_eq!(pending.iter().map(|view| view.next_in_ms).collect::<Vec<_>>(), [None]);

    for node in [BEN, CAL, CAL] {
        log.apply(node, AllowanceCommand::Begin).unwrap();
    }
    assert_eq!([BEN, CAL].map(|node| log.owner_balance(node)), [0, 100]);

    for _ in 0..7 * 24 {
        pass_an_hour(&mut log);
    }
    assert_eq!([BEN, CAL].map(|node| log.owner_balance(node)), [0, 200]);
    assert_eq!(MarketCommand::from(AllowanceCommand::Begin).required_role(), Role::Worker);
}

#[test]
fn account_saves_up_three_payments_with_its_holds() {
    let mut log = Log::default();
    log.apply(ADA, set(100, HOUR)).unwrap();
    let to = Account::Owner(CAL);
    let span = Duration::from_hours(24);
    log.apply(BEN, LedgerCommand::Hold { from: Party::Owner, to, amount: credits(30), span })
        .unwrap();

    for _ in 0..5 {
        pass_an_hour(&mut log);
    }

    assert_eq!(log.owner_balance(BEN), 270);
}

#[test]
fn allowance_needs_an_admin_and_an_interval() {
    let error = Log::default().apply(ADA, set(100, Duration::ZERO)).unwrap_err();

    assert_eq!(error, LedgerError::Interval.into());
    assert_eq!(set(100, HOUR).required_role(), Role::Admin);
}

fn set(amount: u64, interval: Duration) -> MarketCommand {
    AllowanceCommand::Set { to: Account::Owner(BEN), amount: credits(amount), interval }.into()
}

/// Advances the clock, and makes each due proposal twice, as two stewards would.
fn pass_an_hour(log: &mut Log) {
    log.clock += HOUR.as_secs() * SECOND;
    for (_, command) in log.state.due(log.clock).proposals {
        log.apply(CAL, command.clone()).unwrap();
        log.apply(ADA, command).unwrap();
    }
}
