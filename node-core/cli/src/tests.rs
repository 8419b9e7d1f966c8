//! Parsing of arguments, and formatting of output.

mod advice;
mod docker;
mod documents;
mod endpoint;

use std::{fs, path::PathBuf, time::Duration};

use clap::{CommandFactory as _, Parser as _, error::ErrorKind};
use covey_node::control::{GetStatus, endpoint::Endpoint};
use covey_node_logic::{
    node::StatusView,
    pairing::PairingView,
    problems::{ProblemKind, ProblemView, Remedy},
};
use covey_types::{
    ClusterId, Name, NodeId, Wall,
    agent::{AgentExit, ExitReason, Program, RestartPolicy, Runtime},
    certificate::Role,
    node_summary::RequestView,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use super::{
    CliError,
    args::{Covey, EverydayVerb, NodeVerb, StartArgs, Verb},
    client::Client,
    coordination::check_confirmed,
    find_node,
    node::status_text,
    out::{Out, clean, clean_lines, table},
    pairing::{find_request, requests_text},
    run, spec, text,
    text::describe_exit,
};

#[test]
fn arguments_are_consistent() {
    Covey::command().debug_assert();
}

#[test]
fn profile_option_overrides_the_data_folder_variable() {
    let folder = |line: &[&str]| {
        let covey = Covey::try_parse_from(["covey", "status"].iter().chain(line)).unwrap();
        covey.place.folder(Some("/variable".into()))
    };

    assert_eq!(folder(&["--profile", "second"]), None);
    assert_eq!(folder(&["--data", "/option"]), Some("/option".into()));
    assert_eq!(folder(&[]), Some("/variable".into()));
}

#[test]
fn status_begins_with_the_headline_and_the_problems() {
    let name = Name::new("web").unwrap();
    let subject = covey_types::alert::Subject::Agent(name.clone());
    let problem = ProblemView::new(ProblemKind::AgentUnhealthy, subject, "web keeps crashing");
    let status = StatusView {
        network: None,
        away: false,
        former_members: Vec::new(),
        node: NodeId([1; 32]),
        name: "kitchen".to_owned(),
        cluster: ClusterId([2; 32]),
        cluster_name: "home".to_owned(),
        role: Role::Admin,
        version: "1".to_owned(),
        nodes_alive: 1,
        nodes_known: 3,
        agents_running: 0,
        agents_known: 0,
        converged: 1,
        messages_per_s: 0,
        writable: true,
        witness: covey_types::uplink::Witness::Router,
        headline: "1 agent is not healthy".to_owned(),
        summary: "1 computer is on.".to_owned(),
        verdict: None,
        problems: vec![problem.clone().remedy(Remedy::view_logs(&name)), problem.quiet()],
        frozen: None,
        questions: Vec::new(),
    };

    let text = status_text(&status, &text::NodeNameTable::default());

    let start = "problem   web keeps crashing\n          View logs: covey logs web\nnotice    web";
    let headline = "1 agent is not healthy\n1 computer is on.\n\n";
    assert!(text.starts_with(&format!("{headline}{start}")), "{text}");
    assert!(text.contains("computer  kitchen, admin, version 1\ncluster   home\n"), "{text}");
}

#[test]
fn every_command_has_a_description() {
    fn check(command: &clap::Command) {
        for verb in command.get_subcommands().filter(|verb| verb.get_name() != "help") {
            assert!(verb.get_about().is_some(), "{}", verb.get_name());
            assert!(!["list", "remove"].contains(&verb.get_name()), "{}", command.get_name());
            let mut arguments = verb.get_arguments();
            let undocumented_argument = arguments.find(|argument| argument.get_help().is_none());
            assert!(
                undocumented_argument.is_none(),
                "{} {undocumented_argument:?}",
                verb.get_name()
            );
            check(verb);
        }
    }

    check(&Covey::command());
}

#[test]
fn setup_without_questions_grants_management_only_if_it_is_named() {
    use crate::args::{SetupPart, Verb};

    let skips = |line: &str, part| match parse(line).unwrap().verb {
        Verb::Setup(args) => args.lacks_consent_to(part),
        verb => panic!("{verb:?}"),
    };

    assert!(skips("setup --yes", SetupPart::Management));
    assert!(skips("setup --yes --invite", SetupPart::Management));
    assert!(!skips("setup --yes --with management", SetupPart::Management));
    assert!(!skips("setup --yes", SetupPart::Service));
    assert!(!skips("setup", SetupPart::Management));
}

#[test]
fn assistant_gets_no_tools_without_a_choice() {
    for line in [
        "mcp dice files:read",
        "mcp --all",
        "mcp --covey read",
        "mcp --ask person,models",
        "assistant add a dice",
    ] {
        assert!(parse(line).is_ok(), "{line}");
    }
    for line in ["mcp", "mcp --search", "mcp dice --all", "mcp files:", "assistant add a"] {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn unique_prefix_selects_a_command() {
    assert!(parse("coord sem acquire door 2").is_ok());
    assert_eq!(parse("st a").unwrap_err().kind(), ErrorKind::InvalidSubcommand);
}

#[tokio::test]
async fn stop_without_a_name_asks_whether_agent_or_node_is_meant() {
    let error = run(parse("stop").unwrap(), &Out::new(false)).await.unwrap_err();

    assert_eq!(error.exit_code(), std::process::ExitCode::from(2));
    let text = error.to_string();
    assert!(text.contains("`covey stop NAME`") && text.contains("`covey node stop`"), "{text}");
}

#[test]
fn setting_applies_to_the_cluster_to_one_node_or_locally() {
    for line in [
        "setting list",
        "setting list lock",
        "setting set log.level=debug locks.lease=1m --expect 7 --queue",
        "setting set log.level=debug --node kitchen",
        "setting unset log.level --here",
        "setting rollback 0",
        "setting watch --after 7",
    ] {
        assert!(parse(line).is_ok(), "{line}");
    }
    for line in [
        "setting set",
        "setting set log.level",
        "setting set log.level=debug --here --node kitchen",
        "setting set log.level=debug --here --queue",
        "setting unset Log",
        "setting rollback",
    ] {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn start_takes_exactly_one_thing_to_run() {
    for line in [
        "start a --builtin echo",
        "start a --spec a.json --on kitchen",
        "start --spec a.json",
        "start a",
        "start a --wait 0s --json",
        "start a --image nginx:1 --port 80 -- nginx",
        "start a --file a.py --env K=V --restart transient -- python3 a.py --flag",
        "start a --keep-data --copy-every 10s --data /tmp/node -- sh",
        "start a --url https://api.example.com/v1 --secret API_KEY",
    ] {
        assert!(parse(line).is_ok(), "{line}");
    }
    for line in [
        "start a --env K=V",
        "start a --replicas 2",
        "start a --replace",
        "start --builtin echo",
        "start -- python3",
        "start a --builtin echo --spec a.json",
        "start a --builtin echo -- python3",
        "start a --builtin echo --file a.py",
        "start A --builtin echo",
        "start a --builtin echo --keep-data",
        "start a --url https://api.example.com/v1 --port 80",
        "start a --url https://api.example.com/v1 -- sh",
        "start a --copy-every 10s -- sh",
    ] {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn command_of_a_job_follows_its_options() {
    for line in [
        "run -- uname -a",
        "run --on kitchen --send a b --fetch out/* --env K=V -- make -j",
        "run --detach -- make",
        "map --jobs 4 --send {} --fetch {.}.gz -- gzip {} ::: a b",
        "map --name film --keep-going -- wc",
        "job cancel 7 8",
    ] {
        assert!(parse(line).is_ok(), "{line}");
    }
    for line in ["run", "run uname", "run --detach --fetch a -- make", "map --jobs 0 -- wc", "map"]
    {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn conflicting_arguments_are_refused() {
    for line in [
        "agent move a",
        "agent move a kitchen --anywhere",
        "node label",
        "node label a=b --none",
        "node allow",
        "agent call a get {bad",
        "node invite --ttl soon",
        "name register",
        "name deregister",
        "name deregister a --matching",
        "name search --min cores=many",
        "name namespace set desk nowhere",
    ] {
        let error = parse(line).unwrap_err();
        assert_eq!(error.exit_code(), 2, "{line}");
        assert_ne!(error.kind(), ErrorKind::DisplayHelp, "{line}");
    }
}

/// `recovery` and `recover` differ by one letter, and only the first changes nothing.
#[test]
fn discarding_cluster_data_needs_confirmation() {
    for (line, confirmed) in [
        ("coordination recovery", true),
        ("coordination recover", false),
        ("coordination recover --yes", true),
        ("coordination quarantine", false),
        ("coordination quarantine --yes", true),
    ] {
        let Verb::Coordination { verb: Some(verb) } = parse(line).unwrap().verb else {
            panic!("{line}")
        };

        assert_eq!(check_confirmed(&verb).is_ok(), confirmed, "{line}");
    }
}

#[test]
fn global_options_may_follow_the_command() {
    let folder = tempfile::tempdir().unwrap();

    let covey = parse(&format!("node ls --json --data {}", folder.path().display())).unwrap();

    assert!(covey.json);
    assert!(matches!(&covey.verb, Verb::Node(args) if matches!(args.verb, Some(NodeVerb::Ls))));
    assert_eq!(covey.place.data_folder().unwrap(), folder.path());
}

#[test]
fn table_columns_align_with_their_titles() {
    let rows = [["otter", "7", "-"], ["blue-heron", "12", "3.1ms"]];
    let rows = rows.map(|row| row.map(str::to_owned).to_vec());

    let text = table(&["NAME", ">AGENTS", ">RTT"], &rows);

    let expected = "\
NAME        AGENTS    RTT
otter            7      -
blue-heron      12  3.1ms";
    assert_eq!(text, expected);
}

#[test]
fn optional_column_appears_only_with_a_value() {
    let rows = [["a", "-", "1"], ["b", "", "-"]].map(|row| row.map(str::to_owned).to_vec());

    assert_eq!(table(&["N", "NOTE?", ">RUNS?"], &rows), "N  RUNS\na     1\nb     -");
}

#[test]
fn needed_label_may_have_a_value() {
    let args = start(&["--builtin", "echo", "--needs", "gpu", "--needs", "room=lab"]);

    let placement = spec::from_args(&args).unwrap().placement;

    assert_eq!(placement.capabilities, ["gpu"]);
    assert_eq!(placement.labels, [("room".to_owned(), "lab".to_owned())].into());
}

#[test]
fn table_is_aligned_by_the_width_on_the_screen() {
    let rows = [["台所", "1"], ["cafe\u{301}", "2"]].map(|row| row.map(str::to_owned).to_vec());

    assert_eq!(table(&["NAME", "N"], &rows), "NAME  N\n台所  1\ncafe\u{301}  2");
}

#[test]
fn remote_names_cannot_inject_terminal_escapes() {
    assert_eq!(clean("a\u{1b}[31mb\r\nc"), "a\u{fffd}[31mb\u{fffd}\u{fffd}c");
    assert!(!table(&["N"], &[vec!["\u{1b}]0;x\u{7}".to_owned()]]).contains('\u{1b}'));
}

#[test]
fn error_marker_stays_on_its_own_line() {
    let toml_error = toml::from_str::<toml::Table>("lobby_port = \u{1b}")
        .unwrap_err()
        .to_string();

    let text = clean_lines(&toml_error);

    assert!(text.contains("\n  |\n1 | lobby_port = \u{fffd}\n  |              ^"), "{text}");
}

#[test]
fn node_is_found_by_name_or_by_the_start_of_its_id() {
    let nodes = [(NodeId([0xaa; 32]), "otter"), (NodeId([0xab; 32]), "heron")];

    assert_eq!(find_node::node("otter", &nodes).unwrap(), nodes[0].0);
    assert_eq!(find_node::node("ABAB", &nodes).unwrap(), nodes[1].0);
    assert_eq!(find_node::node(&nodes[1].0.to_string(), &[]).unwrap(), nodes[1].0);
    assert!(find_node::node("ab", &nodes).is_err(), "two digits are an accident");
    assert!(find_node::node("kitchen", &nodes).is_err());
}

#[test]
fn ambiguous_node_is_refused_with_all_candidates() {
    let nodes = [(NodeId([0xaa; 32]), "otter"), (NodeId([0xab; 32]), "otter")];

    let error = find_node::node("otter", &nodes).unwrap_err().to_string();

    assert!(error.contains("otter (aaaaaaaa), otter (abababab)"), "{error}");
}

#[test]
fn request_is_found_by_its_code_however_it_is_typed() {
    let requests = [request(1, "otter", "123456"), request(2, "heron", "654321")];

    for text in ["654321", "654 321", "654-321", "heron", "02020202"] {
        assert_eq!(find_request(text, &requests).unwrap().name, "heron", "{text}");
    }
    assert!(find_request("111111", &requests).is_err());
}

#[test]
fn requests_show_the_code_as_the_other_screen_does() {
    let pairing =
        PairingView { requests: vec![request(1, "otter", "123456")], ..PairingView::default() };

    let text = requests_text(&pairing);

    assert!(text.contains("otter  123 456  owl tea sun map"), "{text}");
}

#[test]
fn durations_are_parsed_in_common_notations() {
    assert_eq!(text::parse_span("30s"), Ok(Duration::from_secs(30)));
    assert_eq!(text::parse_span("500ms"), Ok(Duration::from_millis(500)));
    assert_eq!(text::parse_span("2h"), Ok(Duration::from_hours(2)));
    for text in ["", "10", "s", "-1s", "1.5h", "10 s", "99999999999999999999d"] {
        assert!(text::parse_span(text).is_err(), "{text}");
    }
}

#[test]
fn timestamps_are_shown_as_calendar_dates() {
    for (wall, text) in [
        (0, "1970-01-01T00:00:00Z"),
        (951_782_399_999, "2000-02-28T23:59:59Z"),
        (951_782_400_000, "2000-02-29T00:00:00Z"),
        (1_709_251_200_000, "2024-03-01T00:00:00Z"),
        (4_107_542_400_000, "2100-03-01T00:00:00Z"),
    ] {
        assert_eq!(text::format_time(Wall(wall)), text);
    }
}

#[test]
fn files_of_a_specification_are_relative_to_it() {
    let folder = Scratch::new("spec");
    fs::write(folder.0.join("a.py"), "print(1)").unwrap();
    let text = r#"{ "runtime": { "kind": "program", "command": ["python3", "a.py"],
        "files": ["a.py"] }, "capabilities": ["x"] }"#;
    fs::write(folder.0.join("a.json"), text).unwrap();
    let path = folder.0.join("a.json").display().to_string();

    let args = start(&["--spec", &path, "--cap", "y", "--restart", "temporary"]);
    let spec = spec::from_args(&args).unwrap();

    let Runtime::Program(Program { files, .. }) = spec.runtime else {
        panic!("no program")
    };
    assert_eq!((files[0].path.as_str(), &*files[0].contents), ("a.py", &b"print(1)"[..]));
    assert_eq!(spec.capabilities, ["x", "y"]);
    assert_eq!(spec.restart.policy, RestartPolicy::Temporary);
}

#[test]
fn specification_may_contain_its_name() {
    let folder = Scratch::new("named");
    let text = r#"{ "name": "b", "runtime": { "kind": "builtin", "agent": "echo" } }"#;
    fs::write(folder.0.join("b.json"), text).unwrap();
    let path = folder.0.join("b.json").display().to_string();

    let args = start_args(&["--spec", &path]);
    assert_eq!(spec::from_args(&args).unwrap().name.as_str(), "b");
    let error = spec::from_args(&start(&["--spec", &path])).unwrap_err();
    assert!(matches!(&error, CliError::Usage(text) if text.contains("not \"a\"")), "{error}");
}

#[test]
fn specification_with_a_misspelt_field_is_refused() {
    let folder = Scratch::new("misspelt");
    let text = r#"{ "runtime": { "kind": "builtin", "agent": "echo" }, "capabilites": ["x"] }"#;
    fs::write(folder.0.join("a.json"), text).unwrap();
    let path = folder.0.join("a.json").display().to_string();

    let error = spec::from_args(&start(&["--spec", &path])).unwrap_err();

    assert!(matches!(&error, CliError::Usage(text) if text.contains("capabilites")), "{error}");
}

#[test]
fn file_is_sent_under_the_given_name() {
    let folder = Scratch::new("file");
    fs::write(folder.0.join("a.py"), "x").unwrap();
    let path = folder.0.join("a.py").display().to_string();

    let args = start(&["--file", &path, "--file", &format!("{path}=lib/b.py"), "--", "python3"]);
    let spec = spec::from_args(&args).unwrap();

    let Runtime::Program(Program { files, .. }) = spec.runtime else {
        panic!("no program")
    };
    assert_eq!(files.iter().map(|file| &*file.path).collect::<Vec<_>>(), ["a.py", "lib/b.py"]);
}

#[test]
fn image_makes_the_agent_a_container() {
    let args = ["--image", "postgres:16", "--tcp", "5432", "--volume", "data:/data"];
    let spec = spec::from_args(&start(&args)).unwrap();

    let container = spec.runtime.standalone_service().unwrap();
    assert_eq!(container.image, "postgres:16");
    assert_eq!(container.volumes, ["data:/data"]);
    assert_eq!(spec.ports[0].number, Some(5432));
    let error = spec::from_args(&start(&["--image", "search:1", "--mcp"])).unwrap_err();
    assert!(error.to_string().contains("--port"), "{error}");
    assert!(spec::from_args(&start(&["--image", "search:1", "--mcp", "--port", "80"])).is_ok());
}

#[test]
fn named_volume_is_the_data_of_a_container() {
    let interval = |line: &str| {
        let args: Vec<&str> = ["--image", "notes:1"].into_iter().chain(line.split(' ')).collect();
        spec::from_args(&start(&args)).map(|spec| spec.data.map(|data| data.copy_every_s))
    };

    assert_eq!(interval("-v notes:/data --secret KEY --cpus 1").unwrap(), Some(5));
    assert_eq!(interval("-v notes:/data --copy-every 9s").unwrap(), Some(9));
    assert_eq!(interval("-v /srv:/srv --external-volume old:/data").unwrap(), None);
    for line in [
        "-v /srv:/srv --copy-every 9s",
        "-v notes:/data --data-from src",
        "-v notes:/data --external-volume notes:/old",
    ] {
        assert!(interval(line).is_err(), "{line}");
    }
}

#[test]
fn mcp_server_gets_a_minute_to_start() {
    let spec = |args: &[&str]| spec::from_args(&start(args));

    let local = spec(&["--mcp", "--approve", "delete_*", "--", "server"]).unwrap();

    assert_eq!(local.limits.start_ms, 60_000);
    assert!(local.mcp.unwrap().needs_approval("delete_file"));
}

/// Tests run in the folder of their package.
#[test]
fn files_with_relative_paths_in_a_command_are_sent_along() {
    let command_and_files = |arguments: &[&str]| {
        let spec = spec::from_args(&start(arguments)).unwrap();
        let Runtime::Program(program) = spec.runtime else {
            panic!("no program")
        };
        let Program { command, files, .. } = program;
        (command, files.into_iter().map(|file| file.path).collect::<Vec<_>>())
    };
    let words = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();

    let (command, files) =
        command_and_files(&["--", "./src/lib.rs", "Cargo.toml", "src", "/etc/hosts", "-v.1"]);
    assert_eq!(command, ["./src/lib.rs", "Cargo.toml", "src", "/etc/hosts", "-v.1"]);
    assert_eq!(files, ["src/lib.rs", "Cargo.toml"]);
    let from_parent_folder = command_and_files(&["--", "../../README.md"]);
    assert_eq!(from_parent_folder, (words(&["./README.md"]), words(&["README.md"])));
    let (_, named_twice) = command_and_files(&["--", "cat", "../../README.md", "../../README.md"]);
    assert_eq!(named_twice, ["README.md"]);
    let with_new_name = command_and_files(&["--file", "Cargo.toml=run", "--", "./run"]);
    assert_eq!(with_new_name, (words(&["./run"]), words(&["run"])));
}

#[test]
fn missing_relative_program_is_refused_with_a_hint_at_the_file_option() {
    let error = spec::from_args(&start(&["--", "./no-such.py"])).unwrap_err();

    let CliError::Usage(text) = &error else {
        panic!("{error}")
    };
    assert!(text.starts_with("there is no file ./no-such.py; `--file` sends"), "{text}");
}

#[test]
fn failed_start_shows_the_last_line_that_the_program_wrote() {
    let name = Name::new("a").unwrap();
    let exit = |code, tail: &[&str]| AgentExit {
        reason: ExitReason::Exited { code },
        tail: tail.iter().map(|line| (*line).to_owned()).collect(),
        handling: false,
    };
    let text = |exit: AgentExit| describe_exit(&name, "failed", Some(&exit));

    assert_eq!(
        text(exit(3, &["reading", "disk is missing"])),
        "a has failed: exited with code 3: \"disk is missing\"; more: `covey logs a`"
    );
    assert!(text(exit(0, &[])).contains("went into the background"));
    assert!(
        text(exit(1, &["ModuleNotFoundError: No module named 'flask'"])).contains("`--folder .`")
    );

    let npm = text(exit(
        254,
        &[
            "npm error enoent Could not read package.json: Error: ENOENT: no such file",
            "npm error A complete log of this run can be found in: debug-0.log",
        ],
    ));
    assert!(npm.contains("Could not read package.json") && npm.contains("`--file .`"), "{npm}");
}

#[test]
fn sync_replication_needs_data_and_excludes_lossy_options() {
    let args = start(&["--port", "0", "--keep-data", "--sync-replication", "--", "python3"]);

    assert!(spec::from_args(&args).unwrap().is_synchronous());
    assert!(parse("start a --sync-replication -- python3").is_err());
    assert!(
        parse("start a --keep-data --sync-replication --takeover-after 1m -- python3").is_err()
    );
}

#[test]
fn missing_file_is_a_usage_error() {
    let error = spec::from_args(&start(&["--file", "/no/such/file", "--", "python3"])).unwrap_err();

    assert_eq!(error.exit_code(), std::process::ExitCode::from(2));
}

#[test]
fn node_cannot_be_started_with_a_name_that_rename_refuses() {
    for name in ["", " ", "a\nb", &"x".repeat(41)] {
        let error = Covey::try_parse_from(["covey", "node", "--name", name]).unwrap_err();

        assert_eq!(error.exit_code(), 2, "{name:?}");
        assert!(error.to_string().contains("1 to 40 characters"), "{error}");
    }
    assert!(parse("node --name kitchen").is_ok());
}

#[tokio::test]
async fn stale_control_file_leaks_no_token() {
    let folder = Scratch::new("gone");
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let token = covey_node::control::Token::new([7; 32]).reveal();
    let url = format!("http://{}", server.local_addr().unwrap());
    let _control_file = Endpoint { url, token: token.clone(), pid: 1 }
        .write_to(&folder.0)
        .unwrap();
    let exit_code = |error: CliError| (error.exit_code(), error.to_string());

    // No process holds the folder.
    let (code, _) = exit_code(Client::find(&folder.0).unwrap_err());
    assert_eq!(code, std::process::ExitCode::from(3));

    // A node of this machine holds the folder, and the port belongs to another program.
    fs::write(folder.0.join("lock"), "12\n").unwrap();
    let lock = fs::File::open(folder.0.join("lock")).unwrap();
    lock.lock().unwrap();
    let client = Client::find(&folder.0).unwrap();
    let other_program = async {
        let (mut stream, _) = server.accept().await.unwrap();
        let mut request = vec![0; 4_096];
        let length = stream.read(&mut request).await.unwrap();
        stream
            .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
            .await
            .unwrap();
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).await.unwrap();
        String::from_utf8([&request[..length], &rest].concat()).unwrap()
    };
    let (result, request) = tokio::join!(client.request(&GetStatus {}), other_program);
    let (code, _) = exit_code(result.unwrap_err());
    assert_eq!(code, std::process::ExitCode::from(3));
    assert!(request.contains("/api/proof/") && !request.contains(&token), "{request}");
}

fn parse(line: &str) -> Result<Covey, clap::Error> {
    Covey::try_parse_from(["covey"].into_iter().chain(line.split(' ')))
}

/// Parses `covey start a` with further `arguments`.
fn start(arguments: &[&str]) -> StartArgs {
    start_args(&[&["a"], arguments].concat())
}

fn start_args(arguments: &[&str]) -> StartArgs {
    let line = ["covey", "start"].into_iter().chain(arguments.iter().copied());
    let verb = Covey::try_parse_from(line).unwrap().verb;
    let Verb::Everyday(EverydayVerb::Start(args)) = verb else {
        panic!("{verb:?}")
    };
    *args
}

fn request(seed: u8, name: &str, digits: &str) -> RequestView {
    RequestView {
        host: None,
        progress: Default::default(),
        node: NodeId([seed; 32]),
        name: name.to_owned(),
        os: "linux".to_owned(),
        digits: digits.to_owned(),
        words: ["owl", "tea", "sun", "map"].map(str::to_owned).to_vec(),
        expires: Wall(u64::MAX),
    }
}

/// Temporary folder that is removed on drop.
struct Scratch(PathBuf);

impl Scratch {
    fn new(name: &str) -> Self {
        let folder = std::env::temp_dir().join(format!("covey-cli-{}-{name}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        Self(folder)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        drop(fs::remove_dir_all(&self.0));
    }
}
