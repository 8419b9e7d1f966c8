//! Steps of a history: commands of people, and events that happen to their computers.

use std::{collections::BTreeSet, fmt, time::Duration};

/// Number of a computer, from zero. A replacement has the number of its predecessor.
pub type Computer = usize;

/// Computers of a home, and the steps that happen there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct History {
    pub home: Home,
    pub steps: Vec<Step>,
}

/// Computers of a cluster. All are admins; computer 0 is the founder, stationary and not broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Home {
    /// Number of computers, from one to four.
    pub computers: usize,
    pub portable: BTreeSet<Computer>,
    /// Computer on which [`Agent::Notes`] exits with an error at each start, before any write.
    pub broken: Option<Computer>,
    /// Computer that [`Agent::Notes`] prefers when it is created.
    pub preferred: Option<Computer>,
    /// `true` if [`Agent::Notes`] is a stack whose data is a bind mount of the founder: its original
    /// folder. Creating the agent adopts that folder with its files.
    pub has_stack: bool,
}

/// Agent of a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Agent {
    /// Appends each write to its data folder, and syncs it before the acknowledgement.
    Notes,
    /// Has no data.
    Web,
}

impl Agent {
    /// All agents.
    pub const ALL: [Self; 2] = [Self::Notes, Self::Web];

    /// Returns the name of the agent in the cluster.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Notes => "notes",
            Self::Web => "web",
        }
    }
}

/// Step of a history. A step that is impossible at its time is skipped, so every part of a history
/// is a history too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Time passes.
    Wait(Duration),
    /// The source of writes changes.
    Load(Load),
    /// A person gives a command at a computer, and waits for the outcome.
    Command(Target, Command),
    /// As [`Self::Command`], but `victim` loses power `after` the command was given.
    Interrupted { from: Target, command: Command, victim: Target, after: Duration },
    /// An event happens to a computer.
    Event(Target, Event),
    /// All computers lose power at once, and stay off for this time.
    Outage(Duration),
    /// All faults end, and the model checks agents and data.
    Recover,
}

/// Computer of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// Computer that ran [`Agent::Notes`] last.
    Primary,
    /// Computer 0.
    Founder,
    /// Computer whose number is this much higher, in a circle, than that of the primary at the last
    /// recovery.
    Offset(usize),
}

/// Source of the writes of [`Agent::Notes`]; about one write a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Load {
    /// Nothing is written.
    Idle,
    /// Clients write through the nodes, on both sides of a partition.
    Clients,
    /// Each instance writes without a client, as a logger does.
    Logger,
}

/// Command of a person. No command is forced: one that warns of a loss counts as refused.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// Acts on an agent.
    Agent(Agent, Action),
    /// Restores the snapshot of [`Agent::Notes`] with this id. In a generated step, the id is empty,
    /// and the run chooses a listed snapshot.
    Restore(String),
    /// Discards a snapshot of [`Agent::Notes`].
    Discard(String),
    /// Lets [`Agent::Notes`] continue without the computer for which it waits.
    AcceptLoss,
    /// Brings a stack back to its original folder, and removes it.
    Release,
    /// Stops the node in good order. After a success, the run switches the computer off.
    Shutdown,
    /// Leaves the cluster.
    Leave,
    /// Removes another computer from the cluster in good order.
    Retire(Computer),
}

/// Command about one agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Starts the agent; creates it in version 0 if the computer does not know it.
    Start,
    /// Stops the agent.
    Stop,
    /// Restarts the agent.
    Restart,
    /// Removes the agent, but not its data.
    Remove,
    /// Changes a value that needs no restart, such as the restart limit.
    Edit,
    /// Sets the number of replicas.
    Scale(u32),
    /// Updates the agent to the version with this number.
    Update(u32),
    /// Updates the agent to a version that works for two seconds, and then exits with an error.
    BadUpdate(u32),
    /// Returns to the previous version.
    RollBack,
    /// Moves the agent.
    Move(Computer),
}

/// Event that happens to one computer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// The computer loses power, and with it all writes that are not synced.
    PowerOff,
    /// The computer starts.
    PowerOn,
    /// The computer sleeps; a portable one announces that.
    Sleep,
    /// The computer wakes.
    Wake,
    /// The computer loses its network.
    Unplug,
    /// The network returns.
    Plug,
    /// The disk has no room for snapshots; programs still write.
    FillDisk,
    /// The disk has room again.
    FreeDisk,
    /// The disk answers with I/O errors, and the computer stays on.
    FailDisk,
    /// The disk with the data of the agents turns read-only.
    ProtectDisk,
    /// The computer is switched off, and its disk is repaired.
    RepairDisk,
    /// The instance of [`Agent::Notes`] on the computer replaces all its files, as ransomware does.
    RewriteFiles,
    /// Each copy of a snapshot to the computer takes most of a minute.
    SlowLink,
    /// Copies are fast again.
    FastLink,
    /// A person writes to the original folder of a stack that runs elsewhere. If the computer is off,
    /// that happens before its node starts.
    EditOriginal,
    /// The disk with the original folder of a stack is missing.
    Unmount,
    /// That disk is back.
    Mount,
    /// An image of the disk is saved, as a power loss would leave the disk.
    SaveImage,
    /// The disk returns to its last image. The computer is off.
    RestoreImage,
    /// The disk is erased. The computer is off, and stays off until [`Self::Join`].
    Destroy,
    /// The computer becomes a member again, unless it still is one. After [`Self::Destroy`], a
    /// person revokes the former member and starts a new computer. All members are on.
    Join,
}

impl fmt::Display for History {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:?}", self.home)?;
        self.steps.iter().try_for_each(|step| writeln!(f, "  {step:?}"))
    }
}
