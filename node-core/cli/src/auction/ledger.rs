//! Implements `covey ledger`.

use covey_node::control::{
    AuditLedger, CaptureHold, ExportLedger, GetStatement, GetStatus, HoldCredits, IssueCredits,
    ListAccounts, ListHolds, ReleaseHold, TransferCredits,
};
use covey_state::economics::ledger::{PostingView, csv};
use covey_types::account::Account;

use super::{account_of, tables};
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
            return statement(client, out, account, limit).await;
        }
        LedgerVerb::Issue { to, amount } => {
            let to = account_of(client, to).await?;
            let posted = client.request(&IssueCredits { to, amount, key: None }).await?;
            out.result(&posted, || format!("issued, as posting {}", posted.posting));
        }
        LedgerVerb::Transfer { to, amount } => {
            let to = account_of(client, to).await?;
            let posted = client.request(&TransferCredits { to, amount, key: None }).await?;
            out.result(&posted, || format!("transferred, as posting {}", posted.posting));
        }
        LedgerVerb::Hold { to, amount, span } => {
            let to = account_of(client, to).await?;
            let duration_ms = text::millis(span);
            let held = client.request(&HoldCredits { to, amount, duration_ms, key: None }).await?;
            out.result(&held, || format!("held, as hold {}", held.hold));
        }
        LedgerVerb::Capture { hold, amount } => {
            let posted = client.request(&CaptureHold { hold, amount, key: None }).await?;
            out.result(&posted, || format!("captured, as posting {}", posted.posting));
        }
        LedgerVerb::Release { hold } => {
            let posted = client.request(&ReleaseHold { hold }).await?;
            out.result(&posted, || format!("released, as posting {}", posted.posting));
        }
        LedgerVerb::Holds => {
            let holds = client.request(&ListHolds {}).await?;
            let names = node::names_for(client, out).await?;
            out.result(&holds, || tables::holds(&holds, &names));
        }
        LedgerVerb::Audit => return audit(client, out).await,
        LedgerVerb::Export { format } => {
            return export(client, out, LedgerFormat::of(format, out.json)).await;
        }
    }
    Ok(())
}

async fn statement(
    client: &Client,
    out: &Out,
    account: Option<AccountArg>,
    limit: u32,
) -> CliResult<()> {
    let account = match account {
        Some(account) => account_of(client, account).await?,
        None => Account::Owner(client.request(&GetStatus {}).await?.node),
    };
    let asked = GetStatement { account, limit: Some(limit), stale: false };
    let statement = client.request(&asked).await?;
    let names = node::names_for(client, out).await?;
    out.result(&statement, || tables::statement(&statement, &names));
    Ok(())
}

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
    const PAGE: u32 = 5_000;

    let mut after = 0;
    let mut header = true;
    loop {
        let page = client.request(&ExportLedger { after, limit: Some(PAGE) }).await?;
        let Some(last) = page.last() else { return Ok(()) };
        after = last.posting;
        print(out, format, &page, header);
        header = false;
        if out.closed() {
            return Ok(());
        }
    }
}

fn print(out: &Out, format: LedgerFormat, page: &[PostingView], header: bool) {
    match format {
        LedgerFormat::Ndjson => page.iter().for_each(|posting| out.json_line(posting)),
        LedgerFormat::Csv => {
            let table = csv(page);
            let skipped = usize::from(!header);
            table.lines().skip(skipped).for_each(|line| out.text(&format!("{line}\r")));
        }
    }
}
