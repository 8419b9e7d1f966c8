//! Traefik, which finds two stacks by their labels. `COVEY_TRAEFIK` names its program.

use std::{env, fs, net::Ipv4Addr, path::PathBuf, process::Command, time::Duration};

use covey_cluster::{
    Computer, DomainServers, EngineKind, Household, Image, Lan, await_eq, await_ok, hold, skip,
};

use super::{OUTSIDER, add_outsider, curl, url};

const EDGE: &str = "
services:
  traefik:
    image: traefik:3
    container_name: traefik
    restart: unless-stopped
    command:
      - --providers.docker.exposedbydefault=false
      - --providers.docker.network=proxy
      - --entrypoints.web.address=:80
      - --entrypoints.secure.address=:443
      - --entrypoints.secure.http.tls=true
      - --global.checknewversion=false
    ports: ['80:80', '443:443']
    volumes: ['SOCKET:/var/run/docker.sock:ro']
networks: { default: { name: proxy } }";

const WIKI: &str = "
services:
  web:
    image: REGISTRY/web:1
    container_name: wiki
    restart: unless-stopped
    volumes: ['./data:/data']
    healthcheck: { test: 'true', interval: 10s }
    networks: [default, proxy]
    labels: [traefik.enable=true, 'traefik.http.routers.wiki.rule=Host(`wiki.example`)']
networks: { proxy: { external: true } }";

const ADMIN: &str = "
services:
  web:
    image: REGISTRY/web:1
    restart: unless-stopped
    healthcheck: { test: 'test ! -e /tmp/ill', interval: 2s, retries: 1 }
    networks: [proxy]
    labels:
      - traefik.enable=true
      - traefik.http.routers.admin.rule=Host(`admin.example`)
      - traefik.http.routers.admin.middlewares=private
      - traefik.http.middlewares.private.ipallowlist.sourcerange=10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
networks: { proxy: { external: true } }";

#[test]
fn proxy_and_the_stacks_behind_it_are_adopted_one_by_one() {
    let Some((home, desk, files)) = start_stacks() else {
        return;
    };
    let (engine, node) = (&desk.engine, &desk.node);
    let names = engine.run(&["ps", "--format", "{{.Names}}"]);
    let admin = names.lines().find(|name| name.starts_with("admin")).unwrap();
    node.cli_ok(&["setting", "set", "gateway.allow=0.0.0.0/0"]);
    await_routes(&home, &desk);

    for stack in ["wiki", "edge", "admin"] {
        node.cli_ok(&["adopt", stack, "--yes"]);
        node.await_running(stack);
        await_routes(&home, &desk);
    }

    engine.run(&["exec", "traefik", "/traefik", "version"]);
    assert_eq!(engine.run(&["exec", admin, "wget", "-qO-", "wiki"]), "1");

    // Compose takes the containers for its own, and for up to date.
    let containers = || engine.run(&["ps", "--quiet", "--filter", "label=covey.agent"]);
    let adopted = containers();
    for file in &files {
        engine.compose(file, &["up", "--detach"]);
    }
    assert_eq!((adopted.lines().count(), &adopted), (3, &containers()));

    // Traefik follows the health check, and drops a container that is paused at that moment.
    let status = |host| get(&home, &desk, OUTSIDER, 443, host);
    engine.run(&["pause", "wiki"]);
    engine.run(&["exec", admin, "touch", "/tmp/ill"]);
    await_eq("the unhealthy service has no route", || status("admin"), 404);
    engine.run(&["unpause", "wiki"]);

    // The end of a snapshot's pause brings such a route back. A large file that keeps changing
    // makes sure that there is a pause.
    let script = "dd if=/dev/zero of=/data/large bs=1M count=1 seek=16; \
                  for round in $(seq 3000); do echo $round >> /data/large; sleep 0.02; done";
    engine.run(&["exec", "--detach", "wiki", "sh", "-c", script]);
    await_eq("the route is back", || status("wiki"), 200);
}

