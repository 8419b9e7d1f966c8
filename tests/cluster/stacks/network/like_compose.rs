//! Compares the containers and networks of a stack with those that Compose creates from its file.

use std::collections::{BTreeMap, BTreeSet};

use covey_cluster::{Docker, EngineKind, Household, Image, Lan};
use serde_json::Value;

const CONTAINERS: [&str; 4] = ["front", "shop-db-1", "shop-sidecar-1", "shop-plain-1"];
const NETWORKS: [&str; 2] = ["shop_back", "shop_default"];

/// Parts of the values that may differ.
const DIFFERENCES: &[&str] = &[
    // Additions of Covey, which also fixes the image by its digest and attaches no terminal.
    "/Labels/covey.",
    "/Env = COVEY_",
    "/Config/Image ",
    "/Config/Attach",
    "/Config/StdinOnce",
    // Two forms of the same request; `Mounts` has the result.
    "/HostConfig/Binds",
    "/HostConfig/Mounts",
    "/Mounts/Mode",
    // Engines before Docker 25 take the address from this field, which current Compose omits.
    "/Config/MacAddress",
    // Labels that only an adopted container has.
    "compose.config-hash",
    "compose.depends_on",
    "compose.project.",
    "compose.version",
];

#[test]
fn engine_gets_the_same_containers_and_networks_as_from_compose() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let (engine, node) = (&desk.engine, &desk.node);
    home.registry.publish("web:1", Image::Busybox);
    let image = format!("{}/web:1", home.registry.address());
    engine.run(&["pull", &image]);
    engine.run(&["tag", &image, "shop-plain"]);
    engine.run(&["network", "create", "proxy"]);
    let text = include_str!("compose.yaml").replace("ADDRESS", &Lan::address(1).to_string());
    let file = home.write("shop/compose.yaml", &text);
    engine.compose(&file, &["up", "--detach"]);
    let expected = describe(engine);
    engine.compose(&file, &["down"]);

    node.cli_ok(&["apply", &file, "--yes"]);

    let actual = describe(engine);
    let (missing, added) = (&expected - &actual, &actual - &expected);
    assert!(missing.is_empty() && added.is_empty(), "missing: {missing:#?}\nadded: {added:#?}");
    assert_eq!(engine.compose(&file, &["exec", "-T", "db", "wget", "-qO-", "site"]), "1");
    node.await_log_line("shop", "on a terminal");
    desk.site(8_086).await_page("/", "1");

    // The network is internal for exactly as long as the file says so.
    let registry = format!("http://{}/", home.registry.address());
    let request = ["exec", "shop-db-1", "timeout", "5", "wget", "-qO-", &registry];
    assert!(engine.try_run(&request).is_err());
    home.write("shop/compose.yaml", &text.replace("internal: true", "internal: false"));
    node.cli_ok(&["apply", &file, "--yes"]);
    engine.run(&request);
}

/// Returns a line for each value that is set, with the names of containers in place of their ids.
fn describe(engine: &Docker) -> BTreeSet<String> {
    let mut lines = Vec::new();
    let mut names = BTreeMap::new();
    for name in CONTAINERS.into_iter().chain(NETWORKS) {
        let text = engine.run(&["inspect", "--format", "{{json .}}", name]);
        let found: Value = serde_json::from_str(&text).unwrap();
        names.insert(found["Id"].as_str().unwrap().to_owned(), name);

        let fields =
            "Config HostConfig Mounts Image Driver Internal Attachable EnableIPv6 Options Labels";
        for field in fields.split(' ').chain((name == "shop_back").then_some("IPAM")) {
            flatten(&format!("{name}/{field}"), &found[field], &mut lines);
        }
        for (network, endpoint) in
            found["NetworkSettings"]["Networks"].as_object().into_iter().flatten()
        {
            for field in ["Aliases", "IPAMConfig"] {
                flatten(&format!("{name}/{network}/{field}"), &endpoint[field], &mut lines);
            }
        }
    }

    lines.retain(|line| !DIFFERENCES.iter().any(|part| line.contains(part)));
    let with_names = |line: String| {
        names
            .iter()
            .fold(line, |line, (id, name)| line.replace(id, name).replace(&id[..12], name))
    };
    lines.into_iter().map(with_names).collect()
}

fn flatten(path: &str, value: &Value, lines: &mut Vec<String>) {
    match value {
        Value::Object(fields) if path.ends_with("ExposedPorts") => {
            lines.extend(fields.keys().map(|port| format!("{path} = {port}")));
        }
        Value::Object(fields) => {
            fields
                .iter()
                .for_each(|(key, value)| flatten(&format!("{path}/{key}"), value, lines));
        }
        Value::Array(items) => items.iter().for_each(|item| flatten(path, item, lines)),
        Value::String(text) if !text.is_empty() => lines.push(format!("{path} = {text}")),
        Value::Number(_) | Value::Bool(true) => lines.push(format!("{path} = {value}")),
        Value::Null | Value::Bool(false) | Value::String(_) => {}
    }
}
