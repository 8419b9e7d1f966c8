//! Commands about paired devices, and the rights of these devices.
//!
//! A device is a browser, typically on a phone, that may open the panel of this node over HTTPS.
//! `pair` creates a link with a code, which the browser exchanges for a key in `finish_pairing`.
//! From then on its commands go through `call_as_device`, which checks the role of the device and
//! records each requested change as an event.

use covey_node_logic::Command;
use covey_os::clock;
use covey_types::{
    Name, Wall,
    agent::Port,
    certificate::Role,
    event::{EventKind, Excerpt},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::task::spawn_blocking;
use ts_rs::TS;

use super::{ApiResult, COMMANDS, ConfirmationLevel, Control, ErrorCode, ListDevices};
use crate::serve::{
    client_keys::KeyFileError,
    https::{DeviceKey, DeviceRole, Devices, panel_host},
};

/// The changes that a device with the role `Responder` may make. They all act on things that exist
/// already, so such a device can't make the cluster run a new program.
const RESPONDER_COMMANDS: [&str; 9] = [
    "agent.restart",
    "agent.resume",
    "agent.stop",
    "auction.bid",
    "node.wake",
    "person.answer",
    "problem.dismiss",
    "problem.restore",
    "schedule.run",
];

/// JSON pointers to the arguments that name the target of a command. An event records no other
/// argument, because every member stores the events and an argument could be a password.
const TARGET_POINTERS: [&str; 7] =
    ["/name", "/spec/name", "/question", "/session", "/auction", "/map", "/changes/0/key"];

/// Creates a link that pairs one browser with this node, within ten minutes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct PairDevice {
    /// Name of the device, unique on this node.
    pub name: Name,
    pub role: DeviceRole,
}

/// Revokes a device, or its unused link; its open requests and subscriptions end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevokeDevice {
    pub name: Name,
}

/// A link that pairs a device. It is shown only this once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DeviceLink {
    /// Address of the panel, with the code in the fragment: `https://HOST:4704/#pair=CODE`.
    pub link: String,
    /// End of the validity, in milliseconds since the Unix epoch.
    pub expires: Wall,
}

/// Paired device, without its key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DeviceView {
    pub name: Name,
    pub role: DeviceRole,
    /// Time of the pairing, in milliseconds since the Unix epoch.
    pub paired: Wall,
}

pub(super) async fn list(control: &Control, _: ListDevices) -> ApiResult<Vec<DeviceView>> {
    let keys = with_devices(control, |devices| devices.keys.list()).await?;
    let views = keys
        .into_iter()
        .map(|key| DeviceView { name: key.name, role: key.scope, paired: key.created })
        .collect();
    Ok(views)
}

pub(super) async fn pair(control: &Control, request: PairDevice) -> ApiResult<DeviceLink> {
    let https = &control.node.parts.https;
    https.renew().await;

    // The link works only if this node can serve its panel over HTTPS.
    let host = panel_host(control.node.id());
    let certificates = https.certificates();
    if certificates.for_host(&host, clock::wall()).is_none() {
        let reason = if certificates.authority.is_some() {
            "this computer has no certificate yet, and gets one when an admin is on"
        } else {
            "the cluster has no certificate: an admin has to turn on HTTPS first"
        };
        return Err(ErrorCode::BadArguments { reason: reason.to_owned() }.into());
    }

    let PairDevice { name, role } = request;
    let code = with_devices(control, move |devices| devices.begin_pairing(name, role)).await?;
    let link = format!("https://{host}:{}/#pair={code}", Port::HTTPS);
    Ok(DeviceLink { link, expires: clock::wall() + Devices::PAIRING_TIME })
}

pub(super) async fn revoke(control: &Control, request: RevokeDevice) -> ApiResult<()> {
    let device = request.name.clone();
    with_devices(control, move |devices| devices.revoke(&request.name)).await?;
    record_event(control, EventKind::DeviceRevoked { device }).await;
    Ok(())
}

/// Exchanges a pairing code for the secret key of its device.
pub(crate) async fn finish_pairing(control: Control, code: String) -> ApiResult<String> {
    let secret = with_devices(&control, move |devices| devices.finish_pairing(&code)).await?;
    let secret = secret.ok_or(ErrorCode::Unauthorized)?;
    let devices = control.node.parts.https.devices();
    let key = devices.keys.find(&secret).ok_or(ErrorCode::Unauthorized)?;

    let role = format!("{:?}", key.scope).to_lowercase();
    record_event(&control, EventKind::DevicePaired { device: key.name, role }).await;
    Ok(secret)
}

/// Executes a command for a paired device.
///
/// A change is logged before it runs. Otherwise the device could close its connection at the right
/// moment, and make the change without leaving a trace.
pub(crate) async fn call_as_device(
    mut control: Control,
    key: DeviceKey,
    command: &str,
    arguments: Value,
) -> ApiResult<Value> {
    check_command(key.scope, command)?;
    if let Some(event) = request_event(&key.name, command, &arguments) {
        record_event(&control, event).await;
    }

    control.caller.device = Some(key.name);
    control.call(command, arguments).await
}

