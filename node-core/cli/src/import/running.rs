//! Plan for `covey apply --running`, which shares the model servers that already run on this
//! computer with the cluster.

use covey_import::{ImportNotes, ImportPlan, ImportedAgent};
use covey_models::commands::ListModels;

use crate::{CliError, CliResult, client::Client};

/// Error message for `--running` if no model server is found.
pub(super) const NO_SERVER_MESSAGE: &str = "found no new model server on this computer; \
     if you just started one, try again in a few seconds. For a server on an unusual port, see \
     `docs/how-to/share-models.md`";

/// Returns a plan with one agent for each *offer*: a model server that the node has found on this
/// computer, and that is not shared yet.
pub(super) async fn plan(client: &Client) -> CliResult<ImportPlan> {
    let offers = client.request(&ListModels {}).await?.offers;
    let agents = offers
        .into_iter()
        .map(|offer| ImportedAgent::new(offer.software, offer.spec))
        .collect();
    ImportPlan::new(agents, ImportNotes::default()).map_err(CliError::Failed)
}
