//! Command lines of the documents, run verbatim against real nodes.

mod backup_guides;
pub(crate) mod markdown;

use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use covey_cluster::{Docker, Lan, Node, api::Statement, start_all};

pub(crate) use self::markdown::{saved_file, scripts};

/// This page runs first, because it pairs the two computers.
const PAIRING_PAGE: &str = "docs/tutorials/first-cluster.md";

/// Pages that are left out, each with its reason.
const EXCLUDED_PAGES: &[(&str, &str)] = &[
    (PAIRING_PAGE, "it has run already"),
    ("tutorials/demo.md", "the tests of the demo run it"),
    ("tutorials/cooperating-agents.md", "it has its own test, on the demo"),
    ("how-to/edit-and-watch.md", "it runs until Ctrl-C; `watch.rs` tests its promises"),
    ("tutorials/compose.md", "the test of the tutorials has its images"),
    ("tutorials/backup.md", "the test of the tutorials has its stack"),
    ("reference/rust.md", "it needs a compiler; the test of the seats runs its shop"),
    ("how-to/autostart.md", REASON_INSTALLS),
    ("how-to/add-computer.md", "both computers are in the cluster already"),
    ("how-to/install.md", REASON_INSTALLS),
    ("how-to/raspberry-pi.md", REASON_INSTALLS),
    ("how-to/set-up-computer.md", REASON_INSTALLS),
    ("how-to/back-up-covey.md", REASON_STOPPED),
    ("how-to/adopt-stack.md", REASON_STACK),
    ("how-to/release-stack.md", REASON_STACK),
    ("how-to/edit-stack.md", REASON_STACK),
    ("how-to/update-images.md", REASON_STACK),
    ("how-to/restart-service.md", REASON_STACK),
    ("how-to/choose-protected-folders.md", REASON_STACK),
    ("how-to/stack-networks.md", REASON_STACK),
    ("how-to/bring-stack-home.md", REASON_STACK),
    ("how-to/resolve-data-conflict.md", REASON_STACK),
    ("how-to/sync-replication.md", REASON_STACK),
    ("how-to/restore-files.md", REASON_BACKUP),
    ("how-to/back-up.md", REASON_NEW_CLUSTER),
    ("how-to/restore-backup.md", REASON_NEW_CLUSTER),
    ("how-to/restore-with-restic.md", REASON_NEW_CLUSTER),
    ("how-to/floating-ip.md", REASON_ADDRESS),
    ("how-to/stack-address.md", REASON_ADDRESS),
    ("how-to/own-domain.md", REASON_ADDRESS),
    ("how-to/open-to-internet.md", REASON_ADDRESS),
];

/// Substitutions in the documented commands: documented text, replacement, and reason.
const SUBSTITUTIONS: &[(&str, &str, &str)] = &[
    ("cargo xtask", ": cargo xtask", "it builds and tests Covey itself"),
    (
        "--folder /srv/db -- postgres -D . -p 5432 -k ''",
        "-- python3 -m http.server 5432 --bind 127.0.0.1",
        "a server that needs no data",
    ),
    ("covey demo", ": covey demo", "the tests of the demo run the commands of its guide"),
    ("covey adopt wiki", ": covey adopt wiki", "the tests of adoption have that stack"),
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
        "407915    # on attic",
        "$(sed -n 's/.*covey accept //p' pairing-code) #",
        REASON_PRINTED_NUMBER,
    ),
    ("192.168.1.7", "$KITCHEN", "the address of the other computer"),
    ("covey node retire attic\n", ":\n", "later pages need the computer"),
    ("covey node revoke attic", ": covey node revoke attic", "later pages need the computer"),
    ("covey setting set alerts.notify=ntfy", ": ntfy", "the test has no internet"),
    ("successor kitchen --yes", "successor kitchen --yes || [ $? = 1 ]", "no admin is lost"),
    ("accept 407915", "accept attic", "the node that asked"),
    (
        "covey coordination barrier wait",
        "thrice covey coordination barrier wait",
        "it returns when three wait",
    ),
    (
        "covey coordination election observe",
        "until_output 'covey node ls' covey coordination election observe",
        REASON_ENDLESS,
    ),
    (
        "covey coordination variable watch",
        "until_output 'covey coordination variable set level $((RANDOM % 8 + 1))' covey coordination variable watch",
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
    ("auction close 7", "auction close $(auction english)", REASON_PRINTED_NUMBER),
    ("auction show 7", "auction show $(auction english)", REASON_PRINTED_NUMBER),
    ("auction accept 8", "auction accept $(auction dutch)", REASON_PRINTED_NUMBER),
    ("auction seal 9", "auction seal $(auction vickrey)", REASON_PRINTED_NUMBER),
    ("question answer 3", "question answer $(question)", REASON_PRINTED_NUMBER),
    ("diff 17 42", "diff 0 $(version)", REASON_PRINTED_NUMBER),
    ("rollback 17", "rollback $(version)", REASON_PRINTED_NUMBER),
    ("secret set API_TOKEN", "secret set API_TOKEN <<< 0123456789", "it is typed at a terminal"),
    ("covey https add", "certificate; covey https add", "files that are there"),
    ("covey data disk /mnt/big", "covey data disk", "the test of snapshot disks has such a disk"),
    ("covey data accept-loss wiki", ": covey data accept-loss wiki", "no disk has failed"),
    ("covey node store refill", ": covey node store refill", REASON_STOPPED),
    ("claude ", ": claude ", "neither computer has Claude Code"),
    ("open-webui serve", ": open-webui serve", "neither computer has Open WebUI"),
    ("-- mail-mcp", "-- python3 examples/agents/mcp/server.py", "a server that is there"),
    ("covey apply --running --yes", ": covey apply --running --yes", "neither computer has Ollama"),
    (
        "1795855512000",
        "$(covey coordination archive | awk 'NR == 2 { print $1 }')",
        REASON_PRINTED_NUMBER,
    ),
];
const REASON_ADDRESS: &str = "the tests of addresses and domains have the helper and the servers";
const REASON_BACKUP: &str = "the test of backups runs it, with a clock that it can move";
const REASON_ENDLESS: &str = "it goes on until it is stopped";
const REASON_INSTALLS: &str = "it would install Covey on the machine of the test";
const REASON_LOAD: &str = "delegates reject on a busy machine";
const REASON_NEW_CLUSTER: &str = "it has its own test, with a second cluster to restore into";
const REASON_PRINTED_NUMBER: &str = "a number that was printed before";
const REASON_STACK: &str = "it needs Compose and a registry, which the tests of stacks have";
const REASON_STOPPED: &str = "the tests of versions have stopped nodes";