/// Returns the event for a command of a device; `None` for a command that only reads.
fn request_event(device: &Name, command: &str, arguments: &Value) -> Option<EventKind> {
    let entry = COMMANDS.iter().find(|entry| entry.name == command)?;
    if entry.tier == ConfirmationLevel::Read {
        return None;
    }

    let target = command_target(arguments);
    Some(EventKind::DeviceRequested {
        device: device.clone(),
        action: entry.title.to_owned(),
        target: target.as_deref().map(Excerpt::new),
    })
}

/// Returns the name or number of the thing that a command acts on, if the arguments state it.
fn command_target(arguments: &Value) -> Option<String> {
    for pointer in TARGET_POINTERS {
        let Some(value) = arguments.pointer(pointer) else {
            continue;
        };

        if let Some(text) = value.as_str() {
            // With a line break, a device could fake an extra entry in the event log.
            return Some(text.replace(char::is_control, " "));
        }
        if let Some(number) = value.as_u64() {
            return Some(number.to_string());
        }
    }

    None
}

/// Adds `event` to the event log. A failure does not fail the command.
async fn record_event(control: &Control, event: EventKind) {
    // A node that cannot write to its disk reports that as a problem already.
    if let Err(error) = control.execute(Command::NoteSettings { events: vec![event] }).await {
        tracing::warn!(%error, "event of a device was not recorded");
    }
}

/// Runs an operation on the devices, on a thread that may block.
async fn with_devices<T: Send + 'static>(
    control: &Control,
    operation: impl FnOnce(&Devices) -> Result<T, KeyFileError> + Send + 'static,
) -> ApiResult<T> {
    let devices = control.node.parts.https.devices().clone();
    let result = spawn_blocking(move || operation(&devices))
        .await
        .map_err(|_| ErrorCode::Stopping)?;
    Ok(result?)
}

/// Checks that a device with `role` may execute `command`.
fn check_command(role: DeviceRole, command: &str) -> ApiResult<()> {
    let Some(entry) = COMMANDS.iter().find(|entry| entry.name == command) else {
        return Err(ErrorCode::UnknownCommand { command: command.to_owned() }.into());
    };

    // Translate the role that a node needs for the command into the role that a device needs.
    // `None` means that no device may execute the command.
    let least_role = match entry.role {
        // The metrics token would stay valid after the device is revoked.
        Role::Observer if command == "metrics.token" => None,
        Role::Observer if entry.tier == ConfirmationLevel::Read => Some(DeviceRole::Observer),
        // The remaining observer commands change the computer itself: its token, its devices or its
        // membership. Like admin commands, they are off limits to devices.
        Role::Observer | Role::Admin => None,
        Role::Worker | Role::Operator if command.starts_with("exec.") => None,
        Role::Worker | Role::Operator if RESPONDER_COMMANDS.contains(&command) => {
            Some(DeviceRole::Responder)
        }
        // A responder can approve things, so it must be able to read what it approves.
        Role::Worker if command == "session.subject" => Some(DeviceRole::Responder),
        Role::Worker | Role::Operator => Some(DeviceRole::Operator),
    };

    if least_role.is_some_and(|least_role| role >= least_role) {
        Ok(())
    } else {
        Err(ErrorCode::ForbiddenToDevice { title: entry.title.to_owned() }.into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn record_of_a_change_names_its_object_and_no_other_argument() {
        let phone = Name::new("phone").unwrap();
        let arguments = serde_json::json!({ "name": "DB\nKEY", "value": "hunter2" });

        let event = format!("{:?}", request_event(&phone, "secret.set", &arguments));

        assert!(event.contains("DB KEY") && !event.contains("hunter2"), "{event}");
        assert_eq!(request_event(&phone, "agent.logs", &arguments), None);
    }

    #[test]
    fn each_role_adds_rights_and_none_controls_the_computer() {
        let roles = [DeviceRole::Observer, DeviceRole::Responder, DeviceRole::Operator];
        let verdicts = |command| roles.map(|role| check_command(role, command).is_ok());

        assert_eq!(verdicts("agent.logs"), [true; 3]);
        assert_eq!(verdicts("metrics.token"), [false; 3]);
        assert_eq!(verdicts("session.subject"), [false, true, true]);
        for command in RESPONDER_COMMANDS {
            assert_eq!(verdicts(command), [false, true, true], "{command}");
        }
        for command in ["agent.start", "workflow.start", "task.submit", "folder.list", "data.files"]
        {
            assert_eq!(verdicts(command), [false, false, true], "{command}");
        }
        for command in
            ["token.replace", "demo.start", "device.pair", "invite.create", "cluster.leave", "x"]
        {
            assert_eq!(verdicts(command), [false; 3], "{command}");
        }
        for entry in COMMANDS.iter().filter(|entry| entry.name.starts_with("backup.")) {
            assert_eq!(verdicts(entry.name), [entry.name == "backup.status"; 3], "{}", entry.name);
        }
        for command in ["exec.open", "exec.write", "exec.read", "exec.close"] {
            assert_eq!(verdicts(command), [false; 3], "{command}");
        }
    }
}
