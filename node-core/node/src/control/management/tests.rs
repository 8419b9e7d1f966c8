//! Who may manage a computer, tried on real nodes. A sender that lies opens the tunnel itself.

use serde_json::json;

use super::*;
use crate::{
    control::{
        COMMANDS, check_device_command,
        command::ProgramAccess,
        tests::{Site, eventually, join},
    },
    https::DeviceRole,
};

#[tokio::test]
async fn admin_manages_a_computer_only_while_it_agrees() {
    let site = Site::new();
    let (desktop, server) = Box::pin(pair(&site, "admin")).await;
    let refusal = rejection(ManagementError::NoConsent { node: server.node.id() }).cause;

    assert_eq!(rename(&desktop, &server, "before").await, Err(refusal.clone()));
    agree(&server, true).await;
    assert_eq!(rename(&desktop, &server, "attic").await, Ok(()));
    agree(&server, false).await;
    assert_eq!(rename(&desktop, &server, "after").await, Err(refusal));

    assert_eq!(name_of(&server).await, "attic");
    eventually(&server, async || {
        let events = server.call("event.query", json!({})).await.ok()?.to_string();
        (events.matches("\"admin_requested\"").count() > 0).then_some(())
    })
    .await;
}

#[tokio::test]
async fn lower_role_is_refused_also_if_its_software_lies() {
    let site = Site::new();
    let server = site.start("server").await;
    agree(&server, true).await;

    for role in ["worker", "observer"] {
        let member = site.start(role).await;
        join(&member, &server, role).await;

        let honest = rename(&member, &server, role).await;
        let lying = send(&member, &server, "node.rename", json!({ "name": role })).await;

        assert_eq!(honest, Err(ErrorCode::Forbidden { required_role: Role::Admin }));
        assert_eq!(lying, None, "{role}");
    }
    assert_eq!(name_of(&server).await, "server");
}

#[tokio::test]
async fn admin_gets_no_key_and_cannot_pass_a_request_on() {
    let site = Site::new();
    let (desktop, server) = Box::pin(pair(&site, "admin")).await;
    agree(&server, true).await;

    for command in
        ["node.manage", "node.allow_management", "device.pair", "metrics.token", "person.answer"]
    {
        let result = send(&desktop, &server, command, json!({})).await;

        let refusal = rejection(ManagementError::LocalCommand { command: command.to_owned() });
        assert_eq!(result, Some(Err(refusal)));
    }
}

#[tokio::test]
async fn request_that_was_held_back_fails_after_a_withdrawal() {
    let site = Site::new();
    let (desktop, server) = Box::pin(pair(&site, "admin")).await;
    agree(&server, true).await;
    let mut tunnel = open(&desktop, &server, "node.rename").await.unwrap();

    agree(&server, false).await;
    write_json(&mut tunnel, &json!({ "name": "late" })).await.unwrap();

    assert!(read_json::<ApiResult<Value>>(&mut tunnel).await.unwrap().is_err());
    assert_eq!(name_of(&server).await, "server");
}

#[tokio::test]
async fn former_admin_cannot_finish_or_repeat_a_request() {
    let demotion = ("member.role", json!({ "role": "worker" }));
    let removal = ("member.revoke", json!({ "lost": true, "force": true }));
    for (command, mut arguments) in [demotion, removal] {
        let site = Site::new();
        let (desktop, server) = Box::pin(pair(&site, "admin")).await;
        agree(&server, true).await;
        assert_eq!(rename(&desktop, &server, "attic").await, Ok(()));
        let mut held = open(&desktop, &server, "node.rename").await.unwrap();

        arguments["node"] = json!(desktop.node.id());
        server.call(command, arguments).await.unwrap();
        let late = json!({ "name": "late" });
        let _ = write_json(&mut held, &late).await;
        let finished = read_json::<ApiResult<Value>>(&mut held).await;
        let repeated = send(&desktop, &server, "node.rename", late).await;

        assert!(!matches!(finished, Ok(Ok(_))) && !matches!(repeated, Some(Ok(_))), "{command}");
        assert_eq!(name_of(&server).await, "attic");
    }
}

