//! Commands about paired devices, and the rights of these devices.
//!
//! A device is a browser, typically on a phone, that may open the panel over HTTPS: under the
//! cluster's domain if an admin pairs it and that domain works, or else under this node's name.
//!
//! `pair` creates a link with a code, which the browser exchanges for a key in `finish_pairing`.
//! From then on its commands go through `call_as_device`, which checks the role of the device and
//! records each requested change as an event.

mod panel;

use std::time::Duration;

use covey_node_logic::{
    Command, CommandError, Node,
    node::{DeviceCommand, DomainDevice, People},
    outbox::Entrance,
    records::DeviceRecord,
};
use covey_os::{clock, task::spawn_blocking};
use covey_types::{
    Name, Wall,
    agent::Port,
    certificate::Role,
    event::{EventKind, Excerpt},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::{Instant, sleep};
use ts_rs::TS;

use super::{
    ApiError, ApiResult, CommandEntry, ConfirmationLevel, Control, ErrorCode, ListDevices,
};
use crate::{
    client_keys::{KeyFileError, KeyScope as _},
    https::{DeviceRole, Devices, panel_host},
    reservations::member_name,
};

pub(crate) use panel::{AdmittedDevice, DevicePanel};

/// Time for the other admins to confirm a revocation; enough for gossip there and back.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval of the checks for these confirmations.
const CONFIRMATION_INTERVAL: Duration = Duration::from_millis(50);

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
const TARGET_POINTERS: [&str; 8] = [
    "/name",
    "/plan/agents/0/spec/name",
    "/spec/name",
    "/question",
    "/session",
    "/auction",
    "/map",
    "/changes/0/key",
];

/// Creates a link that pairs one browser, within ten minutes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct PairDevice {
    /// Name of the device, unique among those that this node lists.
    pub name: Name,
    #[serde(deserialize_with = "super::pairing::granted_role")]
    pub role: DeviceRole,
    /// Name of the person who uses the device; default: none.
    #[ts(optional)]
    pub person: Option<String>,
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
    /// Address of the panel, with the code in the fragment: `https://HOST/#pair=CODE`.
    pub link: String,
    /// `true` if the device has to install the cluster's certificate first.
    pub needs_certificate: bool,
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
    /// Address at which the device opens the panel.
    pub url: String,
    /// Reason why the device has to be paired again; `None` if its key is valid.
    pub fault: Option<String>,
    /// Name of the person who uses the device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub person: Option<String>,
}

/// Result of a revocation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DeviceRevocation {
    /// Names of the admins that have not confirmed it. They may admit the device until they reach
    /// a computer that knows of the revocation.
    pub unconfirmed: Vec<String>,
}

pub(super) async fn list(control: &Control, _: ListDevices) -> ApiResult<Vec<DeviceView>> {
    let mut views = control.node.read(domain_device_views).await?;
    for key in with_devices(control, |devices| devices.keys.list()).await? {
        views.push(DeviceView {
            name: key.name,
            role: key.scope,
            paired: key.created,
            url: own_panel_url(control),
            fault: None,
            person: None,
        });
    }

    let people = control.node.read(|node| node.device_people(node.id())).await?;
    for view in &mut views {
        view.person = people.get(&view.name).cloned();
    }

    views.sort_by(|left, right| left.name.cmp(&right.name));
    Ok(views)
}

/// Returns the devices that are paired for a domain, if `node` is one of the admins that serve them.
fn domain_device_views(node: &Node) -> Vec<DeviceView> {
    if !is_admin(node) {
        return Vec::new();
    }

    node.domain_devices()
        .map(|DomainDevice { record, fault, .. }| DeviceView {
            name: record.name.clone(),
            role: record.role,
            paired: record.created,
            url: format!("https://{}.{}", Entrance::PANEL_LABEL, record.domain),
            fault: fault.map(|fault| fault.to_string()),
            person: None,
        })
        .collect()
}

pub(super) async fn pair(control: &Control, request: PairDevice) -> ApiResult<DeviceLink> {
    let PairDevice { name, role, person } = request;
    check_person_name(person.as_deref())?;
    let (panel, url) = best_panel(control).await?;

    let devices = list(control, ListDevices {}).await?;
    if devices
        .iter()
        .any(|device| device.name == name && device.fault.is_none())
    {
        return Err(KeyFileError::Exists(DeviceRole::OWNER, name).into());
    }

    // The pairing replaces an unused link or an invalid key with this name.
    revoke_all(control, &name).await?;
    let code = panel.begin_pairing(control, name.clone(), role).await?;
    if person.is_some() {
        label_device(control, name, person).await?;
    }

    Ok(DeviceLink {
        link: format!("{url}/#pair={code}"),
        needs_certificate: panel == DevicePanel::Computer,
        expires: clock::wall() + DeviceRecord::PAIRING_TIME,
    })
}

/// Checks the name of a person, with an error that states the rules.
pub(super) fn check_person_name(name: Option<&str>) -> ApiResult<()> {
    if name.is_none_or(|name| People::valid_name(name).is_some()) {
        return Ok(());
    }

    let max = Node::MAX_NAME_LEN;
    let reason = format!("a person's name has 1 to {max} characters, and isn't `you` or `anyone`");
    Err(ErrorCode::BadArguments { reason }.into())
}

