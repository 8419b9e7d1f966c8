//! Projects in a real engine: a web application and PostgreSQL, with a volume of another user.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::TcpStream,
    os::unix::fs::MetadataExt as _,
    process::Command,
    time::Duration,
};

use covey_cluster::{
    AgentViewExt as _, Cluster, Lan, Node, Podman, TestAgent,
    api::{
        DataFolder, GetAgentServices, Project, ProjectService, PublishedPort, RestartPolicy,
        Runtime, ServiceCheck, ServiceCondition, ServicePhase,
    },
    await_state, eventually, lan_port, move_agent, named, strings,
};

/// Timeout of each wait. Without an overlay file system, the engine copies the image for each container.
const TIMEOUT: Duration = Duration::from_secs(300);
const IMAGE: &str = "localhost/shop:latest";
/// Host without a node, beside three members.
const DEVICE: u8 = 4;

#[test]
fn two_projects_run_side_by_side_and_one_survives_a_power_loss() {
    let Some(mut cluster) = Cluster::new(3, 1) else { return };
    let _engines = start_engines(&cluster);
    let [first, second, _] = &*cluster.nodes else {
        panic!("three nodes")
    };
    for name in ["shop", "wiki"] {
        second.start_agent(project(name).on(first));
    }
    await_items(first, "shop", "apple", "apple");
    await_items(first, "wiki", "page", "page");

    restart_web_alone(first, second);
    second.request(&move_agent("wiki", Some(second)));
    await_running_on(second, "wiki", second);
    await_items(second, "wiki", "", "page");
    lose_first_computer(&mut cluster, "apple");

    await_items(&cluster.nodes[1], "wiki", "", "page");
}

#[test]
fn volume_of_another_user_follows_nodes_without_root() {
    let Some(mut cluster) = Cluster::new(3, 1) else { return };
    let _engines = start_engines(&cluster);
    drop_root(&mut cluster);
    let [first, second, _] = &*cluster.nodes else {
        panic!("three nodes")
    };
    second.start_agent(project("shop").on(first));
    await_items(first, "shop", "apple", "apple");
    let volume = fs::metadata(first.data().join("data/shop/files/volumes/db")).unwrap();
    assert_eq!((volume.uid(), volume.mode() & 0o777), (999, 0o700));

    // On the way back, the first node finds its former files, which it may not change.
    for (node, item, items) in [(second, "pear", "apple,pear"), (first, "plum", "apple,pear,plum")]
    {
        second.request(&move_agent("shop", Some(node)));
        await_running_on(second, "shop", node);
        await_items(node, "shop", item, items);
    }

    lose_first_computer(&mut cluster, "apple,pear,plum");
}

/// Returns a project whose web application starts after a one-time migration of the database.
fn project(name: &str) -> TestAgent {
    let service = |command: &[&str]| ProjectService {
        image: IMAGE.to_owned(),
        command: strings(command),
        ..ProjectService::default()
    };
    let test = strings(&["CMD-SHELL", "/bin/psql -h 127.0.0.1 -U postgres -c ''"]);
    let db = ProjectService {
        user: Some("999:999".to_owned()),
        volumes: strings(&["db:/var/lib/db"]),
        health: ServiceCheck { test, ..ServiceCheck::default() },
        stop_signal: Some("SIGINT".to_owned()),
        stop_ms: Some(60_000),
        shm_mib: Some(128),
        ..service(&["/database"])
    };
    let migration = "create table if not exists items (name text primary key)";
    let migrate = ProjectService {
        restart: RestartPolicy::Transient,
        depends_on: [("db".to_owned(), ServiceCondition::Healthy)].into(),
        ..service(&["/bin/psql", "-h", "db", "-U", "postgres", "-c", migration])
    };
    let web = ProjectService {
        ports: vec![PublishedPort { name: "web".to_owned(), target: Some(80) }],
        stop_ms: Some(1_000),
        depends_on: [("migrate".to_owned(), ServiceCondition::Completed)].into(),
        ..service(&["/bin/sh", "-c", "/busybox httpd -f -p 80 -h /www & wait"])
    };

    let mut project = Project::default();
    for (name, service) in [("db", db), ("migrate", migrate), ("web", web)] {
        project.services.insert(name.to_owned(), service);
    }

    TestAgent::new(name, Runtime::Project(project))
        .ports([lan_port()])
        .with(|spec| {
            spec.limits.memory_mib = 1 << 20;
            spec.limits.start_ms = 240_000;
            spec.limits.stop_ms = Some(120_000);
            spec.data =
                Some(DataFolder { takeover_after_s: 5, max_loss_s: 600, ..DataFolder::default() });
        })
}

