//! Arguments of `covey agent`, and of the commands for one agent.

mod data;
mod message;
mod place;
mod start_help;
mod update;

use std::{path::PathBuf, time::Duration};

use clap::{Arg, ArgGroup, Args, Subcommand};
use covey_node::rpc::AsyncHandle;
use covey_types::{
    Name, Wall,
    agent::{Builtin, PortBinding, RestartPolicy},
    secret::SecretName,
};

use super::{
    choices::{BUILTINS, RESTARTS, choice},
    confinement::ConfinementArgs,
    pair,
};
use crate::{
    text::{parse_cpus, parse_span},
    time::parse_time,
};
use data::DataArgs;
use place::PlacementArgs;

pub(crate) use message::{BroadcastArgs, CallArgs, TopicVerb};
pub(crate) use update::{
    DecideArgs, ImagesArgs, RollbackArgs, SetAgentArgs, UpdateTarget, UpdateVerb,
};

/// Group of the arguments of `covey start` that state what to run.
const RUNTIME: &str = "runtime";
const RUNTIME_ARGUMENTS: [&str; 5] = ["command", "image", "spec", "builtin", "url"];

/// Verbs for agents that also work without the noun: `covey ls` is `covey agent ls`.
#[derive(Debug, Subcommand)]
pub(crate) enum EverydayVerb {
    /// Start a container or a program, and keep it running
    Start(Box<StartArgs>),
    /// Stop agents until you start them again
    Stop {
        /// Names of the agents
        #[arg(value_name = "AGENT")]
        names: Vec<Name>,
        /// Stop only this service of a stack
        #[arg(long, value_name = "NAME")]
        service: Option<String>,
        /// How long to wait until they have stopped (0s: don't wait). Default: based on their stop
        /// timeouts
        #[arg(long, value_name = "DURATION", value_parser = parse_span, conflicts_with = "service")]
        wait: Option<Duration>,
    },
    /// Restart agents
    ///
    /// Volumes and data folders are kept, and so is the state of an agent with `--keep-state`.
    /// A program keeps the files that it was sent: `covey start --replace` sends your edits.
    Restart {
        /// Names of the agents
        #[arg(value_name = "AGENT", required = true)]
        names: Vec<Name>,
        /// Restart only this service of a stack
        #[arg(long, value_name = "NAME")]
        service: Option<String>,
        /// How long to wait until they run again (0s: don't wait). Default: based on their timeouts
        #[arg(long, value_name = "DURATION", value_parser = parse_span, conflicts_with = "service")]
        wait: Option<Duration>,
    },
    /// Stop agents, and remove them from the cluster
    ///
    /// Their state and their snapshots are kept until you discard them with `covey data discard`.
    #[command(aliases = ["remove", "delete"])]
    Rm {
        /// Names of the agents
        #[arg(value_name = "AGENT", required = true)]
        names: Vec<Name>,
        /// Continue even if data would be lost or become unreachable
        #[arg(long)]
        force: bool,
        /// Bring back agents that you removed on this computer, with their state or files
        #[arg(long, conflicts_with = "force")]
        undo: bool,
    },
    /// List all agents, and the computers that run them
    #[command(alias = "list")]
    Ls {
        /// Print only the names
        #[arg(long, short)]
        quiet: bool,
    },
    /// List the agents that run, or that should run and don't
    Ps {
        /// Also list agents that you stopped, or that finished without an error
        #[arg(long, short)]
        all: bool,
        /// Print only the names
        #[arg(long, short)]
        quiet: bool,
    },
    #[command(flatten)]
    Update(UpdateVerb),
    /// Show an agent's state, command, addresses and data
    #[command(aliases = ["inspect", "describe"])]
    Show {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Print an agent's log, from every computer that ran it
    #[command(alias = "log")]
    Logs(LogsArgs),
    /// Move an agent to another computer
    #[command(alias = "mv")]
    Move(MoveArgs),
    /// Open the panel, or an agent's web page, in your browser
    Open {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
    },
    /// Show your agents' uptime and outages
    #[command(alias = "availability", alias = "outages")]
    Uptime {
        /// Agent whose outages you want to see. Default: a summary of all agents
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
        /// How far back to look for outages, such as 24h or 7d
        #[arg(long, value_name = "DURATION", default_value = "30d", value_parser = parse_span)]
        since: Duration,
    },
    /// Print an agent's addresses
    Url {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum AgentVerb {
    #[command(flatten)]
    Everyday(EverydayVerb),
    /// Change an agent's settings, and wait until the new version runs
    Set(Box<SetAgentArgs>),
    /// List an agent's images and their updates, or turn on automatic updates
    Images(ImagesArgs),
    /// Send an agent a message and print its response
    Call(CallArgs),
    /// Send one message to many agents. Exits with 1 if any call fails
    Broadcast(BroadcastArgs),
    /// Show who calls which agent, with errors and response times
    Calls {
        /// Show only the calls from and to this agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
    },
    /// Print the response to a call made with `--later`. Exits with 4 if there is none yet
    Result {
        /// Handle that `covey agent call --later` printed
        handle: AsyncHandle,
        /// How long to wait for the response, up to ten minutes
        #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = parse_span)]
        wait: Duration,
    },
    /// Print the state of an agent with `--keep-state` as JSON, also after you removed the agent
    State {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Print an earlier state, or the other side of a conflict: an id from `covey data ls`, or
        /// a time such as `yesterday` or `2h`
        #[arg(long)]
        snapshot: Option<String>,
    },
    /// Explain why an agent runs where it does, or why it is waiting
    Why {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Decide about an update whose new version doesn't answer
    Decide(DecideArgs),
    /// List the tools of MCP servers
    Tools {
        /// Name of the agent. Default: all
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
        /// Only tools with these words in their name or description
        #[arg(long, value_name = "WORDS")]
        search: Option<String>,
    },
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new(RUNTIME).args(RUNTIME_ARGUMENTS).multiple(true))]
#[command(group = ArgGroup::new("kept").args(["keep_data", "volume"]).multiple(true))]
#[command(mut_args = require_runtime, mut_args = start_help::arrange)]
#[command(after_help = start_help::SHORT_ENDING, after_long_help = start_help::LONG_ENDING)]
pub(crate) struct StartArgs {
    /// Name for the agent. A name alone starts a stopped agent again
    #[arg(required_unless_present_any = ["spec", "name_option"], value_name = "AGENT")]
    name: Option<Name>,
    /// Name for the agent, written as for `docker run`
    #[arg(long = "name", value_name = "NAME", conflicts_with = "name")]
    name_option: Option<Name>,
    /// Start only this service of a running stack
    #[arg(long, value_name = "NAME", conflicts_with_all = [RUNTIME, "wait"])]
    pub(crate) service: Option<String>,
    /// Run one of Covey's sample agents
    #[arg(long, value_parser = choice::<Builtin>(BUILTINS), group = "what")]
    pub(crate) builtin: Option<Builtin>,
    /// Read the agent's settings from a JSON file. File paths in it are relative to that file
    #[arg(long, value_name = "FILE", group = "what")]
    pub(crate) spec: Option<PathBuf>,
    /// Share a hosted model API, such as `https://api.example.com/v1`. Pass its key with
    /// `--secret`
    #[arg(
        long,
        group = "what",
        conflicts_with_all = [
            "image", "file", "env", "folder", "port", "tcp", "messages", "memory",
            "start_timeout", "stop_timeout",
        ]
    )]
    pub(crate) url: Option<String>,
    /// Program to run, with its arguments
    ///
    /// Files that you give by relative paths are copied to the computer that runs the program. With
    /// `--image`, this replaces the image's command.
    #[arg(last = true, value_name = "PROGRAM", group = "what")]
    pub(crate) command: Vec<String>,
    /// Run this image with Docker or Podman
    #[arg(long, conflicts_with_all = ["builtin", "spec", "file", "folder", "messages"])]
    pub(crate) image: Option<String>,
    /// Mount a volume or folder: `NAME:/PATH`, `./DIR:/PATH`
    ///
    /// A named volume gets snapshots, and moves with the container to other computers. A folder (a
    /// bind mount) stays on its computer, without snapshots. Add `:ro` to make either read-only.
    #[arg(long, short, requires = "image")]
    pub(crate) volume: Vec<String>,
    /// Mount a volume that already exists in Docker or Podman. It stays on its computer, without
    /// snapshots
    #[arg(long, value_name = "NAME:/PATH", requires = "image")]
    pub(crate) external_volume: Vec<String>,
    /// Copy a file or folder into the program's working folder. `FROM=NAME` renames a file
    #[arg(long, value_name = "PATH", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) file: Vec<String>,
    /// Set an environment variable
    #[arg(
        long,
        short,
        value_name = "K=V",
        value_parser = pair,
        conflicts_with_all = ["builtin", "spec"]
    )]
    pub(crate) env: Vec<(String, String)>,
    /// Pass a secret as an environment variable
    ///
    /// Store it first with `covey secret set`.
    #[arg(long, value_name = "NAME", conflicts_with = "builtin")]
    pub(crate) secret: Vec<SecretName>,
    /// Run the program in this folder, which must exist on the computer that runs it. Default: a
    /// new folder
    #[arg(long, value_name = "DIR", conflicts_with_all = ["builtin", "spec", "file"])]
    pub(crate) folder: Option<PathBuf>,
    /// Its web port (80), or a port to publish (8081:80)
    ///
    /// A number alone is the port on which it serves HTTP. With 0, Covey picks a free port and sets
    /// the variable PORT.
    ///
    /// For a container, you can publish ports as in Docker: `8081:80`, `127.0.0.1:8081:80` or
    /// `53:53/udp`. Without an address, everybody on your network can use the port.
    #[arg(long, short, value_parser = parse_port, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) port: Vec<PortArg>,
    /// Its TCP port, which you can then use on every computer. With 0, Covey picks a port and sets
    /// the variable `PORT_TCP`
    #[arg(long, value_name = "PORT", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) tcp: Option<u16>,
    /// URL path for the health check, such as `/health`. Any status below 400 is healthy
    #[arg(long, value_name = "PATH", requires = "port")]
    pub(crate) health: Option<String>,
    #[command(flatten)]
    pub(crate) reach: ReachArgs,
    /// Let the program receive calls, as JSON-RPC 2.0 lines on its standard input and output
    #[arg(long, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) messages: bool,
    /// Save what the agent holds in memory before it answers
    ///
    /// The state survives restarts, updates, moves and failovers, and is in the backup. Print it
    /// with `covey agent state`, and restore an earlier one with `covey data`. A program needs
    /// `--messages` for this.
    #[arg(long, conflicts_with_all = ["image", "url", "keep_data"])]
    pub(crate) keep_state: bool,
    /// Memory limit in MiB. Default: 512 with `--messages`, otherwise unlimited
    #[arg(long, value_name = "MIB", conflicts_with = "builtin")]
    pub(crate) memory: Option<u32>,
    /// CPU limit, such as 0.5 for half a core. Default: unlimited
    #[arg(long = "cpus", value_name = "NUMBER", value_parser = parse_cpus)]
    pub(crate) cpu_percent: Option<u32>,
    /// Kind of work that the agent offers, so that tasks and sessions can find it
    #[arg(long, value_name = "CAPABILITY")]
    pub(crate) cap: Vec<String>,
    /// Run it on this computer, whenever that is online
    #[arg(long, value_name = "NODE")]
    pub(crate) on: Option<String>,
    /// Run only on this operating system: linux, macos or windows
    #[arg(long)]
    pub(crate) os: Vec<String>,
    /// Run only on this kind of processor: `x86_64` or `aarch64`
    #[arg(long)]
    pub(crate) arch: Vec<String>,
    #[command(flatten)]
    pub(crate) data: DataArgs,
    #[command(flatten)]
    pub(crate) confinement: ConfinementArgs,
    #[command(flatten)]
    pub(crate) place: PlacementArgs,
    /// When to restart the agent after it exits
    #[arg(long, value_parser = choice::<RestartPolicy>(RESTARTS))]
    pub(crate) restart: Option<RestartPolicy>,
    /// How long the program may take to open its port or to answer `initialize`. Default: 60s with
    /// `--port`, `--tcp`, `--mcp` or `--image`, otherwise 10s
    #[arg(long, value_name = "DURATION", value_parser = parse_span, conflicts_with = "builtin")]
    pub(crate) start_timeout: Option<Duration>,
    /// How long the program may take to exit before Covey kills it. Default: 30s, or 5s with
    /// `--class exclusive` and `majority-only`, because their failover waits this long
    #[arg(long, value_name = "DURATION", value_parser = parse_span, conflicts_with = "builtin")]
    pub(crate) stop_timeout: Option<Duration>,
    /// Update the agent if it exists already
    ///
    /// If the new version fails to start, Covey goes back to the old one.
    #[arg(long)]
    replace: bool,
    /// Update the agent at each save, and show its log
    ///
    /// Starts or replaces the agent, and then sends its files whenever they change. After Ctrl-C,
    /// the agent keeps running.
    #[arg(long, conflicts_with_all = ["wait", "detach", "dry_run", "data_from", "service"])]
    pub(crate) watch: bool,
    /// How long to wait until the agent runs (0s: don't wait). Default: a little longer than its
    /// timeouts
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    wait: Option<Duration>,
    /// Return at once, like `--wait 0s`. The agent runs in the background either way
    #[arg(long, short, conflicts_with_all = ["wait", "service"])]
    detach: bool,
}

