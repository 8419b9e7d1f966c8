//! Implements `covey model copy`, `copies` and `cancel`.
//!
//! These commands copy a language model from one computer of the cluster to others. The nodes do
//! the copying, and continue if the command ends; the command only starts and watches the copies.

use std::{
    path::{self, Path},
    time::Duration,
};

use covey_node::control::{
    CancelModelCopy, CopyModel, CopyModelFile, ListModelCopies, ModelCopyState, ModelCopyView,
};
use covey_types::NodeId;
use tokio::time::sleep;

use super::{
    CliError, CliResult,
    args::ModelCopyArgs,
    client::{Client, MAX_TIMEOUT},
    find_node::member,
    node,
    out::{Out, table},
    text::NodeNameTable,
};

/// Interval at which the progress is read.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Starts a copy to each receiving computer and, unless detached, waits until all copies have
/// ended.
pub(super) async fn copy(client: &Client, out: &Out, args: ModelCopyArgs) -> CliResult<()> {
    let ModelCopyArgs { model, to, from, detach } = args;

    // `model` is either the name of a model in the cluster, or the path of a model file here.
    let file = if from.is_none() { local_file(&model)? } else { None };
    let from = optional_member(client, from).await?;

    // A receiver of `None` stands for this node.
    let mut receivers = Vec::new();
    for name in &to {
        receivers.push(Some(member(client, name).await?));
    }
    if receivers.is_empty() {
        receivers.push(None);
    }

    let names = node::names(client).await?;
    let mut copies = Vec::new();
    let mut last_error = None;
    for to in receivers {
        let result = match (&file, to) {
            (Some(path), Some(to)) => {
                client
                    .request_within(&CopyModelFile { path: path.clone(), to }, MAX_TIMEOUT)
                    .await
            }
            (Some(_), None) => Err(CliError::Usage(
                "choose the computer that gets the file, with --to NODE".to_owned(),
            )),
            (None, to) => {
                let request = CopyModel { model: model.clone(), from, to };
                client.request_within(&request, MAX_TIMEOUT).await
            }
        };

        // A failure for one named receiver does not prevent the copies to the others.
        match (result, to) {
            (Ok(copy), _) => copies.push(copy),
            (Err(error), None) => return Err(error),
            (Err(error), Some(to)) => {
                out.note(&format!("{}: {error}", names.of(to)));
                last_error = Some(error);
            }
        }
    }

    if copies.is_empty()
        && let Some(error) = &last_error
    {
        // The errors are already printed as text, so only the JSON output is missing.
        out.json_error(error);
        return Err(CliError::Exit(1));
    }

    if !detach {
        follow(client, out, &mut copies, &names).await?;
    }
    out.result(&copies, || copy_table(&copies, &names));

    let has_failed = copies.iter().any(|copy| copy.state == ModelCopyState::Failed);
    if has_failed || last_error.is_some() {
        Err(CliError::Exit(1))
    } else {
        Ok(())
    }
}

/// Lists the copies of all computers.
pub(super) async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    client
        .show(out, &ListModelCopies {}, |list| copy_table(&list.copies, &names))
        .await
}

/// Cancels the copy of `model` to the member `to`, or to this node.
pub(super) async fn cancel(
    client: &Client,
    out: &Out,
    model: String,
    to: Option<String>,
) -> CliResult<()> {
    let text = format!("removed the copy of {model} from the list; a complete model stays");
    let to = optional_member(client, to).await?;
    client.change(out, &CancelModelCopy { model, to }, &text).await
}

async fn optional_member(client: &Client, name: Option<String>) -> CliResult<Option<NodeId>> {
    match name {
        Some(name) => member(client, &name).await.map(Some),
        None => Ok(None),
    }
}

/// Returns the absolute path of `argument` if it names a model file (`.gguf`) on this computer.
fn local_file(argument: &str) -> CliResult<Option<String>> {
    if !argument.to_ascii_lowercase().ends_with(".gguf") || !Path::new(argument).is_file() {
        return Ok(None);
    }

    let path = path::absolute(argument)
        .map_err(|source| CliError::Io { what: "find the file", source })?;
    Ok(Some(path.display().to_string()))
}

/// Updates `copies` until all have ended, and prints the progress of a copy whenever it changes.
async fn follow(
    client: &Client,
    out: &Out,
    copies: &mut [ModelCopyView],
    names: &NodeNameTable,
) -> CliResult<()> {
    let mut last_lines = vec![String::new(); copies.len()];
    out.note("The copy continues if you press Ctrl-C; `covey model copies` shows it.");

    while copies.iter().any(is_pending) {
        sleep(POLL_INTERVAL).await;
        let list = client.request(&ListModelCopies {}).await?;

        for (copy, last_line) in copies.iter_mut().zip(&mut last_lines) {
            if !is_pending(copy) {
                continue;
            }

            let listed = list
                .copies
                .iter()
                .find(|row| row.to == copy.to && row.model == copy.model);
            if let Some(row) = listed {
                *copy = row.clone();
            } else if list.nodes.contains(&copy.to) {
                // The receiver has answered, but no longer knows the copy.
                copy.state = ModelCopyState::Failed;
                copy.reason = Some("the copy was cancelled".to_owned());
            } else {
                copy.state = ModelCopyState::Waiting;
                copy.reason = Some("the receiving computer does not answer".to_owned());
            }

            let line = progress_line(copy, names);
            if is_pending(copy) && line != *last_line {
                out.note(&line);
                *last_line = line;
            }
        }
    }

    Ok(())
}

fn is_pending(copy: &ModelCopyView) -> bool {
    !matches!(copy.state, ModelCopyState::Done | ModelCopyState::Failed)
}

/// Describes the progress in steps of ten percent, so that the line rarely changes.
fn progress_line(copy: &ModelCopyView, names: &NodeNameTable) -> String {
    let rounded_percent = percent(copy) / 10 * 10;
    let line = format!("{}: {}, {rounded_percent} %", names.of(copy.to), state_label(copy.state));

    match &copy.reason {
        Some(reason) => format!("{line}: {reason}"),
        None => line,
    }
}

fn copy_table(copies: &[ModelCopyView], names: &NodeNameTable) -> String {
    if copies.is_empty() {
        return "No copies. Start one: covey model copy MODEL --to NODE".to_owned();
    }

    let mut rows = Vec::new();
    for copy in copies {
        rows.push(vec![
            copy.model.clone(),
            names.of(copy.from),
            names.of(copy.to),
            state_label(copy.state).to_owned(),
            format!("{} %", percent(copy)),
            format!("{} MiB", copy.total_bytes.div_ceil(1 << 20)),
            copy.reason.clone().or_else(|| copy.path.clone()).unwrap_or_default(),
        ]);
    }

    table(&["MODEL", "FROM", "TO", "STATE", ">DONE", ">SIZE", "DETAIL"], &rows)
}

fn percent(copy: &ModelCopyView) -> u64 {
    copy.done_bytes
        .saturating_mul(100)
        .checked_div(copy.total_bytes)
        .unwrap_or_default()
}

fn state_label(state: ModelCopyState) -> &'static str {
    match state {
        ModelCopyState::Queued => "queued",
        ModelCopyState::Copying => "copying",
        ModelCopyState::Waiting => "waiting",
        ModelCopyState::Done => "done",
        ModelCopyState::Failed => "failed",
    }
}
