//! Tests of names, networks, ports, and the keys that isolate a service.

use std::path::Path;

use covey_types::{
    Name,
    agent::{AdoptedContainer, AgentSpec, PortScope, Runtime},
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
fn only_ports_that_the_engine_opens_to_the_network_exist_on_every_member() {
    use PortScope::{Home, Host, Members};

    for (service, expected) in [
        ("ports: ['8080:80', '0.0.0.0:5432:5432']", [Members, Members].as_slice()),
        ("ports: ['127.0.0.1:8080:80', '127.0.0.1:5432:5432', '127.0.0.1::6379']", &[Home; 3]),
        ("ports: ['8080:80', '127.0.0.1:8081:80']", &[Members, Home]),
        ("ports: ['80', '5432']", &[Host, Host]),
        ("network_mode: host, ports: ['8123:8123', '127.0.0.1:6379:6379']", &[Host, Host]),
        ("ports: ['[::1]:8080:80', '127.0.0.2:81:81', '127.0.0.1:53:53/udp', '54:54/udp']", &[]),
        ("network_mode: none, ports: ['8080:80']", &[]),
        ("network_mode: 'container:vpn', ports: ['8080:80']", &[]),
        ("expose: [80]", &[]),
    ] {
        let spec = read(service, "", &ImportOptions::default()).unwrap();

        let scopes: Vec<_> = spec.ports.iter().map(|port| spec.port_scope(port)).collect();

        assert_eq!(scopes, expected, "{service}");
    }
}

#[test]
fn earlier_version_of_a_stack_reopens_nothing() {
    let stack = |ports: &str| read(&format!("ports: [{ports}]"), "", &ImportOptions::default());

    for (earlier, later, expected) in [
        ("'8080:80', '5432:5432'", "'8080:80'", "'8080:80'"),
        ("'8080:80', '8081:80'", "'8080:80'", "'8080:80'"),
        ("'8080:80', '53:53/udp'", "'53:53'", ""),
        ("'8080:80'", "'127.0.0.1:8080:80'", "'127.0.0.1:8080:80'"),
        ("'8080:80'", "'127.0.0.1:8081:80'", "'127.0.0.1:8080:80'"),
        ("'5432:5432'", "'10.8.0.1:5432:5432'", "'10.8.0.1:5432:5432'"),
        ("'10.8.0.1:5432:5432'", "'10.9.0.1:5432:5432'", ""),
        ("'127.0.0.1:8080:80'", "'8080:80', '22:22'", "'127.0.0.1:8080:80'"),
        ("'7000-7003:7000-7003'", "'7000-7001:7000-7001'", "'7000-7001:7000-7001'"),
        ("'5432'", "", ""),
        // A port that only moves is not closed.
        ("'8080:80', '5432:5432'", "'8081:80', '5433:5432'", "'8080:80', '5432:5432'"),
        ("'8080:80'", "'8080:8000'", "'8080:80'"),
    ] {
        let [earlier, later, expected] = [earlier, later, expected].map(|it| stack(it).unwrap());

        let spec = earlier.without_reopening(&later);

        assert_eq!(spec.ports, expected.ports);
        assert_eq!(spec.runtime, expected.runtime);
        assert_eq!(earlier.without_reopening(&spec), spec, "a rollback after the failure");
        spec.check().unwrap();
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
