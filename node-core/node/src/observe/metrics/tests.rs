//! Storage and export of metrics.

mod history;
mod prometheus;
mod series;
