//! Software of other projects, set up by the how-to guides, and used from a host without Covey.
//!
//! `cargo xtask test servers` installs the Debian packages; the test installs the others.

use std::{
    fs,
    path::Path,
    process::{Child, Command, Stdio},
};

use covey_cluster::{Address, Cluster, Lan, Node, TIMEOUT, eventually};

const GUIDES: &str = concat!(
    include_str!("../../docs/how-to/open-from-devices.md"),
    include_str!("../../docs/how-to/reverse-proxy.md"),
    include_str!("../../docs/how-to/remote-access.md"),
);
const PHONE: u8 = 3;

/// Host without Covey, and the computer by which it enters.
struct Visit<'a> {
    entrance: &'a Node,
    folder: &'a Path,
}

/// Process that ends with the test.
struct Daemon(Child);

#[test]
fn software_of_the_guide_is_used_from_a_host_without_covey() {
    let Some(cluster) = Cluster::new(2, 1) else { return };
    let [admin, entrance] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let temporary_folder = tempfile::tempdir().unwrap();
    let folder = temporary_folder.path();
    install(folder);
    start_agents(admin, folder);
    let visit = Visit { entrance, folder };

    let _caddy = visit.start_caddy();
    visit
        .await_success("curl -fsSk --resolve shop.home.arpa:443:$TO https://shop.home.arpa/admin/");
    await_replicas(entrance);
    for agent in ["chat", "lab", "files"] {
        visit.await_success(&format!("curl -fsS -H 'Host: {agent}.local' http://$TO:4703/"));
    }
    let browser = Path::new(env!("CARGO_MANIFEST_DIR")).join("../panel/support/visitor.mjs");
    visit
        .run(&format!("timeout 600 node {} $TO", browser.display()))
        .unwrap();

    visit.await_success("mosquitto_pub -h $TO -q 1 -r -t kitchen -m 21.5");
    assert_eq!(visit.run("mosquitto_sub -h $TO -t kitchen -C 1 -W 60").unwrap(), "21.5\n");

    let upload = "head -c 30000000 /dev/urandom > film\n\
                  curl -fsS -T film -H 'Host: files.local' http://$TO:4703/film\n\
                  cmp film files/film";
    visit.run(upload).unwrap();

    visit.check_wireguard(admin);
}

/// Returns the first code block of the guide in `language` that contains `part`.
fn block(language: &str, part: &str) -> &'static str {
    let mut blocks = GUIDES.split("```").filter_map(|block| block.strip_prefix(language));
    blocks
        .find(|block| block.starts_with('\n') && block.contains(part))
        .unwrap()
}

fn install(folder: &Path) {
    fs::write(folder.join("settings.py"), block("python", "ALLOWED_HOSTS")).unwrap();
    let script = include_str!("lan_software/install.sh");
    let output = Command::new("sh")
        .args(["-c", script])
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{output:?}");
    fs::write(folder.join("chat/chat.js"), include_str!("lan_software/chat.js")).unwrap();
}

/// Runs the command lines of the guide's table, and those for Caddy.
fn start_agents(admin: &Node, folder: &Path) {
    let rows = GUIDES.lines().filter(|line| line.starts_with('|'));
    let lines = rows.filter_map(|row| row.split('`').find(|code| code.starts_with("covey start ")));
    let root = folder.display();
    // The nodes run as root here, and must not use the files of that user.
    let jupyter = format!("-- env HOME={root} {root}/venv/bin/jupyter-lab --allow-root");
    for line in lines.chain([block("bash", "gateway.proxies")]) {
        let line = line
            .replace("/srv/", &format!("{root}/"))
            .replace("-- python3", &format!("-- {root}/venv/bin/python"))
            .replace("-- wsgidav", &format!("-- {root}/venv/bin/wsgidav"))
            .replace("-- jupyter-lab", &jupyter)
            .replace("covey start", &format!("covey start --on {}", admin.name()));
        let script =
            format!("set -e\nexec 2>&1\ncovey secret set JUPYTER_TOKEN <<< secret\n{line}");
        let (is_success, output) = admin.shell(folder, &script);
        assert!(is_success, "{line}:\n{output}");
    }
}

