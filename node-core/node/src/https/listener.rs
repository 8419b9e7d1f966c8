//! The HTTPS port, which is open while the cluster has a certificate and this computer is in one of
//! its home (trusted) networks.
//!
//! This module opens the port, announces the name of the panel by mDNS, and picks the certificate
//! for each handshake. The gateway then serves the connections.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use axum::{Router, http::StatusCode, response::Response};
use covey_os::{clock, task::Task};
use covey_types::{Name, agent::Port};
use rustls::{
    ServerConfig,
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tokio::{net::TcpListener, sync::watch, time::sleep};

use super::{
    Certificates, Https,
    hosts::{is_panel_of, panel_label},
    setup_page,
};
use crate::{
    base::Base,
    gateway::{Gateway, TlsSite},
};

/// Interval between attempts to listen while another program uses the port.
const BIND_INTERVAL: Duration = Duration::from_secs(10);

/// Guard that stops serving the panel when it is dropped. This matters at shutdown, because the
/// panel's routes keep the node running for as long as they exist.
#[derive(Debug)]
pub(crate) struct PanelOffer(watch::Sender<Option<Router>>);

/// Chooses the certificate by the host name in the client's handshake (SNI; RFC 6066, section 3).
#[derive(Debug)]
struct CertificateChoice(watch::Receiver<Certificates>);

/// Starts and stops the server, and the announcement of this computer's name.
pub(super) async fn run(base: Base, https: Https, gateway: Gateway) {
    let mut certificates = https.certificates.subscribe();
    let mut homes = gateway.homes();
    // Dropping either task stops it.
    let mut server: Option<Task> = None;
    let mut announcer: Option<Task> = None;

    loop {
        let is_at_home = !homes.borrow_and_update().is_empty();
        let is_set_up = certificates.borrow_and_update().is_set_up();

        if !is_at_home || !is_set_up {
            server = None;
            // The port is not wanted now, so an earlier failure to open it is no longer a problem.
            *https.port_fault.lock() = None;
        } else if server.is_none() {
            let https = https.clone();
            let gateway = gateway.clone();
            let task = base
                .supervisor
                .supervise("HTTPS server", move || serve(https.clone(), gateway.clone()));
            server = Some(Task::spawn(task));
        }

        if !is_at_home || !https.has_authority() {
            announcer = None;
        } else if announcer.is_none() {
            let state = base.clone();
            let task = base
                .supervisor
                .supervise("panel name", move || announce(state.clone()));
            announcer = Some(Task::spawn(task));
        }

        // This task owns both senders, so neither channel closes.
        tokio::select! {
            _ = certificates.changed() => {}
            _ = homes.changed() => {}
        }
    }
}

/// Announces the name of this node's panel, until the task is aborted.
async fn announce(base: Base) {
    if let Ok(name) = Name::new(&panel_label(base.id)) {
        base.net.announce(&name, Port::HTTPS).await;
    }
    std::future::pending::<()>().await;
}

/// Opens the port once it is free, and serves it until the task is aborted.
async fn serve(https: Https, gateway: Gateway) {
    let (listener, config) = loop {
        match open_port(&https).await {
            Ok(opened) => break opened,
            Err(reason) => {
                let fault = format!("Port {} cannot be opened: {reason}.", Port::HTTPS);
                *https.port_fault.lock() = Some(fault);
            }
        }
        sleep(BIND_INTERVAL).await;
    };

    *https.port_fault.lock() = None;
    gateway.serve_tls(listener, Arc::new(config).into(), https).await;
}

/// Binds the port and configures TLS. The error is a text for people.
async fn open_port(https: &Https) -> Result<(TcpListener, ServerConfig), String> {
    let address = (Ipv4Addr::UNSPECIFIED, Port::HTTPS);
    let listener = TcpListener::bind(address).await.map_err(|error| error.to_string())?;
    let choice = CertificateChoice(https.certificates.subscribe());
    let config = server_config(choice).map_err(|error| error.to_string())?;

    Ok((listener, config))
}

pub(super) fn server_config(
    choice: impl ResolvesServerCert + 'static,
) -> Result<ServerConfig, rustls::Error> {
    let mut config = ServerConfig::builder_with_provider(Arc::new(super::crypto_provider()))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_cert_resolver(Arc::new(choice));

    // Prefer HTTP/1.1. A LAN connection is limited to one request at a time, so a browser is faster
    // with six HTTP/1.1 connections than with one of HTTP/2. gRPC clients offer only HTTP/2.
    config.alpn_protocols = vec![b"http/1.1".to_vec(), b"h2".to_vec()];
    Ok(config)
}

impl Https {
    /// Serves `routes` under the names of this node's panel.
    pub(crate) fn offer_panel(&self, routes: Router) -> PanelOffer {
        self.panel.send_replace(Some(routes));
        PanelOffer(self.panel.clone())
    }

    /// Returns a future that completes when the panel is no longer offered.
    pub(crate) fn panel_withdrawn(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut panel = self.panel.subscribe();

        async move {
            // An error means that the node has stopped.
            let _ = panel.wait_for(Option::is_none).await;
        }
    }

    /// Waits until [`Self::has_authority`] is `false`. Cancel safe.
    pub(crate) async fn authority_removed(&self) {
        let mut certificates = self.certificates.subscribe();
        // The error cannot occur, because `self` owns the sender.
        let _ = certificates.wait_for(|state| state.authority.is_none()).await;
    }

    /// Returns `true` if the cluster has a certificate authority of its own.
    pub(crate) fn has_authority(&self) -> bool {
        self.certificates.borrow().authority.is_some()
    }
}

impl TlsSite for Https {
    fn routes_for(&self, host: &str) -> Option<Router> {
        if !is_panel_of(self.id, host) {
            return None;
        }

        match self.panel.borrow().clone() {
            Some(routes) if self.has_authority() => Some(routes),
            // The name stays reserved for the panel, so the request must not go to an agent.
            _ => Some(Router::new().fallback(async || StatusCode::SERVICE_UNAVAILABLE)),
        }
    }

    fn plain_response(&self, path: &str) -> Response {
        setup_page::respond(path, self.certificates.borrow().authority.as_deref())
    }
}

impl ResolvesServerCert for CertificateChoice {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let state = self.0.borrow();
        let chosen = hello
            .server_name()
            .and_then(|host| state.for_host(host, clock::wall()));

        // If no certificate matches, present the issued one anyway. The browser can then explain
        // that the name is wrong, instead of reporting only a failed handshake.
        let certificate = chosen.or(state.issued.as_ref())?;
        Some(Arc::clone(&certificate.key))
    }
}

impl Drop for PanelOffer {
    fn drop(&mut self) {
        self.0.send_replace(None);
    }
}
