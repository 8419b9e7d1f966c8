//! Arguments of the command line; their doc comments are the help texts.
//!
//! This file has the top-level commands, and the submodules have the arguments of each *noun*
//! (`covey job`) with its *verbs* (`covey job ls`). `NodeSelector` decides which node on this
//! computer a command addresses: the node of a profile, of a data folder, or of the headless
//! package.

use std::{env, path::PathBuf};

use clap::{Args, Command, Parser, Subcommand, ValueEnum};
use covey_node::{StartOptions, base::options::OptionsError};
use covey_os::profile::{DEFAULT_PROFILE, ProfileError, address_file};
use covey_runner::HostConfig;
use covey_types::{Name, certificate::Role};

use self::choices::{ROLES, choice};
use super::{CliError, CliResult, client::Client, find_node, package};

mod address;
mod adopt;
mod agent;
mod auction;
mod autostart;
mod backup;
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
mod setup;
mod stack_text;
mod task;
mod trace;
mod workflow;
pub(super) use address::{AddressVerb, DomainArgs};
pub(super) use adopt::{AdoptArgs, ReleaseArgs};
pub(super) use agent::{
    AgentVerb, BroadcastArgs, CallArgs, EverydayVerb, ImagesArgs, LogsArgs, MoveArgs, PortArg,
    RollbackArgs, SetAgentArgs, StartArgs, TopicVerb, UpdateTarget, UpdateVerb,
};
pub(super) use auction::{AccountArg, AuctionVerb, CreateArgs, LedgerFormat, LedgerVerb};
pub(super) use autostart::AutostartVerb;
pub(super) use backup::{
    BackupOptionArgs, BackupRestoreArgs, BackupSourceArgs, BackupVerb, StorageLoginArgs,
};
pub(super) use coordination::{
    BarrierVerb, CoordinationVerb, CounterVerb, DecisionVerb, ElectionVerb, HoldArgs, LockVerb,
    PrimitiveVerb, SemaphoreVerb, VariableVerb,
};
pub(super) use data::{DataVerb, DiskOptions, LeftoverVerb, UnattendedOptions};
pub(super) use demo::{DemoArgs, DemoProcess, DemoVerb};
pub(super) use event::{AppendArgs, EventExportFormat, EventVerb, FilterArgs, QueryArgs, TailArgs};
pub(super) use exec::ExecArgs;
pub(super) use guard::GuardVerb;
pub(super) use https::{DeviceVerb, HttpsVerb};
pub(super) use import::{ImportArgs, ImportConsent};
pub(super) use job::{JobArgs, JobVerb, MapArgs, MapVerb, RunArgs};
pub(super) use mcp::{AssistantVerb, McpArgs, ScopeArgs};
pub(super) use metric::{MetricVerb, WindowArgs, export_format};
pub(super) use model::ModelVerb;
pub(super) use model_key::ModelKeyVerb;
pub(super) use name::{GroupVerb, NameVerb, NamespaceVerb, TermArgs};
pub(super) use node::{
    AskArgs, DrainArgs, JoinArgs, ManagementChoice, NodeArgs, NodeVerb, PortableChoice,
    RebalanceVerb, StoreVerb,
};
pub(super) use problem::ProblemVerb;
pub(super) use question::{QuestionArgs, QuestionVerb};
pub(super) use registry::RegistryVerb;
pub(super) use reservation::{ReservationVerb, ReserveArgs};
pub(super) use schedule::{ScheduleArgs, ScheduleVerb};
pub(super) use secret::SecretVerb;
pub(super) use session::{AskModelsArgs, SessionArgs, SessionVerb, SubjectArgs};
pub(super) use setting::{ChangeArgs, IfArgs, SettingVerb};
pub(super) use setup::{PackageVerb, SetupArgs, SetupPairing, SetupPart};
pub(super) use stack_text::{FileTransfer, StackTextVerb, TextSelector};
pub(super) use task::{BalancerVerb, SubmitArgs, TaskVerb, parse_key};
pub(super) use trace::TraceVerb;
pub(super) use workflow::WorkflowVerb;

/// Verbs that mean the same after a noun: `covey job list` is `covey job ls`.
const SYNONYMS: &[&[&str]] = &[
    &["ls", "list", "ps"],
    &["rm", "remove", "delete"],
    &["show", "inspect", "describe", "status"],
    &["logs", "log"],
    &["add", "create"],
];

/// Keep your containers and programs running on the computers in your home.
#[derive(Debug, Parser)]
#[command(name = "covey", version, arg_required_else_help = true)]
#[command(
    infer_subcommands = true,
    disable_help_subcommand = true,
    mut_subcommands = with_synonyms
)]
pub(super) struct Covey {
    #[command(flatten)]
    pub(super) place: NodeSelector,
    /// Print results and errors as JSON
    #[arg(long, global = true, display_order = 900)]
    pub(super) json: bool,
    #[command(subcommand)]
    pub(super) verb: Verb,
}