#[test]
fn proxy_keeps_port_443_beside_an_address_and_a_domain() {
    let Some((home, mut desk, _)) = start_stacks() else {
        return;
    };
    let [cluster_address, own_address] = [Lan::CLUSTER_ADDRESS, Lan::STACK_ADDRESS];
    let await_proxy_at = |address: Ipv4Addr| {
        let device = Lan::address(Household::DEVICE).to_string();
        for (client, expected) in [(&*device, 200), (OUTSIDER, 403)] {
            let arguments = ["--header", "Host: admin.example", &format!("https://{address}/")];
            await_eq("Traefik sees its client", || curl(&home, client, &arguments).0, expected);
        }
    };
    desk.node.cli_ok(&["setting", "set", "gateway.allow=0.0.0.0/0"]);
    desk.node.cli_ok(&["adopt", "edge", "--yes"]);
    let servers = DomainServers::start(&home.lan, Household::DEVICE, Duration::from_hours(1));
    servers.set_record(cluster_address);

    desk.node.allow_addresses(&[cluster_address, own_address]);
    desk.node.await_cli(&["address", "set", &cluster_address.to_string()]);
    servers.set_up(&desk.node);
    await_routes(&home, &desk);
    await_proxy_at(cluster_address);

    // Each restart frees the port for a moment.
    desk.node.cli_ok(&["restart", "edge"]);
    await_routes(&home, &desk);
    desk.node.cli_ok(&["stop", "edge"]);
    hold(Duration::from_secs(10));
    desk.node.cli_ok(&["restart", "edge"]);
    await_routes(&home, &desk);
    desk.pull_plug();
    desk.power_on();
    desk.node.await_running("edge");
    await_routes(&home, &desk);

    desk.node
        .await_cli(&["address", "set", &own_address.to_string(), "--stack", "edge"]);
    await_proxy_at(own_address);
    await_routes(&home, &desk);

    // Once the proxy listens at its own address alone, the domain gets port 443 too.
    let text = fs::read_to_string(home.path("edge/compose.yaml")).unwrap();
    let file =
        home.write("edge/compose.yaml", &text.replace("'443:", &format!("'{own_address}:443:")));
    desk.node.cli_ok(&["apply", &file, "--yes"]);
    let panel = format!("https://covey.{}/", DomainServers::DOMAIN);
    await_ok("the domain is served", || servers.curl(&["--no-fail", &panel]));
    await_proxy_at(own_address);
}

/// Starts the three stacks with Compose, and returns their files.
fn start_stacks() -> Option<(Household, Computer, [String; 3])> {
    let program = env::var_os("COVEY_TRAEFIK").or_else(|| skip("COVEY_TRAEFIK is not set"));
    let program = PathBuf::from(program?);
    let (home, desk) = Household::new(EngineKind::Docker)?;
    let engine = &desk.engine;
    home.registry.publish("web:1", Image::Busybox);
    add_outsider(&home);

    let archive = home.path("traefik.tar").display().to_string();
    let mut tar = Command::new("sh");
    tar.args(["-c", r#"tar -chf "$0" traefik /lib*/ld-linux*"#, &archive])
        .current_dir(program.parent().unwrap());
    assert!(tar.status().unwrap().success());
    engine.run(&["import", "--change", r#"ENTRYPOINT ["/traefik"]"#, &archive, "traefik:3"]);

    let edge = EDGE.replace("SOCKET", engine.address().trim_start_matches("unix://"));
    let files = [("edge", &*edge), ("wiki", WIKI), ("admin", ADMIN)]
        .map(|(name, text)| home.write(&format!("{name}/compose.yaml"), text));
    for file in &files {
        engine.compose(file, &["up", "--detach"]);
    }
    Some((home, desk, files))
}

/// Waits until everybody gets the wiki, and only the home network the admin page.
fn await_routes(home: &Household, desk: &Computer) {
    let device = Lan::address(Household::DEVICE).to_string();
    let requests =
        [(&*device, "wiki"), (&*device, "admin"), (OUTSIDER, "wiki"), (OUTSIDER, "admin")];
    for port in [80, 443] {
        let statuses = || requests.map(|(client, host)| get(home, desk, client, port, host));
        await_eq("Traefik applies its rules", statuses, [200, 200, 200, 403]);
    }
}

fn get(home: &Household, desk: &Computer, client: &str, port: u16, host: &str) -> u16 {
    curl(home, client, &["--header", &format!("Host: {host}.example"), &url(desk, port, "/")]).0
}
