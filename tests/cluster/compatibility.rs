//! Data folders of other versions: the refusal of an older format, and a folder with data of every
//! kind, which `versions.rs` opens with the next version.

use std::{path::Path, process::Command, time::Duration};

use covey_cluster::{
    Lan, Node,
    api::{
        Account, Archive, Builtin, GetAuction, Handoff, ListArchives, PartitionClass, SourceKind,
        SourceState, Wall,
    },
    await_eq, await_ok, await_some, builtin, get_counter, pair,
};
use serde_json::{Value, json};

use crate::consensus::{increment_counter, read_counter};

const TIMEOUT: Duration = Duration::from_secs(60);

/// The archive is the folder of a node after a power failure, so an open would replay its logs.
#[test]
fn data_folder_of_an_older_format_is_refused_and_left_intact() {
    let Some(lan) = Lan::new(1) else { return };
    let node = Node::new(&lan, 1, "ben", "");
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("compatibility/format-7.tar.gz");
    tar(&node, &["--no-same-owner", "-xzf", archive.to_str().unwrap()]);
    // An archive has the names, contents, modes and times of all files.
    let pack = || tar(&node, &["--sort=name", "-cf", "-", "."]);
    let before = pack();

    for line in ["node", "node store quarantine", "node store refill --yes"] {
        let output = node.cli(&line.split(' ').collect::<Vec<_>>());

        assert_eq!(output.code, Some(1), "{line}: {output:?}");
        for text in ["an older Covey (format 7)", "nothing in it was changed", "rename the folder"]
        {
            assert!(output.stderr.contains(text), "{line}: {output:?}");
        }
        let is_intact = pack() == before;
        assert!(is_intact, "`covey {line}` has changed the folder");
    }
}

/// Command lines that fill the data folder. `BEN` stands for the id of the node.
const FILL_COMMANDS: [&str; 14] = [
    r#"agent call tally add {"by":7}"#,
    r#"task submit --cap count add {"by":2} --wait"#,
    r#"task submit --cap absent read {"page":7}"#,
    "session start vote --about deploy --with jury -o options=now,later --wait 30s",
    "setting set alerts.cpu=95",
    "name namespace set lab consensus",
    "coordination variable set mode night",
    "coordination variable set mood calm --scope global",
    "coordination variable set spot here --scope local",
    "coordination counter add taps 4 --scope global",
    "coordination decision propose colour blue",
    "coordination lock acquire ledger --session kept --lease 12h",
    r#"event append shop.order.paid {"total":12} --correlation order-7"#,
    "ledger issue owner/BEN 50",
];

/// Fills the data folder of a node with every kind of data, and cuts its power. The other member of
/// its cluster has left before.
pub(crate) fn create_filled_node() -> Option<Node> {
    let lan = Lan::new(2)?;
    let settings = "event_days = 30000\nlabels = { room = \"attic\" }";
    let [mut ben, mut ada] = [Node::new(&lan, 1, "ben", settings), Node::new(&lan, 2, "ada", "")];
    ben.start();
    ada.start();
    // This counter belongs to the node's own cluster, whose state is archived when the node joins
    // its peer's cluster.
    await_ok("the single node commits", || increment_counter(&ben));
    pair(&ben, &ada);
    run(&ada, "node role ben admin");
    // The node stores its peer's addresses when it stops.
    run(&ben, "node stop");
    ben.await_exit(TIMEOUT);
    ben.start();

    let tally = builtin("tally", Builtin::Counter)
        .capabilities(&["count"])
        .with(|spec| spec.handoff = Handoff { state: true, checkpoint_ms: 100 });
    for agent in [tally, builtin("jury", Builtin::Delegate)] {
        let name = agent.name();
        // The default class would wait a minute for the absent member after each start.
        ben.start_agent(agent.class(PartitionClass::AnyPartition).on(&ben));
        ben.await_running(&name);
    }
    for line in FILL_COMMANDS {
        run(&ben, &line.replace("BEN", &ben.id().to_string()));
    }
    run_script(&ben, include_str!("agents/fill-folder.sh"));
    run(&ada, "coordination counter add taps 5 --scope global");
    await_eq("the node has both increments", || ben.request(&get_counter("taps")).found.value, "9");
    run(&ben, &format!("ledger hold owner/{} 10 --for 30d", ada.id()));
    run(&ada, "auction create english chair --for 30d");
    run(&ben, "auction bid 1 5");
    // The phase ends soon after the next start, and the bid is then revealed.
    run(&ada, "auction create first_price table --for 10s");
    run(&ben, "auction seal 2 7");

    run(&ada, "node stop");
    ada.await_exit(TIMEOUT);
    await_ok("the node commits without the other", || increment_counter(&ben));
    ben.kill();
    Some(ben)
}

