//! Arguments of the command line; their doc comments are the help texts.
//!
//! This file has the top-level commands, and the submodules have the arguments of each *noun*
//! (`covey job`) with its *verbs* (`covey job ls`). `NodeSelector` decides which node on this
//! computer a command addresses: the node of a profile, of a data folder, or of the headless
//! package.

use std::{
    env,
    path::{Path, PathBuf},
};

use clap::{Args, Command, Parser, Subcommand, ValueEnum};
use covey_node::{StartOptions, base::options::OptionsError};
use covey_runner::HostConfig;
use covey_types::{Name, certificate::Role};

use self::choices::{ROLES, choice};
use super::{CliResult, client::Client, package};

mod adopt;
mod agent;
mod auction;
mod autostart;
pub(super) mod choices;
mod confinement;
mod coordination;
mod data;
mod demo;
mod event;
mod exec;
mod guard;
mod https;
mod import;
mod job;
mod mcp;
mod metric;
mod model;
mod model_key;
mod mount;
mod name;
mod node;
mod problem;
mod question;
mod registry;
mod reservation;
mod schedule;
mod secret;
mod session;
mod setting;
mod stack_text;
mod task;
mod trace;
mod workflow;
pub(super) use adopt::{AdoptArgs, ReleaseArgs};
pub(super) use agent::{
    AgentVerb, BroadcastArgs, CallArgs, EverydayVerb, ImagesArgs, LogsArgs, MoveArgs, SetAgentArgs,
    StartArgs, TopicVerb, UpdateTarget, UpdateVerb,
};
pub(super) use auction::{AccountArg, AuctionVerb, CreateArgs, LedgerFormat, LedgerVerb};
pub(super) use autostart::ServiceVerb;
pub(super) use coordination::{
    BarrierVerb, CoordinationVerb, CounterVerb, DecisionVerb, ElectionVerb, HoldArgs, LockVerb,
    PrimitiveVerb, SemaphoreVerb, VariableVerb,
};
pub(super) use data::{DataVerb, LeftoverVerb};
pub(super) use demo::{DemoArgs, DemoProcess, DemoVerb};
pub(super) use event::{AppendArgs, EventExportFormat, EventVerb, FilterArgs, QueryArgs, TailArgs};
pub(super) use exec::ExecArgs;
pub(super) use guard::GuardVerb;
pub(super) use https::{DeviceVerb, HttpsVerb};
pub(super) use import::{ImportArgs, ImportConsent};
pub(super) use job::{JobArgs, JobVerb, MapArgs, MapVerb, RunArgs};
pub(super) use mcp::{AssistantVerb, McpArgs, ScopeArgs};
pub(super) use metric::{MetricVerb, WindowArgs, export_format};
pub(super) use model::{ModelCopyArgs, ModelVerb};
pub(super) use model_key::ModelKeyVerb;
pub(super) use name::{GroupVerb, NameVerb, NamespaceVerb, TermArgs};
pub(super) use node::{
    AskArgs, DrainArgs, JoinArgs, NodeArgs, NodeVerb, PortableChoice, RebalanceVerb, StoreVerb,
};
pub(super) use problem::ProblemVerb;
pub(super) use question::{QuestionArgs, QuestionVerb};
pub(super) use registry::RegistryVerb;
pub(super) use reservation::{ReservationVerb, ReserveArgs};
pub(super) use schedule::{ScheduleArgs, ScheduleVerb};
pub(super) use secret::SecretVerb;
pub(super) use session::{AskModelsArgs, SessionArgs, SessionVerb, SubjectArgs};
pub(super) use setting::{ChangeArgs, IfArgs, SettingVerb};
pub(super) use stack_text::{FileTransfer, StackTextVerb, TextSelector};
pub(super) use task::{BalancerVerb, SubmitArgs, TaskVerb, parse_key};
pub(super) use trace::TraceVerb;
pub(super) use workflow::WorkflowVerb;

const EXIT_CODES: &str = "\
A cluster in three steps:
  covey node                     on each machine; keep it running
  covey join 192.168.1.7         on the second: requests to join, prints a code
  covey accept 407915            on both: compare the codes, then accept

Exit codes:
  0  success
  1  refused or failed; a task, workflow, vote or question ended in failure or rejection
  2  invalid arguments or settings
  3  no node runs with this data folder
  4  timed out
  5  `covey status`, `covey doctor`: something needs attention
  `covey run` and `covey job wait` return the code of the job, `covey map` the number of failed jobs,
  and `covey exec` the code of its command.";

/// Verbs that mean the same after a noun: `covey job list` is `covey job ls`.
const SYNONYMS: &[&[&str]] = &[
    &["ls", "list", "ps"],
    &["rm", "remove", "delete"],
    &["show", "inspect", "describe", "status"],
    &["logs", "log"],
    &["add", "create"],
];

