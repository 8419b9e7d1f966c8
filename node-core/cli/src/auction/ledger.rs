//! Implements `covey ledger`.
//!
//! The ledger keeps the credits of users and agents. A *posting* moves credits between accounts, a
//! *hold* reserves credits until they are captured (paid out) or released, and an *allowance*
//! issues credits at regular intervals.
//!
//! In the requests, `key` is an optional idempotency key, and `stale` permits an answer from the
//! node's own copy of the state, which may lag behind.

use covey_cluster_logic::market::ledger::{PostingView, csv};
use covey_node::control::{
    AuditLedger, CaptureHold, ExportLedger, GetStatement, GetStatus, HoldCredits, IssueCredits,
    ListAccounts, ListAllowances, ListHolds, ReleaseHold, SetAllowance, TransferCredits,
};
use covey_types::account::Account;

use super::{resolve_account, tables};
use crate::{
    CliError, CliResult,
    args::{AccountArg, LedgerFormat, LedgerVerb},
    client::Client,
    node,
    out::Out,
    text,
};

pub(crate) async fn run(client: &Client, out: &Out, verb: LedgerVerb) -> CliResult<()> {
    match verb {
        LedgerVerb::Accounts => {
            let accounts = client.request(&ListAccounts { stale: false }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&accounts, || tables::accounts(&accounts, &names));
        }
        LedgerVerb::Statement { account, limit } => {
            print_statement(client, out, account, limit).await?;
        }
        LedgerVerb::Issue { to, amount } => {
            let to = resolve_account(client, to).await?;
            let receipt = client.request(&IssueCredits { to, amount, key: None }).await?;
            out.result(&receipt, || format!("issued, as posting {}", receipt.posting));
        }
        LedgerVerb::Allow { to, amount, every } => {
            let to = resolve_account(client, to).await?;
            let request = SetAllowance { to, amount, interval_ms: text::millis(every) };
            let state = if amount.is_zero() { "has ended" } else { "is set" };
            client
                .show(out, &request, |()| format!("the allowance {state}"))
                .await?;
        }
        LedgerVerb::Allowances => {
            let allowances = client.request(&ListAllowances { stale: false }).await?;
            let names = node::names_for(client, out).await?;
            out.result(&allowances, || tables::allowances(&allowances, &names));
        }
        LedgerVerb::Transfer { to, amount } => {
            let to = resolve_account(client, to).await?;
            let receipt = client.request(&TransferCredits { to, amount, key: None }).await?;
            out.result(&receipt, || format!("transferred, as posting {}", receipt.posting));
        }
        LedgerVerb::Hold { to, amount, span } => {
            let to = resolve_account(client, to).await?;
            let duration_ms = text::millis(span);
            let new_hold = client
                .request(&HoldCredits { to, amount, duration_ms, key: None })
                .await?;
            out.result(&new_hold, || format!("held, as hold {}", new_hold.hold));
        }
        LedgerVerb::Capture { hold, amount } => {
            let receipt = client.request(&CaptureHold { hold, amount, key: None }).await?;
            out.result(&receipt, || format!("captured, as posting {}", receipt.posting));
        }
        LedgerVerb::Release { hold } => {
            let receipt = client.request(&ReleaseHold { hold }).await?;
            out.result(&receipt, || format!("released, as posting {}", receipt.posting));
        }
        LedgerVerb::Holds => {
            let holds = client.request(&ListHolds {}).await?;
            let names = node::names_for(client, out).await?;
            out.result(&holds, || tables::holds(&holds, &names));
        }
        LedgerVerb::Audit => audit(client, out).await?,
        LedgerVerb::Export { format } => {
            export(client, out, LedgerFormat::of(format, out.json)).await?;
        }
    }

    Ok(())
}

/// Prints the newest postings of an account; by default, the account of this node's user.
async fn print_statement(
    client: &Client,
    out: &Out,
    account: Option<AccountArg>,
    limit: u32,
) -> CliResult<()> {
    let account = match account {
        Some(account) => resolve_account(client, account).await?,
        None => Account::Owner(client.request(&GetStatus {}).await?.node),
    };

    let request = GetStatement { account, limit: Some(limit), stale: false };
    let statement = client.request(&request).await?;
    let names = node::names_for(client, out).await?;
    out.result(&statement, || tables::statement(&statement, &names));
    Ok(())
}

/// Prints the result of an audit, and fails if the ledger has faults.
async fn audit(client: &Client, out: &Out) -> CliResult<()> {
    let audit = client.request(&AuditLedger {}).await?;
    out.result(&audit, || tables::audit(&audit));

    match audit.faults.as_slice() {
        [] => Ok(()),
        faults => Err(CliError::Failed(format!("{} faults in the ledger", faults.len()))),
    }
}

/// Exports page by page, to bound the size of each response.
async fn export(client: &Client, out: &Out, format: LedgerFormat) -> CliResult<()> {
    const PAGE_SIZE: u32 = 5_000;

    // Number of the last posting that was printed.
    let mut after = 0;
    let mut with_header = true;
    loop {
        let page = client
            .request(&ExportLedger { after, limit: Some(PAGE_SIZE) })
            .await?;
        print_page(out, format, &page, with_header);
        with_header = false;

        let Some(last) = page.last() else { return Ok(()) };
        after = last.posting;
        if out.closed() {
            return Ok(());
        }
    }
}

fn print_page(out: &Out, format: LedgerFormat, page: &[PostingView], with_header: bool) {
    match format {
        LedgerFormat::Ndjson => page.iter().for_each(|posting| out.json_line(posting)),
        LedgerFormat::Csv => {
            let table = csv(page);
            let skipped_lines = if with_header { 0 } else { 1 };

            // CSV rows end in CRLF. `lines` strips both, and `Out::text` adds only the LF, so we
            // put the CR back.
            for line in table.lines().skip(skipped_lines) {
                out.text(&format!("{line}\r"));
            }
        }
    }
}
