//! Plan for `covey apply --running`, which shares the model servers that already run on this
//! computer with the cluster.

use covey_import::{ImportNotes, ImportPlan, ImportedAgent};
use covey_node::control::ListModels;

use crate::{CliError, CliResult, client::Client};

/// Error message for `--running` if no model server is found.
pub(super) const NO_SERVER_MESSAGE: &str = "no further model server answers on this computer; \
     one that has started is found within seconds, and `docs/models.md` tells how to share a \
     server at another port";

/// Returns the agents that share the servers of this computer.
pub(super) async fn plan(client: &Client) -> CliResult<ImportPlan> {
    let offers = client.request(&ListModels {}).await?.offers;
    let agents =
        offers.into_iter().map(|offer| ImportedAgent::new(offer.software, offer.spec)).collect();
    ImportPlan::new(agents, ImportNotes::default()).map_err(CliError::Failed)
}
