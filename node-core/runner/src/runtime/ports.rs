//! Ports of a program or container: numbers, variables and checks.
//!
//! Before a start, each port of the specification gets a number on this computer, which the program
//! learns from variables such as `PORT`. After the start, a task watches the ports and signals to
//! the instance's supervisor when they become healthy, and when they fail.

use std::{
    collections::BTreeMap,
    io,
    net::{Ipv4Addr, TcpListener},
    time::Duration,
};

use covey_types::agent::{ExitReason, Port, Project, RelayedPort, ServiceNetwork};
use tokio::{
    sync::mpsc,
    time::{Instant, sleep},
};

use super::{
    lifecycle::{ProgramStartError, Signal},
    local_port::LocalPort,
    process::{listener::is_own_listener, tree::Pid},
};

/// Port with the number at which the program listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AssignedPort {
    pub(crate) local: LocalPort,
    /// Name of the environment variable that holds the number.
    variable: String,
    /// Port number inside the container, to which the engine forwards the local port. It is `None`
    /// if the program itself listens at the local port.
    in_container: Option<u16>,
    /// Number at which the node accepts clients for the local port, if it relays that port.
    pub(crate) relayed_from: Option<u16>,
}

/// Time after which a program without ports counts as started. A program that cannot work usually
/// exits at once.
const SETTLE_TIME: Duration = Duration::from_millis(200);
/// Longest interval between the checks of a starting program.
const START_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Time to wait for a fixed port that is still in use. Killed processes of the previous instance
/// close their sockets a moment after its end.
const RELEASE_TIMEOUT: Duration = Duration::from_millis(500);
/// Interval between attempts to use a port that is in use.
const RELEASE_INTERVAL: Duration = Duration::from_millis(20);

/// Assigns a number to each port: the fixed number of the specification, or else a free one.
pub(crate) async fn assign(ports: &[Port]) -> Result<Vec<AssignedPort>, ProgramStartError> {
    // All ports stay open until the last is chosen, so that no number is chosen twice.
    let mut listeners = Vec::new();
    let mut assigned_ports = Vec::new();

    for port in ports {
        // For the number 0, the system chooses a free port.
        let requested_number = port.number.unwrap_or(0);
        let listener = match bind(requested_number).await {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                return Err(ProgramStartError::CannotRun(format!(
                    "port {requested_number} is in use; stop the other program, or let Covey \
                     choose a free port, which the program gets as PORT"
                )));
            }
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                return Err(ProgramStartError::CannotRun(format!(
                    "port {requested_number} needs more rights than Covey has; use one above 1023"
                )));
            }
            listener => listener?,
        };

        assigned_ports.push(AssignedPort {
            local: LocalPort::new(port, listener.local_addr()?.port()),
            variable: port.variable(),
            in_container: None,
            relayed_from: None,
        });
        listeners.push(listener);
    }

    Ok(assigned_ports)
}

/// Binds a port on loopback. Retries for a short time, in case the previous instance still holds
/// the port.
async fn bind(number: u16) -> io::Result<TcpListener> {
    let deadline = Instant::now() + RELEASE_TIMEOUT;
    loop {
        match TcpListener::bind((Ipv4Addr::LOCALHOST, number)) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && Instant::now() < deadline => {
                sleep(RELEASE_INTERVAL).await;
            }
            result => return result,
        }
    }
}

/// Assigns the numbers under which the ports of a project are published on this computer: the
/// fixed numbers of the specification, or else free numbers.
pub(crate) async fn publish_project(
    ports: &[Port],
    project: &Project,
) -> Result<Vec<AssignedPort>, ProgramStartError> {
    /// Lowest port number that needs no privilege.
    const FIRST_UNPRIVILEGED: u16 = 1_024;

    // `assign` tests a fixed number by binding it. That would be wrong for privileged numbers,
    // which the engine may open although the node may not, and for numbers that a service binds
    // itself. So we hide such numbers from `assign`, and put them back afterwards.
    let mut probes = ports.to_vec();
    for probe in &mut probes {
        let is_bound = project.bound_number(probe).is_some();
        let is_privileged = probe.number.is_some_and(|number| number < FIRST_UNPRIVILEGED);
        if is_bound || is_privileged {
            probe.number = None;
        }
    }

    let mut assigned_ports = assign(&probes).await?;
    for (assigned_port, port) in assigned_ports.iter_mut().zip(ports) {
        if let Some(fixed_number) = project.bound_number(port).or(port.number) {
            assigned_port.local.number = fixed_number;
        }

        if let Some((service_name, in_container)) = project.target_of(&port.name) {
            let service = project.services.get(service_name);
            assigned_port.local.is_published =
                service.is_some_and(|service| service.network != ServiceNetwork::Host);
            assigned_port.in_container = in_container;
        }
    }

    Ok(assigned_ports)
}

