//! A DNS provider (BIND) and a certificate authority (pebble) on a host without a node, and the
//! clients on that host, which verify certificates against the authority's root.

use std::{
    fs,
    io::{self, Write as _},
    net::Ipv4Addr,
    process::{Child, Command, Stdio},
    sync::Arc,
    time::Duration,
};

use tempfile::TempDir;

use crate::{Lan, Node, await_ok, docker::create_folder, resolver::command_with_resolv_conf};

/// The servers of a domain. They end with their network.
#[derive(Debug)]
pub struct DomainServers {
    lan: Arc<Lan>,
    host: u8,
    folder: TempDir,
}

impl DomainServers {
    /// Domain of the services. It is not a zone of its own, so a node has to find `example.org`.
    pub const DOMAIN: &str = "home.example.org";
    /// Secret of the TSIG key that may update the zone.
    pub const SECRET: &str = "dGhlIHNlY3JldCBvZiB0aGUgdGVzdCB6b25lIG9ubHk=";
    /// Address of the resolver of [`Self::start_rebind_filter`].
    const FILTER: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 53);

    /// Starts both servers on `host`. Certificates are valid for `lifetime`.
    ///
    /// # Panics
    ///
    /// If a server does not start.
    #[must_use]
    pub fn start(lan: &Arc<Lan>, host: u8, lifetime: Duration) -> Self {
        let servers = Self { lan: Arc::clone(lan), host, folder: create_folder() };
        let address = Lan::address(host);
        fs::write(servers.folder.path().join("resolv.conf"), format!("nameserver {address}\n"))
            .unwrap_or_else(|error| panic!("the clients have no resolver: {error}"));

        let script = include_str!("../agents/domain_servers.sh");
        servers.run(&format!("set -- {address} {} {}\n{script}", lifetime.as_secs(), Self::SECRET));

        let download =
            format!("curl -fsS --cacert api-root.pem -o root.pem https://{address}:15000/roots/0");
        await_ok("pebble serves its root", || servers.try_run(&download));
        await_ok("BIND serves the zone", || servers.try_run("dig +short ns.example.org | grep ."));
        servers
    }

    /// Returns the address of both servers, which is also that of the network's resolver.
    #[must_use]
    pub fn address(&self) -> Ipv4Addr {
        Lan::address(self.host)
    }

    /// Runs `covey address domain`, which waits for the certificate.
    ///
    /// # Panics
    ///
    /// If the command fails.
    pub fn set_up(&self, node: &Node) {
        if let Err(error) = self.try_set_up(node, Self::SECRET) {
            panic!("{} gets no certificate: {error}", node.name());
        }
    }

    /// Runs `covey address domain` with `secret`, and returns its text for people.
    ///
    /// # Errors
    ///
    /// The standard error of the command.
    pub fn try_set_up(&self, node: &Node, secret: &str) -> Result<String, String> {
        let address = self.address();
        let mut command = node.covey();
        command
            .args(["address", "domain", Self::DOMAIN, "--provider", "rfc2136"])
            .args(["--option", &format!("server={address}"), "--option", "key-name=covey"])
            .args(["--acme-url", &format!("https://{address}:14000/dir")])
            .arg("--acme-root")
            .arg(self.folder.path().join("api-root.pem"));

        self.lan.inside(node.host(), || output_of(&mut command, secret))
    }

    /// Points all names under the domain to `address`, as the user does at the provider.
    pub fn set_record(&self, address: Ipv4Addr) {
        let name = format!("*.{}", Self::DOMAIN);
        self.update_zone(&format!("del {name} A\nadd {name} 1 A {address}"));
    }

    /// Changes the zone with lines for `nsupdate`.
    pub fn update_zone(&self, lines: &str) {
        let input = format!("server {}\nzone example.org\n{lines}\nsend", self.address());
        self.run(&format!("echo '{input}' | nsupdate -y hmac-sha256:covey:{}", Self::SECRET));
    }

    /// Starts a resolver that drops private addresses from its answers, as many routers do. Returns
    /// its address.
    #[must_use]
    pub fn start_rebind_filter(&self) -> Ipv4Addr {
        // The name server is exempt, because a real one has a public address.
        self.run(&format!(
            "ip addr add {filter}/24 dev eth0
             dnsmasq --conf-file=/dev/null --pid-file= --log-facility=$PWD/dnsmasq.log --no-resolv \
             --no-hosts --cache-size=0 --bind-interfaces --listen-address={filter} \
             --server={provider} --stop-dns-rebind --rebind-domain-ok=/ns.example.org/",
            filter = Self::FILTER,
            provider = self.address(),
        ));
        Self::FILTER
    }

    /// Stops the certificate authority for good.
    pub fn stop_authority(&self) {
        self.run("kill -KILL $(cat pebble.pid)");
    }

    /// Returns the number of certificates that were ordered, with or without success.
    #[must_use]
    pub fn order_count(&self) -> usize {
        self.log("pebble.log").matches("POST /order-plz").count()
    }

    /// Returns `true` if `node` has put the answer to a challenge into the zone.
    #[must_use]
    pub fn has_challenge_from(&self, node: &Node) -> bool {
        let client = format!(" {}#", Lan::address(node.host()));
        self.log("named.log")
            .lines()
            .any(|line| line.contains(&client) && line.contains("adding an RR at '_acme-challenge"))
    }

    /// Runs `curl`, and returns the body of the response.
    ///
    /// # Errors
    ///
    /// The connection fails, the certificate is not trusted, or the status is 400 or above.
    pub fn curl(&self, arguments: &[&str]) -> Result<String, String> {
        let options = "-fsS --cacert root.pem --connect-timeout 10 --max-time 60";
        self.try_run(&format!("curl {options} '{}'", arguments.join("' '")))
    }

    /// Runs a script like [`Self::try_run`].
    ///
    /// # Panics
    ///
    /// If the script fails.
    pub fn run(&self, script: &str) -> String {
        self.try_run(script)
            .unwrap_or_else(|error| panic!("{script}: {error}"))
    }

    /// Runs a shell script on the host, and returns its standard output. Its working folder is also
    /// its home, and contains `root.pem`.
    ///
    /// # Errors
    ///
    /// The standard error of the script.
    pub fn try_run(&self, script: &str) -> Result<String, String> {
        self.lan.inside(self.host, || output_of(&mut self.shell(script), ""))
    }

    /// Starts a script like [`Self::try_run`], with pipes as its standard input and output.
    ///
    /// # Errors
    ///
    /// The shell cannot be started.
    pub fn spawn(&self, script: &str) -> io::Result<Child> {
        let mut command = self.shell(script);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        self.lan.inside(self.host, || command.spawn())
    }

    fn shell(&self, script: &str) -> Command {
        let mut command = command_with_resolv_conf(&self.folder.path().join("resolv.conf"), "sh");
        command
            .args(["-ec", script])
            .current_dir(self.folder.path())
            .env("HOME", self.folder.path())
            .env("no_proxy", "*");
        command
    }

    fn log(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }
}

impl Drop for DomainServers {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.folder.disable_cleanup(true);
            eprintln!("--- the logs of BIND and pebble are in {}", self.folder.path().display());
        }
    }
}

/// Runs a command with `input`. Returns its standard output, or its standard error if it fails.
fn output_of(command: &mut Command, input: &str) -> Result<String, String> {
    command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    let mut child = command.spawn().map_err(|error| error.to_string())?;
    if let Some(mut stdin) = child.stdin.take() {
        // A command that ends early explains that in its output.
        drop(stdin.write_all(input.as_bytes()));
    }

    let output = child.wait_with_output().map_err(|error| error.to_string())?;
    if output.status.success() {
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    }
}
