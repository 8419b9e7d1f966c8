//! Home Assistant, Gitea and WordPress as adopted stacks, used from a device without Covey.
//!
//! Real apps care about what a test server ignores: the host name, the origin, forwarding headers,
//! cookies and redirects. The folder `home_apps` has their image, their stacks and their clients.

mod ten_stacks;

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, UNIX_EPOCH},
};

use covey_cluster::{
    AgentViewExt as _, Computer, DomainServers, EngineKind, Household, Lan, Node,
    api::{AgentView, HttpsView},
    eventually,
};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/home_apps");
const APPS: [&str; 3] = ["homeassistant", "gitea", "wordpress"];
/// Time in which an unoptimised node copies or restores the 200 MB of WordPress on a busy machine.
const COPY_TIMEOUT: Duration = Duration::from_mins(10);
/// Lifetime of the domain's certificate, which is not renewed during the test.
const CERTIFICATE_LIFETIME: Duration = Duration::from_hours(24);

#[test]
fn apps_are_used_at_each_address_before_and_after_a_failover() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let device = DomainServers::start(&home.lan, Household::DEVICE, CERTIFICATE_LIFETIME);
    set_up_addresses(&device, &mut desk.node);
    home.registry.publish_archive("apps:1", &install());

    for app in APPS {
        let file = copy_stack(&home, app);
        desk.engine.compose(&file, &["up", "-d"]);
    }
    run_clients(&device, "set-up", &[&desk]);
    for app in APPS {
        desk.node.cli_ok(&["adopt", app, "--yes"]);
    }
    // Docker ignores `ports` in the computer's network, so the name needs a choice.
    desk.node
        .cli_ok(&["address", "service", "homeassistant", "--port", "8123"]);

    let mut attic = home.pair_second(&desk);
    attic.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    attic.node.await_stand_ins(Lan::CLUSTER_ADDRESS, 1);
    run_clients(&device, "use", &[&desk, &attic]);

    await_copies(&home, &attic.node);
    desk.pull_plug();
    await_apps(&attic.node, "runs on attic", |app| app.runs_on(&attic.node));
    run_clients(&device, "use", &[&attic]);

    // The user moves the apps back; by themselves, they would return only at night.
    desk.power_on();
    await_apps(&attic.node, "has a copy on desk", |app| {
        app.takeover.as_ref().is_some_and(|takeover| takeover.has_copy)
    });
    attic.node.await_cli(&["move", APPS[0], desk.node.name(), "--group"]);
    await_apps(&attic.node, "is back on desk", |app| app.runs_on(&desk.node));
    run_clients(&device, "use", &[&desk, &attic]);
}

/// Sets up the floating IP, the domain, Covey's own certificate, and the user's own host names.
fn set_up_addresses(device: &DomainServers, node: &mut Node) {
    node.set_resolver(device.address());
    node.kill();
    node.start();

    node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    node.await_cli(&["address", "set", &Lan::CLUSTER_ADDRESS.to_string()]);
    device.set_record(Lan::CLUSTER_ADDRESS);
    device.set_up(node);

    let authority = node.cli_as::<HttpsView>(&["https", "on"]).authority.unwrap();
    device.run(&format!("echo '{}' >> root.pem", authority.pem));

    for (name, address) in
        [("desk", Lan::address(1)), ("attic", Lan::address(2)), ("floating", Lan::CLUSTER_ADDRESS)]
    {
        device.update_zone(&format!("add {name}.example.org 1 A {address}"));
    }
}

/// Returns the archive with the files of the image, which the first run builds.
fn install() -> PathBuf {
    let cache = Path::new(env!("CARGO_TARGET_TMPDIR")).join("home-apps");
    let status = Command::new("sh")
        .arg(format!("{FOLDER}/install.sh"))
        .arg(&cache)
        .status();
    assert!(status.unwrap().success(), "the apps cannot be installed");

    cache.join("apps.tar")
}

/// Copies the folder of an app to the user's files, and returns the path of its compose file.
fn copy_stack(home: &Household, app: &str) -> String {
    let source = Path::new(FOLDER).join(app);
    let status = Command::new("cp").arg("-r").arg(&source).arg(home.path(app)).status();
    assert!(status.unwrap().success(), "{app} cannot be copied");

    let text = fs::read_to_string(source.join("compose.yaml")).unwrap();
    home.write(&format!("{app}/compose.yaml"), &text)
}

/// Runs a command of `clients.py` for the computers that are on. The first one runs the apps.
fn run_clients(device: &DomainServers, command: &str, computers: &[&Computer]) {
    let names: Vec<_> = computers.iter().map(|computer| computer.node.name()).collect();
    let script = format!("/usr/bin/python3 '{FOLDER}/clients.py' {command} {}", names.join(" "));
    println!("{}", device.run(&script));
}

/// Waits until `standby` has all that the apps have written so far.
fn await_copies(home: &Household, standby: &Node) {
    // All nodes share one clock. A further write ensures that a later snapshot follows.
    let now = UNIX_EPOCH.elapsed().unwrap().as_millis();
    for app in APPS {
        home.write(&format!("{app}/data/later"), "");
    }

    await_apps(standby, "has a standby with a later copy", |app| {
        app.takeover.is_some() && app.copied_at().is_some_and(|taken| u128::from(taken.0) > now)
    });
}

fn await_apps(observer: &Node, description: &str, is_expected: impl Fn(&AgentView) -> bool) {
    for name in APPS {
        eventually(&format!("{name} {description}"), COPY_TIMEOUT, || {
            let app = observer.agent(name);
            if is_expected(&app) {
                Ok(())
            } else {
                Err(format!("{app:?}"))
            }
        });
    }
}