/// Run the computers on a LAN as one cluster, without a server.
#[derive(Debug, Parser)]
#[command(name = "covey", version, after_help = EXIT_CODES, arg_required_else_help = true)]
#[command(infer_subcommands = true, mut_subcommands = with_synonyms)]
pub(super) struct Covey {
    #[command(flatten)]
    pub(super) place: NodeSelector,
    /// Print results and errors as JSON: one document, or one line each for commands that follow
    #[arg(long, global = true)]
    pub(super) json: bool,
    #[command(subcommand)]
    pub(super) verb: Verb,
}

/// Selects the node of this machine.
#[derive(Clone, Debug, Args)]
pub(super) struct NodeSelector {
    /// Profile of the node on this machine, `default` unless stated; each profile has its own data
    /// folder; also as the variable `COVEY_PROFILE`
    #[arg(long, global = true, value_name = "NAME")]
    pub(super) profile: Option<String>,
    /// Data folder, instead of the profile's; also as the variable `COVEY_HOME`
    #[arg(long, global = true, value_name = "DIR")]
    pub(super) data: Option<PathBuf>,
}

impl NodeSelector {
    /// Returns the options for a command that writes to the data folder itself.
    pub(super) fn options(&self) -> CliResult<StartOptions> {
        if self.selects_package() {
            return Err(package::refusal());
        }
        Ok(self.own_options()?)
    }

    /// Returns the options of the selected folder or profile, disregarding the headless package.
    fn own_options(&self) -> Result<StartOptions, OptionsError> {
        if let Some(folder) = self.stated_folder() {
            return StartOptions::in_folder(folder);
        }

        let profile = self.stated_profile();
        StartOptions::for_profile(profile.as_deref().unwrap_or(StartOptions::DEFAULT_PROFILE))
    }

    fn stated_folder(&self) -> Option<PathBuf> {
        self.folder(env::var_os(HostConfig::HOME_VARIABLE).map(PathBuf::from))
    }

    fn stated_profile(&self) -> Option<String> {
        self.profile.clone().or_else(|| env::var("COVEY_PROFILE").ok())
    }

    /// Returns the selected profile; `None` if a data folder is selected instead.
    pub(super) fn profile_name(&self) -> Option<String> {
        if self.stated_folder().is_some() {
            return None;
        }
        Some(self.stated_profile().unwrap_or_else(|| StartOptions::DEFAULT_PROFILE.to_owned()))
    }

    /// Returns `true` if commands go to the node of the headless package.
    pub(super) fn selects_package(&self) -> bool {
        let is_node_stated = self.stated_folder().is_some() || self.stated_profile().is_some();
        if is_node_stated || !package::is_enabled() {
            return false;
        }

        match self.own_options() {
            Ok(options) => package::replaces(&options.data_dir),
            Err(error) => matches!(error, OptionsError::NoHome),
        }
    }

    /// Returns the data folder from `--data`, or else `env_folder` from the environment.
    /// `--profile` takes precedence over `env_folder`.
    pub(super) fn folder(&self, env_folder: Option<PathBuf>) -> Option<PathBuf> {
        match &self.data {
            Some(folder) => Some(folder.clone()),
            None if self.profile.is_some() => None,
            None => env_folder,
        }
    }

    pub(super) fn data_folder(&self) -> CliResult<PathBuf> {
        if self.selects_package() {
            package::data_folder()
        } else {
            Ok(self.own_options()?.data_dir)
        }
    }

    /// Returns a client of the node, which must be running. In an agent or job of that node, the
    /// client has the rights of this program.
    pub(super) fn client(&self) -> CliResult<Client> {
        if let Some(home) = env::var_os(HostConfig::HOME_VARIABLE).map(PathBuf::from)
            && let Ok(token) = env::var(HostConfig::TOKEN_VARIABLE)
            && self.selects(&home)
        {
            return Client::of_program(&home, token);
        }

        Client::find(&self.data_folder()?)
    }

    /// Returns `true` if the selected data folder is `home`, the folder in the environment.
    fn selects(&self, home: &Path) -> bool {
        // `data_folder` comes last because it reads the settings, which a program may be unable to.
        let folder = self.folder(Some(home.to_owned())).or_else(|| self.data_folder().ok());
        folder.is_some_and(|folder| folder.canonicalize().ok() == home.canonicalize().ok())
    }
}

