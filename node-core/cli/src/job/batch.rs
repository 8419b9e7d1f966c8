//! Implements `covey job batch`.

use std::time::Duration;

use covey_node::{
    control::{CancelBatch, ListBatches, ResumeBatch},
    work::batches::BatchView,
};

use crate::{
    CliError, CliResult,
    args::BatchVerb,
    client::Client,
    out::{Out, table},
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: BatchVerb) -> CliResult<()> {
    match verb {
        BatchVerb::Ls => client.show(out, &ListBatches {}, |batches| batch_table(batches)).await?,
        BatchVerb::Cancel { batch } => {
            client.request(&CancelBatch { batch: find(client, &batch).await? }).await?;
            out.done(&format!("cancelled {batch}"));
        }
        BatchVerb::Resume { batch } => {
            client.request(&ResumeBatch { batch: find(client, &batch).await? }).await?;
            out.done(&format!("resumed {batch}"));
        }
    }
    Ok(())
}

/// Returns the id of the batch with the name or id `text`.
async fn find(client: &Client, text: &str) -> CliResult<u64> {
    let batches = client.request(&ListBatches {}).await?;
    let batch = batches.iter().find(|batch| batch.name == text || text.parse() == Ok(batch.id));
    batch.map(|batch| batch.id).ok_or_else(|| CliError::Failed(format!("there is no batch {text}")))
}

fn batch_table(batches: &[BatchView]) -> String {
    let row = |batch: &BatchView| {
        let remaining = batch.remaining_ms.map(Duration::from_millis);
        vec![
            batch.id.to_string(),
            batch.name.clone(),
            format!("{}/{}", batch.succeeded, batch.total),
            batch.running.values().sum::<usize>().to_string(),
            batch.queued.to_string(),
            batch.failed.to_string(),
            batch.cancelled.to_string(),
            remaining.map_or_else(|| "-".to_owned(), text::span),
            text::format_time(batch.at),
        ]
    };
    let rows: Vec<_> = batches.iter().map(row).collect();
    let head = [
        ">ID",
        "NAME",
        ">DONE",
        ">RUNNING",
        ">QUEUED",
        ">FAILED",
        ">CANCELLED",
        ">LEFT",
        "STARTED",
    ];
    table(&head, &rows)
}
