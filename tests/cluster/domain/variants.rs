//! Further cases of a domain: retries, the DNS record, outsiders, other roles, stacks, backups.

use std::{
    fs,
    time::{Duration, UNIX_EPOCH},
};

use covey_cluster::{
    DomainServers, EngineKind, Fault, Household, Image, Lan, Node,
    api::{
        CheckKind, DomainCheck, GetAddressStatus, NodeState, ProblemKind, RecordState, Role,
        Verdict,
    },
    await_eq, await_ok, await_state, from_json, hold, lan_port, pair_as, site, until,
};

use super::{
    CLIENT_HOST, PANEL, PHOTOS, USUAL_LIFETIME, WIKI, WRONG_SECRET, domain, restart, serve,
    settled_holder, with_domain,
};

/// Time in which a node would begin an attempt or raise an address, if it were going to.
const OBSERVATION: Duration = Duration::from_secs(15);
/// Address of a client on the internet (RFC 5737).
const OUTSIDER: &str = "203.0.113.9";

#[test]
fn back_off_continues_after_all_admins_restart() {
    let Some((mut cluster, servers)) = with_domain(2, USUAL_LIFETIME) else {
        return;
    };
    servers.try_set_up(&cluster.nodes[0], WRONG_SECRET).unwrap_err();
    let due = domain(&cluster.nodes[0]).next_attempt.unwrap();
    cluster.nodes[1].await_problem(ProblemKind::HttpsFailing);
    cluster.await_all();

    cluster.nodes.iter_mut().for_each(|node| node.inject(Fault::Stop));
    cluster.nodes.iter_mut().for_each(Node::start);
    cluster.await_all();
    hold(OBSERVATION);

    // Each failed attempt moves this time.
    let next_attempt = || domain(&cluster.nodes[1]).next_attempt;
    let after_restart = next_attempt();
    // On a busy machine, the next attempt may be due by now.
    if UNIX_EPOCH.elapsed().unwrap().as_millis() < u128::from(due.0) {
        assert_eq!(after_restart, Some(due));
    }
    hold(Duration::from_millis(due.0).saturating_sub(UNIX_EPOCH.elapsed().unwrap()));
    until("the attempt is repeated", || next_attempt() > Some(due));
}

#[test]
fn record_check_tells_missing_wrong_and_filtered_records_apart() {
    let Some((mut cluster, servers)) = with_domain(1, USUAL_LIFETIME) else {
        return;
    };
    let node = &mut cluster.nodes[0];

    servers.update_zone("del *.home.example.org A");
    await_record(node, RecordState::Missing, Verdict::Fail);

    servers.set_record(Lan::address(node.host()));
    await_record(node, RecordState::Wrong, Verdict::Fail);

    servers.set_record(Lan::CLUSTER_ADDRESS);
    await_record(node, RecordState::Correct, Verdict::Ok);

    node.set_resolver(servers.start_rebind_filter());
    restart(node);
    await_record(node, RecordState::Filtered, Verdict::Fail);
}

#[test]
fn renewal_leaves_the_challenge_of_another_program_alone() {
    let Some((cluster, servers)) = with_domain(1, USUAL_LIFETIME) else {
        return;
    };
    servers.update_zone("add _acme-challenge.home.example.org 1 TXT other");

    cluster.nodes[0].cli_ok(&["address", "renew"]);

    let records = || servers.run("dig +short _acme-challenge.home.example.org TXT");
    await_eq("only the other record is left", records, "\"other\"\n");
}

#[test]
fn outsider_reaches_only_marked_services_and_never_the_panel() {
    let Some((cluster, servers)) = with_domain(2, USUAL_LIFETIME) else {
        return;
    };
    let holder = &cluster.nodes[settled_holder(&cluster)];
    let other = cluster.nodes.iter().find(|node| node.id() != holder.id()).unwrap();
    serve(&servers, "photos", other);
    serve(&servers, "wiki", holder);
    cluster
        .lan
        .configure_interfaces(CLIENT_HOST, &format!("addr add {OUTSIDER}/32 dev lo\n"));
    for node in &cluster.nodes {
        let route = format!("route add {OUTSIDER} via {}\n", servers.address());
        cluster.lan.configure_interfaces(node.host(), &route);
    }
    let forged = "X-Forwarded-For: 10.77.0.99";
    let from_outside = |url: &str| servers.curl(&["--interface", OUTSIDER, "-H", forged, url]);
    holder.cli_ok(&["device", "pair", "phone"]);
    await_ok("the panel opens at home", || servers.curl(&[PANEL]));
    from_outside(PHOTOS).unwrap_err();

    other.cli_ok(&["address", "service", "photos", "--internet"]);

    let headers =
        await_ok("the outsider is admitted", || from_outside(&format!("{PHOTOS}headers")));
    assert!(headers.contains(&format!("x-forwarded-for: {OUTSIDER}\n")), "{headers}");
    from_outside(WIKI).unwrap_err();
    from_outside(PANEL).unwrap_err();
    for host in ["Host: wiki.home.example.org", "Host: covey.home.example.org"] {
        servers
            .curl(&["--interface", OUTSIDER, "-H", host, PHOTOS])
            .unwrap_err();
    }
    assert_eq!(holder.cli(&["address", "service", "covey", "--internet"]).code, Some(1));

    other.cli_ok(&["address", "service", "photos", "--no-internet"]);
    until("the outsider is refused", || from_outside(PHOTOS).is_err());
    await_ok("the service still answers at home", || servers.curl(&[PHOTOS]));
}

