//! Front page of `covey --help`.
//!
//! Clap cannot group subcommands under headings, so this module renders the list of commands
//! itself and puts it into clap's help template.

use clap::{Command, CommandFactory as _};

use super::args::Covey;

/// Headings with their commands, everyday use first.
const SECTIONS: &[(&str, &[&str])] = &[
    (
        "Agents",
        &[
            "start", "stop", "restart", "rm", "ls", "show", "logs", "uptime", "move", "open",
            "url", "apply", "adopt", "release", "stack", "export",
        ],
    ),
    ("Cluster", &["demo", "status", "nodes", "top", "doctor", "join", "accept", "node", "service"]),
    ("Jobs", &["exec", "run", "map", "job", "schedule", "workflow"]),
    ("Data and configuration", &["data", "secret", "registry", "setting"]),
    ("Other devices", &["https", "device"]),
    ("Monitoring", &["problem", "event", "metric", "trace"]),
    ("Models and assistants", &["ask", "model", "mcp", "assistant", "question"]),
    ("Messages and tasks", &["agent", "topic", "name", "guard", "task", "balancer"]),
    ("Sessions and market", &["session", "auction", "reserve", "reservation", "ledger"]),
    (
        "Coordination",
        &[
            "lock",
            "election",
            "semaphore",
            "barrier",
            "decision",
            "counter",
            "variable",
            "coordination",
        ],
    ),
    ("Tools", &["api", "completion", "version"]),
];

/// Returns the definition of the command line, with its help in sections.
pub(super) fn command() -> Command {
    let command = Covey::command();
    let header = *command.get_styles().get_header();
    let literal = *command.get_styles().get_literal();

    // Formatting a style as `{style}` switches it on, and `{style:#}` switches it off again.
    let mut sections = String::new();
    for (heading, names) in SECTIONS {
        sections.push_str(&format!("{header}{heading}:{header:#}\n"));
        for verb in names.iter().filter_map(|name| command.find_subcommand(name)) {
            let label = verb.get_name_and_visible_aliases().join(", ");
            let about = verb.get_about().map(ToString::to_string).unwrap_or_default();
            sections.push_str(&format!("  {literal}{label:<12}{literal:#}  {about}\n"));
        }
        sections.push('\n');
    }

    command.help_template(format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{sections}{header}Options:{header:#}\n\
         {{options}}{{after-help}}"
    ))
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
    fn help_begins_with_the_everyday_commands() {
        let help = command().render_help().to_string();

        assert!(help.contains("<COMMAND>\n\nAgents:\n  start         Start an agent"), "{help}");
        assert!(help.contains("\n  ls, ps        List"), "{help}");
        assert!(help.contains("--json") && help.contains("Exit codes:"), "{help}");
    }
}