/// Selects the computer that a command acts on.
#[derive(Debug, Default, Args)]
pub(super) struct OnComputer {
    /// Do this on another computer, which has agreed with `covey node manage on`. Paths then refer
    /// to that computer
    #[arg(long, global = true, value_name = "COMPUTER")]
    on: Option<String>,
}

impl OnComputer {
    /// Returns `true` if the user has named a computer.
    pub(super) fn is_chosen(&self) -> bool {
        self.on.is_some()
    }

    /// Returns `client`, directed at the chosen computer.
    pub(super) async fn direct(&self, client: &Client) -> CliResult<Client> {
        match &self.on {
            Some(computer) => find_node::client_on(client, computer).await,
            None => Ok(client.clone()),
        }
    }
}

/// Selects the node of this machine.
#[derive(Clone, Debug, Args)]
pub(super) struct NodeSelector {
    /// Profile to use, if you run Covey twice here
    #[arg(long, global = true, display_order = 900, value_name = "NAME")]
    pub(super) profile: Option<String>,
    /// Covey's data folder, instead of the profile's
    #[arg(long, global = true, display_order = 900, value_name = "DIR")]
    pub(super) data: Option<PathBuf>,
}

impl NodeSelector {
    /// Returns the options for a command that writes to the data folder itself.
    pub(super) fn options(&self) -> CliResult<StartOptions> {
        self.check_may_act_as_user()?;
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
        StartOptions::for_profile(profile.as_deref().unwrap_or(DEFAULT_PROFILE))
    }

    fn stated_folder(&self) -> Option<PathBuf> {
        self.folder(path_from_env("COVEY_HOME"))
    }

    fn stated_profile(&self) -> Option<String> {
        let from_env = || env::var("COVEY_PROFILE").ok().filter(|name| !name.is_empty());
        self.profile.clone().or_else(from_env)
    }

    /// Returns the selected profile; `None` if a data folder is selected instead.
    pub(super) fn profile_name(&self) -> Option<String> {
        if self.stated_folder().is_some() {
            return None;
        }
        Some(self.stated_profile().unwrap_or_else(|| DEFAULT_PROFILE.to_owned()))
    }

    /// Returns `true` if commands go to the node of the headless package.
    pub(super) fn selects_package(&self) -> bool {
        let is_node_stated = self.stated_folder().is_some() || self.stated_profile().is_some();
        if is_node_stated || !package::is_enabled() {
            return false;
        }

        match self.own_options() {
            Ok(options) => package::replaces(&options.data_dir),
            Err(error) => matches!(error, OptionsError::Profile(ProfileError::NoHome)),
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
        self.check_may_act_as_user()?;
        if self.selects_package() {
            package::data_folder()
        } else {
            Ok(self.own_options()?.data_dir)
        }
    }

    /// Returns a client of the node, which must be running. In an agent or job, the client has the
    /// rights of that program, unless its author has selected a node.
    pub(super) fn client(&self) -> CliResult<Client> {
        let token = env::var(HostConfig::TOKEN_VARIABLE)
            .ok()
            .filter(|token| !token.is_empty());
        let has_option = self.data.is_some() || self.profile.is_some();

        match (token, self.address_file_of_program()) {
            (Some(token), Some(file)) => Client::of_program(&file, token),
            // A token without an address file belongs to the node that the variables select.
            (Some(token), None) if !has_option && !is_in_program() => {
                Client::of_program(&address_file(&self.data_folder()?), token)
            }
            _ => Client::find(&self.data_folder()?),
        }
    }

    /// Returns the address file of the node that started this program; `None` outside of programs,
    /// or if a node is selected.
    fn address_file_of_program(&self) -> Option<PathBuf> {
        let is_node_stated = self.stated_folder().is_some() || self.stated_profile().is_some();
        path_from_env(HostConfig::ADDRESS_VARIABLE).filter(|_| !is_node_stated)
    }

    /// Keeps an agent or job from falling back to the default folder, which has the user's token.
    pub(super) fn check_may_act_as_user(&self) -> CliResult<()> {
        if self.address_file_of_program().is_none() {
            return Ok(());
        }

        Err(CliError::Failed(
            "an agent or job acts only with its own COVEY_ACCESS_TOKEN. To act as the user who \
             runs Covey, name Covey's data folder: `covey --data FOLDER`"
                .to_owned(),
        ))
    }
}

fn is_in_program() -> bool {
    path_from_env(HostConfig::ADDRESS_VARIABLE).is_some()
}

fn path_from_env(name: &str) -> Option<PathBuf> {
    env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from)
}

