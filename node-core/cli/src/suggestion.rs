//! Suggestions for unknown commands and options.
//!
//! clap suggests words with a similar spelling. This module adds the words of other tools, such as
//! `docker` and `systemctl`, and commands that exist under another noun.

#[cfg(test)]
mod tests;

use std::ffi::OsString;

use clap::{
    Command, CommandFactory as _,
    error::{ContextKind, ContextValue, ErrorKind},
};

use super::args::Covey;

/// Wildcard in [`TIPS`] that matches any unknown word other than an option.
const ANY: &str = "*";

/// Tips as `(command, unknown words after it, tip)`; an empty command is the top level. The first
/// match is used.
const TIPS: &[(&str, &[&str], &str)] = &[
    (
        "",
        &["kill", "pause", "disable"],
        "`covey stop AGENT` stops an agent, and kills it after its stop timeout",
    ),
    (
        "",
        &["resume", "unpause", "enable"],
        "`covey start AGENT` starts a stopped agent; it also starts again after a reboot",
    ),
    ("", &["reload"], "`covey restart AGENT` restarts an agent"),
    (
        "",
        &["create", "deploy", "add", "new"],
        "`covey start NAME -- PROGRAM` starts an agent; `covey node invite` adds a computer",
    ),
    (
        "",
        &["scale", "replicas"],
        "`covey agent set AGENT --replicas COUNT` changes the number of replicas",
    ),
    (
        "",
        &["update", "edit", "upgrade", "rollout", "replace"],
        "`covey agent set AGENT --env NAME=VALUE` changes one value, and `covey agent pull AGENT` updates the images",
    ),
    (
        "",
        &["ssh", "shell", "sh", "enter"],
        "`covey exec AGENT` opens a shell in an agent; `covey run --on NODE -- COMMAND` runs a command on a computer",
    ),
    (
        "",
        &["attach", "tail", "journal", "follow"],
        "`covey logs -f AGENT` follows the log of an agent; `covey event tail` follows the cluster",
    ),
    (
        "",
        &["cp", "copy", "volume", "volumes"],
        "`covey data get AGENT FOLDER` copies the files of an agent here, and `covey data put AGENT FOLDER` replaces them",
    ),
    (
        "",
        &["backup", "save", "snapshot", "snapshots"],
        "`covey data export FOLDER` writes a backup; `covey data ls AGENT` lists the snapshots",
    ),
    (
        "",
        &["up", "compose", "import"],
        "`covey apply compose.yaml` starts the services of a compose file",
    ),
    (
        "",
        &["down", "shutdown", "destroy", "prune"],
        "`covey stop AGENT` stops an agent, and `covey rm AGENT` removes it; `covey release STACK` hands a stack back to Compose; `covey node stop` stops this node",
    ),
    (
        "service",
        &["stop", "restart"],
        "`covey node stop` stops the node, and `covey service start` starts it again",
    ),
    (
        "service",
        &["ls", "ps", "create", "logs", "rm", "scale", "update"],
        "services and containers are agents: `covey ls`, `covey show AGENT`, `covey start NAME -- PROGRAM`",
    ),
    (
        "",
        &["services", "container", "containers", "pods", "list-units", "get"],
        "services and containers are agents: `covey ls`, `covey show AGENT`, `covey start NAME -- PROGRAM`",
    ),
    (
        "",
        &["image", "images", "pull", "build"],
        "`covey agent pull AGENT` updates its images, and `covey agent images AGENT` lists them; `covey start NAME --image IMAGE` runs a new one",
    ),
    ("", &["port", "ports"], "`covey url AGENT` prints the addresses of an agent"),
    (
        "",
        &["info", "cluster", "health", "system", "cluster-info"],
        "`covey status` shows the cluster and its problems; `covey nodes` lists its computers",
    ),
    ("", &["is-active", "is-failed"], "`covey status AGENT` exits with 0 if the agent runs"),
    (
        "",
        &["init", "daemon", "serve", "swarm"],
        "`covey node` runs a node, which is a cluster of one until `covey join ADDRESS`",
    ),
    (
        "",
        &["hosts", "machines", "peers", "remote"],
        "`covey nodes` lists the computers of the cluster",
    ),
    (
        "",
        &["events", "history"],
        "`covey event tail` follows the events; `covey event query` searches them",
    ),
    (
        "",
        &["cron", "crontab", "timer", "list-timers"],
        "`covey schedule add NAME CRON -- COMMAND` adds a schedule; `covey schedule ls` lists them",
    ),
    ("", &["dashboard", "panel", "ui", "web"], "`covey open` opens the panel"),
    ("", &["load"], "`covey top` shows the load; `covey metric get NODE` prints its history"),
    ("", &["-v"], "`covey version` prints the version"),
    ("ls", &["-a", "--all"], "`covey ls` lists all agents, also those that are stopped"),
    (
        "rm",
        &["-f"],
        "`covey rm AGENT` also removes a running agent; `--force` accepts the loss of data",
    ),
    (
        "logs",
        &["-t", "--timestamps", "-u", "--since"],
        "`covey logs AGENT -n 200` prints the newest lines, each with its time",
    ),
    (
        "top",
        &[ANY],
        "`covey top` shows all; `covey metric get --agent AGENT` prints the load of one agent",
    ),
    (
        "start",
        &["--name", "-d", "--detach", ANY],
        "the name comes first, and the program follows `--`: `covey start NAME -- PROGRAM`, or `covey start NAME --image IMAGE`",
    ),
    (
        "run",
        &["--name", "-p", "--port", "-v", "--restart", "--image", "--replicas"],
        "`covey run -- COMMAND` runs a job once; a service is `covey start NAME --port PORT --image IMAGE`, or `covey start NAME -- PROGRAM`",
    ),
    ("run", &["--node", "--host"], "`covey run --on NODE -- COMMAND` chooses the computer"),
    (
        "run",
        &[ANY],
        "the command follows `--`: `covey run -- COMMAND`; a container is `covey start NAME --image IMAGE`",
    ),
    ("map", &[ANY], "the command follows `--`: `covey map -- COMMAND ::: ARGUMENTS`"),
    ("schedule add", &[ANY], "the command follows `--`: `covey schedule add NAME CRON -- COMMAND`"),
    ("job", &["run", "start", "submit", "create"], "`covey run -- COMMAND` starts a job"),
    ("job", &["kill", "stop", "rm"], "`covey job cancel JOB` ends a job"),
    ("node", &["start", "run", "up", "init"], "`covey node` alone runs a node"),
    (
        "node",
        &["add", "create", "join", "accept", "token"],
        "`covey node invite` prints a link, and `covey join LINK` on the other computer uses it",
    ),
    (
        "node",
        &["rm", "remove", "delete"],
        "`covey node retire NODE` removes a computer without a loss, `covey node revoke NODE` also one that is gone; `covey node drain NODE` only moves its agents away",
    ),
    (
        "node",
        &["update"],
        "`covey node drain NODE` moves the agents away; `covey node label KEY=VALUE` sets labels",
    ),
    ("move", &["--to", "--on", "--node"], "the computer follows the name: `covey move AGENT NODE`"),
    ("event tail", &["-f", "--follow"], "`covey event tail` always follows"),
    ("lock", &["ls", "list"], "`covey coordination` lists the locks"),
    ("counter", &["ls", "list"], "`covey coordination` lists the counters"),
    ("variable", &["ls", "list"], "`covey coordination` lists the variables"),
    ("node", &["top", "stats"], "`covey top` shows the load"),
    (
        "secret",
        &["add", "create"],
        "`covey secret set NAME` reads the value from the terminal or from standard input",
    ),
    (
        "secret set",
        &[ANY],
        "`covey secret set NAME` reads the value from the terminal or from standard input, which keeps it out of the history",
    ),
];

