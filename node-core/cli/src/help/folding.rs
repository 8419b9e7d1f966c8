//! Shortens `--help` for the commands that have more options or verbs than fit a screen.
//!
//! Folding changes only the help: the parser accepts everything, and `covey help COMMAND`, the
//! manual pages and Tab completion list everything.

use clap::Command;

/// Options of a job that few jobs need.
const RARE_FOR_JOBS: &str = "--memory --cpus --confine --allow-read --allow-write";
/// Options for the login of a backup's storage, for which Covey asks if it needs it.
const STORAGE_LOGIN: &str = "--ssh-key --ssh-password-file --host-key --rclone-config";

/// Commands with the options and verbs that their `--help` leaves out. `covey start` is not listed,
/// because it marks its rare options itself.
const FOLDED: &[(&str, &[&str])] = &[
    (
        "agent",
        // These work without the noun, and the front page has them.
        &["start stop restart rm ls ps show logs move open url uptime pull rollback history"],
    ),
    (
        "node",
        &[
            "--lobby-port --fabric-port --control-port --listen --no-mdns --no-same-machine",
            "--peer --dns --join-key-file --programs --label --weight --max-agents",
            "nearby requests ask withdraw refuse uninvite exposure successor replace-token",
            "portable home person label wake cordon uncordon freeze unfreeze rebalance store",
        ],
    ),
    ("run", &[RARE_FOR_JOBS, "--no-input"]),
    ("backup setup", &[STORAGE_LOGIN]),
    ("backup edit", &[STORAGE_LOGIN]),
    ("backup restore", &[STORAGE_LOGIN]),
    ("map", &[RARE_FOR_JOBS, "--null --name"]),
    ("schedule add", &[RARE_FOR_JOBS, "--alone --cap"]),
    ("session start", &["--no-input --spares --abort --messages --priority --domain --tag"]),
];

/// Options of all commands that only people with several nodes on one computer need.
const RARE_GLOBALS: [&str; 2] = ["data", "profile"];

/// Returns the definition of the command line with the rare options and verbs hidden.
pub(super) fn fold(root: Command) -> Command {
    root.mut_args(|argument| {
        let is_rare = RARE_GLOBALS.contains(&argument.get_id().as_str());
        argument.hide(is_rare)
    })
    .mut_subcommands(|command| fold_command(command, ""))
}

fn fold_command(command: Command, parent: &str) -> Command {
    let path = format!("{parent} {}", command.get_name()).trim_start().to_owned();
    let command = command.mut_subcommands(|verb| fold_command(verb, &path));

    let listed = FOLDED.iter().filter(|(name, _)| *name == path);
    let rare: Vec<&str> = listed
        .flat_map(|(_, lines)| *lines)
        .flat_map(|it| it.split(' '))
        .collect();
    if rare.is_empty() && !command.get_arguments().any(clap::Arg::is_hide_short_help_set) {
        return command;
    }

    let pointer = format!("These are the common ones. `covey help {path}` lists everything.");
    let ending = match command.get_after_help() {
        Some(examples) => format!("{examples}\n\n{pointer}"),
        None => pointer,
    };

    // Clap prints the same for `--help` as for `-h` if no visible part has a long text.
    command
        .long_about(None)
        .after_long_help(None)
        .after_help(ending)
        .mut_args(|argument| {
            let option = format!("--{}", argument.get_long().unwrap_or_default());
            let is_rare = argument.is_hide_short_help_set() || rare.contains(&option.as_str());
            let is_hidden = is_rare || argument.is_hide_set();
            argument.long_help(None).hide(is_hidden)
        })
        .mut_subcommands(|verb| {
            let is_hidden = verb.is_hide_set() || rare.contains(&verb.get_name());
            verb.hide(is_hidden)
        })
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;

    use super::*;
    use crate::args::Covey;

    /// Most options, and most verbs, that the `--help` of a command may list.
    const MAX_ENTRIES: usize = 15;

    #[test]
    fn no_command_shows_more_than_fifteen_options_or_verbs_at_first() {
        fn check(command: &Command) {
            let options = command.get_arguments().filter(|it| !it.is_positional());
            let option_count = options.filter(|it| !it.is_hide_set()).count();
            let verb_count = command.get_subcommands().filter(|it| !it.is_hide_set()).count();

            assert!(option_count.max(verb_count) <= MAX_ENTRIES, "{}", command.get_name());
            command.get_subcommands().for_each(check);
        }

        fold(Covey::command()).get_subcommands().for_each(check);
    }

    #[test]
    fn folded_options_and_verbs_exist() {
        let root = Covey::command();

        for (path, lines) in FOLDED {
            let command = path
                .split(' ')
                .fold(&root, |it, name| it.find_subcommand(name).unwrap());
            for word in lines.iter().flat_map(|line| line.split(' ')) {
                let exists = match word.strip_prefix("--") {
                    Some(long) => command.get_arguments().any(|it| it.get_long() == Some(long)),
                    None => command.find_subcommand(word).is_some(),
                };
                assert!(exists, "covey {path} {word}");
            }
        }
    }
}
