//! Each kind of client at each address of a stack, compared with plain Docker and nginx.
//!
//! The app answers with the request that it got. Before the adoption, each client records the
//! answers of Docker's port and of nginx. From then on, every port must answer as Docker's did, and
//! the domain as nginx did. The guide `stack-networks.md` lists what differs on purpose.

mod udp;

use std::{
    collections::BTreeMap,
    net::Ipv4Addr,
    process::Command,
    time::{Duration, Instant},
};

use covey_cluster::{
    Computer, DomainServers, EngineKind, Household, Image, Lan, TIMEOUT, await_state,
};

use udp::SteadyClient;

const FILE: &str = "
services:
  web:
    image: REGISTRY/app:1
    init: true
    restart: unless-stopped
    ports: ['8080:80', '127.0.0.1:8081:80']
    volumes: ['./data:/data']
  dns:
    image: REGISTRY/dnsmasq:1
    command: [--address=/example/192.0.2.7]
    restart: unless-stopped
    ports: ['53:53/udp']
";
const PROGRAMS: &str = include_str!("clients/programs.py");
const BROWSER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../panel/support/service-worker.mjs");
/// Address of each computer on Docker's default bridge, also known as `host.docker.internal`.
const DOCKER_GATEWAY: Ipv4Addr = Ipv4Addr::new(172, 17, 0, 1);
const DESK: u8 = 1;
const ATTIC: u8 = 2;

#[test]
fn addresses_answer_like_docker_and_nginx_after_a_move() {
    let places = [Place::Device, Place::Container(DESK), Place::Computer(DESK)];
    let Some(mut table) = Table::start(&places) else { return };

    table.move_to_attic();

    table.assert_no_difference();
}

mod variants {
    use super::{ATTIC, DESK, Place, Table};

    const PLACES: [Place; 6] = [
        Place::Device,
        Place::Container(DESK),
        Place::Container(ATTIC),
        Place::Computer(DESK),
        Place::Computer(ATTIC),
        Place::Browser,
    ];

    #[test]
    fn every_client_is_served_alike_through_a_move_and_a_power_loss() {
        let Some(mut table) = Table::start(&PLACES) else { return };

        table.compare("after the adoption", DESK);
        table.move_to_attic();
        table.await_standby();
        table.attic.pull_plug();
        table.online = vec![DESK];
        table.compare("after a power loss", DESK);

        table.assert_no_difference();
    }

    #[test]
    fn synchronous_replication_changes_no_answer() {
        let Some(mut table) = Table::start(&PLACES) else { return };

        table
            .desk
            .node
            .await_cli(&["agent", "set", "wiki", "data.synchronous=true"]);
        table.compare("with synchronous replication", DESK);
        table.move_to_attic();

        table.assert_no_difference();
    }
}

/// Place from which clients connect.
#[derive(Clone, Copy, Debug)]
enum Place {
    /// Programs on a device without Covey.
    Device,
    /// Chromium on that device.
    Browser,
    /// Programs on this host.
    Computer(u8),
    /// Programs in a container outside Covey, in a network of its own on this host.
    Container(u8),
}

/// Answer to each client at one address.
type Answers = BTreeMap<String, String>;

/// Answers that the clients of a place got without Covey.
struct Reference {
    place: Place,
    docker: Answers,
    nginx: Answers,
}

/// The adopted stack of [`FILE`], its clients, and the differences that they have seen.
struct Table {
    references: Vec<Reference>,
    udp_clients: Vec<SteadyClient>,
    differences: Vec<String>,
    online: Vec<u8>,
    desk: Computer,
    attic: Computer,
    servers: DomainServers,
    home: Household,
}

impl Table {
    fn start(places: &[Place]) -> Option<Self> {
        let resolver = Some(Lan::address(Household::DEVICE));
        let (home, desk) = Household::with_resolver(EngineKind::Docker, resolver)?;
        let servers = DomainServers::start(&home.lan, Household::DEVICE, Duration::from_hours(24));
        let attic = home.pair_second(&desk);
        let udp_clients = lan_ips(&[DESK, ATTIC])
            .into_iter()
            .map(|ip| SteadyClient::start(&home.lan, ip))
            .collect();
        let mut table = Self {
            references: Vec::new(),
            udp_clients,
            differences: Vec::new(),
            online: vec![DESK, ATTIC],
            desk,
            attic,
            servers,
            home,
        };

        table.start_without_covey();
        table.references = places.iter().map(|place| table.record(*place)).collect();
        table.adopt();
        Some(table)
    }

