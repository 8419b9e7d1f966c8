//! Implements `covey node store`: repairs the data folder of a stopped node.

use covey_database::{QuarantineDatabaseError, QuarantinedDatabase};
use covey_node::{
    StartOptions,
    driver::{self, StoreQuarantineError},
};

use crate::{CliError, CliResult, args::StoreVerb, out::Out};

pub(super) async fn run(options: &StartOptions, out: &Out, verb: &StoreVerb) -> CliResult<()> {
    match verb {
        StoreVerb::Quarantine => {
            let outcome = driver::quarantine_database(options).await.map_err(|error| match error {
                StoreQuarantineError::Quarantine(QuarantineDatabaseError::NotDamaged) => {
                    CliError::Failed(format!(
                        "the database in {} is not damaged; select another node with `--data` or \
                     `--profile`",
                        options.data_dir.display()
                    ))
                }
                error @ (StoreQuarantineError::Start(_) | StoreQuarantineError::Quarantine(_)) => {
                    error.into()
                }
            })?;
            let json =
                serde_json::json!({ "path": outcome.path, "knows_cluster": outcome.knows_cluster });
            out.result(&json, || describe_quarantine(&outcome));
            Ok(())
        }
        StoreVerb::Refill { yes: false } => Err(CliError::Failed(
            "nothing changed: this node would forget its vote and its copy of the cluster's state; \
             check with `covey status` on another computer that all other members run and have a \
             majority, then add `--yes`"
                .to_owned(),
        )),
        StoreVerb::Refill { yes: true } => {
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
    }
}

/// Describes the quarantine and the next step.
pub(crate) fn describe_quarantine(outcome: &QuarantinedDatabase) -> String {
    let summary = match &outcome.path {
        Some(path) => format!("moved the damaged database to {}", path.display()),
        None => "the database was empty or missing".to_owned(),
    };
    if outcome.knows_cluster && !outcome.has_other_members {
        format!(
            "{summary}; start the node: it keeps its identity, and its database is empty, because no \
             other member has a copy"
        )
    } else if outcome.knows_cluster {
        format!(
            "{summary}; start the node: it rejoins its cluster, and other members refill the database"
        )
    } else {
        format!(
            "{summary}; the recovery file is lost as well: the node starts in a cluster of its own, \
             and can request to join again"
        )
    }
}
