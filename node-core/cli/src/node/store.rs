//! Implements `covey node store`, which checks a data folder, or repairs that of a stopped node.
//!
//! Both repairs *quarantine* the node's databases ("stores"): they move them aside, so that the
//! node starts with empty ones that other members can refill. `quarantine` is for a damaged
//! database. `refill` is for stores that a newer version of Covey has written, and that this
//! version cannot read.

use covey_database::{QuarantineDatabaseError, QuarantinedDatabase};
use covey_node::{
    StartOptions,
    driver::{self, StoreQuarantineError},
    endpoints::http::HttpEndpointError,
};

use crate::{CliError, CliResult, args::StoreVerb, out::Out};

pub(super) async fn run(options: &StartOptions, out: &Out, verb: &StoreVerb) -> CliResult<()> {
    match verb {
        StoreVerb::Check => check(options, out).await,
        StoreVerb::Quarantine => quarantine(options, out).await,
        StoreVerb::Refill { yes: false } => Err(CliError::Failed(
            "nothing changed: this computer would forget its vote and its copy of the cluster's \
             state. Run `covey status` on another computer, and check that all others are running \
             and have a majority. Then add `--yes`"
                .to_owned(),
        )),
        StoreVerb::Refill { yes: true } => refill(options, out).await,
    }
}

async fn check(options: &StartOptions, out: &Out) -> CliResult<()> {
    if !options.control.ip().is_loopback() {
        return Err(HttpEndpointError::NotLoopback { address: options.control }.into());
    }
    Box::pin(driver::check_folder(options)).await?;

    let path = &options.data_dir;
    let formats = serde_json::json!({
        "backup": covey_backup::FORMAT,
        "database": covey_database::FORMAT,
        "encoding": covey_types::wire::VERSION,
        "raft": covey_raft::STORE_FORMAT,
    });
    out.result(&serde_json::json!({ "path": path, "formats": formats }), || {
        format!("Covey {} can start with {}", env!("CARGO_PKG_VERSION"), path.display())
    });
    Ok(())
}

async fn quarantine(options: &StartOptions, out: &Out) -> CliResult<()> {
    let outcome = match driver::quarantine_database(options).await {
        Ok(outcome) => outcome,
        Err(StoreQuarantineError::Quarantine(QuarantineDatabaseError::NotDamaged)) => {
            return Err(CliError::Failed(format!(
                "the database in {} is not damaged; choose another data folder with `--data` or \
                 `--profile`",
                options.data_dir.display()
            )));
        }
        Err(error) => return Err(error.into()),
    };

    let json = serde_json::json!({ "path": outcome.path, "knows_cluster": outcome.knows_cluster });
    out.result(&json, || describe_quarantine(&outcome));
    Ok(())
}

async fn refill(options: &StartOptions, out: &Out) -> CliResult<()> {
    let path = driver::quarantine_later_stores(options).await?;

    out.result(&serde_json::json!({ "path": path }), || {
        format!(
            "moved the newer version's stores to {}; start Covey: it rejoins its cluster, and \
             your other computers refill the stores",
            path.display()
        )
    });
    Ok(())
}

/// Tells the user where the database was moved, and what to do next.
pub(crate) fn describe_quarantine(outcome: &QuarantinedDatabase) -> String {
    let summary = match &outcome.path {
        Some(path) => format!("moved the damaged database to {}", path.display()),
        None => "the database was empty or missing".to_owned(),
    };

    let next_step = if !outcome.knows_cluster {
        "the recovery file is lost as well: this computer starts in a cluster of its own, and you \
         can join again with `covey join`"
    } else if outcome.has_other_members {
        "start Covey: it rejoins its cluster, and your other computers refill the database"
    } else {
        "start Covey: it keeps its identity, but its database is empty, because no other computer \
         has a copy"
    };

    format!("{summary}; {next_step}")
}
