//! Arguments of `covey demo`.

use std::{ffi::OsString, path::PathBuf};

use clap::{Args, Subcommand};

#[derive(Debug, Args)]
#[command(after_help = "Without a command, starts the demo, or shows the one that is running.
Any other command of Covey works after `covey demo` too, and goes to the demo.

Examples:
  covey demo
  covey demo sign 'Hello!'
  covey demo off attic
  covey demo status")]
pub(crate) struct DemoArgs {
    #[command(subcommand)]
    pub(crate) verb: Option<DemoVerb>,
    /// End when standard input closes, or when nobody uses the demo any more
    #[arg(long, hide = true)]
    pub(crate) attached: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum DemoVerb {
    /// Write an entry into the guest book
    Sign {
        /// Text of the entry
        #[arg(required = true)]
        text: Vec<String>,
    },
    /// Print the guest book, and the computer that serves it
    Read,
    /// Pull the plug on a computer
    Off {
        /// desk, attic or studio
        computer: String,
    },
    /// Switch a computer on again
    On {
        /// desk, attic or studio
        computer: String,
    },
    /// Stop the demo, and delete its files
    End,
    /// Run a process of the demo
    #[command(hide = true, subcommand)]
    Process(DemoProcess),
    #[command(external_subcommand)]
    Other(Vec<OsString>),
}

#[derive(Debug, Subcommand)]
pub(crate) enum DemoProcess {
    /// Run a node until standard input closes
    Computer {
        /// Folder of the demo
        folder: PathBuf,
        /// Name of the node
        name: String,
    },
    /// Serve the guest book
    Guestbook,
    /// Run an agent of the café
    Cafe {
        /// guests, waiter, baker, cook or pantry
        role: String,
    },
    /// Count prime numbers, to make some load
    Primes,
    /// Delete the folder of the demo once standard input closes
    Cleanup,
}
