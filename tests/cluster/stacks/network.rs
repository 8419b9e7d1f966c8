//! Names, networks and ports of stacks.

mod closed_ports;
mod like_compose;
mod traefik;

use std::{net::TcpListener, process::Command};

use covey_cluster::{
    AgentViewExt as _, Computer, EngineKind, Household, Image, Lan,
    api::{FailoverTargetView, ProblemKind, Runtime},
    await_eq, await_ok, await_state,
};

/// Second address of the household's device, as a client on the internet has it (RFC 5737).
const OUTSIDER: &str = "203.0.113.7";

/// Commands that make the test image respond at `/cgi-bin/client` with the address of its client.
const SHOW_CLIENT: &str = r"
printf '#!/bin/sh\necho Content-Type: text/plain; echo; echo $REMOTE_ADDR' > /www/cgi-bin/client
chmod +x /www/cgi-bin/client";

#[test]
fn engine_has_the_ports_of_its_stack_and_the_gateway_yields_to_containers() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry
        .publish_version("web:1", Image::Busybox, "wiki", SHOW_CLIENT);
    home.registry.publish_version("other:1", Image::Busybox, "other", "");
    let attic = home.pair_second(&desk);
    add_outsider(&home);
    let device = Lan::address(Household::DEVICE).to_string();
    let sees_client = |computer: &Computer, port: u16, client: &str| {
        let request = || curl(&home, client, &[&url(computer, port, "/cgi-bin/client")]);
        await_state("the stack sees its client", request, |(_, page)| page.contains(client));
    };

    let other = format!("{}/other:1", home.registry.address());
    attic
        .engine
        .run(&["create", "--name", "other", "--publish", "8081:80", &other]);
    let text =
        "services: { web: { image: 'REGISTRY/web:1', ports: ['8080:80', '8081:80', '80:80'] } }";
    desk.node.cli_ok(&["setting", "set", "gateway.allow=0.0.0.0/0"]);
    desk.node
        .cli_ok(&["apply", &home.write("wiki/compose.yaml", text), "--yes"]);

    desk.node.await_running_on("wiki", &desk.node);
    sees_client(&desk, 80, &device);
    sees_client(&desk, 8_080, OUTSIDER);

    // The gateway serves the home network, and gives no outsider a private address.
    attic.site(8_080).await_page("/", "wiki");
    attic.site(4_703).await_page("/", "wiki");
    // Apps may trust the engine's gateway address, so a device comes from an address of the LAN.
    for (computer, port) in [(&attic, 8_080), (&attic, 4_703), (&desk, 4_703)] {
        let (_, page) = curl(&home, &device, &[&url(computer, port, "/cgi-bin/client")]);
        assert!(page.contains(&Lan::address(desk.node.host()).to_string()), "{port}: {page}");
    }
    assert_eq!(curl(&home, OUTSIDER, &[&url(&attic, 8_080, "/")]).0, 0);
    assert_eq!(curl(&home, OUTSIDER, &[&url(&attic, 4_703, "/")]).0, 403);

    // A stopped container has kept its port.
    attic.engine.run(&["start", "other"]);
    attic.site(8_081).await_page("/", "other");
    attic.engine.run(&["rm", "--force", "other"]);

    desk.node.await_cli(&["move", "wiki", "attic"]);
    sees_client(&attic, 8_080, &device);
    sees_client(&attic, 80, &device);
    desk.site(8_081).await_page("/", "wiki");
    for computer in [&desk, &attic] {
        computer.node.await_no_problem(ProblemKind::PortBlocked);
    }

    // A new container takes a port back from the gateway.
    desk.engine
        .run(&["create", "--name", "other", "--publish", "8081:80", &other]);
    await_ok("the port is free", || desk.engine.try_run(&["start", "other"]));
    desk.site(8_081).await_page("/", "other");
}

#[test]
fn app_answers_through_its_proxy_at_the_floating_ip_after_a_power_loss() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    desk.engine.run(&["network", "create", "proxy"]);
    for (name, service) in [
        (
            "wiki",
            "volumes: ['./data:/www'], expose: ['8082'], ports: ['127.0.0.1:8081:80', '8080:80']",
        ),
        ("edge", "ports: ['80:80'], command: 'nc -ll -p 80 -e nc wiki 80'"),
    ] {
        let text = format!(
            "services: {{ {name}: {{ image: 'REGISTRY/web:1', init: true, {service} }} }}\n\
             networks: {{ default: {{ name: proxy, external: true }} }}"
        );
        home.write(&format!("{name}/data/index.html"), "years of notes");
        desk.engine
            .compose(&home.write(&format!("{name}/compose.yaml"), &text), &["up", "-d"]);
    }

    let mut attic = home.pair_second(&desk);
    desk.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    attic.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    desk.node
        .await_cli(&["address", "set", &Lan::CLUSTER_ADDRESS.to_string()]);
    let new_ports = desk.adopt_all_and_compare_ports(&attic);
    assert_eq!(Vec::from_iter(new_ports), [4_703, 8_080]);
    desk.node.await_page("wiki");
    assert_eq!(attic.node.http_get("wiki").unwrap().0, 403, "its web port is on loopback");

    let device = Lan::address(Household::DEVICE).to_string();
    let await_page = || {
        let request = || curl(&home, &device, &[&format!("http://{}/", Lan::CLUSTER_ADDRESS)]);
        await_state("the wiki answers", request, |(_, page)| page.contains("years of notes"));
    };
    await_page();
    await_standby(&desk, &["wiki", "edge"]);
    desk.node.await_stand_ins(Lan::CLUSTER_ADDRESS, 1);

    desk.pull_plug();

    attic.node.await_running_on("wiki", &attic.node);
    await_page();
}

