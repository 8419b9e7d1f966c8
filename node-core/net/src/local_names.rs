//! Announces agents in multicast DNS, so that devices without Covey can reach them as `NAME.local`.

use std::{future::pending, time::Duration};

use covey_types::{Name, agent::Port};
use mdns_sd::{DaemonEvent, IfKind, IfPredicate, Receiver, ServiceDaemon, ServiceInfo};
use tokio::time::sleep;

use super::interfaces::is_virtual;

/// DNS-SD service type under which devices browse for web servers (RFC 6763, section 7).
const WEB_SERVICE: &str = "_http._tcp.local.";
/// Type of the other services, whose protocol is unknown.
const TCP_SERVICE: &str = "_covey-agent._tcp.local.";
/// Pause before the next attempt to announce a name. A conflict may be temporary: while an agent
/// moves, both its old and its new node briefly announce it.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Responder for the name of one agent, which runs its own thread. Withdraws the name on drop.
struct Responder {
    daemon: ServiceDaemon,
    events: Receiver<DaemonEvent>,
    host: String,
}

/// Announces an agent as `NAME.local`, with a service at `port`, until the future is dropped.
/// A name that belongs to another device is left to that device.
pub(super) async fn announce(agent: &Name, port: u16) {
    loop {
        match Responder::start(agent, port) {
            Ok(responder) => {
                responder.wait_for_conflict().await;
                tracing::warn!(%agent, "another device on the network has the name of an agent");
            }
            Err(error) => tracing::warn!(%agent, %error, "name of an agent is not announced"),
        }

        sleep(RETRY_INTERVAL).await;
    }
}

impl Responder {
    fn start(agent: &Name, port: u16) -> mdns_sd::Result<Self> {
        let daemon = ServiceDaemon::new()?;
        let events = daemon.monitor()?;
        let host = format!("{agent}.local.");
        let responder = Self { daemon, events, host };

        // Agents are served to the LAN only over IPv4, so no other address is announced. A
        // virtual address is hidden from the whole daemon, which sends from any address it knows.
        let virtual_ips = IfKind::Predicate(IfPredicate::new(|entry| is_virtual(entry.ip())));
        responder
            .daemon
            .disable_interface(vec![IfKind::IPv6, IfKind::LoopbackV4, virtual_ips])?;

        let name = agent.as_str();
        let properties = &[("path", "/")][..];
        let kind = if port == Port::LAN { WEB_SERVICE } else { TCP_SERVICE };
        // `()` means no fixed addresses: with `enable_addr_auto`, the daemon uses this machine's.
        let service = ServiceInfo::new(kind, name, &responder.host, (), port, properties)?;
        responder.daemon.register(service.enable_addr_auto())?;

        Ok(responder)
    }

    /// Waits until the daemon reports that it renamed the host because another device has the name.
    async fn wait_for_conflict(&self) {
        while let Ok(event) = self.events.recv_async().await {
            if matches!(event, DaemonEvent::NameChange(change) if change.original == self.host) {
                return;
            }
        }

        // The daemon has stopped, so it will never report a conflict.
        pending::<()>().await;
    }
}

impl Drop for Responder {
    fn drop(&mut self) {
        // The daemon may have stopped already.
        let _ = self.daemon.shutdown();
    }
}
