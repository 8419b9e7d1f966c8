//! Implements `covey node store`, which repairs the data folder of a stopped node.
//!
//! Both verbs *quarantine* stores: they move them aside, so that the node starts with empty stores
//! that other members can refill. `quarantine` is for a damaged database, and `refill` is for
//! stores that a later version of Covey has written.

use covey_database::{QuarantineDatabaseError, QuarantinedDatabase};
use covey_node::{
    StartOptions,
    driver::{self, StoreQuarantineError},
};

use crate::{CliError, CliResult, args::StoreVerb, out::Out};

pub(super) async fn run(options: &StartOptions, out: &Out, verb: &StoreVerb) -> CliResult<()> {
    match verb {
StoreVerb::Quarantine => quarantine(options, out).await,
        StoreVerb::Refill { yes: false } => Err(CliError::Failed(
            "nothing changed: this node would forget its vote and its copy of the cluster's state; \
             check with `covey status` on another computer that all other members run and have a \
             majority, then add `--yes`"
                .to_owned(),
        )),
StoreVerb::Refill { yes: true } => refill(options, out).await,
}
}

async fn quarantine(options: &StartOptions, out: &Out) -> CliResult<()> {
    let outcome = match driver::quarantine_database(options).await {
        Ok(outcome) => outcome,
        Err(StoreQuarantineError::Quarantine(QuarantineDatabaseError::NotDamaged)) => {
            return Err(CliError::Failed(format!(
                "the database in {} is not damaged; select another node with `--data` or \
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
            "moved the stores of the later version to {}; start the node: it rejoins its \
             cluster, and other members refill the stores",
            path.display()
        )
    });
    Ok(())
}

/// Describes the quarantine and the next step.
pub(crate) fn describe_quarantine(outcome: &QuarantinedDatabase) -> String {
    let summary = match &outcome.path {
        Some(path) => format!("moved the damaged database to {}", path.display()),
        None => "the database was empty or missing".to_owned(),
    };

    let next_step = if !outcome.knows_cluster {
        "the recovery file is lost as well: the node starts in a cluster of its own, and can \
         request to join again"
    } else if outcome.has_other_members {
        "start the node: it rejoins its cluster, and other members refill the database"
    } else {
        "start the node: it keeps its identity, and its database is empty, because no other \
         member has a copy"
    };

    format!("{summary}; {next_step}")
}
