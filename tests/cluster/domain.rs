//! Names under a domain, with a certificate from pebble by a DNS challenge at BIND.

mod clients;
mod page;
mod variants;

use std::time::Duration;

use covey_cluster::{
    Cluster, DomainServers, Lan, Node,
    api::{CheckKind, DeviceLink, DomainView, GetAddressStatus, ProblemKind, Verdict},
    await_eq, await_ok, await_some, lan_port, site, until,
};

use clients::{Browser, EchoConnection, served_serial};

/// Host of the DNS provider, the certificate authority and the clients.
const CLIENT_HOST: u8 = 3;
/// Lifetime of a certificate of Let's Encrypt.
const USUAL_LIFETIME: Duration = Duration::from_hours(90 * 24);
/// A well-formed secret that BIND does not know.
const WRONG_SECRET: &str = "YW5vdGhlciBzZWNyZXQ=";

const PHOTOS: &str = "https://photos.home.example.org/";
const WIKI: &str = "https://wiki.home.example.org/";
const PANEL: &str = "https://covey.home.example.org/";

#[test]
fn browser_opens_services_and_the_paired_panel_at_either_holder() {
    let Some((mut cluster, servers)) = with_domain(2, USUAL_LIFETIME) else {
        return;
    };
    let first = settled_holder(&cluster);
    let second = 1 - first;
    let photos = serve(&servers, "photos", &cluster.nodes[second]);
    let wiki = serve(&servers, "wiki", &cluster.nodes[first]);
    let mut browser = Browser::start(&servers);

    assert_eq!(browser.open(PHOTOS, &photos), PHOTOS);
    assert_eq!(browser.open(WIKI, &wiki), WIKI);
    // A browser may try HTTPS by itself, so curl has to show the redirect.
    let plain = "http://wiki.home.example.org/a?b=c";
    let redirect = || {
        servers
            .curl(&["-o", "/dev/null", "-w", "%{redirect_url}", plain])
            .ok()
    };
    await_eq("port 80 redirects", redirect, Some(format!("{WIKI}a?b=c")));

    browser.open(PANEL, "This device is not paired");
    // While the browser loads the machine, the holder's lease may have lapsed for a moment.
    settled_holder(&cluster);
    let pairing: DeviceLink = cluster.nodes[second].cli_as(&["device", "pair", "phone"]);
    assert!(pairing.link.starts_with(PANEL), "{}", pairing.link);
    await_ok("the holder expects a device", || servers.curl(&[PANEL]));
    browser.open(&pairing.link, "photos");
    await_phone_listed(&cluster, true);

    cluster.nodes[first].pull_plug();
    browser.open(PHOTOS, &photos);
    browser.open(PANEL, "photos");

    // The first holder is off during the revocation, and must still know it afterwards.
    cluster.nodes[second].cli_ok(&["device", "revoke", "phone"]);
    browser.await_text("This device is not paired");
    cluster.nodes[first].power_on();
    await_phone_listed(&cluster, false);
    cluster.nodes[second].pull_plug();
    browser.open(PANEL, "This device is not paired");
}

#[test]
fn certificate_is_renewed_without_its_first_issuer_and_drops_no_connection() {
    let Some((mut cluster, servers)) = with_domain(2, Duration::from_mins(1)) else {
        return;
    };
    let issuer = cluster
        .nodes
        .iter()
        .position(|node| servers.has_challenge_from(node))
        .unwrap();
    cluster.nodes[issuer].pull_plug();
    let stand_in = &cluster.nodes[1 - issuer];
    serve(&servers, "photos", stand_in);
    let mut connection = await_ok("a connection opens", || EchoConnection::open(&servers));
    let first_serial = served_serial(&servers);

    until("a new certificate is served", || {
        connection.assert_open();
        served_serial(&servers) != first_serial
    });

    connection.assert_open();
    assert!(servers.has_challenge_from(stand_in));
    stand_in.await_no_problem(ProblemKind::HttpsFailing);
}

