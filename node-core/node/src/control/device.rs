//! Commands about the devices that may open the panel of this node, and the rights of these devices.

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

/// Changes that a responder may make. Each acts on work that others have defined, so none runs a
/// new program.
const RESPONSES: [&str; 9] = [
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

/// Arguments that name the object of a command. Every member stores the events, so these contain no
/// other argument: it could be a password.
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

/// Link that pairs a device. No later command returns it.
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
    let view = |key: DeviceKey| DeviceView { name: key.name, role: key.scope, paired: key.created };
    Ok(with_devices(control, |devices| devices.keys.list()).await?.into_iter().map(view).collect())
}

pub(super) async fn pair(control: &Control, request: PairDevice) -> ApiResult<DeviceLink> {
    let https = &control.node.parts.https;
    https.renew().await;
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
    record(control, EventKind::DeviceRevoked { device }).await;
    Ok(())
}

/// Exchanges a pairing code for the secret key of its device.
pub(crate) async fn finish_pairing(control: Control, code: String) -> ApiResult<String> {
    let secret = with_devices(&control, move |devices| devices.finish_pairing(&code)).await?;
    let secret = secret.ok_or(ErrorCode::Unauthorized)?;
    let key = control.node.parts.https.devices().keys.find(&secret);
    let key = key.ok_or(ErrorCode::Unauthorized)?;

    let role = format!("{:?}", key.scope).to_lowercase();
    record(&control, EventKind::DevicePaired { device: key.name, role }).await;
    Ok(secret)
}

/// Executes a command of a paired device. A change is recorded first, so that a device cannot avoid
/// the record by closing its connection.
pub(crate) async fn call_as_device(
    mut control: Control,
    key: DeviceKey,
    command: &str,
    arguments: Value,
) -> ApiResult<Value> {
    check_command(key.scope, command)?;
    if let Some(event) = request_event(&key.name, command, &arguments) {
        record(&control, event).await;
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

    let target = TARGET_POINTERS.iter().find_map(|pointer| {
        let value = arguments.pointer(pointer)?;
        // A line break could forge a line of the record.
        let text = value.as_str().map(|text| text.replace(char::is_control, " "));
        text.or_else(|| value.as_u64().map(|number| number.to_string()))
    });
    Some(EventKind::DeviceRequested {
        device: device.clone(),
        action: entry.title.to_owned(),
        target: target.as_deref().map(Excerpt::new),
    })
}

async fn record(control: &Control, event: EventKind) {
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
    let result = spawn_blocking(move || operation(&devices)).await;
    Ok(result.map_err(|_| ErrorCode::Stopping)??)
}

/// Checks that a device with `role` may execute `command`.
fn check_command(role: DeviceRole, command: &str) -> ApiResult<()> {
    let Some(entry) = COMMANDS.iter().find(|entry| entry.name == command) else {
        return Err(ErrorCode::UnknownCommand { command: command.to_owned() }.into());
    };
    let least_role = match entry.role {
        // That token would outlast the revocation of the device.
        Role::Observer if command == "metrics.token" => None,
        Role::Observer if entry.tier == ConfirmationLevel::Read => Some(DeviceRole::Observer),
        // A change that even an observer may make concerns the computer itself: its token, its
        // devices, its membership.
        Role::Observer | Role::Admin => None,
        Role::Worker | Role::Operator if command.starts_with("exec.") => None,
        Role::Worker | Role::Operator if RESPONSES.contains(&command) => {
            Some(DeviceRole::Responder)
        }
        // A person must be able to read the text that they approve.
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
        for command in RESPONSES {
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
        for command in ["exec.open", "exec.write", "exec.read", "exec.close"] {
            assert_eq!(verdicts(command), [false; 3], "{command}");
        }
    }
}