    fn start_without_covey(&self) {
        let home = &self.home;
        let app = include_str!("clients/app.sh");
        let on_start = format!("cat > /app <<'END'\n{app}END\nexec nc -ll -p 80 -e sh /app");
        home.registry.publish_version("app:1", Image::Busybox, "1", &on_start);
        home.registry.publish("dnsmasq:1", Image::Dnsmasq);

        home.write("wiki/data/page", "text");
        self.desk
            .engine
            .compose(&home.write("wiki/compose.yaml", FILE), &["up", "-d"]);
        let nginx = include_str!("clients/nginx.sh");
        self.servers
            .run(&format!("set -- {}:8080\n{nginx}", Lan::address(DESK)));
    }

    /// Prepares a place, and records the answers of Docker and nginx.
    fn record(&self, place: Place) -> Reference {
        if let Place::Container(host) = place {
            // The container borrows the Python of this machine.
            let engine = &self.computer(host).engine;
            let image = format!("{}/app:1", self.home.registry.address());
            let script = "ln -s usr/lib usr/lib64 /; exec sleep 1d";
            let run = ["run", "-d", "--name=client", "--network=own", "--volume=/usr:/usr:ro"];
            engine.run(&["network", "create", "own"]);
            engine.run(&[run.as_slice(), &[image.as_str(), "sh", "-c", script]].concat());
        }

        let docker = format!("{}:8080", Lan::address(DESK));
        let nginx = format!("{}:443", self.servers.address());
        let is_success = |answer: &String| answer.starts_with("200") || answer == "101 ping";
        let answers = await_state(
            &format!("Docker and nginx serve {place:?}"),
            || self.ask(place, &[docker.clone(), nginx.clone()]),
            |answers| answers.values().flat_map(Answers::values).all(is_success),
        );
        Reference { place, docker: answers[&docker].clone(), nginx: answers[&nginx].clone() }
    }

    /// Adopts the stack, and gives it every kind of address.
    fn adopt(&mut self) {
        for computer in [&mut self.desk, &mut self.attic] {
            computer
                .node
                .allow_addresses(&[Lan::CLUSTER_ADDRESS, Lan::STACK_ADDRESS]);
        }

        let node = &self.desk.node;
        node.await_cli(&["adopt", "wiki", "--yes"]);
        node.await_cli(&["address", "set", &Lan::CLUSTER_ADDRESS.to_string()]);
        node.await_cli(&["address", "set", &Lan::STACK_ADDRESS.to_string(), "--stack", "wiki"]);
        self.servers.set_record(Lan::CLUSTER_ADDRESS);
        self.servers.set_up(node);
        self.await_standby();
    }

    fn await_standby(&self) {
        for node in [&self.desk.node, &self.attic.node] {
            node.await_stand_ins(Lan::STACK_ADDRESS, 1);
            node.await_agent("wiki", "has a standby", |agent| agent.takeover.is_some());
        }
    }

    fn move_to_attic(&mut self) {
        self.desk.node.await_cli(&["move", "wiki", "attic"]);
        self.compare("after a move", ATTIC);
    }

    /// Waits until the stack runs on `host`, and notes the differences that do not go away.
    fn compare(&mut self, moment: &str, host: u8) {
        let node = &self.computer(host).node;
        node.await_running_on("wiki", node);

        let mut lasting = Vec::new();
        let mut settle = |find: &dyn Fn() -> Vec<String>| {
            let mut differences = find();
            let deadline = Instant::now() + TIMEOUT;
            while !differences.is_empty() && Instant::now() < deadline {
                println!("{moment}, still: {}", differences[0]);
                differences = find();
            }
            lasting.extend(differences.iter().map(|text| format!("{moment}: {text}")));
        };

        for reference in &self.references {
            settle(&|| self.tcp_differences(reference));
        }
        settle(&|| self.udp_differences(host));
        settle(&|| self.unguarded_services(host));
        self.differences.extend(lasting);
    }

