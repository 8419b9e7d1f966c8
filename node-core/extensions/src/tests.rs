//! Rules that hold for the commands of the node and of all extensions together.

use covey_harness::{Site, expect_error, join};
use covey_node::{
    control::{
        ConfirmationLevel, ErrorCode, check_device_command,
        command::{Handler, ProgramAccess},
    },
    https::DeviceRole,
};
use covey_types::certificate::Role;
use serde_json::json;

use super::{ALL, commands};

#[tokio::test]
async fn insufficient_role_is_refused_before_any_effect() {
    let site = Site::with(ALL);
    let host = site.start("otter").await;
    let observer = site.start("heron").await;
    join(&observer, &host, "observer").await;

    for entry in commands().filter(|entry| entry.role > Role::Observer) {
        // The invalid argument keeps the command from taking effect. The role is checked before the
        // arguments, so the error is still `Forbidden`.
        let refusal = expect_error(&observer, entry.name, json!({ "no_such": 1 })).await;

        assert_eq!(refusal, ErrorCode::Forbidden { required_role: entry.role }, "{}", entry.name);
    }
}

#[tokio::test]
async fn unknown_argument_is_refused_and_not_ignored() {
    let site = Site::with(ALL);
    let control = site.start("otter").await;

    for entry in commands() {
        let refusal = expect_error(&control, entry.name, json!({ "no_such": 1 })).await;

        let ErrorCode::BadArguments { reason } = refusal else {
            panic!("{refusal:?}")
        };
        assert!(reason.starts_with("unknown field `no_such`"), "{}: {reason}", entry.name);
    }
}

#[test]
fn commands_have_unique_names_and_descriptions() {
    let mut names: Vec<_> = commands().map(|entry| entry.name).collect();
    names.sort_unstable();
    names.dedup();

    assert_eq!(names.len(), commands().count());
    assert!(commands().all(|entry| entry.description.ends_with('.') && !entry.title.is_empty()));
}

#[test]
fn extensions_open_no_command_of_an_admin_to_programs() {
    for entry in ALL.iter().flat_map(|extension| extension.commands) {
        let changes_computer =
            entry.role == Role::Observer && entry.tier != ConfirmationLevel::Read;
        if entry.role > Role::Worker || changes_computer {
            assert_eq!(entry.programs, ProgramAccess::People, "{}", entry.name);
        }

        // Requests on the standard output of an agent reach only the node's own commands.
        assert!(matches!(entry.handler, Handler::Control(_)), "{}", entry.name);
    }
}

#[test]
fn restricted_devices_see_only_the_status_of_the_backup() {
    for entry in commands().filter(|entry| entry.name.starts_with("backup.")) {
        for role in [DeviceRole::Observer, DeviceRole::Responder] {
            let is_permitted = check_device_command(role, entry).is_ok();

            assert_eq!(is_permitted, entry.name == "backup.status", "{}", entry.name);
        }
    }
}