/// Waits until `node` knows both replicas: a client that arrived earlier might change its replica.
fn await_replicas(node: &Node) {
    for replica in ["chat.1", "chat.2"] {
        node.await_page(replica);
    }
}

impl Visit<'_> {
    fn shell(&self, script: &str) -> Command {
        let mut command = Command::new("bash");
        command
            .args(["-ec", script])
            .current_dir(self.folder)
            .stdin(Stdio::null());
        command
            .env("TO", Lan::address(self.entrance.host()).to_string())
            .env("no_proxy", "*");
        command
    }

    /// Runs a script on a host, with the address of the entrance as `TO`, and returns its output.
    fn run_on(&self, host: u8, script: &str) -> Result<String, String> {
        let mut command = self.shell(script);
        let output = self
            .entrance
            .lan()
            .inside(host, || command.output())
            .map_err(|e| e.to_string())?;
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        if output.status.success() {
            return Ok(text);
        }
        Err(format!("{script}: {text}{}", String::from_utf8_lossy(&output.stderr)))
    }

    fn run(&self, script: &str) -> Result<String, String> {
        self.run_on(PHONE, script)
    }

    fn await_success(&self, script: &str) {
        eventually(script, TIMEOUT, || self.run(script).map(drop));
    }

    fn spawn(&self, host: u8, line: &str) -> Daemon {
        let mut command = self.shell(&format!("exec {line}"));
        command
            .env("XDG_DATA_HOME", self.folder)
            .env("XDG_CONFIG_HOME", self.folder);
        Daemon(self.entrance.lan().inside(host, || command.spawn()).unwrap())
    }

    fn start_caddy(&self) -> Daemon {
        let port = Address::of(self.entrance, "shop").port().to_string();
        let site = block("caddyfile", "reverse_proxy").replace("4702", &port);
        let file = format!("{{\n\tskip_install_trust\n}}\n{site}");
        fs::write(self.folder.join("Caddyfile"), file).unwrap();
        self.spawn(self.entrance.host(), "caddy run")
    }

    /// A device in the tunnel gets nothing until its subnet is allowed.
    fn check_wireguard(&self, admin: &Node) {
        // The control sockets of all interfaces lie in one folder, so the names must differ.
        let [home, away] = ["h", "a"].map(|side| format!("wg{side}{}", std::process::id()));
        let computer = self.entrance.host();
        let _daemons = [(computer, &home), (PHONE, &away)].map(|(host, interface)| {
            let daemon = self.spawn(host, &format!("wireguard-go -f {interface}"));
            // `wg` deletes a socket that does not listen yet, and the daemon then exits.
            let listens = format!("ss --unix state listening | grep -F /{interface}.sock");
            eventually(&listens, TIMEOUT, || self.run_on(host, &listens).map(drop));
            daemon
        });
        self.run(block("bash", "wg genkey")).unwrap();
        let set_up = |part: &str, interface: &str| {
            let script = block("bash", part).replace("wireguard-go wg0\n", "");
            script.replace("wg0", interface).replace("home.example.org", "$TO")
        };
        self.run_on(computer, &set_up("listen-port", &home)).unwrap();
        self.run(&set_up("endpoint", &away)).unwrap();
        self.await_success("ping -c 1 -W 5 10.8.0.1");
        let request = "curl -fsS -m 30 -H 'Host: chat.local' http://10.8.0.1:4703/";
        let publish = "mosquitto_pub -h 10.8.0.1 -q 1 -t door -m open";
        assert!(self.run(request).is_err() && self.run(publish).is_err());

        let (is_success, output) = admin.shell(self.folder, block("sh", "gateway.allow"));

        assert!(is_success, "{output}");
        self.await_success(request);
        self.await_success(publish);
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // Both fail only for a process that has ended.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
