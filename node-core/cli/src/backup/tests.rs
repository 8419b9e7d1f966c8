//! Arguments, exit codes and ages of `covey backup`.

use clap::Parser as _;
use covey_backup::StoredRun;
use covey_types::{NodeId, Wall};
use serde_json::json;

use super::*;
use crate::{
    args::{Covey, Verb},
    backup_age::status_line,
};

#[test]
fn only_a_new_complete_result_is_a_success() {
    let complete = BackupResult {
        node: NodeId([1; 32]),
        started: Wall(1),
        ended: Wall(2),
        outcome: BackupOutcome::Complete,
        error: None,
    };
    let partial = BackupResult { outcome: BackupOutcome::Partial, ..complete.clone() };

    require_complete("it", Some(&complete), Some(&partial)).unwrap();
    require_complete("it", Some(&complete), Some(&complete)).unwrap_err();
    require_complete("it", Some(&partial), None).unwrap_err();
    require_complete("it", None, None).unwrap_err();
}

#[test]
fn status_shows_the_age_of_the_oldest_part() {
    let mut view: BackupView = serde_json::from_value(json!({
        "repository": "/mnt/usb", "options": BackupOptions::new("UTC".to_owned()), "summary": "",
        "is_healthy": true, "last_complete": 9_000, "mount_choices": [], "warnings": [],
        "agents": [{ "name": "wiki", "taken": 3_000, "left_out": [] }],
    }))
    .unwrap();
    assert_eq!(status_line(&view, Wall(10_000)), "backup    7s old");

    view.agents[0].taken = None;
    assert!(status_line(&view, Wall(10_000)).contains("not complete"));
}

#[test]
fn run_is_selected_by_id_age_or_listed_time() {
    let runs = [("3d000000aa", clock::wall()), ("77777777bb", Wall(60_500))].map(|(id, time)| {
        let (id, writer) = (id.to_owned(), String::new());
        StoredRun { id, writer, time, is_complete: true, is_damaged: false }
    });

    assert_eq!(browse::select_run(&runs, None).unwrap(), &runs[0]);
    for selector in ["77777777", "3d", "yesterday", "1970-01-01T00:01:00Z"] {
        assert_eq!(browse::select_run(&runs, Some(selector)).unwrap(), &runs[1], "{selector}");
    }
    for selector in ["deadbeef", "1970-01-01T00:00:59Z"] {
        browse::select_run(&runs, Some(selector)).unwrap_err();
    }
}

#[test]
fn mistyped_address_is_no_folder_and_is_not_repeated() {
    for address in ["ann@nas", "nas:backup", "sftp://ann:hunter2@nas/backup"] {
        let error = credentials::parse_address(address).unwrap_err();

        assert!(!error.to_string().contains("hunter2"), "{error}");
    }
}

#[test]
fn options_without_an_effect_are_refused() {
    for line in [
        "covey backup edit --ssh-key key",
        "covey backup ls --password-file password",
        "covey backup ls wiki --backup 3d",
        "covey backup restore --sheet sheet --ssh-key key",
        "covey backup restore wiki --replace --into folder",
    ] {
        assert!(Covey::try_parse_from(line.split(' ')).is_err(), "{line}");
    }
    edit_options("--exclude wiki:/srv/other").unwrap_err();
}

#[test]
fn edit_keeps_the_options_that_it_does_not_name() {
    let changes = edit_options("--keep-daily 30 --include wiki:/srv/films/").unwrap();

    assert_eq!(changes.retention, Some(BackupRetention { daily: 30, weekly: 9, monthly: 9 }));
    let sources: Vec<_> = changes
        .mounts
        .unwrap()
        .into_iter()
        .map(|mount| mount.source)
        .collect();
    assert_eq!(sources, ["/srv/films", "/srv/photos"]);
}

fn edit_options(arguments: &str) -> CliResult<BackupOptionChanges> {
    let line = format!("covey backup edit {arguments}");
    let Verb::Backup { verb: Some(BackupVerb::Edit { options, exclude, .. }), .. } =
        Covey::try_parse_from(line.split(' ')).unwrap().verb
    else {
        panic!("{line}")
    };

    let mut current = BackupOptions::new("UTC".to_owned());
    current.retention = BackupRetention { daily: 9, weekly: 9, monthly: 9 };
    current.mounts.insert(BackupMount {
        agent: Name::new("wiki").unwrap(),
        source: "/srv/photos".to_owned(),
    });
    option_changes(current, options, &exclude)
}
