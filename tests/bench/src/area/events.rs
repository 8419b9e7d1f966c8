//! Application events: append rate, and search time.
//!
//! Appends run on three nodes: one inside the benchmark, which reports all events, and two workers,
//! which replicate them. Searches run on a single node with a million events.

use std::time::Instant;

use covey_core::Command;
use covey_node::NodeHandle;
use covey_store::StoreEventQuery;
use covey_types::event::{AppEvent, EventClass, EventType};
use tokio::task::JoinSet;

use super::{RUNS, registry::together};
use crate::{
    error::BenchError,
    figure::Report as Figures,
    machine::{float, ms},
    site::{Discovery, Site},
    worker::{Worker, embed},
};

/// Concurrent callers with single events.
const CALLERS: usize = 64;
/// Events per caller and run.
const EACH: usize = 100;
/// Concurrent callers with batches, batches per caller and run, and events per batch.
const BATCH_CALLERS: usize = 8;
const BATCHES: usize = 50;
const BATCH: usize = 100;
/// Stored events, number of types, and number of searches.
const MANY: usize = 1_000_000;
const TYPES: usize = 20;
const SEARCHES: u32 = 200;
/// Warm-up searches before the measured ones.
const WARM_UP: u32 = 10;
/// Events per page.
const PAGE: u32 = 100;
/// Concurrent callers that fill the store, and batches per caller and round.
const FILLERS: usize = 4;
const FILLING: usize = 10;

pub(super) async fn measure(report: &mut Figures) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("tells", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("copies", Discovery::Keyed)?).await?,
        Worker::start(&site.data("copies_too", Discovery::Keyed)?).await?,
    ];
    together(&node, 3).await?;
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let rate = report_events(&node, work(0, CALLERS, EACH, 1)?).await?;
        rates.extend((run > 0).then_some(rate));
        together(&node, 3).await?;
    }
    report.median("append_1", "1/s", &rates);
    rates.clear();
    for run in 0..=RUNS {
        let rate = report_events(&node, work(0, BATCH_CALLERS, BATCHES, BATCH)?).await?;
        rates.extend((run > 0).then_some(rate));
        // The events of this run are replicated before the next.
        together(&node, 3).await?;
    }
    report.median("append_batch", "1/s", &rates);
    drop(workers);
    node.kill().await;
    search(report).await
}

/// Reports the batches of each caller in sequence, and returns events per second.
async fn report_events(
    node: &NodeHandle,
    work: Vec<Vec<Vec<AppEvent>>>,
) -> Result<f64, BenchError> {
    let events: usize = work.iter().flatten().map(Vec::len).sum();
    let begun = Instant::now();
    let mut told = JoinSet::new();
    for batches in work {
        let node = node.clone();
        told.spawn(async move {
            for reports in batches {
                let command = Command::Report { reports, class: EventClass::Local };
                node.command(node.id(), command).await?;
            }
            Ok::<(), BenchError>(())
        });
    }
    while let Some(done) = told.join_next().await {
        done.map_err(|error| refused(&error.to_string()))??;
    }
    Ok(float(events) / begun.elapsed().as_secs_f64())
}

/// Builds the batches of all callers, from event number `first`. Done before the measurement:
/// building events is work of the application.
fn work(
    first: usize,
    callers: usize,
    batches: usize,
    size: usize,
) -> Result<Vec<Vec<Vec<AppEvent>>>, BenchError> {
    let batch = |number: usize| events(first + number * size, size);
    let of = |caller| (caller * batches..(caller + 1) * batches).map(batch).collect();
    (0..callers).map(of).collect()
}

/// Measures a search for the newest hundred events of one type in a million.
async fn search(report: &mut Figures) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("searched", Discovery::Alone)?).await?;
    let size = AppEvent::MAX_BATCH;
    for first in (0..MANY).step_by(FILLERS * FILLING * size) {
        report_events(&node, work(first, FILLERS, FILLING, size)?).await?;
    }
    let mut times = Vec::new();
    for search in 0..WARM_UP + SEARCHES {
        let kind = kind(usize::try_from(search).unwrap_or(0))?;
        let kinds = [kind.as_str().to_owned()].into();
        let query = StoreEventQuery { kinds, limit: PAGE, ..StoreEventQuery::default() };
        let begun = Instant::now();
        let page = node.query_events(&query).await.map_err(|error| refused(&error.to_string()))?;
        let took = ms(begun.elapsed());
        if page.events.len() != PAGE as usize {
            return Err(refused(&format!("{} of {PAGE} are found", page.events.len())));
        }
        times.extend((search >= WARM_UP).then_some(took));
    }
    report.quantile("query_type_1m_p99", "ms", &times, 99);
    node.kill().await;
    Ok(())
}

/// Events of a shop application, a hundred bytes each.
fn events(first: usize, count: usize) -> Result<Vec<AppEvent>, BenchError> {
    let event = |number: usize| {
        let body = serde_json::json!({
            "order": number, "customer": number % 1_000, "total_cents": 1_999, "paid": true,
            "note": "left at the door",
        });
        Ok(AppEvent {
            kind: kind(number)?,
            body: body.as_object().cloned().unwrap_or_default().into(),
            correlation: None,
            parent: None,
            class: EventClass::Local,
            batch: None,
            source: None,
        })
    };
    (first..first + count).map(event).collect()
}

fn kind(number: usize) -> Result<EventType, BenchError> {
    let text = format!("shop.order.step-{}", number % TYPES);
    EventType::new(&text).map_err(|error| refused(&error.to_string()))
}

fn refused(answer: &str) -> BenchError {
    BenchError::Refused { command: "event.append".to_owned(), answer: answer.to_owned() }
}
