//! Command lines of the documents, run verbatim against real nodes.

use std::{fs, os::unix::fs::symlink, path::Path};

use covey_cluster::{Docker, Lan, Node, api::Statement, start_all};

/// Substitutions in the documented commands: documented text, replacement, and reason.
const SUBSTITUTIONS: &[(&str, &str, &str)] = &[
    ("cargo xtask", ": cargo xtask", "it builds and tests Covey itself"),
    // The two spaces match `covey node` before an aligned comment, but none of its subcommands.
    ("covey node  ", ": covey node  ", "the test has started both nodes already"),
    (
        "--folder /srv/db -- postgres -D . -p 5432 -k ''",
        "-- python3 -m http.server 5432 --bind 127.0.0.1",
        "a server that needs no data",
    ),
    ("covey demo", ": covey demo", "the tests of the demo run the commands of its guide"),
    ("covey status", "covey status || [ $? = 5 ]", "the use of memory is a problem"),
    ("--send film.blend", "--send hello.py", "a file that is there"),
    ("--url https://api", "--wait 0s --url https://api", "the test has no internet"),
    (
        "blender -b film.blend -o //frames/#### -f {} ::: $(seq 250)",
        "sh -c 'mkdir frames; echo > frames/{}' ::: $(seq 9)",
        "neither computer has Blender",
    ),
    ("covey join 192.168.1.7", "covey join 192.168.1.7 | tee pairing-code", "it prints the code"),
    (
        "407915       # on the second",
        "$(sed -n 's/.*covey accept //p' pairing-code) #",
        REASON_PRINTED_NUMBER,
    ),
    ("192.168.1.7", "$KITCHEN", "the address of the other computer"),
    ("successor kitchen --yes", "successor kitchen --yes || [ $? = 1 ]", "no admin is lost"),
    ("accept 407915", "accept attic", "the node that asked"),
    ("covey barrier wait", "thrice covey barrier wait", "it returns when three wait"),
    (
        "covey election observe",
        "until_output 'covey node ls' covey election observe",
        REASON_ENDLESS,
    ),
    (
        "covey event tail",
        "until_output 'covey event append test.told' covey event tail",
        REASON_ENDLESS,
    ),
    (
        "covey variable watch",
        "until_output 'covey variable set level $((RANDOM % 8 + 1))' covey variable watch",
        REASON_ENDLESS,
    ),
    (
        "covey setting watch",
        "until_output 'covey setting set logs.lines=$((RANDOM % 900 + 100))' covey setting watch",
        REASON_ENDLESS,
    ),
    ("covey session start", "ended covey session start", REASON_LOAD),
    ("covey session wait", "ended covey session wait", REASON_LOAD),
    (
        "--for 2h --bid 10",
        "--for 2h --bid 10; covey reservation release kitchen",
        "later pages need the computer",
    ),
    ("auction bid 7", "auction bid $(auction english)", REASON_PRINTED_NUMBER),
    ("auction accept 8", "auction accept $(auction dutch)", REASON_PRINTED_NUMBER),
    ("auction seal 9", "auction seal $(auction vickrey)", REASON_PRINTED_NUMBER),
    ("auction show 9", "auction show $(auction vickrey)", REASON_PRINTED_NUMBER),
    ("question answer 3", "question answer $(question)", REASON_PRINTED_NUMBER),
    ("diff 17 42", "diff 0 $(version)", REASON_PRINTED_NUMBER),
    ("rollback 17", "rollback $(version)", REASON_PRINTED_NUMBER),
    ("secret set API_TOKEN", "secret set API_TOKEN <<< 0123456789", "it is typed at a terminal"),
    ("--data-from my-notes", "--data-from $(notes)", "a folder that is there"),
    ("notes yesterday", "notes newest", "the test of backups moves the clock"),
    ("/mnt/backup", "backup", "a folder of the test"),
    ("covey agent pull", ": covey agent pull", "the test has no internet"),
    ("covey agent set shop", ": covey agent set shop", "the test of projects has their images"),
    ("covey https add", "certificate; covey https add", "files that are there"),
    ("covey data import", ": covey data import", "the test of backups has a new cluster"),
    ("covey node store refill", ": covey node store refill", REASON_STOPPED),
    ("(umask 077;", ": # (umask 077;", REASON_STOPPED),
    ("mv \"$COVEY_HOME\"", ": # mv", REASON_STOPPED),
    ("mkdir -m 700 \"$COVEY_HOME\"", ": # mkdir", REASON_STOPPED),
    ("claude ", ": claude ", "neither computer has Claude Code"),
    ("open-webui serve", ": open-webui serve", "neither computer has Open WebUI"),
    ("-- mail-mcp", "-- python3 examples/agents/mcp/server.py", "a server that is there"),
    ("--mcp --url", "--mcp --wait 0s --url", "the test has no internet"),
    ("covey start search", "secrets SEARCH_KEY MAPS_KEY; covey start search", "the user set them"),
    ("covey model copy", ": covey model copy", REASON_NO_MODELS),
    ("covey model cancel", ": covey model cancel", REASON_NO_MODELS),
    (
        "1795855512000",
        "$(covey coordination archive | awk 'NR == 2 { print $1 }')",
        REASON_PRINTED_NUMBER,
    ),
];
const REASON_ENDLESS: &str = "it goes on until it is stopped";
const REASON_LOAD: &str = "delegates reject on a busy machine";
const REASON_NO_MODELS: &str = "the tests of copies have models";
const REASON_PRINTED_NUMBER: &str = "a number that was printed before";
const REASON_STOPPED: &str = "the tests of versions have stopped nodes";

