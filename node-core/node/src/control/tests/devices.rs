//! Devices that are paired for the domain, between two admins.

use covey_node_logic::{Command, node::DeviceCommand};
use serde_json::json;
use tokio::time::timeout;

use super::{Control, Site, TEST_TIMEOUT, eventually, join, set_domain};
use crate::{
    control::{
        ErrorCode,
        device::{AdmittedDevice, DevicePanel, finish_pairing},
    },
    https::DeviceRole,
};

const CODE: &str = "code";

#[tokio::test]
async fn revocation_on_one_admin_ends_the_access_on_the_other() {
    let site = Site::new();
    let (otter, heron, phone) = Box::pin(pair_phone(&site)).await;

    otter.call("device.revoke", json!({ "name": "phone" })).await.unwrap();

    let error = timeout(TEST_TIMEOUT, phone.access_ended(&heron)).await.unwrap();
    assert!(matches!(error.cause, ErrorCode::Unauthorized), "{error:?}");
    assert_eq!(heron.call("device.list", json!({})).await.unwrap(), json!([]));
}

#[tokio::test]
async fn revocation_names_an_admin_that_is_off() {
    let site = Site::new();
    let (otter, heron, _) = Box::pin(pair_phone(&site)).await;
    heron.node.stop("test").await;

    let reply = otter.call("device.revoke", json!({ "name": "phone" })).await.unwrap();

    assert_eq!(reply["unconfirmed"], json!(["heron"]));
}

#[tokio::test]
async fn demoted_admin_ends_the_access_without_judging_the_key() {
    let site = Site::new();
    let (otter, heron, phone) = Box::pin(pair_phone(&site)).await;

    let demotion = json!({ "node": heron.node.id(), "role": "worker" });
    otter.call("member.role", demotion).await.unwrap();

    let error = timeout(TEST_TIMEOUT, phone.access_ended(&heron)).await.unwrap();
    assert!(matches!(error.cause, ErrorCode::Unavailable { .. }), "{error:?}");
}

/// Begins a pairing on the first of two admins, and finishes it on the second.
async fn pair_phone(site: &Site) -> (Control, Control, AdmittedDevice) {
    let otter = site.start("otter").await;
    let heron = site.start("heron").await;
    join(&heron, &otter, "admin").await;
    set_domain(&otter, "example.org").await;

    // `device.pair` would need the cluster's address, which nodes on loopback cannot have.
    let begin = DeviceCommand::Begin {
        name: "phone".parse().unwrap(),
        role: DeviceRole::Responder,
        code: blake3::hash(CODE.as_bytes()).into(),
    };
    otter.execute(Command::Device(begin)).await.unwrap();

    let panel = DevicePanel::at(heron.node.id(), "covey.example.org");
    eventually(&heron, async || panel.is_open(&heron).await.ok()?.then_some(())).await;
    let key = finish_pairing(&heron, panel, CODE.to_owned()).await.unwrap();
    let phone = panel.admit(&heron, &key).await.unwrap();
    (otter, heron, phone)
}
