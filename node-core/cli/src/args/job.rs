//! Arguments of `covey run`, `covey map` and `covey job`.

use std::{ffi::OsString, path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use covey_types::{Name, secret::SecretName};

use super::{confinement::ConfinementArgs, pair};
use crate::text::{parse_cpus, parse_span};

#[derive(Debug, Args)]
#[command(
    after_help = "The command runs in an empty folder with the sent files, and ends with this one: \
by Ctrl-C, or when the terminal closes. A signal N ends it with the exit code 128 + N. If its \
computer is lost, the exit code is 255.

Examples:
  covey run -- uname -a
  covey run --needs gpu=yes --send a.blend --fetch 'out/*.png' -- blender -b a.blend -o //out/ -a
  covey run --detach -- make -C /srv/site"
)]
pub(crate) struct RunArgs {
    /// Files and folders to send along; their paths in the current folder stay the same
    #[arg(long, value_name = "PATH", num_args = 1..)]
    pub(crate) send: Vec<PathBuf>,
    /// Files to fetch into the current folder at the end: patterns such as 'out/*.png'
    #[arg(long, value_name = "PATTERN", num_args = 1..)]
    pub(crate) fetch: Vec<String>,
    /// Leave standard input unread, as in a loop that reads it
    #[arg(long, short)]
    pub(crate) no_input: bool,
    /// Return at once and print the number of the job, which continues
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
    after_help = "Each argument after ':::', or else each line of standard input, is one job. In \
the command and in the paths stand: {} for the argument, {.} without its extension, {/} without its \
folder, {//} for its folder, {/.} without both, {#} for the number of the job. Without any of them, \
the argument is added to the command. With several lists, each after ':::', all combinations run, \
and {1}, {2.} and so on name their arguments. In the script of `sh -c`, Covey quotes the argument. The exit code is the number of failed jobs, at most 101.

Examples:
  covey map --send {} --fetch {}.gz -- gzip {} ::: *.log
  covey map --send {} -- sh -c 'sort {} | uniq -d' ::: *.txt
  ls *.wav | covey map --send {} --fetch {.}.mp3 -- ffmpeg -i {} {.}.mp3"
)]
pub(crate) struct MapArgs {
    /// Files and folders to send along with each job, such as {}
    #[arg(long, value_name = "PATH", num_args = 1..)]
    pub(crate) send: Vec<String>,
    /// Files to fetch after each job, such as {.}.mp3; a job that leaves none has failed
    #[arg(long, value_name = "PATTERN", num_args = 1..)]
    pub(crate) fetch: Vec<String>,
    /// Maximum number of jobs at a time; default: one for each CPU
    #[arg(long, short, value_name = "NUMBER")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    pub(crate) jobs: Option<u16>,
    /// Run all jobs, even if some fail
    #[arg(long)]
    pub(crate) keep_going: bool,
    /// Arguments on standard input end with a null byte, as those of `find -print0`
    #[arg(long, short = '0')]
    pub(crate) null: bool,
    /// Name of the whole: repeated under the same name, it runs only what has not succeeded
    #[arg(long)]
    pub(crate) name: Option<Name>,
    /// Send the files, print the id of the map and return; `covey job map wait` gets the results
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
    /// Name, id or id prefix of the computer; default: the least busy one
    #[arg(long, value_name = "NODE")]
    pub(crate) on: Option<String>,
    /// Label that the computer must have
    #[arg(long, value_name = "K=V", value_parser = pair)]
    pub(crate) needs: Vec<(String, String)>,
    /// Environment variable of the command
    #[arg(long, short, value_name = "K=V", value_parser = pair)]
    pub(crate) env: Vec<(String, String)>,
    /// Secret that the command gets as an environment variable; set by `covey secret set`
    #[arg(long, value_name = "NAME")]
    pub(crate) secret: Vec<SecretName>,
    /// Time after which the command is ended, with the exit code 124; default and maximum: 30 days
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) timeout: Option<Duration>,
    /// Memory in MiB above which the command is killed, with the exit code 137; default: unlimited
    #[arg(long, value_name = "MIB")]
    pub(crate) memory: Option<u32>,
    /// Number of CPUs to which the command is throttled, such as 0.5; default: unlimited
    #[arg(long = "cpus", value_name = "NUMBER", value_parser = parse_cpus)]
    pub(crate) cpu_percent: Option<u32>,
    #[command(flatten)]
    pub(crate) confinement: ConfinementArgs,
}

#[derive(Debug, Subcommand)]
pub(crate) enum JobVerb {
    /// List open and recent jobs, newest first
    Ls {
        /// Maximum number of jobs, at most 1,000
        #[arg(long, default_value_t = 20)]
        limit: u32,
    },
    /// Show a job and its result
    Show {
        /// Number of the job
        job: u64,
    },
    /// Print the output of a job
    Logs {
        /// Number of the job
        job: u64,
        /// Follow the output until the job ends
        #[arg(long, short)]
        follow: bool,
    },
    /// Wait until a job ends, and return its exit code
    Wait {
        /// Number of the job
        job: u64,
    },
    /// Bring the `--fetch` files of an ended job to the current folder, replacing no file
    Fetch {
        /// Number of the job
        job: u64,
    },
    /// End jobs on their computers
    Cancel {
        /// Numbers of the jobs
        #[arg(required = true)]
        jobs: Vec<u64>,
    },
    /// List, wait for, cancel and resume whole maps
    Map {
        #[command(subcommand)]
        verb: MapVerb,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum MapVerb {
    /// List maps and single jobs with their progress, open ones first
    Ls,
    /// Wait for a detached map: print its output, and fetch its files into the current folder
    Wait {
        /// Name or id; of several with one name, the first in the list
        map: String,
    },
    /// End the open jobs of a map, and start no further ones
    Cancel {
        /// Name or id; of several with one name, the first in the list
        map: String,
    },
    /// Run a job or a map again that you started in the panel of this computer
    Repeat {
        /// Name or id; of several with one name, the first in the list
        map: String,
    },
    /// Run the failed and cancelled jobs of a map that you started here, in the panel or detached
    Resume {
        /// Name or id; of several with one name, the first in the list
        map: String,
    },
}