/// Prefixes of the lines that run on the second computer, each with its reason. Lines with the
/// comment `# on attic` run there too.
const SECOND_NODE_PREFIXES: &[(&str, &str)] = &[
    ("covey join", "it asks the first"),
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

    // The state of a node is archived when it joins another cluster.
    attic.cli_ok(&["coordination", "variable", "set", "left", "behind"]);
    let folder = create_working_folder(&root);
    if let Err(failure) = run_page(&root.join(PAIRING_PAGE), folder.path(), &nodes) {
        panic!("{failure}");
    }

    // `COVEY_PAGES=run-job,secrets` runs only the pages with these names.
    let selection = std::env::var("COVEY_PAGES").ok();
    let mut failures = Vec::new();
    for page in pages(&root, selection.as_deref()) {
        let folder = create_working_folder(&root);
        failures.extend(run_page(&page, folder.path(), &nodes).err());

        for agent in kitchen.agents() {
            kitchen.cli_ok(&["agent", "rm", agent.id.as_str()]);
        }
        kitchen.cli_ok(&["setting", "reset"]);
    }
    assert!(failures.is_empty(), "{} pages fail:\n\n{}", failures.len(), failures.join("\n\n"));

    if selection.is_none() {
        let statement: Statement = kitchen.cli_as(&["ledger", "statement", "owner/attic"]);
        let is_paid = statement
            .lines
            .iter()
            .any(|line| line.task.is_some() && line.change > 0);
        assert!(is_paid, "work is paid: {statement:?}");
    }
}

/// Follows a page from top to bottom in `folder`, and stops at the first command that fails.
fn run_page(page: &Path, folder: &Path, [kitchen, attic]: &[Node; 2]) -> Result<(), String> {
    let text = fs::read_to_string(page).unwrap();

    for block in markdown::blocks(&text) {
        if let Some(name) = &block.file_name {
            // A page must not write to the machine of the test, such as to `/etc`.
            let file = folder.join(name.trim_start_matches('/'));
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, block.text()).unwrap();
        }

        let commands = block.commands();
        let same_computer =
            |a: &&str, b: &&str| a.ends_with('\\') || runs_on_second(a) == runs_on_second(b);
        for lines in commands.chunk_by(same_computer) {
            let node = if runs_on_second(lines[0]) { attic } else { kitchen };
            run_commands(node, folder, lines)
                .map_err(|failure| format!("{}:{}, {failure}", page.display(), block.line))?;
        }
    }
    Ok(())
}

/// Runs command lines in one shell, after the substitutions.
fn run_commands(node: &Node, folder: &Path, lines: &[&str]) -> Result<(), String> {
    let mut commands = lines.join("\n") + "\n";
    for (documented, replacement, _) in SUBSTITUTIONS {
        commands = commands.replace(documented, replacement);
    }
    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);
    let script = format!("KITCHEN={address}\n{SHELL_PRELUDE}{commands}");

    let (succeeded, output) = node.shell(folder, &script);
    if succeeded {
        return Ok(());
    }

    // The failed command comes first, because the output before it can be long.
    let (before, last) = output.rsplit_once("\n+ ").unwrap_or(("", &output));
    Err(format!("on {}: {last}\nafter:\n{before}", node.name()))
}

fn runs_on_second(command: &str) -> bool {
    command.contains("# on attic")
        || SECOND_NODE_PREFIXES
            .iter()
            .any(|(prefix, _)| command.starts_with(prefix))
}

/// Creates the working folder of a reader, with the examples and the program of the first tutorial.
fn create_working_folder(root: &Path) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    symlink(root.join("examples").canonicalize().unwrap(), folder.path().join("examples")).unwrap();

    let tutorial = fs::read_to_string(root.join(PAIRING_PAGE)).unwrap();
    fs::write(folder.path().join("hello.py"), saved_file(&tutorial, "hello.py")).unwrap();
    folder
}

/// Returns the pages to run after the pairing. `selection` has page names, separated by commas.
fn pages(root: &Path, selection: Option<&str>) -> Vec<PathBuf> {
    let mut pages = vec![root.join("README.md"), root.join("docs/troubleshooting.md")];
    for folder in ["tutorials", "how-to", "reference", "explanation"] {
        let entries = fs::read_dir(root.join("docs").join(folder)).unwrap();
        pages.extend(entries.map(|entry| entry.unwrap().path()));
    }
    pages.sort();
    pages.retain(|page| !EXCLUDED_PAGES.iter().any(|(excluded, _)| page.ends_with(excluded)));

    if let Some(names) = selection {
        pages.retain(|page| names.split(',').any(|name| page.ends_with(format!("{name}.md"))));
        assert!(!pages.is_empty(), "COVEY_PAGES matches no page");
    }
    pages
}
