//! Suggestions for unknown commands and options.
//!
//! clap only suggests words with a similar spelling. This module adds tips for users who type the
//! words of other tools, such as `docker` and `systemctl`, or put Covey's words in the wrong place.
//! In a command such as `covey job ls`, we call `job` the *noun* and `ls` the *verb*.

mod docker_run;
#[cfg(test)]
mod tests;
mod tips;

use std::ffi::OsString;

use clap::{
    Command, CommandFactory as _,
    error::{ContextKind, ContextValue, ErrorKind},
};

use self::tips::{ANY, TIPS, VALUE_TIPS};
use super::args::Covey;

/// If `error` is about an unknown word among `arguments`, replaces clap's spelling suggestions by a
/// tip, if one applies.
pub(super) fn add_to(error: &mut clap::Error, arguments: &[OsString]) {
    if error.use_stderr()
        && let Some(tip) = docker_run::tip(arguments).or_else(|| value_tip(error, arguments))
    {
        set_tip(error, tip);
        return;
    }
    if !matches!(error.kind(), ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument) {
        return;
    }

    let unknown_word = error
        .get(ContextKind::InvalidSubcommand)
        .or_else(|| error.get(ContextKind::InvalidArg));
    let Some(ContextValue::String(unknown_word)) = unknown_word else {
        return;
    };

    // Follow the subcommands up to the unknown word. `path` collects their names.
    let root = Covey::command();
    let mut words = arguments.iter().skip(1).filter_map(|word| word.to_str());
    let mut path = Vec::new();
    let mut command = &root;
    for word in words.by_ref().take_while(|word| word != unknown_word) {
        if let Some(verb) = command.find_subcommand(word) {
            command = verb;
            path.push(verb.get_name());
        } else if path.is_empty()
            && root.get_subcommands().any(|verb| verb.get_name().starts_with(word))
            && let Some(tip) = listed_tip("", word)
        {
            // Clap took the word for an abbreviation, such as `add` for `address`.
            set_tip(error, tip);
            return;
        }
    }

    // Everyday verbs work with and without `agent`, as in `covey agent stop` and `covey stop`.
    let path = path.trim_prefix(&["agent"]).join(" ");

    // The order may be wrong. The unknown word can be a verb before its noun (`get` in
    // `covey get jobs`), or a noun after its verb (`jobs` in `covey ls jobs`).
    let word_order_tip = match words.next() {
        Some(next_word) if path.is_empty() => noun_first_tip(&root, next_word, unknown_word),
        _ => noun_first_tip(&root, unknown_word, &path),
    };
    let mut tip = word_order_tip
        .or_else(|| listed_tip(&path, unknown_word))
        .or_else(|| dry_run_tip(command, unknown_word))
        .or_else(|| other_level_tip(&root, &path, unknown_word));

    // The list of all verbs is the last resort, and a similar spelling from clap takes precedence.
    let has_similar = error.get(ContextKind::SuggestedSubcommand).is_some();
    if tip.is_none() && !has_similar && !unknown_word.starts_with('-') {
        tip = verb_list_tip(command, &path);
    }

    if let Some(tip) = tip {
        set_tip(error, tip);
    } else if unknown_word.starts_with('-') && !unknown_word.contains(|c: char| c.is_ascii_digit())
    {
        // For an unknown `-x`, clap suggests `-- -x` to pass it as a value. That helps with a
        // negative number, but is misleading for a mistyped option.
        error.remove(ContextKind::Suggested);
    }
}

fn set_tip(error: &mut clap::Error, tip: String) {
    error.remove(ContextKind::SuggestedSubcommand);
    error.remove(ContextKind::SuggestedArg);
    error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
}

/// Returns the entry of `VALUE_TIPS` for the argument that `error` is about.
fn value_tip(error: &clap::Error, arguments: &[OsString]) -> Option<String> {
    if error.kind() == ErrorKind::ArgumentConflict {
        return None;
    }
    let faulty_argument = error.get(ContextKind::InvalidArg)?.to_string();

    let &(.., tip) = VALUE_TIPS.iter().find(|&&(command, argument, _)| {
        argument == faulty_argument && arguments.iter().any(|word| word == command)
    })?;
    Some(tip.to_owned())
}

/// If `unknown_word` is an option that asks for a preview, says how to get one, if at all.
fn dry_run_tip(command: &Command, unknown_word: &str) -> Option<String> {
    if !["--dry-run", "--plan", "--preview"].contains(&unknown_word) {
        return None;
    }

    let advice = if command.get_arguments().any(|argument| argument.get_id() == "dry_run") {
        "Use `--dry-run` for a preview"
    } else if command.has_subcommands() {
        "`--dry-run` goes after the command, as in `covey apply --dry-run`"
    } else {
        "This command has no preview"
    };
    Some(format!("nothing was changed. {advice}"))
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
    let names = [word, word.trim_suffix('s')];
    names
        .iter()
        .filter_map(|name| root.find_subcommand(name))
        .find(|noun| noun.has_subcommands())
}

/// Suggests `covey job ls` for `covey ls jobs` and `covey get jobs`.
fn noun_first_tip(root: &Command, noun: &str, verb: &str) -> Option<String> {
    let noun = find_noun(root, noun)?;
    let verb = noun.find_subcommand(if verb == "get" { "ls" } else { verb })?;
    Some(format!("use this order: `covey {} {}`", noun.get_name(), verb.get_name()))
}

/// Suggests where `word` belongs if it exists elsewhere in the command tree. For example, `jobs`
/// leads to `covey job ls`, and a bare `drain` leads to `covey node drain`.
fn other_level_tip(root: &Command, path: &str, word: &str) -> Option<String> {
    if let Some(noun) = find_noun(root, word) {
        let name = noun.get_name();
        let verb = if noun.find_subcommand("ls").is_some() {
            "ls"
        } else {
            "--help"
        };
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

    Some(format!("the commands of `covey {path}` are {}", verbs.join(", ")))
}
