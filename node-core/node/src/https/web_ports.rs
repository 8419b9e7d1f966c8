//! The ports 443 and 80 at the cluster's address.
//!
//! They are open while this node has the domain's certificate, and holds the address or is about
//! to. A listener here would keep the user's own proxy from binding `0.0.0.0:443`, so every other
//! user of a port has precedence. Without port 443, the node lets another computer take the
//! address. Without port 80, only the redirect is missing.

use std::{future::pending, io::ErrorKind, net::Ipv4Addr, sync::Arc, time::Duration};

use covey_types::agent::Port;
use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio::{
    net::TcpListener,
    sync::watch,
    time::{Instant, sleep, sleep_until},
};

use super::{Certificates, Https, listener::server_config};
use crate::{
    address::Addresses,
    gateway::{Gateway, PortClaim},
};

/// Interval between attempts to listen.
const BIND_INTERVAL: Duration = Duration::from_secs(3);
/// Attempts in a row, 15 s in all, that must find a port free after it had another user. A proxy
/// that is restarting thus finds its port as it left it.
const QUIET_ATTEMPTS: u32 = 5;
/// Time after the node's start for which it leaves a port to the program that had it before. That
/// program may start later than the node, and nginx gives up if its port is taken.
const START_GRACE: Duration = Duration::from_mins(5);

/// One of the two ports.
#[derive(Clone, Debug)]
pub(super) struct WebPort {
    pub(super) number: u16,
    pub(super) https: Https,
    pub(super) gateway: Gateway,
    pub(super) addresses: Addresses,
}

/// Facts that decide whether the port is open.
#[derive(Debug, PartialEq, Eq)]
struct WebPortState {
    domain: String,
    ip: Ipv4Addr,
    is_wanted: bool,
    claim: PortClaim,
}

/// Precedence of another user of the port.
#[derive(Debug)]
struct Precedence {
    /// Time before which the port is not even tried.
    until: Instant,
    /// Attempts that must still find the port free.
    quiet_attempts: u32,
}

/// Presents the domain's latest certificate. A renewal affects only later handshakes.
#[derive(Debug)]
struct LatestCertificate(watch::Receiver<Certificates>);

impl WebPort {
    /// Opens and closes the port, until the task is aborted.
    pub(super) async fn run(self) {
        let mut precedence = Precedence { until: Instant::now(), quiet_attempts: 0 };
        if self.https.files.was_port_taken(self.number).await {
            precedence = Precedence { until: Instant::now() + START_GRACE, quiet_attempts: 1 };
        }

        loop {
            let state = self.state();
            let act = async {
                match &state {
                    Some(state) => self.act(state, &mut precedence).await,
                    None => self.report_usable(),
                }
                pending::<()>().await;
            };

            tokio::select! {
                biased;
                () = self.wait_for_change(state.as_ref()) => {}
                () = act => {}
            }
        }
    }

    /// Returns `None` without a certificate or without the cluster's address.
    fn state(&self) -> Option<WebPortState> {
        let domain = self.https.certificates.borrow().domain_name()?.to_owned();
        let local = self.addresses.watch().borrow().clone();
        let claim = self.gateway.claim_on(self.number);
        Some(WebPortState { domain, ip: local.cluster?, is_wanted: local.is_wanted, claim })
    }

    async fn wait_for_change(&self, known: Option<&WebPortState>) {
        let mut addresses = self.addresses.watch();
        // Without an address, the periodic check of the certificates does not wake this task.
        if known.is_none() && addresses.wait_for(|local| local.cluster.is_some()).await.is_err() {
            return pending().await;
        }

        let mut certificates = self.https.certificates.subscribe();
        loop {
            let claims_changed = self.gateway.claims_changed();
            if self.state().as_ref() != known {
                return;
            }

            tokio::select! {
                Ok(()) = addresses.changed() => {}
                Ok(()) = certificates.changed() => {}
                () = claims_changed => {}
            }
        }
    }