impl StartArgs {
    pub(crate) fn name(&self) -> Option<&Name> {
        self.name.as_ref().or(self.name_option.as_ref())
    }

    /// Returns `true` if the start may update an agent that exists already.
    pub(crate) fn replaces(&self) -> bool {
        self.replace || self.watch
    }

    /// Returns the longest time to wait until the agent runs; `None` for the default.
    pub(crate) fn wait(&self) -> Option<Duration> {
        if self.detach { Some(Duration::ZERO) } else { self.wait }
    }

    /// Returns the name if the arguments specify nothing to run, and thus refer to an existing
    /// agent.
    pub(crate) fn existing_agent(&self) -> Option<&Name> {
        let is_new = !self.command.is_empty()
            || self.image.is_some()
            || self.spec.is_some()
            || self.builtin.is_some()
            || self.url.is_some();

        if is_new { None } else { self.name() }
    }
}

/// Value of `--port`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum PortArg {
    /// Port on which the agent serves HTTP, as in `--port 80`.
    Http(u16),
    /// Port in the notation of Docker, as in `-p 8081:80`.
    Published(PortBinding),
}

fn parse_port(text: &str) -> Result<PortArg, String> {
    match text.parse() {
        Ok(number) => Ok(PortArg::Http(number)),
        Err(_) => covey_import::parse_binding(text).map(PortArg::Published),
    }
}