#[test]
fn wrong_token_and_unreachable_authority_are_problems_and_the_certificate_stays() {
    let Some((cluster, servers)) = with_domain(1, USUAL_LIFETIME) else {
        return;
    };
    let node = &cluster.nodes[0];
    serve(&servers, "photos", node);
    let first_serial = served_serial(&servers);

    let error = servers.try_set_up(node, WRONG_SECRET).unwrap_err();
    assert_failure_is_explained(node, &error, "secret is wrong");
    assert_eq!(served_serial(&servers), first_serial);

    servers.set_up(node);
    node.await_no_problem(ProblemKind::HttpsFailing);
    assert_eq!(served_serial(&servers), first_serial, "a new token needs no new certificate");
    node.cli_ok(&["address", "renew"]);
    until("a new certificate is served", || served_serial(&servers) != first_serial);
    let second_serial = served_serial(&servers);

    servers.stop_authority();
    let output = node.cli(&["address", "renew"]);
    assert_eq!(output.code, Some(1), "{output:?}");
    assert_failure_is_explained(node, &output.stderr, "certificate authority");
    assert_eq!(served_serial(&servers), second_serial);
    await_ok("the service answers", || servers.curl(&[PHOTOS]));
}

/// Returns one or two admins without root that have an address, its DNS record and a certificate.
fn with_domain(size: u8, lifetime: Duration) -> Option<(Cluster, DomainServers)> {
    let mut cluster = Cluster::without_root(size, CLIENT_HOST - size)?;
    let servers = DomainServers::start(&cluster.lan, CLIENT_HOST, lifetime);
    for node in &mut cluster.nodes {
        node.set_resolver(servers.address());
        restart(node);
    }
    cluster.await_all();

    cluster.set_address(Lan::CLUSTER_ADDRESS);
    servers.set_record(Lan::CLUSTER_ADDRESS);
    servers.set_up(&cluster.nodes[0]);

    for node in &cluster.nodes {
        await_some("every admin knows the certificate", || domain(node).certificate);
    }
    cluster.await_all();
    Some((cluster, servers))
}

fn restart(node: &mut Node) {
    node.kill();
    node.start();
}

/// Returns the index of the node that holds the address, once the other can stand in.
fn settled_holder(cluster: &Cluster) -> usize {
    cluster.await_stand_ins(Lan::CLUSTER_ADDRESS);
    cluster.await_holder(Lan::CLUSTER_ADDRESS)
}

fn domain(node: &Node) -> DomainView {
    await_some("the node knows the domain", || node.request(&GetAddressStatus {}).domain)
}

/// Starts a web service, waits until it answers under its name, and returns its page.
fn serve(servers: &DomainServers, name: &str, node: &Node) -> String {
    node.start_agent(site(name).ports([lan_port()]).on(node));

    let url = format!("https://{name}.{}/", DomainServers::DOMAIN);
    let page = await_ok(&format!("{url} answers"), || servers.curl(&[&url]));
    assert_eq!(page, node.id().to_string());
    page
}

fn await_phone_listed(cluster: &Cluster, is_listed: bool) {
    for node in &cluster.nodes {
        let lists_phone = || node.cli_ok(&["device", "ls"]).to_string().contains("phone");
        await_eq(&format!("{} lists the phone", node.name()), lists_phone, is_listed);
    }
}

/// Checks that the command's error, the problem and the doctor all name the `cause`, and no secret.
fn assert_failure_is_explained(node: &Node, stderr: &str, cause: &str) {
    let (_, error) = stderr.split_once("covey: ").unwrap();
    let problem = node.await_problem(ProblemKind::HttpsFailing);
    let report = node.doctor();
    let check = report
        .checks
        .iter()
        .find(|check| check.kind == CheckKind::Certificate)
        .unwrap();

    assert_eq!(check.verdict, Verdict::Warn, "{check:?}");
    for text in [error, &problem.detail, &check.evidence.join(" ")] {
        assert!(text.contains(cause) && text.contains("stays in use"), "{text}");
    }
    for text in [stderr, &problem.detail, &node.log()] {
        assert!(!text.contains(WRONG_SECRET) && !text.contains(DomainServers::SECRET), "{text}");
    }
}
