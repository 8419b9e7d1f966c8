//! Completion in shells.
//!
//! `covey completion` prints a script that makes the shell call `covey` at each Tab, with the
//! environment variable [`REQUEST_VARIABLE`] set. Arguments whose placeholder in the help is
//! `AGENT`, `STACK`, `NODE` or `PROVIDER` are completed with names from the running node.

use std::{env, ffi::OsString, time::Duration};

use clap::{Arg, Command, CommandFactory as _};
use clap_complete::{
    ArgValueCandidates, CompleteEnv, CompletionCandidate,
    env::{Bash, EnvCompleter, Fish, Zsh},
};
use covey_domain::ListDnsProviders;
use covey_node::control::{CommandRequest, ListAgents, ListNodes};
use tokio::runtime::Builder;

use super::{
    CliError, CliResult,
    args::{Covey, NodeSelector, Shell},
    out::Out,
};

/// Environment variable by which a shell requests candidates.
const REQUEST_VARIABLE: &str = "COVEY_COMPLETE";
/// Timeout of the request for names. The shell is blocked meanwhile.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Last line of the script for zsh. Zsh loads a file in `fpath` at the first Tab, so the script
/// must also complete that first request.
const ZSH_AUTOLOAD: &str = r#"[[ $funcstack[1] != _covey ]] || _clap_dynamic_completer_covey "$@""#;

/// Prints the script that registers the completion in a shell.
pub(super) fn print_script(out: &Out, shell: Shell) -> CliResult<()> {
    let (completer, suffix): (&dyn EnvCompleter, _) = match shell {
        Shell::Bash => (&Bash, ""),
        Shell::Zsh => (&Zsh, ZSH_AUTOLOAD),
        Shell::Fish => (&Fish, ""),
    };

    // "covey" is the script's name, the command to complete, and the program that completes it.
    let mut script = Vec::new();
    completer
        .write_registration(REQUEST_VARIABLE, "covey", "covey", "covey", &mut script)
        .map_err(|source| CliError::Io { what: "write the script", source })?;

    out.text(&format!("{}{suffix}", String::from_utf8_lossy(&script)));
    Ok(())
}

/// Prints the candidates and returns `true` if a shell has started this process to get them.
///
/// This changes the environment, and must therefore run before any thread starts.
pub(super) fn answer_shell() -> bool {
    let completion =
        CompleteEnv::with_factory(|| with_name_candidates(Covey::command())).var(REQUEST_VARIABLE);

    // An error counts as answered, because a message would garble the line that the user is typing.
    completion
        .try_complete(env::args_os(), env::current_dir().ok().as_deref())
        .unwrap_or(true)
}

/// Attaches the names of agents and computers to the arguments of `command`, at every depth.
fn with_name_candidates(command: Command) -> Command {
    command
        .mut_args(attach_candidates)
        .mut_subcommands(with_name_candidates)
}

fn attach_candidates(argument: Arg) -> Arg {
    let value_name = argument.get_value_names().and_then(|names| names.first());
    match value_name.map(|name| name.as_str()) {
        Some("AGENT" | "STACK") => argument.add(ArgValueCandidates::new(agents)),
        Some("NODE") => argument.add(ArgValueCandidates::new(nodes)),
        Some("PROVIDER") => argument.add(ArgValueCandidates::new(dns_providers)),
        _ => argument,
    }
}

/// Returns the names of all agents. A replica also contributes the name of its service.
fn agents() -> Vec<CompletionCandidate> {
    let mut names = Vec::new();
    for agent in request(&ListAgents {}).unwrap_or_default() {
        if let Some(service) = &agent.replica_of {
            names.push(service.to_string());
        }
        names.push(agent.id.to_string());
    }

    candidates(names)
}

/// Returns the names of all nodes; a name with special characters is replaced by the short id.
fn nodes() -> Vec<CompletionCandidate> {
    let mut names = Vec::new();
    for node in request(&ListNodes {}).unwrap_or_default() {
        // Names come from other computers and are untrusted, and bash inserts a candidate without
        // quotes.
        let is_plain = node.name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
        names.push(if is_plain { node.name } else { node.id.short() });
    }

    candidates(names)
}

fn dns_providers() -> Vec<CompletionCandidate> {
    let providers = request(&ListDnsProviders {}).unwrap_or_default();
    candidates(providers.into_iter().map(|provider| provider.id).collect())
}

fn candidates(mut names: Vec<String>) -> Vec<CompletionCandidate> {
    names.sort();
    names.dedup();
    names.into_iter().map(CompletionCandidate::new).collect()
}

/// Sends a request to the node that `--profile` or `--data` selects in the line being typed.
/// Returns `None` after any failure.
fn request<R: CommandRequest>(request: &R) -> Option<R::Reply> {
    let selector = NodeSelector {
        profile: option_value("--profile").and_then(|profile| profile.into_string().ok()),
        data: option_value("--data").map(Into::into),
    };

    let client = selector.client().ok()?;
    let runtime = Builder::new_current_thread().enable_all().build().ok()?;
    runtime.block_on(client.request_within(request, TIMEOUT)).ok()
}

/// Returns the value of `option` in the typed line, which is too incomplete for the parser.
fn option_value(option: &str) -> Option<OsString> {
    // Bash splits `--data=DIR` into three words.
    let mut words = env::args_os().filter(|word| word != "=");
    while let Some(word) = words.next() {
        let Some(rest) = word.to_str().and_then(|word| word.strip_prefix(option)) else {
            continue;
        };

        if rest.is_empty() {
            return words.next();
        }
        if let Some(value) = rest.strip_prefix('=') {
            return Some(OsString::from(value));
        }
    }

    None
}
