//! Commands about credits.
//!
//! Credits are the cluster's unit of account, and are not money. The ledger is part of the
//! replicated cluster state, and records each movement between accounts as a *posting*. A *hold*
//! sets credits aside for a beneficiary, who can capture or release them until the hold expires.

use std::time::Duration;

use covey_cluster_logic::market::{
    MarketCommand, MarketResponse,
    ledger::{
        AccountView, CostView, CreditHoldView, LedgerAudit, LedgerCommand, LedgerResponse,
        PostingView, Statement,
    },
};
use covey_os::clock;
use covey_raft::{Freshness, ProposeError};
use covey_types::{Credits, Name, NodeId, account::Account, time::Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::control::{
    ApiResult, AuditLedger, Control, ListHolds,
    caller::Caller,
    dispatch::{freshness, key, unexpected},
};

/// Lists the accounts with their balances.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListAccounts {
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// Reads the balance of an account and the postings that explain it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetStatement {
    pub account: Account,
    /// Number of the newest postings: default 100; the cluster retains 20,000.
    #[ts(optional)]
    pub limit: Option<u32>,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// Issues new credits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct IssueCredits {
    /// Account that receives the credits.
    pub to: Account,
    /// Number of credits.
    pub amount: Credits,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Transfers credits from the caller's account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct TransferCredits {
    /// Account that receives the credits.
    pub to: Account,
    /// Number of credits.
    pub amount: Credits,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// Sets some of the caller's credits aside for another account, which may capture them until the
/// hold expires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct HoldCredits {
    /// Account that may capture the credits.
    pub to: Account,
    /// Number of credits.
    pub amount: Credits,
    /// Duration of the hold in milliseconds, at most 30 days; the remaining credits are then
    /// returned.
    pub duration_ms: u64,
    /// Idempotency key: a repeated request returns the first response.
    #[ts(optional)]
    pub key: Option<String>,
}

/// New hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CreditsHeld {
    pub hold: u64,
}

/// Collects credits that were set aside for the caller; the rest goes back to the payer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct CaptureHold {
    pub hold: u64,
    /// Number of credits; default: the whole hold.
    pub amount: Option<Credits>,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<String>,
}

/// Declines credits that were set aside for the caller; they go back to the payer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReleaseHold {
    pub hold: u64,
}

/// Lists postings, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ExportLedger {
    /// Posting number to start after; default 0. The cluster retains the newest 20,000 postings.
    #[serde(default)]
    #[ts(optional, as = "Option<u32>")]
    pub after: u64,
    /// Maximum number of postings: default 1,000, at most 5,000.
    #[ts(optional)]
    pub limit: Option<u32>,
}

/// Sums the payments of each account by purpose.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetCosts {
    /// Time back from now in seconds: default 86,400. The cluster retains the newest 20,000
    /// postings.
    #[ts(optional)]
    pub span_s: Option<u32>,
    /// Allows a stale read from the local replica, without a quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub stale: bool,
}

/// Completed posting.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PostingMade {
    pub posting: u64,
}

pub(crate) async fn accounts(
    control: &Control,
    request: ListAccounts,
) -> ApiResult<Vec<AccountView>> {
    let market = &control.caller.market;
    let accounts = market
        .read(freshness(request.stale), |market_state, _| market_state.ledger().account_views())
        .await?;
    Ok(accounts)
}

pub(crate) async fn statement(caller: &Caller, request: GetStatement) -> ApiResult<Statement> {
    const DEFAULT_POSTINGS: u32 = 100;

    let GetStatement { account, limit, stale } = request;
    let limit = usize::try_from(limit.unwrap_or(DEFAULT_POSTINGS)).unwrap_or(usize::MAX);

    let market = &caller.market;
    let statement = market
        .read(freshness(stale), |market_state, clock| {
            market_state.ledger().statement(&account, limit, clock)
        })
        .await?;
    Ok(statement)
}

pub(crate) async fn issue(control: &Control, request: IssueCredits) -> ApiResult<PostingMade> {
    let IssueCredits { to, amount, key } = request;
    propose_posting(&control.caller, LedgerCommand::Issue { to, amount }, key).await
}

pub(crate) async fn transfer(caller: &Caller, request: TransferCredits) -> ApiResult<PostingMade> {
    let TransferCredits { to, amount, key } = request;
    let from = caller.party.party();
    propose_posting(caller, LedgerCommand::Transfer { from, to, amount }, key).await
}

