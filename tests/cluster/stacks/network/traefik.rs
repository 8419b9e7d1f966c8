//! Traefik, which finds two stacks by their labels. `COVEY_TRAEFIK` names its program.

use std::{env, path::PathBuf, process::Command};

use covey_cluster::{Computer, EngineKind, Household, Image, Lan, await_eq, skip};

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
    let program = env::var_os("COVEY_TRAEFIK").or_else(|| skip("COVEY_TRAEFIK is not set"));
    let Some(program) = program.map(PathBuf::from) else {
        return;
    };
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let (engine, node) = (&desk.engine, &desk.node);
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

    // The end of a snapshot's pause brings such a route back.
    engine.run(&["exec", "wiki", "touch", "/data/change"]);
    await_eq("the route is back", || status("wiki"), 200);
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
