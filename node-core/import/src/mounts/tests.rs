//! Classes of mounts for made-up computers.

use covey_types::{
    Name, NodeId,
    agent::{
        MountClass::{self, Data, NetworkShare, Shared, StaysHere, System},
        Project, Requirement, Runtime,
    },
};
use serde_json::json;

use super::{ComputerFacts, MountFacts, MountKind, OtherMount};
use crate::ImportedAgent;

#[test]
fn each_mount_gets_a_class_with_its_reason() {
    for (mount, class, reason, is_pinned) in [
        ("cache:/a", Data, "a volume", false),
        ("/srv/db:/a", Data, "own files", false),
        ("/srv/db:/a:ro", Data, "never changes it", false),
        ("/srv/key:/run/secrets/key:ro", Data, "unencrypted", false),
        ("/srv/films:/a:ro", StaysHere, "too large", true),
        ("/data/tv:/a", StaysHere, "also used by sonarr", true),
        ("/data:/a:ro", StaysHere, "also used by sonarr", true),
        ("/stacks/vault:/a", Data, "own files", false),
        ("/subtitles:/a", Data, "own files", false),
        ("/inbox:/a:ro", Shared, "data of scanner", false),
        ("/inbox/new:/a:ro", Shared, "data of scanner", false),
        ("/inbox:/a", StaysHere, "also used by scanner", true),
        ("/inbox/new:/a", StaysHere, "also used by scanner", true),
        ("/run/dbus:/a:ro", System, "its own", false),
        ("/run/docker.sock:/a:ro", System, "wherever the stack runs", false),
        ("/run/docker.sock:/a", StaysHere, "on this computer", true),
        ("/home/ann:/a", StaysHere, "home folder", true),
        ("/var/lib:/a", StaysHere, "Covey's own folder", true),
        ("/mnt/usb:/a", StaysHere, "whole disk", true),
        ("/mnt:/a", StaysHere, "at /mnt/usb", true),
        ("/nas:/a:ro", NetworkShare, "nas:/export", false),
        ("/nas:/a", StaysHere, "failover is off", true),
        ("/etc/localtime:/a", System, "its own", false),
        ("/:/a:ro", System, "watches", true),
    ] {
        let agent = plan(mount, &[], None);

        assert_eq!((agent.mounts[0].class, agent.is_pinned()), (class, is_pinned), "{mount}");
        assert!(agent.mounts[0].reason.contains(reason), "{:?}", agent.mounts);
        assert_eq!(agent.spec.data.is_some(), class == Data, "{mount}");
    }
}

#[test]
fn small_mounts_get_the_room_first() {
    let agent = plan("/srv/books:/a /srv/db:/b", &[], None);

    assert_eq!(classes(&agent), [StaysHere, Data]);
    assert_eq!(agent.mounts[1].needed_bytes, Some(20));
    assert_eq!(agent.spec.unprotected_places().len(), 1);
}

#[test]
fn mount_within_another_one_is_stored_once() {
    let agent = plan("/srv/db:/a:ro /srv/db/logs:/b /srv/link:/c", &[], None);

    let [root] = project(&agent).data_roots().try_into().unwrap();
    assert!(root.path.starts_with("mounts/db-") && !root.is_read_only);
    assert_eq!(project(&agent).data_path("/srv/link"), Some(format!("{}/wal", root.path)));
}

#[test]
fn choice_is_followed_or_refused() {
    for (source, class, is_followed) in [
        ("/srv/db", StaysHere, true),
        ("/srv/books", Data, true),
        ("/data/tv", Data, true),
        ("/nas", NetworkShare, true),
        ("/srv/films", Data, false),
        ("/srv/db/logs", StaysHere, false),
        ("/srv/db", NetworkShare, false),
        ("/nas", Data, false),
        ("/mnt", Data, false),
        ("/var/run/docker.sock", Data, false),
        ("cache", StaysHere, false),
        ("/inbox", Data, false),
        ("/inbox", Shared, false),
    ] {
        let agent = plan(&format!("/srv/db:/db {source}:/a"), &[(source, class)], None);

        assert_eq!(project(&agent).mount_class(source) == class, is_followed, "{source}");
        assert_eq!(agent.mount_obstacles().is_empty(), is_followed, "{source}");
    }
    assert_eq!(plan("/srv/db:/a", &[("/typo", Data)], None).mount_obstacles().len(), 1);
}

