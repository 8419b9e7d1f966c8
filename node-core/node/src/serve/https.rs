//! HTTPS for the devices of a home network: agents, and the panel of this computer.
//!
//! A node shows a certificate that a person has added, or else a certificate that an admin has
//! issued under the authority of the cluster. The port is open only while the cluster has either.
//!
//! # Invariants
//!
//! - **T1 Admins sign.** The key of the authority reaches only admins, each recorded beforehand.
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

use std::{path::PathBuf, sync::Arc};

use axum::Router;
use covey_types::NodeId;
use parking_lot::Mutex;
use tokio::sync::watch;

use self::{files::TlsFiles, renewal::RenewalState};
use crate::{
    base::{Base, requests::RequestQueue},
    rpc::NodeRpc,
    serve::gateway::Gateway,
};

pub(crate) use authority::{AuthorityError, fingerprint, to_pem};
pub(crate) use certificate::{Certificates, ServerCertificate, own_secret};
pub use devices::DeviceRole;
pub(crate) use devices::{DeviceKey, Devices};
pub(crate) use hosts::panel_host;

/// Certificates and paired devices of this node; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Https {
    id: NodeId,
    requests: RequestQueue,
    rpc: NodeRpc,
    files: TlsFiles,
    devices: Devices,
    certificates: watch::Sender<Certificates>,
    /// The lock also keeps a renewal from deleting the key of an authority that is being created.
    renewal: Arc<tokio::sync::Mutex<RenewalState>>,
    /// Reason why the port is not open.
    port_fault: Arc<Mutex<Option<String>>>,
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
        panel: watch::Sender::new(None),
    };

    base.supervise_with("certificate renewal", https.clone(), |_, https| https.keep_renewing());
    https
}

impl Https {
    /// Serves the local network from now on, while the cluster has a certificate.
    pub(crate) fn listen(&self, base: &Base, gateway: Gateway) {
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

    /// Returns the faults that need a person, as sentences.
    pub(crate) fn faults(&self) -> Vec<String> {
        let mut faults = self.certificates.borrow().faults.clone();
        faults.extend(self.port_fault.lock().clone());
        faults
    }
}

/// Returns the algorithms for TLS.
#[expect(
    deprecated,
    reason = "`ring` lacks post-quantum key exchange, but needs no further C library"
)]
fn crypto_provider() -> rustls::crypto::CryptoProvider {
    rustls::crypto::ring::default_provider()
}