/// Prefixes of the lines that run on the second computer, each with its reason.
const SECOND_NODE_PREFIXES: &[(&str, &str)] = &[
    ("covey join", "it asks the first"),
    ("covey accept 407915       # on the second", "both computers accept"),
    ("covey auction bid", "a seller does not bid"),
    ("covey auction accept", "a seller does not bid"),
    ("covey auction seal", "a seller does not bid"),
    ("covey coordination archive", "it left a cluster when it joined"),
    ("covey coordination replay", "it left a cluster when it joined"),
];

/// Shell options, and the functions that the substitutions call.
const SHELL_PRELUDE: &str = r#"
set -eu -o pipefail
exec 2>&1
until_output() { # TRIGGER COMMAND...: starts COMMAND, and repeats TRIGGER until COMMAND prints
    "${@:2}" > heard & local pid=$!
    until [ -s heard ]; do eval "$1"; kill -0 $pid; done
    kill $pid
    rm heard
}
ended() { # accepts the exit code of a session that was rejected or has no decision
    "$@" > session || { [ $? = 1 ] && grep -q '^session [0-9]* by' session; } || return
    cat session
}
thrice() {
    "$@" & local one=$!
    "$@" & local two=$!
    "$@"; wait $one; wait $two
}
auction() { covey auction ls | awk -v kind="$1" '$0 ~ kind { print $1 }' | sort -n | tail -n 1; }
version() { covey setting history | awk '/^[0-9]/ { print $1; exit }'; }
question() { until covey question ls | awk '/ open / { print $1 }' | grep .; do :; done; }
notes() { mkdir my-notes; echo milk > my-notes/todo.txt; echo my-notes; }
secrets() { for name; do covey secret set "$name" <<< 0123456789; done; }
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop \
        -addext subjectAltName=DNS:shop.example.org -keyout privkey.pem -out fullchain.pem
}
set -x
"#;

