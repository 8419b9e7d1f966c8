//! Open ports before and after the adoption of the ten stacks that the benchmark also uses.

use std::process::Command;

use covey_cluster::{Computer, EngineKind, Household, Lan};

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../bench/household");
/// Names under which the compose files use the one image with all apps.
const IMAGES: [&str; 4] = ["apps:1", "mariadb:1", "redis:1", "traefik:1"];

#[test]
fn plan_names_every_port_that_the_adoption_opens() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let archive = super::install();
    for image in IMAGES {
        home.registry.publish_archive(image, &archive);
    }
    manage_stacks(&home, &desk, "create");
    manage_stacks(&home, &desk, "up");
    run_clients(&home, "set-up");
    let attic = home.pair_second(&desk);

    let new_ports = desk.adopt_all_and_compare_ports(&attic);

    assert_eq!(Vec::from_iter(new_ports), [1_883, 4_703, 6_379, 8_080, 9_090, 9_091, 51_413]);
    run_clients(&home, "await");
}

/// Runs a command of `stacks.sh`.
fn manage_stacks(home: &Household, computer: &Computer, command: &str) {
    let mut script = Command::new("sh");
    script
        .args([&format!("{FOLDER}/stacks.sh"), command])
        .current_dir(home.path(""))
        .env("DOCKER_HOST", computer.engine.address())
        .env("REGISTRY", home.registry.address());

    assert!(script.status().unwrap().success(), "{script:?} has failed");
}

/// Runs a command of `clients.py` on the host without Covey.
fn run_clients(home: &Household, command: &str) {
    let mut script = Command::new("python3");
    script.args([&format!("{FOLDER}/clients.py"), command, &Lan::address(1).to_string()]);

    let status = home.lan.inside(Household::DEVICE, || script.status());
    assert!(status.unwrap().success(), "{script:?} has failed");
}
