//! Tests that error messages are readable, and that the commands they suggest work.

use clap::Parser as _;
use covey_database::{Damage, StoreError};
use covey_node::{
    StartOptions,
    driver::{self, StartError},
};
use covey_node_logic::problems::Remedy;

use super::{
    super::{
        args::{NodeVerb, StoreVerb, Verb},
        coordination,
        node::store,
        out::{Out, failure},
        run,
    },
    Covey, Name, NodeId, Scratch, fs,
};

/// Settings of a node without discovery.
pub(super) const ISOLATED_SETTINGS: &str =
    "listen = [\"127.0.0.1\"]\nmdns = false\nsame_machine = false\n";

#[tokio::test]
async fn settings_error_is_shown_with_a_marker_at_its_position() {
    let folder = Scratch::new("mistake");
    fs::write(folder.0.join(StartOptions::FILE), "lobby_port = \"x\"\n").unwrap();
    let covey = ["covey", "--data", folder.0.to_str().unwrap(), "node"];

    let error = run(Covey::parse_from(covey), &Out::new(false)).await.unwrap_err();

    assert_eq!(error.exit_code(), std::process::ExitCode::from(2));
    let text = failure(&error);
    assert!(text.contains("\n  |\n1 | lobby_port = \"x\"\n  |              ^^^\n"), "{text}");
}

#[test]
fn report_on_a_damaged_database_keeps_its_lines() {
    let source = Damage::Page("*** in database main ***\nTree 2: page 3 is free".to_owned());
    let damaged = StoreError::Damaged { path: "/srv/covey/covey.db".into(), source };

    let text = failure(&StartError::from(damaged).into());

    assert!(text.contains(" ***\nTree 2: page 3 is free\n"), "{text}");
}

/// A lone node has no peer that could refill its database, so the error must not promise that.
#[tokio::test]
async fn damaged_database_of_a_lone_node_is_replaced_as_the_error_says() {
    let folder = Scratch::new("damaged");
    fs::write(folder.0.join(StartOptions::FILE), ISOLATED_SETTINGS).unwrap();
    let options = StartOptions::in_folder(folder.0.clone()).unwrap();
    let node = covey_node::start(options.clone()).await.unwrap();
    let id = node.id();
    node.stop("test").await;
    fs::write(folder.0.join("covey.db"), [0xa5; 8_192]).unwrap();

    let text = failure(&covey_node::start(options.clone()).await.unwrap_err().into());
    let (_, command) = text.split_once("\nhere: ").unwrap();
    let covey = Covey::parse_from(command.split(' ').map(|word| word.trim_matches('"')));
    let Verb::Node(args) = covey.verb else {
        panic!("{command}")
    };
    assert!(
        matches!(args.verb, Some(NodeVerb::Store { verb: StoreVerb::Quarantine })),
        "{command}"
    );
    let outcome = driver::quarantine_database(&covey.place.options().unwrap())
        .await
        .unwrap();

    let advice = store::describe_quarantine(&outcome);
    assert!(
        advice.contains("no other computer has a copy") && !advice.contains("fill"),
        "{advice}"
    );
    let node = covey_node::start(options).await.unwrap();
    assert_eq!(node.id(), id, "it is the same one");
    node.kill().await;
}

#[test]
fn remedy_is_a_valid_command_line_and_a_known_command() {
    let name = Name::new("a").unwrap();
    for remedy in [
        Remedy::view_node(NodeId([1; 32]), "attic"),
        Remedy::view_this_node(NodeId([1; 32])),
        Remedy::quarantine_database(),
        Remedy::quarantine_raft_store(),
        Remedy::check_connection(),
        Remedy::view_consensus(),
        Remedy::view_recovery(),
        Remedy::change_roles(),
        Remedy::view_network(),
        Remedy::view_load(),
        Remedy::check_notifications(),
        Remedy::view_logs(&name),
        Remedy::view_placement(&name),
        Remedy::restart_agent(&name),
        Remedy::connect_computer(),
        Remedy::view_snapshots(&name),
        Remedy::accept_loss(&name, "attic", Some("studio"), None),
        Remedy::view_runs(&name),
        Remedy::bid(7, 4),
        Remedy::run_schedule(&name),
        Remedy::cancel_run(7),
    ] {
        assert!(is_valid_command(remedy.line.strip_prefix("covey ").unwrap()), "{remedy:?}");
        let Some(action) = &remedy.action else { continue };
        let command = &serde_json::json!(action)["command"];
        let is_known = covey_extensions::commands().any(|entry| command == entry.name);
        assert!(is_known || command == "open", "{remedy:?}");
    }
}

#[test]
fn every_command_has_a_command_line() {
    for entry in covey_extensions::commands() {
        assert!(is_valid_command(&format!("api {} {{}}", entry.name)), "{}", entry.name);
    }
    assert!(!is_valid_command("api node.list {bad"));
}

#[test]
fn commands_that_the_doctor_quotes_are_valid() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../node/src/observe/doctor");
    let mut count = 0;

    for entry in fs::read_dir(folder).unwrap() {
        let source = fs::read_to_string(entry.unwrap().path()).unwrap();
        for quote in source.split("`covey ").skip(1) {
            let (line, _) = quote.split_once('`').unwrap();
            assert!(is_valid_command(line), "covey {line}");
            count += 1;
        }
    }

    assert!(count > 0, "the advice of the doctor has moved");
}

/// Returns `true` if `line` is a valid command line: the arguments of `covey`, separated by spaces.
fn is_valid_command(line: &str) -> bool {
    let Ok(covey) = Covey::try_parse_from(["covey"].into_iter().chain(line.split(' '))) else {
        return false;
    };
    let Verb::Coordination { verb: Some(verb) } = covey.verb else {
        return true;
    };
    coordination::check_confirmed(&verb).is_ok()
}