#[test]
fn command_lines_of_the_documents_run() {
    let Some(lan) = Lan::new(2) else { return };
    // Provokes a problem to dismiss.
    let settings = "programs = \"cluster\"\n[settings]\nalerts.memory = 1\nalerts.after = \"1s\"";
    let mut nodes =
        [(1, "kitchen"), (2, "attic")].map(|(host, name)| Node::new(&lan, host, name, settings));
    start_all(&mut nodes);
    let [kitchen, attic] = &nodes;
    let Some(_docker) = Docker::beside(kitchen) else { return };
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folder = create_working_folder(&root);
    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);

    // The state of a node is archived when it joins another cluster.
    attic.cli_ok(&["variable", "set", "left", "behind"]);
    for page in pages(&root) {
        let text = fs::read_to_string(root.join(&page)).unwrap();
        for (line, is_on_second, commands) in blocks(&text) {
            let node = if is_on_second { attic } else { kitchen };
            let substituted_commands = SUBSTITUTIONS
                .iter()
                .fold(commands, |commands, (from, to, _)| commands.replace(from, to));
            let script = format!("KITCHEN={address}\n{SHELL_PRELUDE}{substituted_commands}");

            let (succeeded, output) = node.shell(folder.path(), &script);

            // The failed command comes first, because the output before it can be long.
            let (before, last) = output.rsplit_once("\n+ ").unwrap_or(("", &output));
            assert!(succeeded, "{page}:{line}, on {}: {last}\nafter:\n{before}", node.name());
        }
        for agent in kitchen.agents() {
            kitchen.cli_ok(&["agent", "rm", agent.id.as_str()]);
        }
        kitchen.cli_ok(&["setting", "reset"]);
    }
    let statement: Statement = kitchen.cli_as(&["ledger", "statement", "owner/attic"]);
    let is_paid = statement.lines.iter().any(|line| line.task.is_some() && line.change > 0);
    assert!(is_paid, "work is paid: {statement:?}");
}

/// Creates the working folder of a reader, with the examples and the programs of the README.
fn create_working_folder(root: &Path) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    symlink(root.join("examples").canonicalize().unwrap(), folder.path().join("examples")).unwrap();
    let page = fs::read_to_string(root.join("README.md")).unwrap();
    let programs = page.split("```python\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    for (name, program) in ["hello.py", "greet.py"].into_iter().zip(programs) {
        fs::write(folder.path().join(name), program).unwrap();
    }
    folder
}

/// Returns the pages, with the README first, because it pairs the two computers.
fn pages(root: &Path) -> Vec<String> {
    let pages = fs::read_dir(root.join("docs")).unwrap();
    let names = pages.map(|page| page.unwrap().file_name().into_string().unwrap());
    let mut pages: Vec<String> =
        names.filter(|name| name.ends_with(".md")).map(|name| format!("docs/{name}")).collect();
    // Its commands would install packages and services on the machine of the test.
    pages.retain(|page| page != "docs/installation.md");
    // These need a stack under Compose and a registry, which the tests in `stacks` have.
    pages.retain(|page| !page.starts_with("docs/stack"));
    pages.sort();
    pages.insert(0, "README.md".to_owned());
    pages
}

/// Extracts the shell input of a document, without the output.
///
/// A block holds consecutive lines for one computer, as a tuple: the number of its first line,
/// `true` if it runs on the second computer, and its text.
pub(crate) fn blocks(text: &str) -> Vec<(usize, bool, String)> {
    let mut blocks: Vec<(usize, bool, String)> = Vec::new();
    let mut fence = "";
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(language) = line.strip_prefix("```") {
            fence = if fence.is_empty() { language } else { "" };
            blocks.push((number, false, String::new()));
            continue;
        }
        let command = match fence {
            "sh" => line,
            "console" => line.strip_prefix("$ ").unwrap_or_default(),
            _ => "",
        };
        let is_on_second = SECOND_NODE_PREFIXES.iter().any(|(start, _)| command.starts_with(start));
        match blocks.last_mut() {
            Some((_, block_is_on_second, block)) if *block_is_on_second == is_on_second => {
                block.extend([command, "\n"]);
            }
            _ => blocks.push((number, is_on_second, format!("{command}\n"))),
        }
    }
    blocks.retain(|(_, _, block)| !block.trim().is_empty());
    blocks
}