#[tokio::test]
async fn only_a_device_with_all_rights_manages_a_computer() {
    let site = Site::new();
    let (desktop, server) = Box::pin(pair(&site, "admin")).await;
    agree(&server, true).await;
    eventually(&desktop, async || desktop.managed_nodes().await.ok()?.pop()).await;
    let mut phone = desktop.clone();
    phone.caller.device = Some(("phone".parse().unwrap(), DeviceRole::Responder));

    assert_eq!(phone.managed_nodes().await.unwrap(), []);
    assert!(rename(&phone, &server, "phone").await.is_err());
    assert_eq!(name_of(&server).await, "server");

    phone.caller.device = Some(("phone".parse().unwrap(), DeviceRole::Admin));
    assert_eq!(rename(&phone, &server, "phone").await, Ok(()));
}

#[test]
fn responders_and_programs_neither_manage_nor_give_the_consent() {
    for name in ["node.manage", "node.allow_management"] {
        let entry = COMMANDS.iter().find(|entry| entry.name == name).unwrap();

        assert!(check_device_command(DeviceRole::Responder, entry).is_err());
        assert_eq!(entry.programs, ProgramAccess::People);
    }
}

#[tokio::test]
async fn consent_lasts_through_the_pairing_and_ends_with_the_membership() {
    let site = Site::new();
    let desktop = site.start("desktop").await;
    let server = site.start("server").await;
    agree(&server, true).await;

    join(&server, &desktop, "admin").await;
    assert_eq!(rename(&desktop, &server, "attic").await, Ok(()));
    server.call("cluster.leave", json!({})).await.unwrap();

    assert!(!server.node.read(covey_node_logic::Node::is_managed).await.unwrap());
}

#[tokio::test]
async fn lone_computer_that_leaves_withdraws_its_consent() {
    let site = Site::new();
    let server = site.start("server").await;
    agree(&server, true).await;

    server.call("cluster.leave", json!({})).await.unwrap();

    assert!(!server.node.read(covey_node_logic::Node::is_managed).await.unwrap());
}

#[tokio::test]
async fn arguments_go_only_to_a_computer_whose_role_permits_the_command() {
    let site = Site::new();
    let desktop = site.start("desktop").await;
    let worker = site.start("worker").await;
    join(&worker, &desktop, "worker").await;
    agree(&worker, true).await;
    let node = worker.node.id();

    let result = desktop.call_on(node, "folder.list", json!({ "folder": "~" })).await;

    let refusal = rejection(ManagementError::Role { node, required_role: Role::Admin });
    assert_eq!(result, Err(refusal));
}

#[test]
fn request_keeps_its_encoding() {
    tunnel::check_corpus::<ManagementRequest>();
}

/// Starts a server, and a desktop that joins it with `role`. Returns the desktop first.
async fn pair(site: &Site, role: &str) -> (Control, Control) {
    let server = site.start("server").await;
    let desktop = site.start("desktop").await;
    join(&desktop, &server, role).await;
    (desktop, server)
}

async fn agree(computer: &Control, on: bool) {
    computer
        .call("node.allow_management", json!({ "on": on }))
        .await
        .unwrap();
}

async fn name_of(computer: &Control) -> String {
    computer.view_now().await.unwrap().status.name.clone()
}

async fn rename(from: &Control, to: &Control, name: &str) -> Result<(), ErrorCode> {
    let request =
        json!({ "node": to.node.id(), "command": "node.rename", "arguments": { "name": name } });
    let result = from.call("node.manage", request).await;
    result.map(drop).map_err(|error| error.cause)
}

async fn open(
    from: &Control,
    to: &Control,
    command: &str,
) -> Option<impl AsyncRead + AsyncWrite + Unpin + use<>> {
    let request = ManagementRequest { command: command.to_owned() };
    tunnel::open(&from.node.parts.net, to.node.id(), &request).await.ok()
}

/// Sends a command without the sender's own checks; `None` if no result comes back.
async fn send(
    from: &Control,
    to: &Control,
    command: &str,
    arguments: Value,
) -> Option<ApiResult<Value>> {
    let mut tunnel = open(from, to, command).await?;
    write_json(&mut tunnel, &arguments).await.ok()?;
    read_json(&mut tunnel).await.ok()
}
