//! The two panels that a device can be paired with, and the checks of its code and key.
//!
//! A browser deletes its key after `Unauthorized`. A node that cannot judge a key therefore answers
//! `Unavailable`.

use std::time::Duration;

use covey_node_logic::{Command, CommandError, Node, node::DeviceCommand};
use covey_os::{clock, timer};
use covey_types::{Name, NodeId};

use super::{is_admin, with_devices};
use crate::{
    base::requests::AskError,
    client_keys::{KeyFileError, new_secret},
    control::{ApiError, ApiResult, Control, ErrorCode},
    https::{DeviceRole, is_panel_of},
};

/// Interval at which an open request or subscription under the domain checks its access again.
const RECHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Panel that a device opens. A code or key for one of them is not valid for the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DevicePanel {
    /// Panel under this computer's own name. The keys are a file of this node.
    Computer,
    /// Panel under the cluster's domain, which any admin serves. The keys are shared values.
    Domain,
}

/// Device that has presented a valid key.
#[derive(Clone)]
pub(crate) struct AdmittedDevice {
    pub(crate) name: Name,
    pub(crate) role: DeviceRole,
    panel: DevicePanel,
    secret: String,
}

impl DevicePanel {
    /// Returns the panel for a `Host` header that the listener has routed to a panel of `node`.
    pub(crate) fn at(node: NodeId, host: &str) -> Self {
        let name = host.split_once(':').map_or(host, |(name, _)| name);
        if is_panel_of(node, &name.to_ascii_lowercase()) {
            Self::Computer
        } else {
            Self::Domain
        }
    }

    /// Returns `true` if a device is paired, or may pair now.
    pub(crate) async fn is_open(self, control: &Control) -> ApiResult<bool> {
        match self {
            Self::Computer => Ok(control.node.parts.https.devices().is_panel_open()),
            Self::Domain => {
                read_pairings(control, |node| node.is_domain_panel_open(clock::wall())).await
            }
        }
    }

    /// Opens a pairing, and returns its code.
    pub(super) async fn begin_pairing(
        self,
        control: &Control,
        name: Name,
        role: DeviceRole,
    ) -> ApiResult<String> {
        if self == Self::Computer {
            return with_devices(control, move |devices| devices.begin_pairing(name, role)).await;
        }

        let code = new_secret().map_err(KeyFileError::from)?;
        let command = DeviceCommand::Begin { name, role, code: digest_of(&code) };
        control.execute(Command::Device(command)).await?;
        Ok(code)
    }

    /// Consumes a code, and returns the secret key of the device; `None` for an invalid code.
    pub(super) async fn exchange_code(
        self,
        control: &Control,
        code: String,
    ) -> ApiResult<Option<String>> {
        if self == Self::Computer {
            return with_devices(control, move |devices| devices.finish_pairing(&code)).await;
        }

        let secret = new_secret().map_err(KeyFileError::from)?;
        let command = DeviceCommand::Finish { code: digest_of(&code), key: digest_of(&secret) };
        match control.node.execute(Command::Device(command)).await {
            Ok(()) => Ok(Some(secret)),
            Err(AskError::Refused(CommandError::Invalid { .. })) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the device that has the key `secret`.
    pub(crate) async fn admit(self, control: &Control, secret: &str) -> ApiResult<AdmittedDevice> {
        let https = &control.node.parts.https;
        let found = match self {
            Self::Computer if !https.has_authority() => {
                let reason = "HTTPS is turned off".to_owned();
                return Err(ErrorCode::Unavailable { reason }.into());
            }
            Self::Computer => https.devices().keys.find(secret).map(|key| (key.name, key.scope)),
            Self::Domain => {
                let key = digest_of(secret);
                let device = read_pairings(control, move |node| node.domain_device(key)).await?;
                device.map(|device| (device.record.name.clone(), device.local_role))
            }
        };

        let (name, role) = found.ok_or(ErrorCode::Unauthorized)?;
        Ok(AdmittedDevice { name, role, panel: self, secret: secret.to_owned() })
    }
}

impl AdmittedDevice {
    /// Returns `control` with this device as its caller.
    pub(crate) fn restrict(&self, mut control: Control) -> Control {
        control.caller.device = Some((self.name.clone(), self.role));
        control
    }

    /// Waits until this node no longer admits the device, and returns the reason.
    pub(crate) async fn access_ended(&self, control: &Control) -> ApiError {
        let https = &control.node.parts.https;
        let keys = &https.devices().keys;
        loop {
            if self.panel == DevicePanel::Domain {
                timer::pause_lazily(RECHECK_INTERVAL).await;
            } else if let Some(key) = keys.find(&self.secret) {
                tokio::select! {
                    () = keys.clone().wait_for_revocation(key) => {}
                    () = https.authority_removed() => {}
                }
            }

            if let Err(error) = self.panel.admit(control, &self.secret).await {
                return error;
            }
        }
    }
}

/// Runs `reader` if this node is in a position to judge the pairings for the domain.
async fn read_pairings<T: Send + 'static>(
    control: &Control,
    reader: impl FnOnce(&Node) -> T + Send + 'static,
) -> ApiResult<T> {
    let result = control.node.read(move |node| {
        if !is_admin(node) || node.domain().is_none() {
            return Err("this computer no longer serves the panel under this name");
        }
        // A device may have been paired or revoked while this computer was off or asleep.
        if !node.has_caught_up() {
            return Err("this computer is catching up with the others; try again in a moment");
        }
        Ok(reader(node))
    });

    result
        .await?
        .map_err(|reason| ErrorCode::Unavailable { reason: reason.to_owned() }.into())
}

fn digest_of(secret: &str) -> [u8; 32] {
    blake3::hash(secret.as_bytes()).into()
}
