//! Implements `covey rollback`.
//!
//! A rollback normally leaves the data alone. After an update of container images, there is no safe
//! default. If we keep the data, the old software may be unable to read what the new one has
//! converted. If we restore it, everything written since the update is set aside. The user
//! therefore has to choose.

use std::io::{self, IsTerminal as _};

use covey_node::control::{GetAgentHistory, GetAgentImages, RollBackAgent};
use covey_node_logic::node::{SpecVersionView, UndoView};
use covey_os::clock;
use covey_types::{
    Name,
    agent::{Runtime, UnprotectedLocation},
};

use super::{instances, update};
use crate::{
    CliError, CliResult,
    args::RollbackArgs,
    client::{Client, MAX_TIMEOUT},
    data,
    out::Out,
    text, unprotected,
};

/// Returns an agent to an earlier version, and reports the outcome.
pub(super) async fn run(client: &Client, out: &Out, args: &RollbackArgs) -> CliResult<()> {
    let name = &args.target.name;
    unprotected::print(client, out, Some(name)).await?;
    note_databases(client, out, name).await;

    let mut with_data = args.with_data;
    let has_chosen = args.with_data || args.keep_data || args.number.is_some();
    if !has_chosen && let Some(undo) = image_update_with_data(client, name).await? {
        with_data = ask_about_data(out, name, &undo)?;
    }

    let request =
        RollBackAgent { name: name.clone(), version: args.number, with_data: Some(with_data) };
    let changes = client.request_within(&request, MAX_TIMEOUT).await?;
    if with_data {
        let data = if data::holds_state(client, name).await? {
            "state"
        } else {
            "protected folders"
        };
        out.note(&format!(
            "restored the {data} of {name} from before the update; any later changes are kept as a \
             conflict: see `covey data ls`"
        ));
    }

    update::report(client, out, &args.target, &changes, "back at the earlier version").await
}

/// Names the databases in other stacks, which a rollback leaves as they are.
async fn note_databases(client: &Client, out: &Out, name: &Name) {
    // The rollback itself reports an unknown agent.
    let Ok(images) = client.request(&GetAgentImages { name: name.clone() }).await else {
        return;
    };

    for place in &images.unprotected {
        if let UnprotectedLocation::Stack(database) = place {
            out.note(&format!(
                "Covey doesn't roll back {place}, which {name} uses. For its snapshots, see \
                 `covey data ls {database}`."
            ));
        }
    }
}

/// Returns the update of images that a rollback would undo, if its data can be restored too.
async fn image_update_with_data(client: &Client, name: &Name) -> CliResult<Option<UndoView>> {
    let agents = instances(client, name).await?;
    if !agents
        .iter()
        .any(|agent| matches!(agent.runtime, Runtime::Project(_)))
    {
        return Ok(None);
    }

    let versions = client.request(&GetAgentHistory { name: name.clone() }).await?;
    let Some((_, previous)) = SpecVersionView::latest_and_previous(&versions) else {
        return Ok(None);
    };

    let images = client.request(&GetAgentImages { name: name.clone() }).await?;
    Ok(images
        .undo
        .filter(|undo| undo.with_data && undo.version == previous.number))
}

/// Returns `true` if the user wants the data restored. Fails if the user makes no choice.
fn ask_about_data(out: &Out, name: &Name, undo: &UndoView) -> CliResult<bool> {
    let services = undo.services.join(", ");
    let age = text::ago(clock::wall(), undo.at);
    out.note(&format!(
        "This undoes the update of {services} from {age} ago.\n\
         The old version may not understand data that the new one wrote.\n\
         If you restore the data, all that {name} saved since then is set aside as a conflict."
    ));

    if !out.json && io::stdin().is_terminal() {
        if out.confirm("Restore the data from before the update too?") {
            return Ok(true);
        }
        if out.confirm("Run the old version on the current data?") {
            return Ok(false);
        }
    }

    let text = "nothing was changed; add `--with-data` to restore the data too, or `--keep-data`";
    Err(CliError::Usage(text.to_owned()))
}
