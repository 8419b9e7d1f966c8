//! Arguments of `covey agent`, and of the commands for one agent.

mod data;
mod message;
mod place;
mod update;

use std::{path::PathBuf, time::Duration};

use clap::{Arg, ArgGroup, Args, Subcommand};
use covey_node::rpc::AsyncHandle;
use covey_types::{
    Name,
    agent::{Builtin, RestartPolicy},
    secret::SecretName,
};

use super::{
    choices::{BUILTINS, RESTARTS, choice},
    confinement::ConfinementArgs,
    pair,
};
use crate::text::{parse_cpus, parse_span};
use data::DataArgs;
use place::PlaceArgs;

pub(crate) use message::{BroadcastArgs, CallArgs, TopicVerb};
pub(crate) use update::{ImagesArgs, SetAgentArgs, UpdateTarget, UpdateVerb};

/// Group of the arguments of `covey start` that state what to run.
const RUNTIME: &str = "runtime";
const RUNTIME_ARGUMENTS: [&str; 5] = ["command", "image", "spec", "builtin", "url"];

/// Verbs for agents that also work without the noun: `covey ls` is `covey agent ls`.
#[derive(Debug, Subcommand)]
pub(crate) enum EverydayVerb {
    /// Start an agent and wait until it runs
    Start(Box<StartArgs>),
    /// Stop agents, and keep their specifications
    Stop {
        /// Names of the agents
        #[arg(value_name = "AGENT")]
        names: Vec<Name>,
        /// Stop only this service of a stack
        #[arg(long, value_name = "NAME")]
        service: Option<String>,
        /// Time to wait until the agents have stopped; 0s: do not wait; default: their timeouts
        #[arg(long, value_name = "SPAN", value_parser = parse_span, conflicts_with = "service")]
        wait: Option<Duration>,
    },
    /// Restart agents, without the state that they exported
    Restart {
        /// Names of the agents
        #[arg(value_name = "AGENT", required = true)]
        names: Vec<Name>,
        /// Restart only this service of a stack
        #[arg(long, value_name = "NAME")]
        service: Option<String>,
        /// Time to wait until the agents run again; 0s: do not wait; default: their timeouts
        #[arg(long, value_name = "SPAN", value_parser = parse_span, conflicts_with = "service")]
        wait: Option<Duration>,
    },
    /// Stop agents, and delete their specifications
    #[command(aliases = ["remove", "delete"])]
    Rm {
        /// Names of the agents
        #[arg(value_name = "AGENT", required = true)]
        names: Vec<Name>,
        /// Go on although data would be lost or stranded
        #[arg(long)]
        force: bool,
    },
    /// List all agents, and the computers that run them
    #[command(visible_alias = "ps", alias = "list")]
    Ls,
    /// Show an agent: its state, command, addresses, lease and data
    #[command(aliases = ["inspect", "describe"])]
    Show {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Print the log of an agent, from every computer that ran it
    #[command(alias = "log")]
    Logs(LogsArgs),
    /// Move an agent to a computer, and wait until it runs there
    #[command(alias = "mv")]
    Move(MoveArgs),
    /// Open the address of an agent in the browser; without a name, the panel
    Open {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
    },
    /// Show how long agents were up, or the outages of one
    #[command(alias = "availability", alias = "outages")]
    Uptime {
        /// Name of the agent; without one, a line for every agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
        /// How far back to look for outages, such as 24h or 7d
        #[arg(long, value_name = "SPAN", default_value = "30d", value_parser = parse_span)]
        since: Duration,
    },
    /// Print the address of an agent with a port, the same on every computer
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
    #[command(flatten)]
    Update(UpdateVerb),
    /// Send an agent a message and print its response
    Call(CallArgs),
    /// Send one message to many agents at once and print each outcome; exit code 1 if any failed
    Broadcast(BroadcastArgs),
    /// Print the response to a call made with `--later`; exit code 4 if there is none yet
    Result {
        /// Handle that `covey agent call --later` printed
        handle: AsyncHandle,
        /// Time to wait for the response, at most ten minutes
        #[arg(long, value_name = "SPAN", default_value = "0s", value_parser = parse_span)]
        wait: Duration,
    },
    /// Explain the placement of an agent
    Why {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// List the tools of MCP servers
    Tools {
        /// Name of the agent; default: all
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
        /// Words of the name or the description
        #[arg(long, value_name = "WORDS")]
        search: Option<String>,
    },
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new(RUNTIME).args(RUNTIME_ARGUMENTS).multiple(true))]
#[command(group = ArgGroup::new("kept").args(["keep_data", "volume"]).multiple(true))]
#[command(mut_args = require_runtime)]
#[command(
    after_help = "With a name alone, a stopped agent runs again, with the state that it exported.

Examples:
  covey start site --port 8000 --folder . -- python3 -m http.server 8000 --bind 127.0.0.1
  covey start app --port 0 -- node server.js      the program listens on $PORT
  covey start greeter --messages -- python3 greeter.py
  covey start notes --image nginx:1 --port 80 --volume notes:/usr/share/nginx/html
  covey start journal --keep-data -- python3 journal.py
  covey start hosted --url https://api.example.com/v1 --secret API_TOKEN
  covey start issues --mcp --url https://mcp.example.com/mcp --approve 'delete_*'
  covey start adder --builtin counter
  covey start sorter --spec sorter.json --on kitchen"
)]
pub(crate) struct StartArgs {
    /// Name of the agent; optional if the specification has one
    #[arg(required_unless_present = "spec", value_name = "AGENT")]
    pub(crate) name: Option<Name>,
    /// Start only this service of a running stack
    #[arg(long, value_name = "NAME", conflicts_with_all = [RUNTIME, "wait"])]
    pub(crate) service: Option<String>,
    /// Agent that is built into Covey
    #[arg(long, value_parser = choice::<Builtin>(BUILTINS), group = "what")]
    pub(crate) builtin: Option<Builtin>,
    /// Specification as JSON; its files may be paths relative to it
    #[arg(long, value_name = "FILE", group = "what")]
    pub(crate) spec: Option<PathBuf>,
    /// Address of a hosted API for language models, such as `https://api.example.com/v1`, or with
    /// `--mcp` of a remote MCP server; `--secret` names its key
    #[arg(long, group = "what", conflicts_with_all = ["image", "file", "env", "folder", "port", "tcp", "messages", "memory", "start_timeout", "stop_timeout"])]
    pub(crate) url: Option<String>,
    /// Program and arguments; files named by relative paths are sent with the agent
    #[arg(last = true, value_name = "PROGRAM", group = "what")]
    pub(crate) command: Vec<String>,
    /// Image of a container, run by Podman or Docker; PROGRAM then replaces the arguments of the
    /// image
    #[arg(long, conflicts_with_all = ["builtin", "spec", "file", "folder", "messages"])]
    pub(crate) image: Option<String>,
    /// Volume of the container: `NAME:/PATH` has snapshots and follows the agent to other computers;
    /// `/FOLDER:/PATH` mounts a folder of the computer; `:ro` at the end makes it read-only
    #[arg(long, short, requires = "image")]
    pub(crate) volume: Vec<String>,
    /// Volume that already exists in Docker or Podman; it stays on its computer, without snapshots
    #[arg(long, value_name = "NAME:/PATH", requires = "image")]
    pub(crate) external_volume: Vec<String>,
    /// File or folder to send with the agent into its folder; `FROM=NAME` renames a file
    #[arg(long, value_name = "PATH", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) file: Vec<String>,
    /// Environment variable of the program
    #[arg(long, short, value_name = "K=V", value_parser = pair, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) env: Vec<(String, String)>,
    /// Secret that the program gets as an environment variable; set by `covey secret set`
    #[arg(long, value_name = "NAME", conflicts_with = "builtin")]
    pub(crate) secret: Vec<SecretName>,
    /// Working folder of the program, which must exist on its node; default: a folder of its own
    #[arg(long, value_name = "DIR", conflicts_with_all = ["builtin", "spec", "file"])]
    pub(crate) folder: Option<PathBuf>,
    /// Port on which the program serves HTTP; 0: a free one, which the program gets as PORT
    #[arg(long, short, value_name = "PORT", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) port: Option<u16>,
    /// Port on which the program accepts TCP connections, the same on every computer; 0: Covey
    /// chooses the number, which the program gets as `PORT_TCP`
    #[arg(long, value_name = "PORT", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) tcp: Option<u16>,
    /// Path that answers with a status below 400 while the program is healthy
    #[arg(long, value_name = "PATH", requires = "port")]
    pub(crate) health: Option<String>,
    /// Time for the response at that path; default: 5s. A server that handles one request at a time
    /// needs the time of its longest request
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "health")]
    pub(crate) health_timeout: Option<Duration>,
    #[command(flatten)]
    pub(crate) reach: ReachArgs,
    /// The program accepts messages: JSON-RPC 2.0 on its standard input and output, one per line
    #[arg(long, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) messages: bool,
    /// Memory limit in MiB; default: 512 with `--messages`, otherwise unlimited
    #[arg(long, value_name = "MIB", conflicts_with = "builtin")]
    pub(crate) memory: Option<u32>,
    /// Number of CPUs to which the agent is throttled, such as 0.5; default: unlimited
    #[arg(long = "cpus", value_name = "NUMBER", value_parser = parse_cpus)]
    pub(crate) cpu_percent: Option<u32>,
    /// Capability of the agent
    #[arg(long, value_name = "CAPABILITY")]
    pub(crate) cap: Vec<String>,
    /// Preferred node: the agent runs there while that node is up
    #[arg(long, value_name = "NODE")]
    pub(crate) on: Option<String>,
    /// Label that the node must have
    #[arg(long, value_name = "K=V", value_parser = pair)]
    pub(crate) label: Vec<(String, String)>,
    /// Supported operating system: linux, macos, windows
    #[arg(long)]
    pub(crate) os: Vec<String>,
    /// Supported architecture: `x86_64`, aarch64
    #[arg(long)]
    pub(crate) arch: Vec<String>,
    #[command(flatten)]
    pub(crate) data: DataArgs,
    #[command(flatten)]
    pub(crate) confinement: ConfinementArgs,
    #[command(flatten)]
    pub(crate) place: PlaceArgs,
    /// Restart policy
    #[arg(long, value_parser = choice::<RestartPolicy>(RESTARTS))]
    pub(crate) restart: Option<RestartPolicy>,
    /// Maximum time until the program listens on its port, or answers `initialize`; default: 60s
    /// with `--port`, `--tcp`, `--mcp` or `--image`, otherwise 10s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, conflicts_with = "builtin")]
    pub(crate) start_timeout: Option<Duration>,
    /// Time for the program to end after the request to stop, before it is killed; default: 30s, or
    /// 5s for the classes exclusive and majority-only, whose takeover waits for this time
    #[arg(long, value_name = "SPAN", value_parser = parse_span, conflicts_with = "builtin")]
    pub(crate) stop_timeout: Option<Duration>,
    /// Update an existing agent of this name; its previous version returns if the new one fails
    #[arg(long)]
    pub(crate) replace: bool,
    /// For exclusive agents: time to wait for a majority of the voters if none is reachable
    #[arg(long, value_name = "SPAN", default_value = "0s", value_parser = parse_span)]
    pub(crate) wait_for_quorum: Duration,
    /// Time to wait until the agent runs; 0s: do not wait; default: start timeout plus 20s, one
    /// second per further replica, and the stop timeout of a replaced agent
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