#[derive(Debug, Subcommand)]
pub(super) enum Verb {
    #[command(flatten)]
    Everyday(EverydayVerb),
    /// Start a compose file or Procfile, or apply your changes to it
    // Without the alias, `covey up` would be short for `covey uptime`.
    #[command(alias = "up")]
    Apply(ImportArgs),
    /// Take over Docker Compose stacks with their data, or list them
    Adopt(AdoptArgs),
    /// Hand stacks back to Docker Compose
    Release(ReleaseArgs),
    /// Show and edit a stack's compose file and variables
    #[command(after_help = "Examples:
  covey stack cat wiki
  covey stack edit wiki
  covey stack env wiki TAG=2.1
  covey stack diff wiki          compares the stack with the file that it came from
  covey pull wiki                updates its images
  covey rollback wiki            undoes that update")]
    Stack {
        #[command(subcommand)]
        verb: StackTextVerb,
    },
    /// Print all agents and schedules as a file for `covey apply`
    #[command(
        after_help = "The file doesn't include your data or secret values. To back up data, use `covey backup`."
    )]
    Export,
    /// Show the cluster's health and problems, or check one agent
    #[command(after_help = "Exits with 5 if there is a problem, or if the agent isn't running.")]
    Status {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
    },
    /// Try Covey with three pretend computers
    Demo(DemoArgs),
    /// Check the network, and Docker or Podman
    Doctor,
    /// Join a cluster, by invite link or by address
    #[command(after_help = "Examples:\n  covey join 'covey://join/…'\n  covey join 192.168.1.7")]
    Join(JoinArgs),
    /// Accept a join request, if both computers show the same code
    Accept {
        /// The six-digit code, or the other computer's name or id
        #[arg(value_name = "CODE")]
        node: String,
        /// What the new computer may do. Default: admin
        #[arg(long, value_parser = choice::<Role>(ROLES))]
        role: Option<Role>,
    },
    /// Run a command or a shell in a running agent
    Exec(ExecArgs),
    /// Run a command once, on the least busy computer
    Run(Box<RunArgs>),
    /// Run a command for many files, on all computers at once
    Map(Box<MapArgs>),
    /// Follow and cancel the jobs of `covey run` and `covey map`
    Job {
        #[command(subcommand)]
        verb: JobVerb,
    },
    /// Connect an AI assistant to your MCP servers
    Mcp(McpArgs),
    /// See which tools your AI assistants call, and manage their keys
    Assistant {
        #[command(subcommand)]
        verb: AssistantVerb,
    },
    /// Do more with an agent: change its settings, or call it
    Agent {
        #[command(subcommand)]
        verb: AgentVerb,
    },
    /// Restore files from snapshots, and resolve conflicts
    #[command(after_help = data::DATA_HELP)]
    Data {
        #[command(subcommand)]
        verb: DataVerb,
    },
    /// Back up to a disk, a NAS or the cloud, and restore from there
    #[command(after_help = backup::BACKUP_HELP)]
    Backup {
        #[command(subcommand)]
        verb: Option<BackupVerb>,
        #[command(flatten)]
        computer: OnComputer,
    },
    /// Queue work for any agent that can do it
    Task {
        #[command(subcommand)]
        verb: TaskVerb,
    },
    /// Ask several models, and print the answer that most give
    Ask(Box<AskModelsArgs>),
    /// Ask people or models to vote, or to approve a step of a script
    #[command(after_help = session::USES)]
    Session {
        #[command(subcommand)]
        verb: SessionVerb,
    },
    /// Sell something for credits, or place a bid
    Auction {
        #[command(subcommand)]
        verb: AuctionVerb,
    },
    /// Search and follow what happened in the cluster
    Event {
        #[command(subcommand)]
        verb: EventVerb,
    },
    /// Show the load of computers and agents, busiest first
    #[command(alias = "stats")]
    Top,
    /// List the computers in your cluster
    #[command(aliases = ["computers", "members"])]
    Nodes,
    /// Show and export past CPU, memory and traffic figures
    #[command(after_help = "Examples:
  covey metric ls
  covey metric get kitchen --metric cpu --span 24h
  covey metric load --span 9h --ago 2h
  covey metric export --format csv > load.csv")]
    Metric {
        #[command(subcommand)]
        verb: MetricVerb,
    },
    /// List and dismiss problems, and test your notifications
    #[command(after_help = "Examples:
  covey problem ls
  covey problem dismiss kitchen
  covey problem test
  covey setting set alerts.cpu=95")]
    Problem {
        #[command(subcommand)]
        verb: Option<ProblemVerb>,
    },
    /// Follow one request across your computers
    Trace {
        #[command(subcommand)]
        verb: TraceVerb,
    },
    /// Run commands at set times, like cron
    Schedule {
        #[command(subcommand)]
        verb: ScheduleVerb,
    },
    /// Run several steps that depend on each other
    Workflow {
        #[command(subcommand)]
        verb: WorkflowVerb,
    },
    /// Show or choose how tasks are spread over agents
    Balancer {
        #[command(subcommand)]
        verb: Option<BalancerVerb>,
    },
    /// List and chat with your language models
    Model {
        #[command(subcommand)]
        verb: ModelVerb,
    },
    /// Ask a person from a script, or answer a question
    Question {
        #[command(subcommand)]
        verb: QuestionVerb,
    },
    /// Keep a computer to yourself for a while
    ///
    /// It's free, unless someone else wants the same time.
    Reserve(ReserveArgs),
    /// See who has reserved what, or give up your reservation
    Reservation {
        #[command(subcommand)]
        verb: ReservationVerb,
    },
    /// Show, issue and transfer the credits for auctions
    Ledger {
        #[command(subcommand)]
        verb: LedgerVerb,
    },
    /// Send a message to every agent that subscribed to a topic
    Topic {
        #[command(subcommand)]
        verb: TopicVerb,
    },
    /// Register and look up names, so that programs find each other
    Name {
        #[command(subcommand)]
        verb: NameVerb,
    },
    /// Show and reset circuit breakers and rate limits
    #[command(after_help = "Examples:
  covey guard
  covey guard reset adder
  covey setting set rates.rules='agent.call:* 100/s burst 200 cluster'")]
    Guard {
        #[command(subcommand)]
        verb: Option<GuardVerb>,
    },
    /// Store passwords and tokens for your agents
    Secret {
        #[command(subcommand)]
        verb: SecretVerb,
    },
    /// Log in to a registry, so that Covey can pull private images
    Registry {
        #[command(subcommand)]
        verb: RegistryVerb,
    },
    /// Set up an IP address that fails over, and your own domain
    ///
    /// Without a command, this shows your addresses, and the next step of the set-up.
    Address {
        #[command(subcommand)]
        verb: Option<AddressVerb>,
    },
    /// Set up HTTPS in your network, or show its certificates
    Https {
        #[command(subcommand)]
        verb: Option<HttpsVerb>,
    },
    /// Let a phone or tablet open the panel
    Device {
        #[command(subcommand)]
        verb: DeviceVerb,
    },
    /// Use locks, elections, counters and shared variables
    ///
    /// Without a command, this lists them, and shows the computers that vote on changes.
    Coordination {
        #[command(subcommand)]
        verb: Option<CoordinationVerb>,
    },
    /// Show and change Covey's settings
    #[command(alias = "config")]
    Setting {
        #[command(subcommand)]
        verb: SettingVerb,
    },
    /// Run Covey without a window, or add and remove computers
    Node(Box<NodeArgs>),
    /// Prepare this Linux computer: Docker, start at boot, firewall
    #[command(after_help = setup::SETUP_HELP)]
    Setup(SetupArgs),
    /// Serve the scripts of a Linux package
    #[command(hide = true)]
    Package {
        #[command(subcommand)]
        verb: PackageVerb,
    },
    /// Start Covey with the computer, without a window
    #[command(after_help = autostart::AUTOSTART_HELP)]
    Autostart {
        #[command(subcommand)]
        verb: AutostartVerb,
    },
    /// Call Covey's HTTP API, and print the reply as JSON
    #[command(after_help = "Examples:\n  covey api node.list\n  \
        covey api name.lookup '{\"name\": \"adder\"}'")]
    Api {
        /// Name of the command, such as `node.list`
        command: String,
        /// Arguments of the command, as a JSON object
        #[arg(value_parser = json, default_value = "{}")]
        arguments: serde_json::Value,
    },
    /// Run Covey for the app, which controls it through standard input and output
    #[command(hide = true, name = covey_api::pipe::COMMAND)]
    AppNode {
        /// Name of the profile
        name: String,
    },
    /// Print the script for Tab completion in your shell
    #[command(after_help = "The packages install these scripts. Without a package:
  source <(covey completion bash)     in ~/.bashrc
  source <(covey completion zsh)      in ~/.zshrc, after compinit
  covey completion fish | source      in ~/.config/fish/config.fish")]
    Completion {
        /// Your shell
        shell: Shell,
    },
    /// Show the help for a command, or list all commands
    Help {
        /// Command to explain, such as `job logs`
        command: Vec<String>,
        /// List all commands, the global options and the exit codes
        #[arg(long, short, conflicts_with = "command")]
        all: bool,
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
    covey_types::json::parse(text.as_bytes()).map_err(|error| format!("expected JSON: {error}"))
}
