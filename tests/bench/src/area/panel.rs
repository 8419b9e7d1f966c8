//! Panel: load on the page, and latency from event to screen.
//!
//! Measured in Chromium. For the load, a replayed node publishes 50 generated nodes and 1,000
//! agents that all change each second, for a minute on Home and a minute on the table of agents.
//!
//! - `tick_p95`: script time of the main thread per second on both pages, in thread time.
//! - `hidden_tick_p95`: the same on Home, while the page is told that its window is hidden.
//! - `long_tasks`: tasks of the main thread over 50 ms of thread time, on either page or on
//!   Activity.
//! - `map_fps`: frames per second of wall time on Home, the map of the cluster.
//!
//! `event_to_screen_p95` is measured on one of three real nodes. The time starts at the stamp of an
//! event: the start or crash of a local program, or the loss of another node. It ends with the
//! first frame on screen that was committed after the document showed the event, according to the
//! browser's trace.

use crate::{
    error::BenchError,
    figure::Report,
    script::{FigureSpec, measure as run},
};

const LOAD: [FigureSpec; 4] = [
    FigureSpec("tick_p95", "ms", 95),
    FigureSpec("hidden_tick_p95", "ms", 95),
    FigureSpec("long_tasks", "count", 100),
    FigureSpec("map_fps", "1/s", 50),
];
const SCREEN: [FigureSpec; 1] = [FigureSpec("event_to_screen_p95", "ms", 95)];

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let load_result = run(report, &[], "load", &LOAD).await;
    run(report, &[], "screen", &SCREEN).await?;
    load_result
}