#[test]
fn stored_class_outlasts_other_facts_and_other_computers() {
    let mounts = "/srv/books:/a /srv/db:/b";
    let first = plan(mounts, &[("/srv/books", Data), ("/srv/db", StaysHere)], None);

    let mut elsewhere = unclassified(mounts);
    elsewhere.classify_mounts(Some(project(&first)), &ComputerFacts::default());

    assert_eq!(plan(mounts, &[], Some(&first)).spec, first.spec);
    assert_eq!(elsewhere.spec, first.spec);
}

#[test]
fn reader_gets_the_copy_of_the_owner_and_never_its_own() {
    let reader = plan("/inbox/new:/a:ro", &[], None);
    let second_copy = plan("/inbox/new:/a:ro", &[("/inbox/new", Data)], None);

    let owner = project(&reader).mounts["/inbox/new"].owner.clone().unwrap();
    assert_eq!((owner.stack.as_str(), owner.data_path.as_str()), ("scanner", "mounts/inbox/new"));
    assert!(reader.spec.data.is_none() && reader.mount_obstacles().is_empty());
    assert!(second_copy.mount_obstacles()[0].contains("choose shared"));

    // An edit on another computer cannot examine the folder.
    let mut writer = unclassified("/inbox/new:/a");
    writer.classify_mounts(Some(project(&reader)), &ComputerFacts::default());
    assert!(writer.mount_obstacles()[0].contains("add `:ro`"));
}

#[test]
fn second_writer_of_data_is_refused_but_a_file_manager_is_not() {
    let reader = plan("/certificates:/a:ro", &[], None);
    assert_eq!(classes(&reader), [Data]);

    for (mounts, old, is_refused) in [
        ("/inbox/new:/a", None, true),
        ("/certificates:/a", Some(&reader), true),
        ("/mail:/a", None, false),
    ] {
        assert_eq!(
            plan(mounts, &[], old).mount_obstacles().len(),
            usize::from(is_refused),
            "{mounts}"
        );
    }
}

#[test]
fn socket_follows_the_kind_of_tool_unless_a_person_chooses() {
    const SOCKET: &str = "/var/run/docker.sock";

    for (image, suffix, choice, is_pinned) in [
        ("traefik:3", "", None, false),
        ("portainer/portainer-ce", ":ro", None, true),
        ("nicolargo/glances", ":ro", None, true),
        ("portainer/portainer-ce", "", Some(System), false),
        ("traefik:3", ":ro", Some(StaysHere), true),
    ] {
        let mut agent = unclassified(&format!("{SOCKET}:/socket{suffix}"));
        if let Runtime::Project(project) = &mut agent.spec.runtime {
            project.services.get_mut("app").unwrap().image = image.to_owned();
        }
        agent
            .mount_choices
            .extend(choice.map(|class| (SOCKET.to_owned(), class)));

        agent.classify_mounts(None, &ComputerFacts::default());

        assert_eq!(agent.is_pinned(), is_pinned, "{image} {choice:?}");
        assert!(agent.mount_obstacles().is_empty() && agent.spec.unprotected_places().is_empty());
    }
}

#[test]
fn share_that_becomes_writable_needs_a_choice() {
    let first = plan("/nas:/a:ro", &[], None);

    let chosen = plan("/nas:/a", &[("/nas", NetworkShare)], Some(&first));

    assert_eq!(plan("/nas:/a", &[], Some(&first)).mount_obstacles().len(), 1);
    assert!(chosen.mount_obstacles().is_empty() && !chosen.is_pinned());
    assert!(matches!(chosen.spec.requirements()[0], Requirement::Share { .. }));
}

