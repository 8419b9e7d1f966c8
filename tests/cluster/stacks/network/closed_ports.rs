//! Ports that stay closed: through the ways back to an earlier version, and through a move.

use std::collections::BTreeSet;

use covey_cluster::{Computer, EngineKind, Household, Image, OpenPorts};

#[test]
fn neither_a_failed_update_nor_a_rollback_reopens_a_port() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let apply = |settings: &str| {
        let service = format!("image: 'REGISTRY/web:1', stop_grace_period: 1s, {settings}");
        let file =
            home.write("wiki/compose.yaml", &format!("services: {{ web: {{ {service} }} }}"));
        desk.node.cli(&["apply", &file, "--yes"]).code == Some(0)
    };
    let before = desk.open_ports();
    assert!(apply("ports: ['8080:80', '8081:80', '8082:80']"));
    desk.await_open_ports(&before.with(&[4_703, 8_080, 8_081, 8_082].into()));

    assert!(!apply("ports: ['127.0.0.1:8080:80', '8081:80'], command: [/missing]"));

    desk.site(8_081).await_page("/", "1");
    desk.await_open_ports(&on_loopback(&before.with(&[8_081].into()), 8_080));

    assert!(apply("ports: ['127.0.0.1:8080:80'], environment: [LATER=1]"));
    desk.node.cli_ok(&["rollback", "wiki"]);

    desk.node.await_page("wiki");
    assert!(!desk.engine.run(&["exec", "wiki-web-1", "env"]).contains("LATER"));
    desk.await_open_ports(&on_loopback(&before, 8_080));
}

mod variants {
    use super::*;

    #[test]
    fn private_ports_exist_only_at_home_and_where_their_stack_runs() {
        const FILE: &str = "
x-server: &server
  image: REGISTRY/web:1
  init: true
services:
  a: { <<: *server, ports: ['127.0.0.1:8080:80', '127.0.0.1:5432:80'] }
  b: { <<: *server, network_mode: host, ports: ['6379:6379'], command: httpd -f -p 6379 }";

        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        home.registry.publish("web:1", Image::Busybox);
        let attic = home.pair_second(&desk);
        let [at_desk, at_attic] = [&desk, &attic].map(Computer::open_ports);
        let private = |ports: &OpenPorts| on_loopback(&on_loopback(ports, 8_080), 5_432);
        let host_network = BTreeSet::from([6_379]);

        desk.node
            .cli_ok(&["apply", &home.write("wiki/compose.yaml", FILE), "--yes"]);

        desk.await_open_ports(&private(&at_desk).with(&host_network));
        attic.node.await_running_on("wiki", &desk.node);
        assert_eq!(attic.node.http_get("wiki").unwrap().0, 403);
        assert_eq!(attic.open_ports(), at_attic);

        desk.node.await_cli(&["move", "wiki", "attic"]);

        attic.await_open_ports(&private(&at_attic).with(&host_network));
        desk.await_open_ports(&private(&at_desk));
        desk.node.await_page("wiki");

        desk.node.await_cli(&["move", "wiki", "desk"]);

        attic.await_open_ports(&at_attic);
    }
}

/// Returns `ports` with one more that only the computer's accounts reach.
fn on_loopback(ports: &OpenPorts, number: u16) -> OpenPorts {
    let mut ports = ports.clone();
    ports.from_account.insert(number);
    ports
}
