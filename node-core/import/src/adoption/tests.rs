//! Tests of the comparison with the containers of Compose.

mod batch;

use super::*;
use crate::{ImportOptions, ImportPlan, plan_text};

const SERVICE: &str = "image: 'postgres:16', volumes: ['/srv/db:/db']";

#[test]
fn matching_container_passes_on_its_name_and_its_anonymous_volume() {
    let mut plan = plan(SERVICE);

    let adoption = plan.agents[0].adopt(&[container()], &plan.notes);

    assert_eq!([adoption.obstacles, adoption.differences].concat(), [""; 0]);
    let project = plan.agents[0].spec.compose_project().unwrap();
    assert_eq!(project.container_name("", "db"), "shop_db_1");
    assert_eq!(project.engine_source("db.cache"), "f00d");
}

#[test]
fn edit_keeps_the_adopted_anonymous_volume() {
    let [mut first, mut edit] = [SERVICE; 2].map(plan);
    first.agents[0].adopt(&[container()], &first.notes);

    edit.agents[0].keep_adopted_volumes(first.agents[0].spec.compose_project().unwrap());

    let project = edit.agents[0].spec.compose_project().unwrap();
    assert_eq!(project.engine_source(source_at(project, "db", "/cache").unwrap()), "f00d");
}

#[test]
fn other_data_another_image_and_a_lost_value_are_obstacles() {
    for (service, expected) in [
        (SERVICE.replace("16", "17"), "uses the image"),
        (SERVICE.replace("/srv/db", "/srv/new"), "has /srv/db at /db"),
        (SERVICE.replace(']', ", 'cache:/cache']"), "has f00d at /cache"),
        ("image: 'postgres:16'".to_owned(), "mounts nothing there"),
        (format!("{SERVICE}, environment: ['KEY=$KEY']"), "the variable KEY"),
    ] {
        let mut plan = plan(&service);

        let obstacles = plan.agents[0].adopt(&[container()], &plan.notes).obstacles;

        assert!(obstacles.concat().contains(expected), "{service}: {obstacles:?}");
    }
}

#[test]
fn running_orphan_and_second_container_are_obstacles() {
    for (service, state, count) in [
        ("old", ComposeState::Running, 1),
        ("old", ComposeState::Stopped, 0),
        ("db", ComposeState::Stopped, 1),
    ] {
        let mut plan = plan(SERVICE);
        let other = ComposeContainer { service: service.to_owned(), state, ..container() };

        let adoption = plan.agents[0].adopt(&[container(), other], &plan.notes);

        assert_eq!(adoption.obstacles.len(), count, "{adoption:?}");
    }
}

#[test]
fn differences_name_variables_without_their_values() {
    let mut plan = plan(&format!("{SERVICE}, ports: ['81:80'], environment: [PASSWORD=hunter2]"));

    let adoption = plan.agents[0].adopt(&[container()], &plan.notes);

    let expected = ["db gets the file's values of PASSWORD", "db also publishes 81:80/tcp"];
    assert_eq!(adoption.differences, expected);
}

#[test]
fn plan_names_the_ports_that_newly_open() {
    let ports = "ports: ['8080:80', '22:22', '127.0.0.1:5432:5432', '53:53/udp', '6379']";
    let mut plan = plan(&format!("{SERVICE}, {ports}"));

    let adoption = plan.agents[0].adopt(&[container()], &plan.notes);

    let expected = [
        "Your other computers also open ports 8080, 22 to your home network.",
        "Covey opens a free port on localhost for the stack's port 6379.",
        "Every computer also serves its web page at port 4703, and over HTTPS if that is on.",
    ];
    assert_eq!(adoption.new_ports, expected);
}

#[test]
fn labels_of_each_compose_version_lead_to_the_file() {
    for file in ["/home/ann/shop/c.yml", "c.yml", "./c.yml", "shop/c.yml", "../shop/c.yml"] {
        let labels = [("working_dir", "/home/ann/shop"), ("config_files", file)]
            .map(|(name, value)| (format!("com.docker.compose.project.{name}"), value.to_owned()));
        let mut options = ImportOptions::default();

        let origin = ComposeOrigin::of(&labels.into()).unwrap();
        origin.configure(&mut options, &[]);

        assert_eq!(origin.file, Path::new("/home/ann/shop/c.yml"));
        assert_eq!(options.environment["HOME"], "/home/ann");
    }
}

#[test]
fn prefix_of_an_adopted_stack_changes_no_name_in_the_engine() {
    let (name, prefix) = (Some("shop".to_owned()), "attic".parse().ok());
    let options = ImportOptions { name, prefix, ..ImportOptions::default() };
    let text = "services: { db: { image: db, volumes: ['rows:/rows'] } }".to_owned();

    let plan = plan_text(Path::new("compose.yaml"), text, &options).unwrap();

    let project = plan.agents[0].spec.compose_project().unwrap();
    assert_eq!(plan.agents[0].spec.name.as_str(), "attic-shop");
    assert_eq!(project.container_name("", "db"), "shop-db-1");
    assert_eq!(project.engine_source("rows"), "shop_rows");
}

fn plan(service: &str) -> ImportPlan {
    let text = format!("name: shop\nservices: {{ db: {{ {service} }} }}");
    plan_text(Path::new("compose.yaml"), text, &ImportOptions::default()).unwrap()
}

fn container() -> ComposeContainer {
    let mount = |source: &str, target: &str| ComposeMount {
        source: source.to_owned(),
        device: None,
        target: target.to_owned(),
        is_writable: true,
        is_anonymous: !source.starts_with('/'),
    };
    ComposeContainer {
        name: "shop_db_1".to_owned(),
        service: "db".to_owned(),
        image: "docker.io/library/postgres:16".to_owned(),
        mounts: vec![mount("/srv/db", "/db"), mount("f00d", "/cache")],
        ..ComposeContainer::default()
    }
}
