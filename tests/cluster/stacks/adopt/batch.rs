//! Adoption and release of all stacks with one command each.

use std::path::Path;

use covey_cluster::{EngineKind, Household, Image};

/// Stacks in an order in which Compose can start them. `tail` joins the container of `proxy`.
const STACKS: [(&str, &str, &str); 4] = [
    ("proxy", "container_name: proxy", "networks: { default: { name: proxy } }"),
    ("app", "volumes: ['./data:/data']", "networks: { default: { name: proxy, external: true } }"),
    ("tail", "network_mode: 'container:proxy', command: [sleep, '9999']", ""),
    ("broken", "", ""),
];

#[test]
fn all_stacks_are_adopted_and_released_in_order_although_one_fails() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let write = |name: &str, service: &str, rest: &str| {
        let service = format!("image: REGISTRY/web:1, stop_grace_period: 1s, {service}");
        let text = format!("services: {{ web: {{ {service} }} }}\n{rest}");
        home.write(&format!("{name}/compose.yaml"), &text)
    };
    let files = STACKS.map(|(name, service, rest)| write(name, service, rest));
    for file in &files {
        desk.engine.compose(file, &["up", "-d"]);
    }
    write("broken", "command: [/missing]", "");

    let (succeeded, output) = desk.node.shell(Path::new("/"), "covey adopt --all --yes 2>&1");

    let outcomes = "broken: failed\ntail: adopted\nproxy: adopted\napp: adopted";
    assert!(output.contains(outcomes), "{output}");
    assert_eq!(output.matches("After a reboot").count(), 1);
    assert!(!succeeded && output.contains("1 of 4 stacks was not adopted"), "{output}");

    let (succeeded, output) = desk.node.shell(Path::new("/"), "covey release --all --yes 2>&1");

    let first_command = output.lines().find(|line| line.contains("up -d"));
    assert!(succeeded && first_command.is_some_and(|line| line.contains("/proxy ")), "{output}");
    for file in &files[..3] {
        desk.engine.compose(file, &["up", "-d"]);
    }
    let of_compose = ["ps", "-q", "--filter", "label=com.docker.compose.project"];
    assert_eq!(desk.engine.run(&of_compose).lines().count(), STACKS.len());
}
