//! The `covey` command line. It can run a node without a window ("headless"), and has a command for
//! every action of the panel, Covey's graphical interface.
//!
//! Each command but `node` is a client: it finds the running node by `control.json` in the data
//! folder and calls its control endpoint. Results go to standard output, as tables for people or,
//! with `--json`, as JSON for programs; progress and errors go to standard error.

mod address;
mod agent;
#[cfg(target_os = "linux")]
mod allocator;
mod app_node;
mod archive;
mod args;
mod assistant;
mod auction;
mod autostart;
mod away;
mod backup;
mod backup_age;
mod client;
mod completion;
mod coordination;
mod data;
mod demo;
mod doctor;
mod error;
mod event;
mod exec;
mod find_node;
mod guard;
mod help;
mod https;
mod import;
mod job;
mod last_output;
mod management;
mod mcp;
mod metric;
mod model;
mod moves;
mod name;
mod node;
mod out;
mod package;
mod pairing;
mod parent;
mod private_arguments;
mod problem;
mod question;
mod registry;
mod reserved;
mod schedule;
mod secret;
mod session;
mod setting;
mod setup;
mod shutdown;
mod spec;
mod suggestion;
mod sync_replication;
mod task;
#[cfg(test)]
mod tests;
mod text;
mod time;
mod tool;
mod trace;
mod unprotected;
mod wait;
mod workflow;

use std::{env, ffi::OsString, process::ExitCode};

use clap::FromArgMatches as _;
pub use covey_node::endpoints::http::PanelFile;

use args::{AgentVerb, Covey, EverydayVerb, Verb};
use auction::reservation;
use error::{CliError, CliResult};
use out::Out;

/// Error for `covey stop` without a name, which may mean an agent or the node.
const NOTHING_TO_STOP: &str = "what do you want to stop? Use `covey stop NAME` for an agent, or `covey node stop` for Covey \
     itself";

/// Runs the command line of this process. A node that it starts serves the files of `panel`.
pub fn main(panel: &'static [PanelFile]) -> ExitCode {
    covey_node::endpoints::http::install_panel(panel);

    if completion::answer_shell() {
        return ExitCode::SUCCESS;
    }

    let arguments: Vec<OsString> = env::args_os().collect();
    let covey = match parse(&arguments) {
        Ok(covey) => covey,
        Err(error) => return print_usage(&error, &arguments),
    };

    let out = Out::new(covey.json);
    let runtime = match covey_node::base::threads::runtime() {
        Ok(runtime) => runtime,
        Err(error) => return out.fail(&CliError::Io { what: "start threads", source: error }),
    };

    #[cfg(target_os = "linux")]
    let _purging =
        covey_os::task::Task::spawn_on(allocator::purge_periodically(), runtime.handle());

    match runtime.block_on(Box::pin(run(covey, &out))) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => out.fail(&error),
    }
}

/// Parses the arguments, and adds Covey's own suggestions to clap's error if they are invalid.
fn parse(arguments: &[OsString]) -> Result<Covey, clap::Error> {
    let mut matches = help::command().try_get_matches_from(arguments).map_err(|mut error| {
        suggestion::add_to(&mut error, arguments);
        error
    })?;
    Covey::from_arg_matches_mut(&mut matches)
}

/// Prints the help, the version or an error in the arguments, and returns the exit code.
fn print_usage(error: &clap::Error, arguments: &[OsString]) -> ExitCode {
    // The reader may have left, as in `covey --help | head`.
    let text = error.to_string();
    let quotable_text = private_arguments::hide(&text, arguments);
    if quotable_text == text {
        let _ = error.print();
    } else {
        Out::new(false).note(quotable_text.trim_end());
    }

    // Clap reports `--help` and `--version` as errors too, but prints them to standard output.
    if !error.use_stderr() {
        return ExitCode::SUCCESS;
    }

    // The arguments did not parse, so `--json` has to be found by hand.
    let json = arguments
        .iter()
        .take_while(|word| *word != "--")
        .any(|word| word == "--json");
    let error = CliError::Usage(quotable_text.trim_start_matches("error: ").to_owned());
    Out::new(json).json_error(&error);
    error.exit_code()
}