/// If `error` is about an unknown word among `arguments`, replaces clap's spelling suggestions by a
/// tip, if one applies.
pub(super) fn add_to(error: &mut clap::Error, arguments: &[OsString]) {
    if !matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument) {
        return;
    }

    let unknown_word =
        error.get(ContextKind::InvalidSubcommand).or_else(|| error.get(ContextKind::InvalidArg));
    let Some(ContextValue::String(unknown_word)) = unknown_word else { return };

    // Follow the subcommands up to the unknown word. `path` collects their names.
    let root = Covey::command();
    let mut words = arguments.iter().skip(1).filter_map(|word| word.to_str());
    let mut path = Vec::new();
    let mut command = &root;
    for word in words.by_ref().take_while(|word| word != unknown_word) {
        if let Some(verb) = command.find_subcommand(word) {
            command = verb;
            path.push(verb.get_name());
        }
    }

    // Everyday verbs work with and without `agent`, as in `covey agent stop` and `covey stop`.
    let path = path.strip_prefix(&["agent"]).unwrap_or(&path).join(" ");

    // The unknown word may be a verb before its noun, or a noun after its verb.
    let word_order_tip = match words.next() {
        Some(next_word) if path.is_empty() => noun_first_tip(&root, next_word, unknown_word),
        _ => noun_first_tip(&root, unknown_word, &path),
    };
    let mut tip = word_order_tip
        .or_else(|| listed_tip(&path, unknown_word))
        .or_else(|| other_level_tip(&root, &path, unknown_word));

    // The list of all verbs is the last resort, and a similar spelling from clap takes precedence.
    let has_similar = error.get(ContextKind::SuggestedSubcommand).is_some();
    if tip.is_none() && !has_similar && !unknown_word.starts_with('-') {
        tip = verb_list_tip(command, &path);
    }

    if let Some(tip) = tip {
        error.remove(ContextKind::SuggestedSubcommand);
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
}

