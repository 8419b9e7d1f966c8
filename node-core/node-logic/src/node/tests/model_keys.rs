//! Keys for the models: budgets, usage and revocation.

use covey_types::{
    account::Account,
    ids::Name,
    model_key::{BudgetPeriod, ModelKey, ModelKeyId, TokenBudget},
};

use super::TestNode;
use crate::{
    node::{Command, ModelKeyCommand},
    records::{KeyUsage, UsageDate},
};

const TODAY: UsageDate = UsageDate { month: 7, day: 30 };
const TOMORROW: UsageDate = UsageDate { month: 7, day: 31 };
const NEXT_MONTH: UsageDate = UsageDate { month: 8, day: 30 };

#[test]
fn budget_is_used_up_for_its_period_and_its_key_alone_even_after_a_restart() {
    let mut node = TestNode::start();
    let daily = add(&mut node, 1, BudgetPeriod::Day);
    let monthly = add(&mut node, 2, BudgetPeriod::Month);
    let unused = add(&mut node, 3, BudgetPeriod::Day);

    for key in [daily, monthly, daily, monthly] {
        count(&mut node, key, TODAY, 50);
    }
    let node = node.restart();

    let used_up = |date| {
        let state = |key| node.node.model_key(key, date).unwrap();
        [daily, monthly, unused].map(|key| state(key).exhausted_budget().is_some())
    };
    assert_eq!(used_up(TODAY), [true, true, false]);
    assert_eq!(used_up(TOMORROW), [false, true, false]);
    assert_eq!(used_up(NEXT_MONTH), [false; 3]);
}

#[test]
fn usage_of_a_new_day_adds_to_the_month() {
    let mut node = TestNode::start();
    let key = add(&mut node, 1, BudgetPeriod::Day);

    count(&mut node, key, TODAY, 50);
    count(&mut node, key, TOMORROW, 7);

    let usage = KeyUsage { day_tokens: 7, month_tokens: 57, month_requests: 2 };
    assert_eq!(node.node.model_key(key, TOMORROW).unwrap().usage, usage);
}

#[test]
fn later_budget_does_not_undo_a_revocation() {
    let mut node = TestNode::start();
    let key = add(&mut node, 1, BudgetPeriod::Day);
    assert!(node.node.serves_models_to_devices());

    node.command(Command::ModelKey(ModelKeyCommand::Revoke { key }));
    let budget = Some(TokenBudget { tokens: 1, period: BudgetPeriod::Day });
    node.command(Command::ModelKey(ModelKeyCommand::SetBudget { key, budget }));

    assert_eq!(node.node.model_keys(TODAY), []);
    assert!(!node.node.serves_models_to_devices());
}

/// Adds a key with a budget of 100 tokens.
fn add(node: &mut TestNode, number: u8, period: BudgetPeriod) -> ModelKeyId {
    let key = ModelKey {
        name: Name::new(&format!("key-{number}")).unwrap(),
        hash: [number; 32],
        account: Account::Owner(node.node.id()),
        budget: Some(TokenBudget { tokens: 100, period }),
    };
    let id = ModelKeyId::of(&key.hash);
    node.command(Command::ModelKey(ModelKeyCommand::Add(Box::new(key))));
    id
}

fn count(node: &mut TestNode, key: ModelKeyId, date: UsageDate, tokens: u64) {
    let usage = [(key, KeyUsage::of_request(tokens))].into();
    node.command(Command::ModelKey(ModelKeyCommand::Count { date, usage }));
}