pub(crate) fn start_engines(cluster: &Cluster) -> Vec<Podman> {
    let folder = tempfile::tempdir().unwrap();
    let archive = folder.path().join("image.tar");
    let status = Command::new("sh")
        .arg("agents/shop-image.sh")
        .arg(&archive)
        .status()
        .unwrap();
    assert!(status.success(), "{status}");
    let start = |node: &Node| {
        let podman = Podman::with_networks(node);
        podman.import(&archive, IMAGE);
        podman
    };
    cluster.nodes.iter().map(start).collect()
}

/// Restarts all nodes as `nobody`, who may use the engine, as a member of the group `docker` may.
pub(crate) fn drop_root(cluster: &mut Cluster) {
    cluster.nodes.iter_mut().for_each(Node::drop_root);
    cluster.await_all();
}

/// Ends the web server of `shop`, and checks that the database is not restarted with it.
fn restart_web_alone(host: &Node, observer: &Node) {
    await_running_on(observer, "shop", host);
    // The connection breaks with the server.
    drop(get(host, "shop", "/cgi-bin/quit"));
    eventually("only the web server has restarted", TIMEOUT, || {
        let services = observer.try_request(&GetAgentServices { name: named("shop") })?;
        let states = services
            .iter()
            .map(|service| (service.status.phase, service.status.restarts > 0));
        let expected = [
            (ServicePhase::Running, false),
            (ServicePhase::Finished, false),
            (ServicePhase::Running, true),
        ];
        if states.eq(expected) {
            Ok(())
        } else {
            Err(format!("{services:?}"))
        }
    });
    await_state(
        "the log names the service of a line",
        || observer.agent_log("shop", "[db]"),
        |lines| {
            lines
                .iter()
                .any(|line| line.text.contains("ready to accept connections"))
        },
    );
}

/// Cuts the power of the computer of `shop`, and checks that a device finds its items elsewhere.
fn lose_first_computer(cluster: &mut Cluster, items: &str) {
    let [first, second, _] = &*cluster.nodes else {
        panic!("three nodes")
    };
    // All nodes share one clock. The item `zest` changes the folder, so a later snapshot follows.
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis();
    let later_items = format!("{items},zest");
    await_items(first, "shop", "zest", &later_items);
    eventually("a second node has a snapshot with the items", TIMEOUT, || {
        let agent = second.agent("shop");
        let is_copied = agent.copied_at().is_some_and(|taken| u128::from(taken.0) > now);
        if is_copied {
            Ok(())
        } else {
            Err(format!("{:?}", agent.data))
        }
    });

    first.unplug();
    cluster.nodes[0].kill();

    let (successor, _) = eventually("the project runs elsewhere", TIMEOUT, || {
        let agent = cluster.nodes[1].agent("shop");
        let mut survivors = cluster.nodes.iter().skip(1);
        survivors
            .find(|node| agent.runs_on(node))
            .ok_or_else(|| format!("{agent:?}"))
    });
    eventually("the device reads the items", TIMEOUT, || {
        let page = get(successor, "shop", "/cgi-bin/items").map_err(|error| error.to_string())?;
        if page.contains(&format!("items:{items}")) {
            Ok(())
        } else {
            Err(page)
        }
    });
}

fn await_running_on(observer: &Node, name: &str, host: &Node) {
    eventually(&format!("{name} runs on {}", host.name()), TIMEOUT, || {
        let agent = observer.agent(name);
        if agent.runs_on(host) {
            Ok(())
        } else {
            Err(format!("{agent:?}"))
        }
    });
}

/// Adds an item, unless it is empty, and waits until the project lists exactly `items`.
fn await_items(node: &Node, name: &str, item: &str, items: &str) {
    eventually(&format!("{name} lists {items}"), TIMEOUT, || {
        match get(node, name, &format!("/cgi-bin/items?{item}")) {
            Ok(page) if page.contains(&format!("items:{items}\n")) => Ok(()),
            result => Err(format!("{result:?}; {:?}", node.agent(name))),
        }
    });
}

/// Requests a page from the computer of `node`, as a device without Covey does.
fn get(node: &Node, name: &str, path: &str) -> io::Result<String> {
    let address = (Lan::address(node.host()), 4_703_u16);
    node.lan().inside(DEVICE, || {
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(Duration::from_secs(35)))?;
        write!(stream, "GET {path} HTTP/1.0\r\nHost: {name}.local:4703\r\n\r\n")?;
        let mut page = String::new();
        stream.read_to_string(&mut page)?;
        Ok(page)
    })
}
