//! Front page of `covey --help`, and the full list of `covey help --all`.
//!
//! Clap cannot group subcommands under headings, so this module writes both pages itself and puts
//! them into clap's help template.

mod folding;

use clap::{Command, CommandFactory as _};

use super::{CliError, CliResult, args::Covey};

/// Text of `covey --help` below the usage. The whole page fits a screen of 80 by 28 characters.
const FRONT_PAGE: &str = "\
Get started:
  demo               Try Covey with three pretend computers
  setup, open        Prepare this computer (with sudo); open the panel
  join, accept       Connect a second computer
  adopt, apply       Take over a running Compose stack; start a compose file

Manage agents (the containers, stacks and programs that Covey keeps running):
  start              Start one: covey start web --image nginx -p 8081:80
  stop, restart, rm  Stop, restart or remove it
  ps, show           List what runs, and where; show details
  logs, exec         Read its log; run a command in it
  pull, rollback     Update its images; go back to the version before
  data, backup       Restore its files; back up to a disk or the cloud

Use the cluster:
  status, top        Show problems; show the load
  nodes, move        List your computers; move an agent to one of them
  address            Set up an IP address that fails over, and your domain
  run, schedule      Run a command once, or at set times
  session, auction   Let people or models vote; bid for a computer's time

`covey help --all` lists every command. `covey COMMAND --help` explains one.";

/// End of `covey help --all` and of the manual page.
const APPENDIX: &str = "\
Connect two computers:
  covey node                 on both; keep it running
  covey join 192.168.1.7     on the second, with the first one's address
  covey accept 407915        on both, if they show the same code

Environment variables:
  COVEY_PROFILE  default for --profile
  COVEY_HOME     default for --data

Exit codes:
  0  success
  1  the command failed, or Covey refused it
  2  invalid arguments or settings
  3  Covey isn't running on this computer
  4  timed out
  5  `covey status`, `covey doctor` or `covey address check` found a problem
  `covey run`, `covey exec` and `covey job wait` return their command's code.
  `covey map` returns the number of failed jobs.";

/// Headings with their commands, everyday use first.
const SECTIONS: &[(&str, &[&str])] = &[
    (
        "Agents (containers, stacks and programs)",
        &[
            "start", "stop", "restart", "rm", "ls", "ps", "show", "logs", "exec", "move", "open",
            "url", "agent",
        ],
    ),
    ("Updates", &["pull", "rollback", "history"]),
    ("Compose files", &["apply", "adopt", "release", "stack", "export"]),
    ("Cluster", &["demo", "status", "nodes", "doctor", "join", "accept", "node"]),
    ("Jobs", &["run", "map", "job", "schedule", "workflow"]),
    ("Data and settings", &["data", "backup", "secret", "registry", "setting"]),
    ("Other devices", &["address", "https", "device"]),
    ("Monitoring", &["top", "uptime", "problem", "event", "metric", "trace"]),
    ("Models and assistants", &["ask", "model", "mcp", "assistant", "question"]),
    ("Sessions and auctions", &["session", "auction", "reserve", "reservation", "ledger"]),
    ("For programmers", &["coordination", "topic", "name", "guard", "task", "balancer", "api"]),
    ("This program", &["setup", "autostart", "completion", "help", "version"]),
];

/// Returns the definition of the command line for the parser, whose `--help` shows what is common.
pub(super) fn command() -> Command {
    folding::fold(with_front_page())
}

/// Returns the definition of the command line, with the front page as its help.
fn with_front_page() -> Command {
    Covey::command()
        .help_template(format!("{{about}}\n\n{{usage-heading}} {{usage}}\n\n{FRONT_PAGE}"))
}

/// Returns the definition of the command line, with a help that lists every command.
pub(super) fn full_command() -> Command {
    let command = Covey::command();
    let header = *command.get_styles().get_header();
    let literal = *command.get_styles().get_literal();

    // Formatting a style as `{style}` switches it on, and `{style:#}` switches it off again.
    let mut sections = String::new();
    for (heading, names) in SECTIONS {
        sections.push_str(&format!("{header}{heading}:{header:#}\n"));
        for verb in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let name = verb.get_name();
            let about = verb.get_about().map(ToString::to_string).unwrap_or_default();
            sections.push_str(&format!("  {literal}{name:<12}{literal:#}  {about}\n"));
        }
        sections.push('\n');
    }

    command.after_help(APPENDIX).help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{sections}{header}Options:{header:#}\n\
         {{options}}{{after-help}}"
    ))
}

/// Implements `covey help`. Prints the whole help of the subcommand at `path`, or with `all` the
/// list of all commands.
pub(super) fn print(path: &[String], all: bool) -> CliResult<()> {
    let root = if all { full_command() } else { with_front_page() };
    let words = ["covey"]
        .into_iter()
        .chain(path.iter().map(String::as_str))
        .chain(["--help"]);

    // `covey help data` is parsed as `covey data --help`. Clap returns the help as an "error",
    // which differs from a real error in that it is meant for standard output.
    match root.try_get_matches_from(words) {
        Err(help) if !help.use_stderr() => {
            // The reader may have left, as in `covey help | head`.
            let _ = help.print();
            Ok(())
        }
        _ => Err(CliError::Usage(format!(
            "there is no command `covey {}`; `covey help --all` lists the commands",
            path.join(" ")
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_stands_under_one_heading() {
        let command = command();
        let visible = command.get_subcommands().filter(|verb| !verb.is_hide_set());
        let mut visible: Vec<&str> = visible.map(Command::get_name).collect();
        let mut listed: Vec<&str> =
            SECTIONS.iter().flat_map(|(_, names)| *names).copied().collect();

        visible.sort_unstable();
        listed.sort_unstable();

        assert_eq!(listed, visible);
    }

    #[test]
    fn short_help_fits_a_screen_and_points_to_the_rest() {
        for (line, pointer) in [
            ("covey --help", "covey help --all"),
            ("covey start -h", "covey help start"),
            ("covey start --help", "covey help start"),
        ] {
            let result = command().term_width(80).try_get_matches_from(line.split(' '));

            let help = result.unwrap_err().to_string();
            assert!(help.lines().count() <= 28 && help.contains(pointer), "{help}");
            assert!(help.lines().all(|line| line.len() <= 80), "{help}");
        }
    }

    #[test]
    fn front_page_names_only_commands_that_exist() {
        let command = command();

        for row in FRONT_PAGE.lines().filter_map(|line| line.strip_prefix("  ")) {
            let (names, _) = row.split_once("  ").unwrap();
            assert!(names.split(", ").all(|name| command.find_subcommand(name).is_some()), "{row}");
        }
    }

    #[test]
    fn full_help_has_examples_options_and_exit_codes() {
        let help = full_command().term_width(80).render_help().to_string();

        for part in ["programs):\n  start ", "covey join 192.168.1.7", "--json", "Exit codes:"] {
            assert!(help.contains(part), "{part}: {help}");
        }
        assert_eq!(help.lines().find(|line| line.len() > 80), None);
    }
}