#[test]
fn worker_runs_a_named_service_without_the_token_or_the_address() {
    let Some((mut cluster, servers)) = with_domain(1, USUAL_LIFETIME) else {
        return;
    };
    let admin = &mut cluster.nodes[0];
    let mut worker = Node::new(&cluster.lan, 2, "worker", "");
    worker.start();
    worker.drop_root();
    worker.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    pair_as(Role::Worker, &worker, admin);

    admin.start_agent(site("photos").ports([lan_port()]).on(&worker));
    let page = await_ok("the name answers", || servers.curl(&[PHOTOS]));
    assert_eq!(page, worker.id().to_string());

    await_eq("only the admin has the token", || domain(&worker).issuers, [admin.id()]);
    servers.try_set_up(&worker, DomainServers::SECRET).unwrap_err();
    assert_eq!(worker.cli(&["address", "renew"]).code, Some(1));
    let search = format!("! grep -rlF {} {}", DomainServers::SECRET, worker.data().display());
    servers.run(&search);

    admin.pull_plug();
    worker.await_member(admin, NodeState::Down);
    hold(OBSERVATION);
    assert!(cluster.lan.holders(Lan::CLUSTER_ADDRESS).is_empty());
    servers.curl(&[PHOTOS]).unwrap_err();
}

#[test]
fn adopted_stack_opens_by_name_until_the_domain_is_removed() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let servers = DomainServers::start(&home.lan, Household::DEVICE, USUAL_LIFETIME);
    desk.node.set_resolver(servers.address());
    restart(&mut desk.node);
    home.registry.publish("web:1", Image::Busybox);
    home.registry.publish_version("web:2", Image::Busybox, "2", "");
    let compose = "services:
      web: { image: 'REGISTRY/web:1', ports: ['8080:80'] }
      worker: { image: 'REGISTRY/web:2', ports: ['9090:80'] }";
    desk.engine
        .compose(&home.write("wiki/compose.yaml", compose), &["up", "-d"]);
    desk.node.await_cli(&["adopt", "wiki", "--yes"]);
    let await_port = |node: &Node, port: u16, page: &str| {
        await_state(
            &format!("{WIKI} shows port {port}"),
            || servers.curl(&[WIKI]).unwrap_or_else(|error| error),
            |answer| answer == page,
        );
        assert_eq!(node.request(&GetAddressStatus {}).services[0].port, Some(port));
    };
    let [web, worker] = [8080, 9090].map(|port| await_ok("a page", || desk.site(port).get("/")));
    assert_ne!(web, worker);

    desk.node.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    desk.node
        .await_cli(&["address", "set", &Lan::CLUSTER_ADDRESS.to_string()]);
    servers.set_record(Lan::CLUSTER_ADDRESS);
    servers.set_up(&desk.node);

    await_port(&desk.node, 8080, &web);
    until("`covey url` prints the name", || {
        desk.node
            .cli(&["url", "wiki"])
            .stdout
            .contains(WIKI.trim_end_matches('/'))
    });

    desk.node.cli_ok(&["address", "service", "wiki", "--port", "9090"]);
    await_port(&desk.node, 9090, &worker);

    assert_ne!(desk.node.cli(&["address", "remove-domain"]).code, Some(0));
    desk.node.cli_ok(&["address", "remove-domain", "--yes"]);
    until("the name is no longer served", || servers.curl(&[WIKI]).is_err());
    desk.site(8080).await_page("/", web.trim());
}

#[test]
fn new_computer_gets_the_address_and_the_domain_from_a_backup_once_confirmed() {
    let Some((mut cluster, servers)) = with_domain(1, USUAL_LIFETIME) else {
        return;
    };
    let old = &mut cluster.nodes[0];
    let paths = ["usb", "password"].map(|name| old.data().with_file_name(name));
    let [repository, password] = paths.each_ref().map(|path| path.to_str().unwrap());
    fs::write(password, "seven geese cross the frozen lake").unwrap();
    old.cli_ok(&["backup", "setup", repository, "--password-file", password]);
    old.pull_plug();
    let orders = servers.order_count();

    let mut new = Node::new(&cluster.lan, 2, "new", "");
    new.set_resolver(servers.address());
    new.start();
    new.drop_root();
    new.allow_addresses(&[Lan::CLUSTER_ADDRESS]);
    until("the new computer knows its network", || {
        let output = new.cli(&["address", "set", OUTSIDER]);
        output.stderr.contains("is not in your home network")
    });
    new.cli_ok(&["backup", "restore", "--from", repository, "--password-file", password, "--yes"]);

    assert_eq!(new.cli(&["backup", "start"]).code, Some(2));
    let status = new.request(&GetAddressStatus {});
    assert!(status.addresses.is_empty() && status.domain.is_none(), "{status:?}");
    assert_eq!(servers.order_count(), orders);

    new.cli_ok(&["backup", "start", "--yes"]);

    new.await_stand_ins(Lan::CLUSTER_ADDRESS, 0);
    serve(&servers, "photos", &new);
    assert!(servers.has_challenge_from(&new));
    assert!(!new.log().contains(DomainServers::SECRET));
}

/// Waits until `covey address check` finds the record in `state`, and the doctor agrees.
fn await_record(node: &Node, state: RecordState, verdict: Verdict) {
    let code = if verdict == Verdict::Ok { 0 } else { 5 };
    await_state(
        &format!("the record is {state:?}"),
        || node.cli(&["address", "check"]),
        |output| output.code == Some(code) && from_json::<DomainCheck>(&output.json).state == state,
    );

    await_state(
        "the doctor agrees",
        || node.doctor().checks,
        |checks| {
            checks
                .iter()
                .any(|check| check.kind == CheckKind::DnsRecord && check.verdict == verdict)
        },
    );
}