/// Returns the first entry of `TIPS` for `unknown_word` after the command `path`.
fn listed_tip(path: &str, unknown_word: &str) -> Option<String> {
    let is_option = unknown_word.starts_with('-');
    for &(command, words, tip) in TIPS {
        let is_match = words.contains(&unknown_word) || (!is_option && words.contains(&ANY));
        if command == path && is_match {
            return Some(tip.to_owned());
        }
    }

    None
}

/// Finds the noun, a command with subcommands, that `word` names in the singular or the plural.
fn find_noun<'a>(root: &'a Command, word: &str) -> Option<&'a Command> {
    let names = [word, word.strip_suffix('s').unwrap_or(word)];
    names.iter().filter_map(|name| root.find_subcommand(name)).find(|noun| noun.has_subcommands())
}

/// Suggests `covey job ls` for `covey ls jobs` and `covey get jobs`.
fn noun_first_tip(root: &Command, noun: &str, verb: &str) -> Option<String> {
    let noun = find_noun(root, noun)?;
    let verb = noun.find_subcommand(if verb == "get" { "ls" } else { verb })?;
    Some(format!("the noun comes first: `covey {} {}`", noun.get_name(), verb.get_name()))
}

/// Suggests the commands in which `word` occurs at another level, as a noun or as the verb of a
/// noun.
fn other_level_tip(root: &Command, path: &str, word: &str) -> Option<String> {
    if let Some(noun) = find_noun(root, word) {
        let name = noun.get_name();
        let verb = if noun.find_subcommand("ls").is_some() { "ls" } else { "--help" };
        return Some(format!("the command is `covey {name}`, as in `covey {name} {verb}`"));
    }

    let commands: Vec<_> = root
        .get_subcommands()
        .filter(|noun| noun.find_subcommand(word).is_some())
        .map(|noun| format!("`covey {} {word}`", noun.get_name()))
        .collect();
    if !path.is_empty() || commands.is_empty() {
        return None;
    }

    Some(format!("try {}", commands.join(" or ")))
}

/// Lists the verbs of a noun.
fn verb_list_tip(noun: &Command, path: &str) -> Option<String> {
    let verbs: Vec<&str> = noun.get_subcommands().map(Command::get_name).collect();
    if path.is_empty() || verbs.is_empty() {
        return None;
    }

    Some(format!("the verbs of `covey {path}` are {}", verbs.join(", ")))
}
