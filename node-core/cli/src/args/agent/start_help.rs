//! Layout of the help of `covey start`: `--help` has the common options, and `covey help start` has
//! all options under headings.

use clap::Arg;

pub(super) const SHORT_ENDING: &str = "\
Examples:
  covey start web --image nginx -p 8081:80 -v site:/usr/share/nginx/html
  covey start app --port 8000 -- python3 app.py";

pub(super) const LONG_ENDING: &str = "\
Examples:
  covey start web --image nginx -p 8081:80 -v site:/usr/share/nginx/html
  covey start app --port 0 -- node server.js      it listens on $PORT
  covey start journal --keep-data -- python3 journal.py
  covey start greeter --watch --messages -- python3 greeter.py
  covey start hosted --url https://api.example.com/v1 --secret API_TOKEN
  covey start mail --mcp --approve 'delete_*' -- mail-mcp
  covey start adder --builtin counter
  covey start sorter --spec sorter.json --on kitchen";

/// Headings with their options. An option that is not listed here is a common one.
const HEADINGS: &[(&str, &[&str])] = &[
    (
        "Starting and stopping",
        &[
            "name",
            "service",
            "watch",
            "restart",
            "start-timeout",
            "stop-timeout",
            "wait",
            "detach",
            "dry-run",
        ],
    ),
    ("What to run", &["builtin", "spec", "file", "folder", "messages", "cap"]),
    ("Models and MCP", &["url", "models", "mcp", "approve"]),
    (
        "Data",
        &[
            "keep-state",
            "external-volume",
            "data-from",
            "sync-replication",
            "copy-every",
            "exclude",
            "takeover-after",
            "keepers",
        ],
    ),
    ("Network and health checks", &["tcp", "host", "publish", "affinity", "origin", "health"]),
    ("Limits", &["memory", "cpus", "confine", "allow-read", "allow-write"]),
    ("Where it runs", &["needs", "os", "arch", "strategy", "replicas", "class", "depends-on"]),
];

/// Puts an option under its heading, and marks it as rare, unless it is a common one.
pub(super) fn arrange(argument: Arg) -> Arg {
    let name = argument.get_long().unwrap_or_default();
    match HEADINGS.iter().find(|(_, names)| names.contains(&name)) {
        Some(&(heading, _)) => argument.help_heading(heading).hide_short_help(true),
        None => argument,
    }
}
