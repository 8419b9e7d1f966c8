//! Arguments of `covey run`, `covey map` and `covey job`.

use std::{ffi::OsString, path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use covey_types::{Name, secret::SecretName};

use super::{confinement::ConfinementArgs, pair};
use crate::text::{parse_cpus, parse_span};

#[derive(Debug, Args)]
#[command(
    after_help = "The command runs in an empty folder with the files that you send, and you see \
its output here. It stops when you press Ctrl-C or close the terminal. If its computer goes \
offline, the exit code is 255. After signal N, it is 128 + N.

To run a container, use `covey start NAME --image IMAGE`.

Examples:
  covey run -- uname -a
  covey run --needs gpu=yes --send a.blend --fetch 'out/*.png' -- blender -b a.blend -o //out/ -a
  covey run --detach -- make -C /srv/site"
)]
pub(crate) struct RunArgs {
    /// Files and folders that the command needs. They keep their relative paths
    #[arg(long, value_name = "PATH", num_args = 1..)]
    pub(crate) send: Vec<PathBuf>,
    /// Files to copy back when the command is done, such as 'out/*.png'
    #[arg(long, value_name = "PATTERN", num_args = 1..)]
    pub(crate) fetch: Vec<String>,
    /// Don't read standard input, for example in a `while read` loop
    #[arg(long, short)]
    pub(crate) no_input: bool,
    /// Run in the background, and print the job's number
    #[arg(long, short, conflicts_with = "fetch")]
    pub(crate) detach: bool,
    #[command(flatten)]
    pub(crate) job: JobArgs,
    /// Program and arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<OsString>,
}

#[derive(Debug, Args)]
#[command(
    after_help = "Covey runs one job for each argument after ':::', or for each line of standard \
input. If you give several ':::' lists, all combinations run. The exit code is the number of failed \
jobs, up to 101.

Placeholders for the command and the paths:
  {}         the argument; added at the end if you use no placeholder
  {.}        without its extension
  {/}        without its folder
  {/.}       without folder and extension
  {//}       its folder
  {#}        the job's number
  {1}, {2.}  the argument from the first or second list
  In a script for `sh -c`, Covey adds the quotes for you.

Examples:
  covey map --send {} --fetch {}.gz -- gzip {} ::: *.log
  covey map --send {} -- sh -c 'sort {} | uniq -d' ::: *.txt
  ls *.wav | covey map --send {} --fetch {.}.mp3 -- ffmpeg -i {} {.}.mp3"
)]
pub(crate) struct MapArgs {
    /// Files and folders to send along with each job, such as {}
    #[arg(long, value_name = "PATH", num_args = 1..)]
    pub(crate) send: Vec<String>,
    /// Files to copy back after each job, such as {.}.mp3. A job fails if none match
    #[arg(long, value_name = "PATTERN", num_args = 1..)]
    pub(crate) fetch: Vec<String>,
    /// Maximum number of jobs at a time. Default: one for each CPU
    #[arg(long, short, value_name = "NUMBER")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) jobs: Option<u16>,
    /// Run all jobs, even if some fail
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Split standard input at null bytes, for `find -print0`
    #[arg(long, short = '0')]
    pub(crate) null: bool,
    /// Name for this batch. If you run it again with the same name, successful jobs are skipped
    #[arg(long)]
    pub(crate) name: Option<Name>,
    /// Run in the background, and print an id for `covey job map wait`
    #[arg(long, short)]
    pub(crate) detach: bool,
    #[command(flatten)]
    pub(crate) job: JobArgs,
    /// Program and arguments
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub(crate) command: Vec<OsString>,
}

/// Arguments of every job.
#[derive(Debug, Args)]
pub(crate) struct JobArgs {
    /// Computer to run on. Default: the least busy one
    #[arg(long, value_name = "NODE")]
    pub(crate) on: Option<String>,
    /// Run only on computers with this label and value
    #[arg(long, value_name = "K=V", value_parser = pair)]
    pub(crate) needs: Vec<(String, String)>,
    /// Set an environment variable
    #[arg(long, short, value_name = "K=V", value_parser = pair)]
    pub(crate) env: Vec<(String, String)>,
    /// Pass a secret from `covey secret set` as an environment variable
    #[arg(long, value_name = "NAME")]
    pub(crate) secret: Vec<SecretName>,
    /// Stop the command after this time, with exit code 124. Default and maximum: 30 days
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// Memory limit in MiB. Above it, the command is killed with exit code 137. Default: unlimited
    #[arg(long, value_name = "MIB")]
    pub(crate) memory: Option<u32>,
    /// CPU limit, such as 0.5 for half a core. Default: unlimited
    #[arg(long = "cpus", value_name = "NUMBER", value_parser = parse_cpus)]
    pub(crate) cpu_percent: Option<u32>,
    #[command(flatten)]
    pub(crate) confinement: ConfinementArgs,
}

#[derive(Debug, Subcommand)]
pub(crate) enum JobVerb {
    /// List current and recent jobs, newest first
    Ls {
        /// Maximum number of jobs, up to 1,000
        #[arg(long, default_value_t = 20)]
        limit: u32,
    },
    /// Show a job and its result
    Show {
        /// Number of the job
        job: u64,
    },
    /// Print a job's output
    Logs {
        /// Number of the job
        job: u64,
        /// Keep printing output until the job is done
        #[arg(long, short)]
        follow: bool,
    },
    /// Wait until a job is done, and return its exit code
    Wait {
        /// Number of the job
        job: u64,
    },
    /// Copy a finished job's `--fetch` files to this folder. No file is overwritten
    Fetch {
        /// Number of the job
        job: u64,
    },
    /// Stop jobs
    Cancel {
        /// Numbers of the jobs
        #[arg(required = true)]
        jobs: Vec<u64>,
    },
    /// Manage the batches that `covey map` started
    Map {
        #[command(subcommand)]
        verb: MapVerb,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum MapVerb {
    /// List batches and single jobs with their progress, unfinished ones first
    Ls,
    /// Wait for a background batch, print its output, and copy its files to this folder
    Wait {
        /// Name or id of the batch. If several have this name, Covey takes the first in the list
        map: String,
    },
    /// Stop all jobs in a batch
    Cancel {
        /// Name or id of the batch. If several have this name, Covey takes the first in the list
        map: String,
    },
    /// Repeat a job or batch that you started in this computer's panel
    Repeat {
        /// Name or id of the batch. If several have this name, Covey takes the first in the list
        map: String,
    },
    /// Retry the failed and cancelled jobs of a batch that you started here, in the panel or with
    /// `--detach`
    Resume {
        /// Name or id of the batch. If several have this name, Covey takes the first in the list
        map: String,
    },
}
