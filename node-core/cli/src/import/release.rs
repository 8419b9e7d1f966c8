//! Implements `covey release`, with or without a running node.
//!
//! Only a node can release a stack: it has the snapshots and the compose text, and tells the other
//! members. If none runs, the command starts a *temporary node* for its own duration. If that fails
//! too, it changes nothing, and lists where the data of each stack is.
//!
//! # Not here
//!
//! The plan and its confirmation: `batch`.

mod compose;
mod inventory;
mod leaving;
mod owner;
mod temporary_node;

use std::path;

use covey_node::driver::Holder;
use covey_os::profile::IDENTITY;

pub(crate) use self::owner::Owner;
use self::temporary_node::TemporaryNode;
use super::batch;
use crate::{
    CliError, CliResult,
    args::{NodeSelector, ReleaseArgs},
    out::Out,
};

/// Releases stacks through the running node, or else through a temporary one.
pub(crate) async fn run(selector: &NodeSelector, out: &Out, args: &ReleaseArgs) -> CliResult<()> {
    let folder = match selector.folder(None) {
        // The settings are not read, because invalid ones may be why the node doesn't run.
        Some(folder) => path::absolute(&folder).unwrap_or(folder),
        None => match selector.client() {
            Ok(client) if !args.leaving => return batch::release(&client, out, args).await,
            Ok(_) | Err(_) => selector.data_folder()?,
        },
    };

    let is_unused = matches!(folder.join(IDENTITY).try_exists(), Ok(false));
    if is_unused && args.leaving {
        out.done("Covey has no stacks on this computer.");
        return Ok(());
    }
    let needs_node = !is_unused && !args.computer.is_chosen() && Holder::find(&folder).is_none();
    if !needs_node && !args.leaving {
        return batch::release(&selector.client()?, out, args).await;
    }

    let owner = Owner::of(&folder)
        .map_err(|source| CliError::Io { what: "act as the owner of the data folder", source })?;
    if !needs_node {
        return Box::pin(leaving::run(&selector.client()?, out, &owner)).await;
    }

    out.note("Covey isn't running, so it starts for this command only ...");
    let node = match TemporaryNode::start(&owner).await {
        Ok(node) => node,
        Err(cause) => return Err(inventory::failure(&owner, &cause).await),
    };
    let result = if args.leaving {
        Box::pin(leaving::run(&node.client, out, &owner)).await
    } else {
        let result = Box::pin(batch::release(&node.client, out, args)).await;
        if !args.consent.dry_run {
            leaving::warn_of_absent_members(&node.client, out).await;
        }
        result
    };

    node.stop(out).await;
    result
}