/// Parses the value of `--publish`, which users of Docker know as the long form of `-p`.
fn parse_published_number(text: &str) -> Result<u16, &'static str> {
    text.parse()
        .map_err(|_| "expected one port number; for a pair of ports, use `-p 8081:80`")
}

/// Parses a number of lines, or `all`.
fn parse_line_count(text: &str) -> Result<usize, &'static str> {
    if text == "all" {
        return Ok(usize::MAX);
    }
    text.parse().map_err(|_| "expected a number, or `all`")
}

/// Makes an option require an argument that specifies what to run. Without one, `covey start`
/// resumes an existing agent, and would ignore the option.
fn require_runtime(argument: Arg) -> Arg {
    let id = argument.get_id().as_str();
    let stands_alone =
        ["name", "wait", "detach", "service"].contains(&id) || RUNTIME_ARGUMENTS.contains(&id);
    if stands_alone {
        argument
    } else {
        argument.requires(RUNTIME)
    }
}

#[derive(Debug, Args)]
pub(crate) struct ReachArgs {
    /// Let every device on your network connect
    ///
    /// The web port is then at `http://NAME.local:4703`, and a TCP port keeps its number.
    #[arg(long, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) lan: bool,
    /// Also answer to this host name, such as `photos.home.arpa` or `*.example.org`
    #[arg(long, value_name = "NAME", requires = "port")]
    pub(crate) host: Vec<String>,
    /// Also serve the web port at `localhost:NUMBER` on every computer. With `--lan`, other devices
    /// can use this port too
    #[arg(long, value_name = "NUMBER", requires = "port", value_parser = parse_published_number)]
    pub(crate) publish: Option<u16>,
    /// Send each client to the same replica (sticky sessions), as socket.io and Gradio need
    #[arg(long, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) affinity: bool,
    /// Share the models of an OpenAI-compatible server, such as llama.cpp or vLLM. Every computer
    /// then offers them at `http://localhost:4702/v1`
    #[arg(long, requires = "port")]
    pub(crate) models: bool,
    /// Share an MCP server. Covey talks to it on standard input and output, at `/mcp` on its
    /// `--port`, or at its `--url`. A container needs `--port`
    #[arg(long, conflicts_with_all = ["builtin", "spec", "messages", "models", "url"])]
    pub(crate) mcp: bool,
    /// Ask a person before each call to this tool. The name may end in `*`
    #[arg(long, value_name = "TOOL", requires = "mcp")]
    pub(crate) approve: Vec<String>,
    /// Allow browser requests from another site: an agent's name, or an origin such as
    /// `http://localhost:3000`
    #[arg(long, value_name = "PAGE", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) origin: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Print only the last lines: a number, or `all`. Default: 50, or all with `--since`
    #[arg(long, short = 'n', visible_alias = "tail", value_parser = parse_line_count)]
    pub(crate) lines: Option<usize>,
    /// Start at this time: `10m` or `1h30m` ago, or `2026-01-31T08:00` (local time. Add Z for UTC)
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) since: Option<Wall>,
    /// Stop at this time, written as for `--since`
    #[arg(long, value_name = "TIME", value_parser = parse_time)]
    pub(crate) until: Option<Wall>,
    /// Show each line's time to the millisecond, instead of to the second
    #[arg(long, short)]
    pub(crate) timestamps: bool,
    /// Keep printing new lines
    #[arg(long, short)]
    pub(crate) follow: bool,
    /// Print only lines that contain this text, regardless of case
    #[arg(long, value_name = "TEXT")]
    pub(crate) search: Option<String>,
    /// Print only the lines of this service of a stack
    #[arg(long, value_name = "NAME")]
    pub(crate) service: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct MoveArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// The computer's name or id
    #[arg(required_unless_present = "anywhere")]
    pub(crate) node: Option<String>,
    /// Let Covey choose the computer
    #[arg(long, conflicts_with_all = ["node", "force", "wait"])]
    pub(crate) anywhere: bool,
    /// Move all stacks that were set up on the same computer, except those that must stay there
    #[arg(long, conflicts_with = "anywhere")]
    pub(crate) group: bool,
    /// Try even if files stay behind, snapshots are failing, or the agent is waiting for its data
    #[arg(long)]
    pub(crate) force: bool,
    /// How long to wait until the agent runs there (0s: don't wait)
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = parse_span)]
    pub(crate) wait: Duration,
}
