//! Tests of names, networks, ports, and the keys that isolate a service.

use std::path::Path;

use covey_types::{
    Name,
    agent::{AdoptedContainer, AgentSpec, Runtime},
};

use crate::{ImportOptions, plan_text};

#[test]
fn key_that_is_not_honoured_refuses_the_file() {
    for (service, rest, key) in [
        ("readonly: true", "", "readonly"),
        ("pre_start: [{ command: firewall }]", "", "pre_start"),
        ("post_start: [{ command: firewall, usr: root }]", "", "usr"),
        ("pre_stop: [flush]", "", "pre_stop"),
        ("volumes_from: ['container:data']", "", "volumes_from"),
        ("volumes: ['/srv:/srv:readonly']", "", "readonly"),
        ("deploy: { resources: { limits: { disk: 1g } } }", "", "disk"),
        ("networks: [back]", "", "back"),
        ("networks: [back], network_mode: host", "networks: { back: {} }", "network_mode"),
        ("", "networks: { default: { internl: true } }", "internl"),
        ("", "networks: { default: { enable_ipv4: false } }", "enable_ipv4"),
        ("", "network: { default: { internal: true } }", "network"),
    ] {
        let error = read(service, rest, &ImportOptions::default()).unwrap_err();

        assert!(error.contains(key), "{key}: {error}");
    }
}

#[test]
fn stack_stays_with_the_networks_and_addresses_of_its_computer() {
    for (service, rest, tie) in [
        ("network_mode: 'container:vpn'", "", None),
        ("networks: [proxy]", "networks: { proxy: { external: true } }", None),
        ("", "networks: { default: { driver: macvlan } }", Some("the network shop_default")),
        ("ports: ['192.168.1.5:8086:80']", "", Some("the address 192.168.1.5")),
        ("ports: ['127.0.0.1:81:80', '80:80']", "networks: { default: { name: own } }", None),
    ] {
        let spec = read(service, rest, &ImportOptions::default()).unwrap();

        assert_eq!(spec.compose_project().unwrap().network_ties(), Vec::from_iter(tie));
        assert_eq!(spec.is_pinned(), tie.is_some(), "{tie:?}");
    }
}

#[test]
fn plan_says_that_a_port_of_the_host_network_is_forwarded() {
    for (entry, is_forwarded) in [("6379:6379", true), ("127.0.0.1:6379:6379", false)] {
        let text = format!(
            "name: shop\nservices: {{ db: {{ image: db, network_mode: host, ports: ['{entry}'] }} }}"
        );

        let plan = plan_text(Path::new("compose.yaml"), text, &ImportOptions::default()).unwrap();

        assert_eq!(format!("{plan:?}").contains("forward port 6379"), is_forwarded, "{plan:?}");
    }
}

#[test]
fn gateway_gets_no_port_that_the_file_restricts() {
    for (service, rest) in [
        ("ports: ['10.8.0.1:8086:80']", ""),
        ("ports: ['8086:80']", "networks: { default: { internal: true } }"),
    ] {
        let spec = read(service, rest, &ImportOptions::default()).unwrap();

        assert!(spec.binds(8_086) && spec.ports.is_empty(), "{service}");
    }
}

#[test]
fn copy_with_a_prefix_shares_no_name_with_its_original() {
    let options = ImportOptions { prefix: Name::new("test").ok(), ..ImportOptions::default() };

    let spec =
        read("container_name: db", "networks: { default: { name: own } }", &options).unwrap();

    let project = spec.compose_project().unwrap();
    assert_eq!(project.container_name("", "a"), "test-db");
    assert_eq!(project.network_name("", "default"), "test-own");
    assert!(project.services["a"].networks["default"].aliases.contains("db"));
}

#[test]
fn adopted_name_lasts_until_the_file_states_another() {
    let mut adopted = read("", "", &ImportOptions::default()).unwrap();
    let Runtime::Project(project) = &mut adopted.runtime else {
        panic!()
    };
    let container = AdoptedContainer::new("/shop_a_1", &[].into());
    project.services.get_mut("a").unwrap().adopted = Some(container);

    for (service, name) in [("tty: true", "shop_a_1"), ("container_name: front", "front")] {
        let mut spec = read(service, "", &ImportOptions::default()).unwrap();
        spec.inherit_containers(&adopted);

        assert_eq!(spec.compose_project().unwrap().container_name("", "a"), name);
    }
}

/// Reads a file with the further keys `service` for its service `a`, and `rest` at its top.
fn read(service: &str, rest: &str, options: &ImportOptions) -> Result<AgentSpec, String> {
    let text = format!("name: shop\nservices:\n  a: {{ image: x, {service} }}\n{rest}");
    let plan = plan_text(Path::new("compose.yaml"), text, options);
    plan.map(|mut plan| plan.agents.remove(0).spec)
        .map_err(|error| error.message)
}