/// Returns the environment variables with the numbers of the ports.
pub(crate) fn variables(ports: &[AssignedPort]) -> BTreeMap<&str, String> {
    let mut variables = BTreeMap::new();
    if let Some(first) = ports.first() {
        variables.insert("PORT", first.own_number().to_string());
    }
    for port in ports {
        variables.insert(port.variable.as_str(), port.own_number().to_string());
    }
    variables
}

/// Replaces `${PORT}` and `${PORT_NAME}` in an argument or a variable.
pub(crate) fn expand(text: &str, variables: &BTreeMap<&str, String>) -> String {
    let mut expanded = text.to_owned();
    for (name, value) in variables {
        expanded = expanded.replace(&format!("${{{name}}}"), value);
    }
    expanded
}

/// Runs `watch` once the program with the process group `group` listens at all of its ports.
/// Signals a failure instead if another process listens at one of them.
pub(crate) async fn watch_if_own<F: Future<Output = ()>>(
    ports: Vec<AssignedPort>,
    group: Pid,
    signals: mpsc::Sender<Signal>,
    watch: fn(Vec<AssignedPort>, mpsc::Sender<Signal>) -> F,
) {
    for port in &ports {
        let number = port.local.number;
        let interval = port.local.interval().min(START_CHECK_INTERVAL);
        if !is_own_listener(number, group, interval).await {
            let error = format!("another program is listening on its port {number}");
            // Sending fails only if the instance has already ended.
            let _ = signals.send(Signal::Failed(ExitReason::NotStarted { error })).await;
            return;
        }
    }

    watch(ports, signals).await;
}

/// Signals `Ready` once the ports are healthy, and then keeps watching them. This is for programs
/// that do not speak JSON-RPC, and so cannot report their start themselves.
pub(crate) async fn watch_start(ports: Vec<AssignedPort>, signals: mpsc::Sender<Signal>) {
    wait_for_start(&ports).await;
    if signals.send(Signal::Ready).await.is_ok() {
        watch(ports, signals).await;
    }
}

/// Waits until all ports are healthy, and then signals a failure once any port has failed its check
/// too often.
pub(crate) async fn watch(ports: Vec<AssignedPort>, signals: mpsc::Sender<Signal>) {
    wait_until_healthy(&ports).await;
    if ports.is_empty() {
        return;
    }

    let checks = ports.iter().map(|port| Box::pin(port.local.until_unhealthy()));
    let (reason, ..) = futures::future::select_all(checks).await;

    // Sending fails only if the instance has already ended.
    let _ = signals.send(Signal::Failed(reason)).await;
}

/// Waits until all ports are healthy, or for `SETTLE_TIME` if there are no ports.
pub(crate) async fn wait_for_start(ports: &[AssignedPort]) {
    if ports.is_empty() {
        sleep(SETTLE_TIME).await;
    }
    wait_until_healthy(ports).await;
}

async fn wait_until_healthy(ports: &[AssignedPort]) {
    for port in ports {
        port.local.until_healthy(START_CHECK_INTERVAL).await;
    }
}

impl AssignedPort {
    /// Moves the port to the number `private`, because the node listens at its own number.
    pub(crate) fn relay(&mut self, port: RelayedPort<'_>, private: u16) {
        self.local.number = private;
        self.in_container = Some(port.target);
        self.relayed_from = Some(port.number);
    }

    /// Returns the number at which the program listens, on loopback or in its container.
    pub(crate) fn own_number(&self) -> u16 {
        self.in_container.unwrap_or(self.local.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn port(name: &str, number: Option<u16>) -> Port {
        Port { name: name.to_owned(), number, ..Port::default() }
    }

    #[tokio::test]
    async fn ports_get_free_numbers_and_are_named_in_the_command() {
        let ports = assign(&[port("web", None), port("admin-ui", None)]).await.unwrap();
        let numbers = [0, 1].map(|index| ports[index].local.number);
        let variables = variables(&ports);

        assert_ne!(numbers[0], numbers[1]);
        assert_eq!(variables["PORT"], numbers[0].to_string());
        let command_line = expand("--port=${PORT} --ui=${PORT_ADMIN_UI} ${OTHER}", &variables);
        assert_eq!(command_line, format!("--port={} --ui={} ${{OTHER}}", numbers[0], numbers[1]));
    }

    #[tokio::test(start_paused = true)]
    async fn port_of_another_program_is_refused_with_the_remedy() {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).unwrap();
        let taken_port = listener.local_addr().unwrap().port();

        let result = assign(&[port("web", Some(taken_port))]).await;

        let Err(ProgramStartError::CannotRun(reason)) = result else {
            panic!("{result:?}")
        };
        assert!(reason.contains(&format!("port {taken_port} is in use")), "{reason}");
    }
}
