//! Application events: append rate, and search time.
//!
//! Appends run on three nodes: one inside the benchmark, which appends all events, and two workers,
//! which replicate them. Searches run on a single node with a million events.

use std::time::Instant;

use covey_database::StoreEventQuery;
use covey_node::NodeHandle;
use covey_node_logic::Command;
use covey_types::event::{AppEvent, EventClass, EventType};
use tokio::task::JoinSet;

use super::{RUNS, registry::await_convergence};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms},
    site::{Discovery, Site},
    worker::{Worker, embed},
};

/// Concurrent callers with single events.
const CALLERS: usize = 64;
/// Events per caller and run.
const EVENTS_PER_CALLER: usize = 100;
/// Concurrent callers with batches, batches per caller and run, and events per batch.
const BATCH_CALLERS: usize = 8;
const BATCHES_PER_CALLER: usize = 50;
const EVENTS_PER_BATCH: usize = 100;
/// Stored events, number of types, and number of searches.
const STORED_EVENTS: usize = 1_000_000;
const TYPES: usize = 20;
const SEARCHES: u32 = 200;
/// Warm-up searches before the measured ones.
const WARM_UP_SEARCHES: u32 = 10;
/// Events per page.
const PAGE_SIZE: u32 = 100;
/// Concurrent callers that fill the store, and batches per caller and round.
const FILL_CALLERS: usize = 4;
const FILL_BATCHES_PER_CALLER: usize = 10;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("writer", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("copies", Discovery::Keyed)?).await?,
        Worker::start(&site.data("copies_too", Discovery::Keyed)?).await?,
    ];
    await_convergence(&node, 3).await?;
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let rate = append_events(&node, build_batches(0, CALLERS, EVENTS_PER_CALLER, 1)?).await?;
        let is_warm_up = run == 0;
        if !is_warm_up {
            rates.push(rate);
        }
        await_convergence(&node, 3).await?;
    }
    report.median("append_1", "1/s", &rates);
    rates.clear();
    for run in 0..=RUNS {
        let rate = append_events(
            &node,
            build_batches(0, BATCH_CALLERS, BATCHES_PER_CALLER, EVENTS_PER_BATCH)?,
        )
        .await?;
        let is_warm_up = run == 0;
        if !is_warm_up {
            rates.push(rate);
        }
        // Waits until the events of this run are replicated, so that they do not load the next run.
        await_convergence(&node, 3).await?;
    }
    report.median("append_batch", "1/s", &rates);
    drop(workers);
    node.kill().await;
    search(report).await
}

/// Appends the batches of each caller in sequence, and returns events per second.
async fn append_events(
    node: &NodeHandle,
    batches_by_caller: Vec<Vec<Vec<AppEvent>>>,
) -> Result<f64, BenchError> {
    let events: usize = batches_by_caller.iter().flatten().map(Vec::len).sum();
    let started_at = Instant::now();
    let mut callers = JoinSet::new();
    for batches in batches_by_caller {
        let node = node.clone();
        callers.spawn(async move {
            for batch in batches {
                let command = Command::Report { reports: batch, class: EventClass::Local };
                node.command(node.id(), command).await?;
            }
            Ok::<(), BenchError>(())
        });
    }
    while let Some(result) = callers.join_next().await {
        result.map_err(|error| refused_error(&error.to_string()))??;
    }
    Ok(float(events) / started_at.elapsed().as_secs_f64())
}

/// Builds `batches` batches of `size` events for each caller, numbered from `first`. This happens
/// before the clock starts, because building events is work of the application.
fn build_batches(
    first: usize,
    callers: usize,
    batches: usize,
    size: usize,
) -> Result<Vec<Vec<Vec<AppEvent>>>, BenchError> {
    let batch = |number: usize| events(first + number * size, size);
    let batches_of = |caller| (caller * batches..(caller + 1) * batches).map(batch).collect();
    (0..callers).map(batches_of).collect()
}

/// Measures a search for the newest hundred events of one type in a million.
async fn search(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("searched", Discovery::Disabled)?).await?;
    let size = AppEvent::MAX_BATCH;
    for first in (0..STORED_EVENTS).step_by(FILL_CALLERS * FILL_BATCHES_PER_CALLER * size) {
        append_events(&node, build_batches(first, FILL_CALLERS, FILL_BATCHES_PER_CALLER, size)?)
            .await?;
    }
    let mut times = Vec::new();
    for search in 0..WARM_UP_SEARCHES + SEARCHES {
        let kind = kind(usize::try_from(search).unwrap_or(0))?;
        let kinds = [kind.as_str().to_owned()].into();
        let query = StoreEventQuery { kinds, limit: PAGE_SIZE, ..StoreEventQuery::default() };
        let started_at = Instant::now();
        let page = node
            .query_events(&query)
            .await
            .map_err(|error| refused_error(&error.to_string()))?;
        let duration_ms = ms(started_at.elapsed());
        if page.events.len() != PAGE_SIZE as usize {
            return Err(refused_error(&format!("{} of {PAGE_SIZE} are found", page.events.len())));
        }
        if search >= WARM_UP_SEARCHES {
            times.push(duration_ms);
        }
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
    EventType::new(&text).map_err(|error| refused_error(&error.to_string()))
}

fn refused_error(answer: &str) -> BenchError {
    BenchError::Refused { command: "event.append".to_owned(), answer: answer.to_owned() }
}
