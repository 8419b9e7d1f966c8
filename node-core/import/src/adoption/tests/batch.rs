//! Tests of the order of several stacks, and of their plans after a confirmation.

use super::*;
use crate::{ComputerFacts, ImportNoteKind, MountFacts, MountKind};

const JOINS_PROXY: &str = "networks: { default: { name: proxy, external: true } }";

#[test]
fn stack_follows_the_stacks_whose_network_database_or_files_it_uses() {
    let proxy = stack("proxy", "", "networks: { default: { name: proxy } }");
    let database = stack("db", "container_name: postgres", JOINS_PROXY);
    let app = stack("app", "environment: ['DB_HOST=postgres:5432']", JOINS_PROXY);
    let player = stack("player", "volumes: ['/srv/media/films:/films:ro']", "");
    let loader = stack("loader", "volumes: ['/srv/media:/media']", "");

    let names = sorted(StackOrder::Adoption, &[&app, &database, &player, &loader, &proxy]);

    assert_eq!(names, ["loader", "player", "proxy", "db", "app"]);
}

#[test]
fn owner_of_a_volume_precedes_a_stack_that_borrows_it() {
    let volume = "volumes: ['rows:/rows']";
    let owner = stack("owner", volume, "volumes: { rows: }");
    let guest = stack("guest", volume, "volumes: { rows: { external: true, name: owner_rows } }");

    assert_eq!(sorted(StackOrder::Adoption, &[&guest, &owner]), ["owner", "guest"]);
}

#[test]
fn file_manager_comes_last_although_others_read_files_in_its_folder() {
    let files = stack("files", "volumes: ['/srv:/srv']", "");
    let wiki = stack("wiki", "volumes: ['/srv/wiki:/data', '/srv/wiki.conf:/conf:ro']", "");

    assert_eq!(sorted(StackOrder::Adoption, &[&files, &wiki]), ["wiki", "files"]);
}

#[test]
fn writer_precedes_its_reader_beside_a_file_manager() {
    let files = stack("files", "volumes: ['/srv:/srv']", "");
    let guard = stack("guard", "volumes: ['/srv/guard:/data', '/srv/logs:/logs:ro']", "");
    let proxy = stack("proxy", "volumes: ['/srv/logs:/logs', '/srv/proxy.conf:/conf:ro']", "");

    let names = sorted(StackOrder::Adoption, &[&files, &guard, &proxy]);

    assert_eq!(names, ["proxy", "guard", "files"]);
}

#[test]
fn user_of_a_container_is_adopted_before_it_but_starts_after_it() {
    let vpn = stack("vpn", "container_name: tunnel", "");
    let loader = stack("loader", "network_mode: 'container:tunnel'", "");

    assert_eq!(sorted(StackOrder::Adoption, &[&vpn, &loader]), ["loader", "vpn"]);
    assert_eq!(sorted(StackOrder::Start, &[&loader, &vpn]), ["vpn", "loader"]);
}

#[test]
fn other_containers_need_a_new_confirmation() {
    let [mut confirmed, mut current] = [SERVICE; 2].map(|service| plan(service).agents.remove(0));
    confirmed.adoption = Some(confirmed.adopt(&[container()], &ImportNotes::default()));
    let recreated = ComposeContainer { id: "new".to_owned(), ..container() };
    current.adoption = Some(current.adopt(&[recreated], &ImportNotes::default()));

    assert_eq!(confirmed.departure_from(&confirmed, &[]), None);
    assert!(
        current
            .departure_from(&confirmed, &[])
            .unwrap()
            .contains("containers")
    );
}

#[test]
fn class_may_change_only_to_follow_an_earlier_stack_that_protects_the_folder() {
    let data = classified(MountKind::Local);
    let staying = classified(MountKind::WholeDisk);
    let owners = [data.clone()];

    assert!(data.departure_from(&staying, &[]).unwrap().contains("the class data"));
    assert_eq!(data.departure_from(&staying, &owners), None);
    assert!(staying.departure_from(&data, &owners).unwrap().contains("stays_here"));
}

#[test]
fn note_of_several_stacks_appears_once() {
    let mut own = ImportNotes::default();
    own.add(ImportNoteKind::Changed, Some("web"), "differs".to_owned());
    let mut merged = ImportNotes::default();

    merged.merge("blog", &own);
    merged.merge("wiki", &own);

    assert_eq!(merged.0.len(), 1);
    assert_eq!(merged.0[0].services, ["blog/web", "wiki/web"]);
}

/// Plans a stack with one service. `rest` are further keys at the top of its file.
fn stack(name: &str, service: &str, rest: &str) -> ImportedAgent {
    let text = format!("name: {name}\nservices: {{ main: {{ image: web, {service} }} }}\n{rest}");
    let plan = plan_text(Path::new("compose.yaml"), text, &ImportOptions::default());
    plan.unwrap().agents.remove(0)
}

fn sorted(order: StackOrder, stacks: &[&ImportedAgent]) -> Vec<String> {
    let stacks = order.sort(stacks.to_vec(), |stack| stack.spec.compose_project());
    stacks.iter().map(|stack| stack.spec.name.to_string()).collect()
}

/// Plans a stack whose only mount has this kind.
fn classified(kind: MountKind) -> ImportedAgent {
    let path = "/srv/db".to_owned();
    let facts =
        MountFacts { kind, path: path.clone(), size: Some((0, 0)), ..MountFacts::default() };
    let computer = ComputerFacts { mounts: [(path, facts)].into(), ..ComputerFacts::default() };

    let mut agent = plan(SERVICE).agents.remove(0);
    agent.classify_mounts(None, &computer);
    agent
}
