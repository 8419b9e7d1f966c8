//! Interface between a history and the cluster on which it runs.

use std::time::Duration;

use crate::{Agent, Command, Computer, Event, Load};

/// Number that identifies a write within a history.
pub type WriteId = u64;

/// Write that [`Agent::Notes`] has synced and acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write {
    pub id: WriteId,
    /// Computer of the program.
    pub computer: Computer,
    /// Version of the program.
    pub version: u32,
    /// Time by [`Driver::now`].
    pub at: Duration,
}

/// Running program of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Instance {
    /// Name of the agent, or of its replica.
    pub name: String,
    pub computer: Computer,
    /// Number that differs after a restart, such as the process id.
    pub run: u64,
}

/// Snapshot of [`Agent::Notes`] that the cluster lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    pub id: String,
    pub kind: SnapshotKind,
    /// Computers that the list names as its stores.
    pub computers: Vec<Computer>,
}

/// Role of a listed snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotKind {
    /// The agent continues with this snapshot.
    Newest,
    /// Earlier state.
    History,
    /// Side of a conflict.
    Conflict,
    /// Data of a removed agent.
    Removed,
}

/// Outcome of a command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The command reported success.
    Done,
    /// The command reported an error, or never answered. It may still take effect.
    Failed(String),
}

/// Cluster of a [`Home`](crate::Home), at first with all computers on and without agents.
///
/// The run gives commands and asks questions only at computers that are awake, and injects only
/// events that fit the state of their computer.
pub trait Driver {
    /// Returns the time since the start, without the time of [`Self::skip`].
    fn now(&self) -> Duration;

    /// Lets at most a second pass under a load. Programs outside the cluster write nothing.
    fn wait(&mut self, duration: Duration, load: Load);

    /// Advances the wall clocks while all computers are off, if the driver can.
    fn skip(&mut self, duration: Duration);

    /// Returns the writes since the last call, the oldest first.
    fn take_writes(&mut self) -> Vec<Write>;

    /// Gives a command, and abandons the previous one. Need not wait for the outcome.
    fn begin(&mut self, from: Computer, command: &Command);

    /// Returns the outcome of the last command; `None` while it runs.
    fn outcome(&mut self) -> Option<Outcome>;

    /// Injects an event. Returns `false`, and changes nothing, if the driver lacks such events.
    fn inject(&mut self, computer: Computer, event: Event) -> bool;

    /// Returns the programs of an agent that really run on members that are awake.
    fn instances(&mut self, agent: Agent) -> Vec<Instance>;

    /// Returns the writes in the folder of an instance of [`Agent::Notes`], the oldest first.
    fn folder(&mut self, instance: &Instance) -> Vec<WriteId>;

    /// Returns the ids of the snapshots from before mass changes, as a computer knows them.
    fn floor(&mut self, _from: Computer) -> Vec<String> {
        Vec::new()
    }

    /// Returns the writes in the original folder of a stack, the oldest first; none without a stack.
    fn original_folder(&mut self) -> Vec<WriteId> {
        Vec::new()
    }

    /// Returns the snapshots that a computer lists.
    fn snapshots(&mut self, from: Computer) -> Vec<Snapshot>;

    /// Returns the writes in a snapshot, the oldest first; `None` if it cannot be read.
    fn read(&mut self, from: Computer, id: &str) -> Option<Vec<WriteId>>;

    /// Returns `true` if the status at a computer states that all data is on a second computer.
    fn is_called_safe(&mut self, from: Computer) -> bool;

    /// Returns the status at a computer with its problems, for the report of a failure.
    fn status(&mut self, from: Computer) -> String;

    /// Runs the commands that the problems at a computer offer as remedies, and returns their
    /// texts. A remedy that only shows something does not count.
    fn apply_remedies(&mut self, from: Computer) -> Vec<String>;
}