#[derive(Debug, Subcommand)]
pub(super) enum Verb {
    #[command(flatten)]
    Everyday(EverydayVerb),
    /// Import a compose file, Procfile or MCP configuration, or apply its changes
    Apply(ImportArgs),
    /// List the stacks of Docker Compose, or take one over with its data
    Adopt(AdoptArgs),
    /// Hand a stack back to Docker Compose
    Release(ReleaseArgs),
    /// Print and edit the compose text of a stack
    #[command(after_help = "Examples:
  covey stack cat wiki
  covey stack edit wiki
  covey stack env wiki TAG=2.1
  covey stack diff wiki          compares the stack with the file that it came from
  covey agent pull wiki          updates its images
  covey agent undo wiki          undoes that update")]
    Stack {
        #[command(subcommand)]
        verb: StackTextVerb,
    },
    /// Print all agents and schedules as a file for `covey apply`
    #[command(
        after_help = "The file has no data and no values of secrets: see `covey data export`."
    )]
    Export,
    /// Show the cluster and its open problems, or one agent
    #[command(
        after_help = "The exit code is 5 while a problem is open, or the agent does not run."
    )]
    Status {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
    },
    /// Try Covey with a throwaway cluster of three computers on this one
    Demo(DemoArgs),
    /// Explain why nodes are not found or not reachable, and how to fix it
    Doctor,
    /// Join a cluster by invite link, or request to join the node at an address
    #[command(after_help = "Examples:\n  covey join 'covey://join/…'\n  covey join 192.168.1.7")]
    Join(JoinArgs),
    /// Accept a join request, on both computers; compare the code on both screens first
    Accept {
        /// Name, id or id prefix of the node, or the six digits of its code
        #[arg(value_name = "CODE")]
        node: String,
        /// Role of the new member; default: admin for the second node of a cluster, otherwise
        /// operator
        #[arg(long, value_parser = choice::<Role>(ROLES))]
        role: Option<Role>,
    },
    /// Run a command or a shell in a running agent
    Exec(ExecArgs),
    /// Run a command once on the least busy computer, with its output here
    Run(Box<RunArgs>),
    /// Run a command for each argument, on all computers at once
    Map(Box<MapArgs>),
    /// Jobs: commands that `covey run` and `covey map` have started
    Job {
        #[command(subcommand)]
        verb: JobVerb,
    },
    /// Connect an assistant to MCP servers of the cluster
    Mcp(McpArgs),
    /// Assistants: their calls, and their keys for HTTP
    Assistant {
        #[command(subcommand)]
        verb: AssistantVerb,
    },
    /// Agents: the everyday commands, and calls, tools and placement
    Agent {
        #[command(subcommand)]
        verb: AgentVerb,
    },
    /// Data of agents: snapshots, restore, conflicts, export
    #[command(after_help = data::DATA_HELP)]
    Data {
        #[command(subcommand)]
        verb: DataVerb,
    },
    /// Tasks: work for any agent with the required capabilities
    Task {
        #[command(subcommand)]
        verb: TaskVerb,
    },
    /// Ask the models of several computers, and print the answer of the majority
    Ask(Box<AskModelsArgs>),
    /// Ask people or models to vote, or to approve a step of a script
    #[command(after_help = session::USES)]
    Session {
        #[command(subcommand)]
        verb: SessionVerb,
    },
    /// Auctions: open, bid, close
    Auction {
        #[command(subcommand)]
        verb: AuctionVerb,
    },
    /// Events: search, follow, append, export
    Event {
        #[command(subcommand)]
        verb: EventVerb,
    },
    /// Show the load of computers and agents, the busiest first
    #[command(alias = "stats")]
    Top,
    /// List the computers of the cluster
    #[command(aliases = ["computers", "members"])]
    Nodes,
    /// Metrics of computers and agents: time series, export
    #[command(after_help = "Examples:
  covey metric ls
  covey metric get kitchen --metric cpu --span 24h
  covey metric load --span 9h --ago 2h
  covey metric export --format csv > load.csv")]
    Metric {
        #[command(subcommand)]
        verb: MetricVerb,
    },
    /// Problems: list, dismiss, test notifications
    #[command(after_help = "Examples:
  covey problem ls
  covey problem dismiss kitchen
  covey problem test
  covey setting set alerts.cpu=95")]
    Problem {
        #[command(subcommand)]
        verb: Option<ProblemVerb>,
    },
    /// Traces: the steps of a request on all computers
    Trace {
        #[command(subcommand)]
        verb: TraceVerb,
    },
    /// Schedules: commands and tasks at planned times
    Schedule {
        #[command(subcommand)]
        verb: ScheduleVerb,
    },
    /// Workflows: commands and tasks that depend on each other
    Workflow {
        #[command(subcommand)]
        verb: WorkflowVerb,
    },
    /// Show how tasks are distributed over agents; choose the strategy
    Balancer {
        #[command(subcommand)]
        verb: Option<BalancerVerb>,
    },
    /// Language models of all computers: list, chat, copy
    Model {
        #[command(subcommand)]
        verb: ModelVerb,
    },
    /// Questions to people: ask, answer
    Question {
        #[command(subcommand)]
        verb: QuestionVerb,
    },
    /// Keep a computer to yourself for a time; free unless someone else wants it too
    Reserve(ReserveArgs),
    /// Reservations: see who holds what, and give up yours
    Reservation {
        #[command(subcommand)]
        verb: ReservationVerb,
    },
    /// Credits: accounts, statements, transfers, holds
    Ledger {
        #[command(subcommand)]
        verb: LedgerVerb,
    },
    /// Topics: messages to every subscribed agent
    Topic {
        #[command(subcommand)]
        verb: TopicVerb,
    },
    /// Names: register, look up, search, watch
    Name {
        #[command(subcommand)]
        verb: NameVerb,
    },
    /// Circuit breakers, bulkheads and rate limits for calls from this node
    #[command(after_help = "Examples:
  covey guard
  covey guard reset adder
  covey setting set rates.rules='agent.call:* 100/s burst 200 cluster'")]
    Guard {
        #[command(subcommand)]
        verb: Option<GuardVerb>,
    },
    #[command(flatten)]
    Primitive(PrimitiveVerb),
    /// Secrets that agents get as environment variables
    Secret {
        #[command(subcommand)]
        verb: SecretVerb,
    },
    /// Logins for registries with private images
    Registry {
        #[command(subcommand)]
        verb: RegistryVerb,
    },
    /// Certificates for HTTPS in your network; without a command, show them
    Https {
        #[command(subcommand)]
        verb: Option<HttpsVerb>,
    },
    /// Phones and tablets that may open the panel of this computer
    Device {
        #[command(subcommand)]
        verb: DeviceVerb,
    },
    /// Show the Raft group with its locks, counters and variables; recover it
    Coordination {
        #[command(subcommand)]
        verb: Option<CoordinationVerb>,
    },
    /// Settings of the cluster and of its nodes
    #[command(alias = "config")]
    Setting {
        #[command(subcommand)]
        verb: SettingVerb,
    },
    /// Run a node without a window; or manage computers: invite, drain, revoke
    Node(Box<NodeArgs>),
    /// Start the node with the computer, without a window
    #[command(after_help = autostart::SERVICE_HELP)]
    Service {
        #[command(subcommand)]
        verb: ServiceVerb,
    },
    /// Execute a command of the control interface by its name, and print the reply as JSON
    #[command(after_help = "Examples:\n  covey api node.list\n  \
        covey api name.lookup '{\"name\": \"adder\"}'")]
    Api {
        /// Name of the command, such as `node.list`
        command: String,
        /// Arguments of the command, as a JSON object
        #[arg(value_parser = json, default_value = "{}")]
        arguments: serde_json::Value,
    },
    /// Print the control interface in TypeScript
    #[command(hide = true)]
    Bindings,
    /// Print the script that completes commands and names in a shell
    #[command(after_help = "The packages install these scripts. Without a package:
  source <(covey completion bash)     in ~/.bashrc
  source <(covey completion zsh)      in ~/.zshrc, after compinit
  covey completion fish | source      in ~/.config/fish/config.fish")]
    Completion {
        /// Shell that reads the script
        shell: Shell,
    },
    /// Print the version
    Version,
    /// Write the manual pages
    #[command(hide = true)]
    Manual {
        /// Existing folder for the pages
        folder: PathBuf,
    },
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Shell {
    Bash,
    Zsh,
    Fish,
}

/// Adds the [`SYNONYMS`] as aliases to the verbs of `noun`, at every depth.
fn with_synonyms(noun: Command) -> Command {
    // A word that already names a verb of this noun must not become an alias of another verb.
    let mut unused_words: Vec<&str> = SYNONYMS.concat();
    unused_words.retain(|word| noun.find_subcommand(word).is_none());

    noun.mut_subcommands(|mut verb| {
        if let Some(synonyms) = SYNONYMS.iter().find(|words| words.contains(&verb.get_name())) {
            let aliases = synonyms.iter().copied().filter(|word| unused_words.contains(word));
            verb = verb.aliases(aliases);
        }
        with_synonyms(verb)
    })
}

/// Parses `key=value`.
fn pair(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok((key.to_owned(), value.to_owned())),
        _ => Err("expected key=value".to_owned()),
    }
}

fn json(text: &str) -> Result<serde_json::Value, String> {
    serde_json::from_str(text).map_err(|error| format!("expected JSON: {error}"))
}