    fn tcp_differences(&self, reference: &Reference) -> Vec<String> {
        let place = reference.place;
        let mut ips = lan_ips(&self.online);
        match place {
            Place::Computer(host) | Place::Container(host) if !self.online.contains(&host) => {
                return Vec::new();
            }
            Place::Computer(_) => ips.push(Ipv4Addr::LOCALHOST),
            Place::Container(_) => ips.push(DOCKER_GATEWAY),
            Place::Device | Place::Browser => {}
        }
        let domain = format!("{}:443", Lan::CLUSTER_ADDRESS);
        let mut addresses: Vec<String> = ips.iter().map(|ip| format!("{ip}:8080")).collect();
        addresses.push(domain.clone());

        let mut differences = Vec::new();
        for (address, answers) in self.ask(place, &addresses) {
            let expected = if address == domain {
                &reference.nginx
            } else {
                &reference.docker
            };
            for (client, answer) in answers {
                let expected = expected.get(&client);
                if expected != Some(&answer) {
                    differences.push(format!(
                        "{place:?}, {client}, {address}: {answer:?}, not {expected:?}"
                    ));
                }
            }
        }
        differences
    }

    /// Checks that UDP is answered at the virtual addresses of `host`. It is never forwarded.
    fn udp_differences(&self, host: u8) -> Vec<String> {
        let mut differences = Vec::new();
        // The computer's own address is Docker's business.
        for client in self.udp_clients.iter().filter(|it| it.server != Lan::address(host)) {
            let ip = client.server;
            let is_expected = ip == Lan::STACK_ADDRESS || self.home.lan.holders(ip).contains(&host);
            if client.is_answered() != is_expected {
                differences.push(format!("steady UDP at {ip} is answered: {}", !is_expected));
            }
        }
        differences
    }

    /// Checks that only their own pages reach the panel, the models and a port on loopback.
    fn unguarded_services(&self, stack_host: u8) -> Vec<String> {
        let mut differences = Vec::new();
        for &host in &self.online {
            let arguments =
                ["--pages".to_owned(), self.computer(host).node.panel(), "8081".to_owned()];
            for (service, answers) in self.ask(Place::Computer(host), &arguments) {
                let is_dockers_port = host == stack_host && service == "a port on loopback";
                let is_absent =
                    host != stack_host && host != DESK && service == "a port on loopback";
                for (page, answer) in answers {
                    let expected = if is_absent {
                        "[Errno 111] Connection refused"
                    } else if page == "own page" || is_dockers_port {
                        "200"
                    } else {
                        "refused"
                    };
                    if answer != expected {
                        differences.push(format!("{page} at {service} of host {host}: {answer}"));
                    }
                }
            }
        }
        differences
    }

    fn assert_no_difference(&self) {
        assert!(self.differences.is_empty(), "{}", self.differences.join("\n"));
    }

    /// Runs the clients of a place, and returns their answers by address.
    fn ask(&self, place: Place, arguments: &[String]) -> BTreeMap<String, Answers> {
        let mut words = match place {
            Place::Browser => vec!["node", BROWSER],
            Place::Container(_) => vec!["exec", "client", "/usr/bin/python3", "-c", PROGRAMS],
            Place::Device | Place::Computer(_) => vec!["python3", "-c", PROGRAMS],
        };
        words.extend(arguments.iter().map(String::as_str));
        let run_on = |host| {
            let run = || Command::new(words[0]).args(&words[1..]).output();
            let output = self.home.lan.inside(host, run).unwrap();
            assert!(output.status.success(), "{output:?}");
            String::from_utf8(output.stdout).unwrap()
        };

        let output = match place {
            Place::Device | Place::Browser => run_on(Household::DEVICE),
            Place::Computer(host) => run_on(host),
            Place::Container(host) => self.computer(host).engine.run(&words),
        };
        serde_json::from_str(&output).unwrap()
    }

    fn computer(&self, host: u8) -> &Computer {
        if host == DESK { &self.desk } else { &self.attic }
    }
}

/// Returns the addresses of `hosts`, and the virtual addresses.
fn lan_ips(hosts: &[u8]) -> Vec<Ipv4Addr> {
    let own = hosts.iter().map(|host| Lan::address(*host));
    own.chain([Lan::CLUSTER_ADDRESS, Lan::STACK_ADDRESS]).collect()
}