pub(crate) async fn hold(caller: &Caller, request: HoldCredits) -> ApiResult<CreditsHeld> {
    let HoldCredits { to, amount, duration_ms, key: key_text } = request;
    let from = caller.party.party();
    let span = Duration::from_millis(duration_ms);
    let command = LedgerCommand::Hold { from, to, amount, span };

    let response = caller.market.propose(command, key(key_text)?).await?;
    let MarketResponse::Ledger(LedgerResponse::Held { hold, .. }) = response else {
        return Err(unexpected(&response));
    };

    Ok(CreditsHeld { hold })
}

pub(crate) async fn capture(caller: &Caller, request: CaptureHold) -> ApiResult<PostingMade> {
    let CaptureHold { hold, amount, key } = request;
    let by = caller.party.party();
    propose_posting(caller, LedgerCommand::Capture { hold, by, amount }, key).await
}

pub(crate) async fn release(caller: &Caller, request: ReleaseHold) -> ApiResult<PostingMade> {
    let by = caller.party.party();
    let idempotency_key = None;
    propose_posting(caller, LedgerCommand::Release { hold: request.hold, by }, idempotency_key)
        .await
}

pub(crate) async fn holds(control: &Control, _: ListHolds) -> ApiResult<Vec<CreditHoldView>> {
    let market = &control.caller.market;
    let holds = market
        .read(Freshness::Linearizable, |market_state, clock| {
            market_state
                .ledger()
                .holds()
                .map(|(number, hold)| hold.view(number, clock))
                .collect()
        })
        .await?;
    Ok(holds)
}

pub(crate) async fn audit(control: &Control, _: AuditLedger) -> ApiResult<LedgerAudit> {
    Ok(control
        .caller
        .market
        .read_all(Freshness::Linearizable, |state, _| state.audit())
        .await?)
}

pub(crate) async fn export(
    control: &Control,
    request: ExportLedger,
) -> ApiResult<Vec<PostingView>> {
    const DEFAULT_POSTINGS: u32 = 1_000;
    /// Maximum number of postings: about a megabyte of JSON.
    const MAX_POSTINGS: u32 = 5_000;

    let limit = request.limit.unwrap_or(DEFAULT_POSTINGS).min(MAX_POSTINGS);
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);

    let market = &control.caller.market;
    let postings = market
        .read(Freshness::Linearizable, |market_state, _| {
            market_state
                .ledger()
                .postings()
                .filter(|posting| posting.number > request.after)
                .take(limit)
                .map(PostingView::from)
                .collect()
        })
        .await?;
    Ok(postings)
}

pub(crate) async fn costs(control: &Control, request: GetCosts) -> ApiResult<Vec<CostView>> {
    const DAY_S: u32 = 24 * 60 * 60;

    let span_ms = u64::from(request.span_s.unwrap_or(DAY_S)).saturating_mul(1_000);
    let since = Wall(clock::wall().0.saturating_sub(span_ms));

    let market = &control.caller.market;
    let costs = market
        .read(freshness(request.stale), |market_state, _| market_state.ledger().costs(since))
        .await?;
    Ok(costs)
}

/// Proposes a ledger command whose result is a single posting.
async fn propose_posting(
    caller: &Caller,
    command: LedgerCommand,
    key_text: Option<String>,
) -> ApiResult<PostingMade> {
    let response = caller.market.propose(command, key(key_text)?).await?;
    let MarketResponse::Ledger(LedgerResponse::Posted { posting }) = response else {
        return Err(unexpected(&response));
    };

    Ok(PostingMade { posting })
}

/// Closes an agent's account, and hands its credits, holds and auctions to the agent's owner. If
/// the agent has none of these, nothing is written to the Raft log, so no quorum is needed.
pub(crate) async fn close_account(control: &Control, agent: &Name, owner: NodeId) -> ApiResult<()> {
    if has_stake(control, &Account::Agent(agent.clone())).await? {
        let command = MarketCommand::Close { agent: agent.clone(), owner };
        let idempotency_key = None;
        control.caller.market.propose(command, idempotency_key).await?;
    }
    Ok(())
}

/// Returns `true` if `account` has credits, holds or auctions. Reads linearizably, and falls back
/// to the local replica without a quorum.
async fn has_stake(control: &Control, account: &Account) -> ApiResult<bool> {
    let market = &control.caller.market;
    for freshness in [Freshness::Linearizable, Freshness::Stale] {
        match market
            .read(freshness, |market_state, _| market_state.has_stake(account))
            .await
        {
            Ok(has_stake) => return Ok(has_stake),
            Err(ProposeError::NoQuorum { .. } | ProposeError::NoLeader) => {}
            Err(error) => return Err(error.into()),
        }
    }

    // Even the local read failed, so this node is in no Raft group and has no ledger.
    Ok(false)
}