async fn label_device(control: &Control, device: Name, name: Option<String>) -> ApiResult<()> {
    control
        .execute(Command::NamePerson { node: control.node.id(), device: Some(device), name })
        .await
}

/// Returns the panel for a device that is paired on this node now, and its address.
async fn best_panel(control: &Control) -> ApiResult<(DevicePanel, String)> {
    let https = &control.node.parts.https;
    https.renew().await;

    let (may_use_domain, has_domain, domain_url) = control
        .node
        .read(|node| (is_admin(node), node.domain().is_some(), node.domain_panel_url()))
        .await?;
    if may_use_domain && let Some(url) = domain_url {
        return Ok((DevicePanel::Domain, url));
    }

    let certificates = https.certificates();
    if certificates
        .for_host(&panel_host(control.node.id()), clock::wall())
        .is_some()
    {
        return Ok((DevicePanel::Computer, own_panel_url(control)));
    }

    let reason = if certificates.authority.is_some() {
        "this computer has no certificate yet, and gets one when an admin is on"
    } else if !has_domain {
        "the cluster has no certificate: an admin has to turn on HTTPS first"
    } else if may_use_domain {
        let reason = "the panel can't be opened under your domain until you finish its set-up";
        return Err(ErrorCode::AddressRejected { reason: reason.to_owned() }.into());
    } else {
        "only an admin can pair a device for your domain: pair it on an admin's computer"
    };
    Err(ErrorCode::BadArguments { reason: reason.to_owned() }.into())
}

pub(super) async fn revoke(
    control: &Control,
    request: RevokeDevice,
) -> ApiResult<DeviceRevocation> {
    let name = request.name;
    let was_revoked = revoke_all(control, &name).await?;
    if was_revoked {
        record_event(control, EventKind::DeviceRevoked { device: name.clone() }).await;
    }

    // Repeating a revocation for the domain is no error, because it shows who has confirmed it.
    let is_for_domain = unconfirmed_admins(control, &name).await?.is_some();
    if is_for_domain && control.node.read(is_admin).await? {
        await_confirmations(control, &name).await
    } else if was_revoked {
        Ok(DeviceRevocation { unconfirmed: Vec::new() })
    } else if is_for_domain {
        Err(CommandError::Forbidden { required_role: Role::Admin }.into())
    } else {
        Err(KeyFileError::Unknown(DeviceRole::OWNER, name).into())
    }
}

/// Revokes the keys and codes with this name that this node may revoke; `true` if there was one.
async fn revoke_all(control: &Control, name: &Name) -> ApiResult<bool> {
    // The next device with this name may be someone else's. A failure must not keep a key valid.
    if let Err(error) = label_device(control, name.clone(), None).await {
        tracing::debug!(?error, "name of the person of a device was not removed");
    }

    let device = name.clone();
    let admins = control
        .node
        .read(move |node| node.admins_yet_to_revoke(&device))
        .await?;
    let is_for_domain = admins.is_some_and(|admins| admins.contains(&control.node.id()));
    if is_for_domain {
        control
            .execute(Command::Device(DeviceCommand::Revoke { name: name.clone() }))
            .await?;
    }

    let device = name.clone();
    with_devices(control, move |devices| match devices.revoke(&device) {
        Ok(()) => Ok(true),
        Err(KeyFileError::Unknown(..)) => Ok(is_for_domain),
        Err(error) => Err(error),
    })
    .await
}

/// Waits until all admins have confirmed a revocation, or until the timeout.
async fn await_confirmations(control: &Control, name: &Name) -> ApiResult<DeviceRevocation> {
    let deadline = Instant::now() + CONFIRMATION_TIMEOUT;
    loop {
        let unconfirmed = unconfirmed_admins(control, name).await?.unwrap_or_default();
        if unconfirmed.is_empty() || Instant::now() >= deadline {
            return Ok(DeviceRevocation { unconfirmed });
        }
        sleep(CONFIRMATION_INTERVAL).await;
    }
}

/// Returns the names of [`Node::admins_yet_to_revoke`].
async fn unconfirmed_admins(control: &Control, name: &Name) -> ApiResult<Option<Vec<String>>> {
    let name = name.clone();
    let names = control.node.read(move |node| {
        let admins = node.admins_yet_to_revoke(&name)?;
        let members = node.nodes();
        Some(admins.into_iter().map(|admin| member_name(admin, &members)).collect())
    });
    Ok(names.await?)
}

fn is_admin(node: &Node) -> bool {
    node.role_of(node.id()) == Some(Role::Admin)
}

fn own_panel_url(control: &Control) -> String {
    format!("https://{}:{}", panel_host(control.node.id()), Port::HTTPS)
}