#[test]
fn stacks_that_share_a_network_a_container_or_a_folder_move_together() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let vpn = "
services:
  vpn:
    { image: 'REGISTRY/web:1', container_name: tunnel, init: true, volumes: ['../inbox:/inbox'] }";
    let client = "
services:
  inside: { image: 'REGISTRY/web:1', command: sleep 1000, init: true, network_mode: 'container:tunnel' }
  radio: { image: 'REGISTRY/web:1', init: true, devices: ['/dev/zero:/dev/radio'] }
  beside:
    { image: 'REGISTRY/web:1', init: true, networks: [vpn_default], volumes: ['../inbox:/inbox:ro'] }
networks: { vpn_default: { external: true } }";
    let reach_vpn = |computer: &Computer| {
        for (container, host) in [("client-inside-1", "127.0.0.1"), ("client-beside-1", "vpn")] {
            let request = || {
                computer
                    .engine
                    .try_run(&["exec", container, "wget", "-qO-", host])
                    .ok()
            };
            await_eq("the other stack answers", request, Some("1".to_owned()));
        }
    };

    desk.node
        .cli_ok(&["apply", &home.write("vpn/compose.yaml", vpn), "--yes"]);
    desk.node
        .cli_ok(&["apply", &home.write("client/compose.yaml", client), "--yes"]);
    reach_vpn(&desk);
    desk.node.cli_ok(&["restart", "vpn"]);
    reach_vpn(&desk);

    let attic = home.pair_second(&desk);
    for stack in ["vpn", "client"] {
        let refusal = format!("{:?}", desk.node.cli(&["move", stack, "attic"]));
        assert!(refusal.contains("--group"), "{refusal}");
    }
    reach_vpn(&desk);

    // The reader of the folder must see what its owner writes, on either computer.
    let passes_file = |computer: &Computer, file: &str| {
        let path = format!("/inbox/{file}");
        computer.engine.run(&["exec", "tunnel", "touch", &path]);
        computer.engine.run(&["exec", "client-beside-1", "test", "-e", &path]);
    };
    passes_file(&desk, "first");
    await_standby(&desk, &["vpn", "client"]);
    let status = || desk.node.cli_ok(&["status"]).to_string();
    await_state("the status has the verdict", status, |text| {
        text.contains("If desk fails, both of its agents continue, 1 of them")
    });

    desk.node.cli_ok(&["move", "client", "attic", "--group"]);
    reach_vpn(&attic);
    passes_file(&attic, "second");
    attic
        .engine
        .run(&["exec", "client-beside-1", "test", "-e", "/inbox/first"]);

    // The service with the device runs only at home.
    let has_radio = |computer: &Computer| computer.engine.run(&["ps"]).contains("client-radio-1");
    assert!(!has_radio(&attic) && !has_radio(&desk));
    desk.node.cli_ok(&["move", "client", "desk", "--group"]);
    assert!(has_radio(&desk));
    desk.engine
        .run(&["exec", "client-beside-1", "test", "-e", "/inbox/second"]);
}

mod variants {
    use super::{EngineKind, Household, Image, await_standby, await_state};

    #[test]
    fn drill_probes_the_stacks_on_the_standby_and_brings_them_back() {
        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        home.registry.publish("web:1", Image::Busybox);
        let _attic = home.pair_second(&desk);
        for (stack, port) in [("wiki", 8_080), ("notes", 8_081)] {
            let text = format!(
                "services: {{ web: {{ image: 'REGISTRY/web:1', init: true, ports: ['{port}:80'], \
                 volumes: ['./data:/data'] }} }}"
            );
            let file = home.write(&format!("{stack}/compose.yaml"), &text);
            desk.node.cli_ok(&["apply", &file, "--yes"]);
        }
        let row = desk.site(8_080).add_row();
        await_standby(&desk, &["wiki", "notes"]);

        let report = desk.node.cli_ok(&["node", "drill", "desk", "--yes"]).to_string();

        assert_eq!(report.matches("answered after").count(), 2, "{report}");
        desk.node.await_running_on("wiki", &desk.node);
        await_state("the row is there", || desk.site(8_080).rows(), |rows| rows.contains(&row));
        let computers = desk.node.cli_ok(&["node", "ls"]).to_string();
        assert!(computers.contains("Every tested stack worked on attic"), "{computers}");
    }
}