impl StartArgs {
    /// Returns the name if the arguments specify nothing to run, and thus refer to an existing
    /// agent.
    pub(crate) fn existing_agent(&self) -> Option<&Name> {
        let is_new = !self.command.is_empty()
            || self.image.is_some()
            || self.spec.is_some()
            || self.builtin.is_some()
            || self.url.is_some();

        if is_new { None } else { self.name.as_ref() }
    }
}

/// Makes an option require an argument that specifies what to run. Without one, `covey start`
/// resumes an existing agent, and would ignore the option.
fn require_runtime(argument: Arg) -> Arg {
    let id = argument.get_id().as_str();
    let stands_alone = ["name", "wait", "service"].contains(&id) || RUNTIME_ARGUMENTS.contains(&id);
    if stands_alone { argument } else { argument.requires(RUNTIME) }
}

#[derive(Debug, Args)]
pub(crate) struct ReachArgs {
    /// Open the ports to all devices on your network, such as phones: `--port` at
    /// `http://NAME.local:4703`, `--tcp` at its number
    #[arg(long, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) lan: bool,
    /// Further host name of the service, such as `photos.home.arpa` or `*.example.org`
    #[arg(long, value_name = "NAME", requires = "port")]
    pub(crate) host: Vec<String>,
    /// Also serve `--port` without its name, at `localhost:NUMBER` on every computer; with `--lan`,
    /// also at the addresses of the computers
    #[arg(long, value_name = "NUMBER", requires = "port")]
    pub(crate) publish: Option<u16>,
    /// Send all requests of a client to the same replica, as socket.io and Gradio need
    #[arg(long, conflicts_with_all = ["builtin", "spec"])]
    pub(crate) affinity: bool,
    /// The port serves language models in the API of OpenAI, as llama.cpp and vLLM do; every
    /// computer then has them at `http://localhost:4702/v1`
    #[arg(long, requires = "port")]
    pub(crate) models: bool,
    /// The program is an MCP server: on its standard input and output, with `--port` at the path
    /// `/mcp`, or at `--url`; `--image` needs `--port`
    #[arg(long, conflicts_with_all = ["builtin", "spec", "messages", "models"])]
    pub(crate) mcp: bool,
    /// Tool whose calls wait for the approval of a person; `*` at the end stands for any text
    #[arg(long, value_name = "TOOL", requires = "mcp")]
    pub(crate) approve: Vec<String>,
    /// Header in which a remote MCP server gets the secret; default: `Authorization: Bearer SECRET`
    #[arg(long, value_name = "NAME", requires = "mcp")]
    pub(crate) header: Option<String>,
    /// Further page that may use the ports from a browser: the name of an agent, or an origin such
    /// as `http://localhost:3000`
    #[arg(long, value_name = "PAGE", conflicts_with_all = ["builtin", "spec"])]
    pub(crate) origin: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct LogsArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Number of lines, at most 1,000
    #[arg(long, short = 'n', visible_alias = "tail", default_value_t = 50)]
    pub(crate) lines: u32,
    /// Follow the log
    #[arg(long, short)]
    pub(crate) follow: bool,
    /// Print only lines that contain this text, regardless of case
    #[arg(long, value_name = "TEXT")]
    pub(crate) search: Option<String>,
    /// Print only the lines of this service of a stack
    #[arg(long, value_name = "NAME", conflicts_with = "search")]
    pub(crate) service: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct MoveArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Name, id or id prefix of the node
    #[arg(required_unless_present = "anywhere")]
    pub(crate) node: Option<String>,
    /// Let the placement strategy choose the node
    #[arg(long, conflicts_with_all = ["node", "force", "wait"])]
    pub(crate) anywhere: bool,
    /// Try although the agent's snapshots fail, or it waits for its data
    #[arg(long)]
    pub(crate) force: bool,
    /// Time to wait until the agent runs there; 0s: do not wait
    #[arg(long, value_name = "SPAN", default_value = "10m", value_parser = parse_span)]
    pub(crate) wait: Duration,
}
