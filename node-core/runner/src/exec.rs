//! Commands that a person runs in a running agent.

use covey_types::exec::{ExecInput, ExecOutput};
use tokio::sync::mpsc;

/// Streams of a running command. Dropping `output` ends the command.
#[derive(Debug)]
pub struct ExecStreams {
    /// Input; closed once the command reads no more.
    pub input: mpsc::Sender<ExecInput>,
    /// Output, whose last item says how the command ended.
    pub output: mpsc::Receiver<ExecOutput>,
}

impl ExecStreams {
    /// Capacity of each queue; the writer waits while a queue is full. Full queues hold enough for
    /// a reader that fetches large output in batches.
    pub const CAPACITY: usize = 32;
}
