//! Implements `covey model key`.
//!
//! A model key is an API key with which a device or a program uses the models of the cluster. It
//! belongs to an account, and can have a daily or monthly budget of tokens.

use covey_models::commands::{
    AddModelKey, ListModelKeys, ModelKeyStatus, ModelKeyView, RevokeModelKey, SetModelBudget,
};
use covey_types::model_key::{BudgetPeriod, TokenBudget};

use crate::{
    CliResult,
    args::ModelKeyVerb,
    auction::resolve_account,
    client::Client,
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: ModelKeyVerb) -> CliResult<()> {
    match verb {
        ModelKeyVerb::Add { name, account, budget } => {
            let account = match account {
                Some(account) => Some(resolve_account(client, account).await?),
                None => None,
            };
            let request = AddModelKey { name, account, budget: budget.budget() };
            let reply = client.request(&request).await?;

            out.result(&reply, || reply.key.clone());
            for address in &reply.addresses {
                out.note(&format!("devices use it at {address}/v1"));
            }
            Ok(())
        }
        ModelKeyVerb::Budget { name, budget } => {
            let budget = budget.budget();
            let confirmation = format!("budget of {name}: {}", budget_text(budget));
            client
                .change(out, &SetModelBudget { name, budget }, &confirmation)
                .await
        }
        ModelKeyVerb::Ls => {
            let names = node::names_for(client, out).await?;
            client
                .show(out, &ListModelKeys {}, |keys| keys_text(keys, &names))
                .await
        }
        ModelKeyVerb::Rm { name } => {
            let confirmation = format!("revoked the key of {name}");
            client.change(out, &RevokeModelKey { name }, &confirmation).await
        }
    }
}

fn keys_text(keys: &[ModelKeyView], names: &NodeNameTable) -> String {
    if keys.is_empty() {
        return "No keys yet. Create one: covey model key add NAME".to_owned();
    }

    let rows: Vec<_> = keys.iter().map(|key| key_row(key, names)).collect();
    table(&["KEY", "STATE", "ACCOUNT", "BUDGET", ">TODAY", ">MONTH", ">REQUESTS"], &rows)
}

fn key_row(key: &ModelKeyView, names: &NodeNameTable) -> Vec<String> {
    let state = match key.status {
        ModelKeyStatus::Active => "active",
        ModelKeyStatus::UsedUp => "over budget",
        ModelKeyStatus::Void => "void",
    };

    vec![
        key.name.to_string(),
        state.to_owned(),
        text::account(&key.account, names),
        budget_text(key.budget),
        key.day_tokens.to_string(),
        key.month_tokens.to_string(),
        key.month_requests.to_string(),
    ]
}

fn budget_text(budget: Option<TokenBudget>) -> String {
    let Some(TokenBudget { tokens, period }) = budget else {
        return "unlimited".to_owned();
    };
    match period {
        BudgetPeriod::Day => format!("{tokens} tokens a day"),
        BudgetPeriod::Month => format!("{tokens} tokens a month"),
    }
}