/// Checks all data that [`create_filled_node`] put into a data folder.
pub(crate) fn check(node: &Node) {
    assert_eq!(node.await_answer("tally", "get").value, 9);
    await_eq("the single node commits", || read_counter(node), Ok(1));

    for (line, pointer, expected) in [
        ("status", "/nodes_known", json!(2)),
        ("status", "/role", json!("admin")),
        ("task show 1", "/value", json!(9)),
        ("task show 2", "/state", json!("queued")),
        ("session list", "/0/state", json!("settled")),
        ("setting get alerts.cpu", "/value", json!("95")),
        ("name namespace list", "/1/backend", json!("consensus")),
        ("coordination variable get mode", "/found/value", json!("night")),
        ("coordination variable get mood", "/found/value", json!("calm")),
        ("coordination variable get spot", "/found/value", json!("here")),
        ("coordination counter get taps", "/found/value", json!("9")),
        ("coordination decision get colour", "/found/value", json!("blue")),
        ("coordination", "/locks/0/leases/0/holder/session", json!("kept")),
        ("event query --kind shop.order.paid", "/events/0/payload/correlation", json!("order-7")),
        ("event query --kind member_admitted", "/events/0/payload/role", json!("operator")),
        ("event check", "/faults", json!([])),
        ("ledger holds", "/0/amount", json!(10)),
        ("ledger audit", "/faults", json!([])),
        ("auction show 1", "/bids", json!(1)),
    ] {
        let response = run(node, line);
        assert_eq!(response.pointer(pointer), Some(&expected), "{line}: {response:#}");
    }

    let Wall(id) = node.request(&ListArchives {})[0].id;
    let archive: Archive = node.cli_as(&["coordination", "archive", &id.to_string()]);
    assert_eq!(archive.group.unwrap().counters[0].value, "1");

    let sources = node.doctor().sources;
    let book = sources
        .iter()
        .find(|source| source.kind == SourceKind::AddressBook)
        .unwrap();
    assert_ne!(book.state, SourceState::NoneFound, "no address is known");

    let auction = GetAuction { auction: 2, stale: false };
    let sale = await_some("the sealed auction ends", || node.request(&auction).outcome?.sale);
    assert_eq!(sale.winner, Account::Owner(node.id()));

    run_script(node, include_str!("agents/check-folder.sh"));
    let log = node.log();
    let fault = log
        .lines()
        .find(|line| line.contains("damaged") || line.contains("set aside"));
    assert_eq!(fault, None);
}

/// Runs `tar` in the data folder of a node, and returns its output.
fn tar(node: &Node, arguments: &[&str]) -> Vec<u8> {
    let output = Command::new("tar")
        .arg("-C")
        .arg(node.data())
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "tar: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// Runs a script in an empty folder.
fn run_script(node: &Node, script: &str) {
    let folder = tempfile::tempdir().unwrap();
    let (succeeded, output) = node.shell(folder.path(), &format!("exec 2>&1\nset -ex\n{script}"));
    assert!(succeeded, "{output}");
}

/// Runs a command line whose arguments contain no spaces.
#[track_caller]
fn run(node: &Node, line: &str) -> Value {
    node.cli_ok(&line.split(' ').collect::<Vec<_>>())
}
