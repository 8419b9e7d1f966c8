//! Tests of the search for other writers.

use serde_json::{Value, json};

use super::*;

#[test]
fn foreign_container_conflicts_wherever_it_can_write_the_same_files() {
    for (mount, expected) in [
        (json!({ "Source": "/srv/shop/db/", "RW": true }), true),
        (json!({ "Source": "/srv/shop", "RW": true }), false),
        (json!({ "Source": "/srv/shop/db/base", "RW": true }), true),
        (json!({ "Name": "media", "RW": true }), true),
        (json!({ "Name": "other", "RW": true }), false),
        (json!({ "Source": "/srv/shop/db", "RW": false }), false),
        (json!({ "Source": "/srv/shop/db2", "RW": true }), false),
        (json!({ "Source": "/srv/conf", "RW": true }), false),
        (json!({ "Source": "/", "RW": true }), false),
    ] {
        assert_eq!(conflicts(json!({ "Mounts": [mount] })), expected, "{mount}");
    }
}

#[test]
fn sharing_never_extends_to_a_second_copy_of_a_service() {
    let mounts = json!([{ "Source": "/srv/shop/db", "Destination": "/db", "RW": true }]);
    for (image, labels, expected) in [
        ("files", json!({ SHARING_LABEL: "" }), false),
        ("files", json!({ "covey.agent": "other" }), false),
        ("postgres:15", json!({ SHARING_LABEL: "" }), true),
        ("postgres:15", json!({ "covey.agent": "other" }), true),
        ("postgres:15", json!({ "covey.agent": "shop.2" }), false),
    ] {
        let container = json!({ "Image": image, "Labels": labels, "Mounts": mounts });

        assert_eq!(conflicts(container), expected, "{image} {labels}");
    }
}

#[test]
fn stack_guards_its_data_at_home_and_its_names_everywhere() {
    let project = json!({
        "compose_name": "shop",
        "services": { "db": { "image": "db", "volumes": ["/db:/db", "/tv:/tv", "up:/up"] } },
        "mounts": { "/db": {}, "/tv": { "class": "stays_here" }, "up": { "volume": "shop_up" } },
    });
    let project: Project = serde_json::from_value(project).unwrap();
    let spec = project.into_spec(Name::new("shop").unwrap(), Vec::new());
    let labels = json!({ Project::COMPOSE_LABEL: "shop", SERVICE_LABEL: "db" });

    for (container, expected) in [
        (json!({ "Mounts": [{ "Source": "/db", "RW": true }] }), [true, false]),
        (json!({ "Mounts": [{ "Name": "shop_up", "RW": true }] }), [true, false]),
        (json!({ "Mounts": [{ "Source": "/tv", "RW": true }] }), [false; 2]),
        (json!({ "State": "exited", "Mounts": [{ "Source": "/db", "RW": true }] }), [false; 2]),
        (json!({ "State": "removing", "Mounts": [{ "Source": "/db", "RW": true }] }), [false; 2]),
        (json!({ "State": "exited", "Labels": labels }), [true; 2]),
        (json!({ "State": "exited", "Labels": labels, "Names": [RENAMED_SUFFIX] }), [false; 2]),
    ] {
        let container: ListedContainer = serde_json::from_value(container).unwrap();

        let found = [WriterScope::Home, WriterScope::Away].map(|it| container.conflict(&spec, it));

        assert_eq!(found.map(|text| text.is_some()), expected, "{container:?}");
    }
}

fn conflicts(container: Value) -> bool {
    let services = json!({
        "db": { "image": "postgres:16", "volumes": ["/srv/shop/db:/db"] },
        "web": { "image": "web", "volumes": ["media:/media", "/srv/conf:/conf:ro"] },
    });
    let project = json!({ "services": services, "external_volumes": ["media"] });
    let project: Project = serde_json::from_value(project).unwrap();
    let spec = project.into_spec(Name::new("shop").unwrap(), Vec::new());
    serde_json::from_value::<ListedContainer>(container)
        .unwrap()
        .conflict(&spec, WriterScope::Home)
        .is_some()
}
