//! HTTPS for the devices of a home network: agents, and the panel of this computer.
//!
//! A node presents a certificate that a user has added, or else one that an admin node has issued
//! with the cluster's own certificate *authority*. The port is open only while the cluster has an
//! added certificate or an authority.
//!
//! The certificate of the user's domain is presented only at port 443: see `web_ports`.
//!
//! # Invariants
//!
//! - **T1 Admins sign.** Only admins get the authority's private key, and each is recorded as a
//!   custodian of the key before it gets it.
//! - **T2 Constrained.** The authority is valid only for its domains, and for no IP address.
//! - **T3 Own panel.** A certificate for the panel of a member is issued to that member alone.
//!
//! # Not here
//!
//! The control interface defines the routes of the panel, and the rights of a device.

mod authority;
mod certificate;
mod devices;
mod files;
mod hosts;
mod issuance;
mod listener;
mod renewal;
mod setup_page;
mod web_ports;

use std::{path::PathBuf, sync::Arc};

use axum::Router;
use covey_types::{NodeId, agent::Port};
use parking_lot::Mutex;
use tokio::sync::watch;

use self::{files::TlsFiles, renewal::RenewalState, web_ports::WebPort};
use crate::{
    address::Addresses,
    base::{Base, requests::RequestQueue},
    gateway::Gateway,
    rpc::NodeRpc,
};

pub(crate) use authority::{AuthorityError, fingerprint, to_pem};
pub(crate) use certificate::{Certificates, ServerCertificate, own_secret};
pub use covey_node_logic::records::DeviceRole;
pub(crate) use devices::Devices;
pub(crate) use hosts::{is_panel_of, panel_host};

/// Certificates and paired devices of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Https {
    id: NodeId,
    requests: RequestQueue,
    rpc: NodeRpc,
    files: TlsFiles,
    devices: Devices,
    certificates: watch::Sender<Certificates>,
    /// State between renewals. The lock is also held while an authority is being created, because a
    /// renewal would otherwise delete its key as unused.
    renewal: Arc<tokio::sync::Mutex<RenewalState>>,
    /// Reason why the port is not open.
    port_fault: Arc<Mutex<Option<String>>>,
    /// Reason why the names under the domain do not work at this computer.
    web_port_fault: Arc<Mutex<Option<String>>>,
    /// Routes of the panel, while the control interface offers them.
    panel: watch::Sender<Option<Router>>,
}

/// Starts the renewal of certificates. `folder` is created when first needed.
pub(crate) fn start(base: &Base, rpc: NodeRpc, folder: PathBuf, devices_file: PathBuf) -> Https {
    let files = TlsFiles::new(folder);
    issuance::register(&rpc, &base.requests, &files);

    let https = Https {
        id: base.id,
        requests: base.requests.clone(),
        rpc,
        files,
        devices: Devices::open(devices_file),
        certificates: watch::Sender::new(Certificates::default()),
        renewal: Arc::default(),
        port_fault: Arc::default(),
        web_port_fault: Arc::default(),
        panel: watch::Sender::new(None),
    };

    base.supervise_with("certificate renewal", https.clone(), |_, https| https.keep_renewing());
    https
}

impl Https {
    /// Serves the local network from now on, while the cluster has a certificate.
    pub(crate) fn listen(&self, base: &Base, gateway: Gateway, addresses: &Addresses) {
        for (name, number) in [("port 80", Port::WEB_HTTP), ("port 443", Port::WEB_HTTPS)] {
            let port = WebPort {
                number,
                https: self.clone(),
                gateway: gateway.clone(),
                addresses: addresses.clone(),
            };
            base.supervise_with(name, port, |_, port| port.run());
        }

        base.supervise_with("HTTPS port", (self.clone(), gateway), |base, (https, gateway)| {
            listener::run(base, https, gateway)
        });
    }

    /// Returns the devices that are paired with this node.
    pub(crate) fn devices(&self) -> &Devices {
        &self.devices
    }

    /// Returns the certificates as of the last renewal.
    pub(crate) fn certificates(&self) -> Certificates {
        self.certificates.borrow().clone()
    }

    /// Returns the problems that the user has to fix, as sentences.
    pub(crate) fn faults(&self) -> Vec<String> {
        let mut faults = self.certificates.borrow().faults.clone();
        faults.extend(self.port_fault.lock().clone());
        faults.extend(self.web_port_fault.lock().clone());
        faults
    }
}

/// Returns the algorithms for TLS.
#[expect(
    deprecated,
    reason = "`ring` lacks post-quantum key exchange, but is built for every system"
)]
pub(crate) fn crypto_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}