/// Exchanges a pairing code for the secret key of its device.
pub(crate) async fn finish_pairing(
    control: &Control,
    panel: DevicePanel,
    code: String,
) -> ApiResult<String> {
    let secret = panel.exchange_code(control, code).await?;
    let secret = secret.ok_or(ErrorCode::Unauthorized)?;
    let device = panel.admit(control, &secret).await?;

    let role = format!("{:?}", device.role).to_lowercase();
    record_event(control, EventKind::DevicePaired { device: device.name, role }).await;
    Ok(secret)
}

/// Executes a command for a paired device.
///
/// A change is logged before it runs. Otherwise the device could close its connection at the right
/// moment, and make the change without leaving a trace.
pub(crate) async fn call_as_device(
    control: Control,
    device: AdmittedDevice,
    command: &str,
    arguments: Value,
) -> ApiResult<Value> {
    let entry = control.entry(command)?;
    check_device_command(device.role, entry)?;
    if let Some(event) = request_event(&device.name, entry, &arguments) {
        record_event(&control, event).await;
    }

    device.restrict(control).call(command, arguments).await
}

/// Returns the event for a command of a device; `None` for a command that only reads.
fn request_event(device: &Name, entry: &CommandEntry, arguments: &Value) -> Option<EventKind> {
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
pub(super) fn command_target(arguments: &Value) -> Option<String> {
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
pub(super) async fn record_event(control: &Control, event: EventKind) {
    // A node that cannot write to its disk reports that as a problem already.
    if let Err(error) = control.execute(Command::NoteSettings { events: vec![event] }).await {
        tracing::warn!(%error, "event of a request was not recorded");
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

/// Checks that a device with `role` may execute a command.
///
/// # Errors
///
/// [`ErrorCode::ForbiddenToDevice`].
pub fn check_device_command(role: DeviceRole, entry: &CommandEntry) -> ApiResult<()> {
    let command = entry.name;

    // Translate the role that a node needs for the command into the role that a device needs.
    let least_role = match entry.role {
        _ if RESPONDER_COMMANDS.contains(&command) => DeviceRole::Responder,
        // The metrics token would stay valid after the device is revoked, and an archive has whole
        // specifications.
        Role::Observer if matches!(command, "metrics.token" | "archive.get") => DeviceRole::Admin,
        Role::Observer if entry.tier == ConfirmationLevel::Read => DeviceRole::Observer,
        // A responder can approve things, so it must be able to read what it approves.
        Role::Worker if command == "session.subject" => DeviceRole::Responder,
        // The remaining observer commands change the computer itself: its token, its devices or its
        // membership.
        Role::Observer | Role::Worker | Role::Admin => DeviceRole::Admin,
    };

    if role >= least_role {
        Ok(())
    } else {
        Err(ErrorCode::ForbiddenToDevice { title: entry.title.to_owned() }.into())
    }
}

impl From<KeyFileError> for ApiError {
    fn from(error: KeyFileError) -> Self {
        let reason = error.to_string();
        match error {
            KeyFileError::Exists(..) | KeyFileError::Unknown(..) => {
                ErrorCode::BadArguments { reason }.into()
            }
            KeyFileError::Unreadable { .. } | KeyFileError::Write(_) | KeyFileError::Entropy(_) => {
                ErrorCode::Unavailable { reason }.into()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::COMMANDS;

    #[test]
    fn record_of_a_change_names_its_object_and_no_other_argument() {
        let phone = Name::new("phone").unwrap();
        let arguments = serde_json::json!({ "name": "DB\nKEY", "value": "hunter2" });

        let event = format!("{:?}", request_event(&phone, entry("secret.set"), &arguments));

        assert!(event.contains("DB KEY") && !event.contains("hunter2"), "{event}");
        assert_eq!(request_event(&phone, entry("agent.logs"), &arguments), None);
    }

    #[test]
    fn each_role_adds_rights_and_only_an_admin_controls_the_computer() {
        let roles = [DeviceRole::Observer, DeviceRole::Responder, DeviceRole::Admin];
        let verdicts =
            |command| roles.map(|role| check_device_command(role, entry(command)).is_ok());

        assert_eq!(verdicts("agent.list"), [true; 3]);
        for command in ["agent.logs", "job.output", "archive.get"] {
            assert_eq!(verdicts(command), [false, false, true], "{command}");
        }
        assert_eq!(verdicts("metrics.token"), [false, false, true]);
        assert_eq!(verdicts("session.subject"), [false, true, true]);
        for command in RESPONDER_COMMANDS {
            assert_eq!(verdicts(command), [false, true, true], "{command}");
        }
        for command in ["agent.start", "workflow.start", "task.submit", "folder.list", "data.files"]
        {
            assert_eq!(verdicts(command), [false, false, true], "{command}");
        }
        for command in
            ["token.replace", "demo.start", "device.pair", "invite.create", "cluster.leave"]
        {
            assert_eq!(verdicts(command), [false, false, true], "{command}");
        }
        for command in ["exec.open", "exec.write", "exec.read", "exec.close"] {
            assert_eq!(verdicts(command), [false, false, true], "{command}");
        }
    }

    fn entry(name: &str) -> &'static CommandEntry {
        COMMANDS.iter().find(|entry| entry.name == name).unwrap()
    }
}