/// Passes a parsed command to the module that implements it.
async fn run(covey: Covey, out: &Out) -> CliResult<()> {
    // `--profile` and `--data` select the node that the command talks to.
    let selector = covey.place;
    match covey.verb {
        Verb::Everyday(EverydayVerb::Stop { names, .. })
        | Verb::Agent { verb: AgentVerb::Everyday(EverydayVerb::Stop { names, .. }) }
            if names.is_empty() =>
        {
            Err(CliError::Usage(NOTHING_TO_STOP.to_owned()))
        }
        Verb::Everyday(verb) => agent::everyday(&selector.client()?, out, verb).await,
        Verb::Apply(args) => import::run(&selector, out, &args).await,
        Verb::Stack { verb } => Box::pin(import::stack::run(&selector.client()?, out, verb)).await,
        Verb::Adopt(args) => Box::pin(import::adopt(&selector.client()?, out, &args)).await,
        Verb::Release(args) => Box::pin(import::release(&selector, out, &args)).await,
        Verb::Export => import::export(&selector.client()?, out).await,
        Verb::Status { name: None } => node::status(&selector.client()?, out).await,
        Verb::Status { name: Some(name) } => agent::status(&selector.client()?, out, &name).await,
        Verb::Demo(args) => Box::pin(demo::run(&selector, out, args)).await,
        Verb::Doctor => doctor::doctor(&selector.client()?, out).await,
        Verb::Join(args) => pairing::join(&selector.client()?, out, args).await,
        Verb::Accept { node, role } => pairing::accept(&selector.client()?, out, &node, role).await,
        Verb::Exec(args) => exec::run(&selector.client()?, out, args).await,
        Verb::Run(args) => job::run(&selector.client()?, out, *args).await,
        Verb::Map(args) => job::map(&selector.client()?, out, *args).await,
        Verb::Job { verb } => job::manage(&selector.client()?, out, verb).await,
        Verb::Mcp(args) => mcp::run(&selector, out, args).await,
        Verb::Assistant { verb } => assistant::run(&selector.client()?, out, verb).await,
        Verb::Agent { verb } => agent::run(&selector.client()?, out, verb).await,
        Verb::Data { verb } => data::run(&selector.client()?, out, verb).await,
        Verb::Backup { verb, computer } => {
            let client = computer.direct(&selector.client()?).await?;
            Box::pin(backup::run(&client, out, verb)).await
        }
        Verb::Task { verb } => task::run(&selector.client()?, out, verb).await,
        Verb::Ask(args) => session::ask(&selector.client()?, out, *args).await,
        Verb::Session { verb } => session::run(&selector.client()?, out, verb).await,
        Verb::Auction { verb } => auction::run(&selector.client()?, out, verb).await,
        Verb::Event { verb } => event::run(&selector.client()?, out, verb).await,
        Verb::Top => metric::top(&selector.client()?, out).await,
        Verb::Nodes => node::members(&selector.client()?, out).await,
        Verb::Metric { verb } => metric::run(&selector.client()?, out, verb).await,
        Verb::Problem { verb } => problem::run(&selector.client()?, out, verb).await,
        Verb::Trace { verb } => trace::run(&selector.client()?, out, verb).await,
        Verb::Schedule { verb } => schedule::run(&selector.client()?, out, verb).await,
        Verb::Workflow { verb } => workflow::run(&selector.client()?, out, verb).await,
        Verb::Model { verb } => model::run(&selector.client()?, out, verb).await,
        Verb::Question { verb } => question::run(&selector.client()?, out, verb).await,
        Verb::Name { verb } => name::run(&selector.client()?, out, verb).await,
        Verb::Guard { verb } => guard::run(&selector.client()?, out, verb).await,
        Verb::Balancer { verb } => task::balancer(&selector.client()?, out, verb).await,
        Verb::Reserve(args) => reservation::reserve(&selector.client()?, out, args).await,
        Verb::Reservation { verb } => reservation::run(&selector.client()?, out, verb).await,
        Verb::Ledger { verb } => auction::ledger::run(&selector.client()?, out, verb).await,
        Verb::Topic { verb } => agent::message::topic(&selector.client()?, out, verb).await,
        Verb::Api { command, arguments } => {
            node::api(&selector.client()?, out, &command, &arguments).await
        }
        Verb::Secret { verb } => secret::run(&selector.client()?, out, verb).await,
        Verb::Registry { verb } => registry::run(&selector.client()?, out, verb).await,
        Verb::Address { verb } => Box::pin(address::run(&selector.client()?, out, verb)).await,
        Verb::Https { verb } => https::run(&selector.client()?, out, verb).await,
        Verb::Device { verb } => https::run_device(&selector.client()?, out, verb).await,
        Verb::Coordination { verb } => coordination::run(&selector.client()?, out, verb).await,
        Verb::Setting { verb } => setting::run(&selector.client()?, out, verb).await,
        Verb::Node(args) => node::run(&selector, out, *args).await,
        Verb::Autostart { verb } => Box::pin(autostart::run(&selector, out, verb)).await,
        Verb::Setup(args) => Box::pin(setup::run(&selector, out, args)).await,
        Verb::Package { verb } => Box::pin(setup::hooks::run(out, verb)).await,
        Verb::Completion { shell } => completion::print_script(out, shell),
        Verb::Manual { folder } => clap_mangen::generate_to(help::full_command(), folder)
            .map_err(|source| CliError::Io { what: "write the manual pages", source }),
        Verb::Help { command, all } => help::print(&command, all),
        Verb::Version => {
            let version = env!("CARGO_PKG_VERSION");
            out.result(&serde_json::json!({ "version": version }), || format!("covey {version}"));
            Ok(())
        }
        Verb::AppNode { name } => Box::pin(app_node::run(&name)).await,
    }
}