    async fn act(&self, state: &WebPortState, precedence: &mut Precedence) {
        let ip = state.ip;
        let advice = match &state.claim {
            PortClaim::Unknown => return,
            PortClaim::Free => {
                self.await_former_user(state, precedence.until).await;
                return self.open(state, &mut precedence.quiet_attempts).await;
            }
            PortClaim::Agent(stack) => format!(
                "{stack} uses port 443 on this computer. If it is your reverse proxy, give it the \
                 address instead: run `covey address remove-domain`, `covey address remove` and \
                 `covey address set {ip} --stack {stack}`. Otherwise, give it another port."
            ),
            PortClaim::Container => format!(
                "a container on this computer publishes port 443, even if it is stopped. If it is \
                 your reverse proxy, adopt its stack, and give it the address instead of the \
                 cluster: `covey address set {ip} --stack NAME`. Otherwise, remove the container, \
                 and Covey opens the port a few minutes later."
            ),
        };

        precedence.quiet_attempts = QUIET_ATTEMPTS;
        self.report_unusable(state, &advice);
    }

    async fn await_former_user(&self, state: &WebPortState, until: Instant) {
        if Instant::now() < until {
            let advice = "another program used port 443 on this computer before Covey started. \
                          Covey leaves it five minutes to start, and then opens the port if it is \
                          free.";
            self.report_unusable(state, advice);
            sleep_until(until).await;
        }
    }

    /// Forgets the port's former user after a while. In a shutdown, it may stop before the node.
    async fn forget_former_user(&self) {
        if self.https.files.was_port_taken(self.number).await {
            sleep(START_GRACE).await;
            self.https.files.set_port_taken(self.number, false).await;
        }
    }

    /// Serves the port once it is free. A node that does not want the address only finds out when
    /// a port that was in use is free again.
    async fn open(&self, state: &WebPortState, quiet_attempts: &mut u32) {
        if !state.is_wanted {
            self.set_fault(None);
        }

        while state.is_wanted || *quiet_attempts > 0 {
            // Declared before the listener, and therefore dropped after it.
            let _mark = self.addresses.mark_port_used(self.number);
            match self.addresses.listen(self.number).await {
                Ok(_free) if *quiet_attempts > 0 => *quiet_attempts -= 1,
                Ok(listener) => {
                    tokio::join!(Box::pin(self.serve(listener, state)), self.forget_former_user());
                    return;
                }
                Err(error) if error.kind() == ErrorKind::AddrInUse => {
                    *quiet_attempts = QUIET_ATTEMPTS;
                    let advice = "another program uses port 443 on this computer. Stop it, or let \
                                  it listen only at this computer's own IP address.";
                    self.report_unusable(state, advice);
                    self.https.files.set_port_taken(self.number, true).await;
                }
                Err(error) => {
                    self.report_unusable(state, &format!("port 443 cannot be opened: {error}."));
                }
            }
            sleep(BIND_INTERVAL).await;
        }

        self.report_usable();
        self.forget_former_user().await;
    }

    async fn serve(&self, listener: TcpListener, state: &WebPortState) {
        let domain = state.domain.clone();
        if self.number == Port::WEB_HTTP {
            return self.gateway.serve_redirects(listener, domain).await;
        }

        let config = match server_config(LatestCertificate(self.https.certificates.subscribe())) {
            Ok(config) => Arc::new(config),
            Err(error) => return self.report_unusable(state, &format!("{error}.")),
        };
        self.report_usable();
        let panel = self.https.panel.subscribe();
        self.gateway
            .serve_domain(listener, config.into(), domain, panel)
            .await;
    }

    fn report_usable(&self) {
        self.set_usable(true);
        self.set_fault(None);
    }

    /// Reports the port as unusable. That is a problem only on the computer that has the address.
    fn report_unusable(&self, state: &WebPortState, reason: &str) {
        let fault = format!("The names under {} don't work, because {reason}", state.domain);
        self.set_usable(false);
        self.set_fault(state.is_wanted.then_some(fault));
    }

    fn set_usable(&self, is_usable: bool) {
        if self.number == Port::WEB_HTTPS {
            self.addresses.set_web_port_usable(is_usable);
        }
    }

    fn set_fault(&self, fault: Option<String>) {
        if self.number == Port::WEB_HTTPS {
            *self.https.web_port_fault.lock() = fault;
        }
    }
}

impl ResolvesServerCert for LatestCertificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let state = self.0.borrow();
        Some(Arc::clone(&state.domain.as_ref()?.key))
    }
}