#[test]
fn stack_that_could_not_start_again_is_not_stopped() {
    const COMPOSE_FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    ports: ['8080:80']
    stop_grace_period: 1s
    volumes: ['./data:/data']";

    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let image = format!("{}/web:1", home.registry.address());
    let on_other_port = COMPOSE_FILE.replace("8080", "8081");
    let file = home.write("wiki/compose.yaml", &on_other_port);
    desk.node.cli_ok(&["apply", &file, "--yes"]);
    home.write("wiki/compose.yaml", COMPOSE_FILE);
    desk.node.cli_ok(&["apply", &file, "--yes"]);
    let row = desk.site(8080).add_row();
    let attic = home.pair_second(&desk);
    desk.node
        .await_agent("wiki", "has a copy", |agent| agent.copied_at().is_some());

    let run = || desk.engine.run(&["inspect", "-f", "{{.State.Pid}}", "wiki-web-1"]);
    let first_run = run();
    let assert_refused = |command: &[&str], cause: &str| {
        let output = desk.node.cli(command);
        assert!(output.code != Some(0) && format!("{output:?}").contains(cause), "{output:?}");
        assert_eq!(run(), first_run, "{command:?} has stopped the stack");
    };

    let _program = home
        .lan
        .inside(desk.node.host(), || TcpListener::bind("0.0.0.0:8081"))
        .unwrap();
    home.write("wiki/compose.yaml", &on_other_port);
    assert_refused(&["rollback", "wiki"], "another program uses port 8081");
    assert_refused(&["apply", &file, "--yes"], "another program uses port 8081");

    attic.engine.run(&["create", "--name", "wiki-web-1", &image]);
    assert_refused(&["move", "wiki", "attic"], "has the name wiki-web-1");
    assert_refused(&["node", "drain", "desk"], "has the name wiki-web-1");
    desk.node.cli_ok(&["node", "uncordon", "desk"]);
    attic.engine.run(&["rm", "wiki-web-1"]);

    let mount = format!("{}:/other", home.path("wiki/data").display());
    desk.engine
        .run(&["run", "-d", "--name", "stray", "-v", &mount, &image, "sleep", "600"]);
    assert_refused(&["restart", "wiki"], "stray");
    assert_refused(&["data", "restore", "wiki", "newest"], "stray");
    desk.engine.run(&["rm", "-f", "stray"]);

    // Neither the stack's own port nor the port that attic forwards is in the way.
    desk.node.cli_ok(&["restart", "wiki"]);
    desk.node.cli_ok(&["move", "wiki", "attic"]);
    assert!(attic.site(8080).rows().contains(&row));
}

/// Waits until another computer can take over all `stacks` of `computer`.
fn await_standby(computer: &Computer, stacks: &[&str]) {
    // The standby checks the images of a stack again once they are pinned.
    for stack in stacks {
        computer.node.await_agent(stack, "has pinned its images", |agent| {
            matches!(&agent.runtime, Runtime::Project(project)
                if project.services.values().all(|service| service.digest.is_some()))
        });
    }

    let verdict = || computer.node.cli_as(&["node", "what-if", computer.node.name()]);
    await_state("all stacks continue", verdict, |targets: &Vec<FailoverTargetView>| {
        targets.iter().all(|target| target.to.is_some())
    });
}

/// Gives the device the address [`OUTSIDER`], as if the router forwarded ports to the computers.
fn add_outsider(home: &Household) {
    let device = Lan::address(Household::DEVICE);
    home.lan
        .configure_interfaces(Household::DEVICE, &format!("addr add {OUTSIDER}/32 dev lo\n"));
    for host in [1, 2] {
        home.lan
            .configure_interfaces(host, &format!("route add {OUTSIDER} via {device}\n"));
    }
}

fn url(computer: &Computer, port: u16, path: &str) -> String {
    let scheme = if port == 443 { "https" } else { "http" };
    format!("{scheme}://{}:{port}{path}", Lan::address(computer.node.host()))
}

/// Sends a request from an address of the device. Returns the status, or 0, and the page.
fn curl(home: &Household, client: &str, arguments: &[&str]) -> (u16, String) {
    let mut command = Command::new("curl");
    command.args(["--silent", "--insecure", "--noproxy", "*", "--max-time", "20"]);
    command
        .args(["--interface", client, "--write-out", "\n%{http_code}"])
        .args(arguments);

    let output = home.lan.inside(Household::DEVICE, || command.output()).unwrap();
    let output = String::from_utf8_lossy(&output.stdout);
    let (page, status) = output.rsplit_once('\n').unwrap();
    (status.parse().unwrap(), page.to_owned())
}
