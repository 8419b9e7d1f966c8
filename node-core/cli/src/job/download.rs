//! Downloads the output files of jobs from the node.

use std::{collections::BTreeSet, io};

use covey_cluster_logic::tasks::JobView;
use covey_node::maps::{Downloads, FetchPattern};
use covey_os::task::spawn_blocking;

use crate::{CliError, CliResult, client::Client};

/// Downloads the files that a job has produced for `--fetch`, into the folders that `patterns`
/// name.
///
/// The files first arrive in a temporary folder, so that an interrupted download replaces nothing.
///
/// # Errors
///
/// [`CliError::Failed`] if a file was left out, or written under another name because of a
/// conflict. All other files are written even then.
pub(super) async fn fetch(
    client: &Client,
    downloads: &Downloads,
    view: &JobView,
    patterns: &[FetchPattern],
) -> CliResult<()> {
    let Some(result) = &view.result else { return Ok(()) };
    let Some(id) = result.fetched else { return Ok(()) };

    let write_error = |source| CliError::Io { what: "write the files", source };
    let job = view.job;
    let exit = result.exit;
    let folders: BTreeSet<_> = patterns.iter().map(|pattern| &pattern.folder).collect();

    let mut conflicts = Vec::new();
    for folder in folders {
        // Staging inside the target folder keeps the final move on one file system.
        let staging_folder = tempfile::tempdir_in(folder).map_err(write_error)?;
        client
            .fetch_files(&format!("content/tree/{id}"), staging_folder.path())
            .await?;

        let downloads = downloads.clone();
        let patterns = patterns.to_vec();
        let folder = folder.clone();
        let move_task = spawn_blocking(move || {
            downloads.deliver(job, exit, staging_folder.path(), &folder, &patterns)
        });
        let delivery = move_task.await.map_err(io::Error::other).flatten();
        conflicts.extend(delivery.map_err(write_error)?);
    }

    if conflicts.is_empty() {
        Ok(())
    } else {
        Err(CliError::Failed(conflicts.join("\n")))
    }
}