#[test]
fn only_edits_that_move_files_need_the_home_computer() {
    let first = plan("/srv/db:/a", &[], None);

    for (mounts, choices, expected) in [
        ("/srv/db:/a cache:/b /nas:/c:ro", &[][..], None),
        ("/srv/db:/a /data/tv:/b", &[], Some("/data/tv")),
        ("/srv/db:/a", &[("/srv/db", StaysHere)], Some("/srv/db")),
        ("cache:/b", &[], Some("/srv/db")),
    ] {
        let second = plan(mounts, choices, Some(&first));

        assert_eq!(project(&second).source_needing_home(project(&first)), expected, "{mounts}");
    }
}

#[test]
fn plan_warns_of_a_standby_without_room() {
    for (free_bytes, end) in [(19, "copy or failover"), (39, "for failover"), (40, "own files")] {
        let mut agent = plan("/srv/a:/a /srv/b:/b", &[], None);

        agent.check_standby_room("attic", free_bytes);

        assert!(agent.mounts[1].reason.ends_with(end), "{:?}", agent.mounts);
    }
}

fn plan(
    mounts: &str,
    choices: &[(&str, MountClass)],
    old: Option<&ImportedAgent>,
) -> ImportedAgent {
    let mut agent = unclassified(mounts);
    agent.mount_choices = choices.iter().map(|(path, class)| ((*path).into(), *class)).collect();
    let paths = project(&agent)
        .mount_sources()
        .into_iter()
        .filter(|path| path.starts_with('/'));
    let other = |user: &str, source: &str| OtherMount {
        user: user.to_owned(),
        source: source.to_owned(),
        is_writable: !matches!(user, "backup" | "player" | "reader"),
        data_path: matches!(user, "scanner" | "reader" | "postfix")
            .then(|| "mounts/inbox".to_owned()),
        ..OtherMount::default()
    };
    let computer = ComputerFacts {
        node: Some(NodeId([7; 32])),
        room_bytes: 1_000,
        node_folders: vec!["/var/lib/covey".to_owned()],
        mounts: paths.map(|path| (path.to_owned(), facts(path))).collect(),
        others: vec![
            other("sonarr", "/data/tv"),
            other("backup", "/srv"),
            other("monitor", "/"),
            other("files", "/stacks"),
            other("player", "/subtitles"),
            other("scanner", "/inbox"),
            other("reader", "/certificates"),
            other("postfix", "/mail/spool"),
        ],
        ..ComputerFacts::default()
    };

    agent.classify_mounts(old.map(project), &computer);
    agent
}

fn facts(path: &str) -> MountFacts {
    let mut facts = MountFacts { path: path.into(), size: Some((10, 1)), ..MountFacts::default() };
    match path {
        "/srv/books" => facts.size = Some((660, 1)),
        "/srv/films" => facts.size = Some((5_000, 1)),
        "/srv/link" => facts.path = "/srv/db/wal".to_owned(),
        "/mnt" => facts.inner_disks = vec!["/mnt/usb".to_owned()],
        "/mnt/usb" => facts.kind = MountKind::WholeDisk,
        "/nas" => facts.kind = MountKind::Share("nas:/export".to_owned()),
        _ => {}
    }
    facts
}

fn unclassified(mounts: &str) -> ImportedAgent {
    let volumes: Vec<&str> = mounts.split(' ').collect();
    let project = json!({ "compose_name": "app", "services": { "app": { "image": "app", "volumes": volumes } } });
    let project: Project = serde_json::from_value(project).unwrap();
    ImportedAgent::new("app".to_owned(), project.into_spec(Name::new("app").unwrap(), Vec::new()))
}

fn project(agent: &ImportedAgent) -> &Project {
    let Runtime::Project(project) = &agent.spec.runtime else {
        panic!("{agent:?}")
    };
    project
}

fn classes(agent: &ImportedAgent) -> Vec<MountClass> {
    agent.mounts.iter().map(|mount| mount.class).collect()
}
