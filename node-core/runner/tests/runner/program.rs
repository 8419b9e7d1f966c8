//! Programs as agents: calls, exits and output.

use std::{net::TcpListener, sync::Arc, time::Duration};

use covey_runner::{HostEvent, LocalCall, LocalCallError};
use covey_types::{
    ContentId, Epoch,
    agent::{AgentSpec, ExitReason, HealthCheck, LogStream, Port, Program, Runtime, Stdio},
    secret::SecretName,
};
use futures::future::join_all;
use tokio::{sync::watch, time::Instant};

use crate::support::{
    WAIT_TIMEOUT, World, call, eventually, is_clean_stop, is_running, name, program, python,
    request,
};

#[tokio::test]
async fn python_agent_answers() {
    let mut world = World::new();
    world.run(&python("greeter")).await;

    assert_eq!(
        world.call_json("greeter", "echo", "{\n\"a\":\r\n1}").await,
        serde_json::json!({"a": 1})
    );
    assert_eq!(
        world.call_json("greeter", "complain", r#"{"text": "x"}"#).await,
        serde_json::Value::Null
    );
    let error = world.call("greeter", "nonsense", "").await.unwrap_err();
    let LocalCallError::Agent { code, message, data } = error else {
        panic!("{error:?}")
    };
    assert_eq!((code, message.as_str()), (-32_601, "no such method"));
    assert_eq!(&data[..], br#"["nonsense"]"#);
}

#[tokio::test]
async fn program_finds_its_stored_files() {
    let mut world = World::new();
    let mut spec = python("greeter");
    let Runtime::Program(program) = &mut spec.runtime else {
        panic!()
    };
    (program.files, program.tree) = (Vec::new(), Some(ContentId([7; 32])));

    world.run(&spec).await;

    assert_eq!(world.call_json("greeter", "echo", "[1]").await, serde_json::json!([1]));
}

/// A notification has no id and gets no response. The idempotency key is a separate field.
#[tokio::test]
async fn notification_and_idempotency_key_reach_the_program() {
    let mut world = World::new();
    world.run(&python("greeter")).await;
    let call = |method: &str, params: &str| request(method, params, WAIT_TIMEOUT);
    let notification = LocalCall { expects_response: false, ..call("keep", r#"{"n":1}"#) };
    let keyed_call = LocalCall { key: Some("k\"1".into()), ..call("keep", r#"{"n":2}"#) };

    let result = world
        .host
        .call(&name("greeter"), Epoch(1), notification)
        .await
        .unwrap();
    world.host.call(&name("greeter"), Epoch(1), keyed_call).await.unwrap();

    assert!(result.is_empty());
    let received = world.call_json("greeter", "kept", "").await;
    assert_eq!(received, serde_json::json!([[{"n": 1}, null, false], [{"n": 2}, "k\"1", true]]));
}

/// Notifications occupy mailbox slots until they are written to the program. A notification to a
/// full mailbox is refused.
#[tokio::test]
async fn notifications_to_an_agent_that_does_not_read_are_bounded() {
    let mut world = World::new();
    let mut spec = python("greeter");
    spec.limits.mailbox = 4;
    world.run(&spec).await;
    let params = format!("[{:?}]", "x".repeat(1 << 19));
    let notification =
        || LocalCall { expects_response: false, ..request("echo", &params, WAIT_TIMEOUT) };
    let hang = LocalCall { expects_response: false, ..request("hang", "", WAIT_TIMEOUT) };
    world.host.call(&name("greeter"), Epoch(1), hang).await.unwrap();

    // Messages in the pipe and in the current write have left the mailbox.
    let mut error = None;
    for _ in 0..16 {
        error = world
            .host
            .call(&name("greeter"), Epoch(1), notification())
            .await
            .err();
        if error.is_some() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    assert_eq!(error, Some(LocalCallError::Busy));
}

#[tokio::test]
async fn agent_gets_its_own_variables_and_none_of_the_node() {
    let mut world = World::new();
    let mut spec = python("space/greeter");
    let Runtime::Program(Program { env, .. }) = &mut spec.runtime else {
        panic!()
    };
    env.extend([("COLOUR", "red"), ("COVEY_EPOCH", "9")].map(|(k, v)| (k.into(), v.into())));
    world.run(&spec).await;

    let report = world.call_json("space/greeter", "about", "").await;

    let environment = report["environment"].as_object().unwrap();
    assert_eq!(environment["COVEY_AGENT"], "space/greeter");
    assert_eq!(environment["COVEY_NODE"], "07".repeat(32));
    assert_eq!(environment["COVEY_EPOCH"], "1");
    assert_eq!(environment["COLOUR"], "red");
    assert!(!environment.contains_key("CARGO_MANIFEST_DIR"));
    assert_eq!(report["files"], serde_json::json!(["agent.py"]));
    let folder = world.agents_folder().join("space+greeter/1").canonicalize().unwrap();
    assert_eq!(report["folder"], folder.to_str().unwrap());
}

#[tokio::test]
async fn crash_reports_its_exit_code_and_output_tail() {
    let mut world = World::new();
    world.run(&python("greeter")).await;

    let result = world.call("greeter", "crash", "").await;

    assert_eq!(result, Err(LocalCallError::Crashed));
    let exit = world.exit().await;
    assert_eq!(exit.reason, ExitReason::Exited { code: 1 });
    assert!(exit.tail.iter().any(|line| line.starts_with("Traceback")), "{:?}", exit.tail);
    assert_eq!(exit.tail.last().unwrap(), "ZeroDivisionError: integer division or modulo by zero");
    assert_eq!(world.call("greeter", "echo", "").await, Err(LocalCallError::Unknown));
    assert!(!world.agents_folder().join("greeter").exists());
}

#[tokio::test]
async fn external_signal_is_reported() {
    let mut world = World::new();
    world.run(&python("greeter")).await;
    let pid = world.call_json("greeter", "pid", "").await.as_i64().unwrap();

    kill(pid);

    assert_eq!(world.exit().await.reason, ExitReason::Killed { signal: 9 });
}

/// An invalid response fails its call with the reason. A line that is not a message is logged.
#[tokio::test]
async fn malformed_line_fails_at_most_one_call() {
    let mut world = World::new();
    world.run(&python("greeter")).await;
    let pid = world.call_json("greeter", "pid", "").await;
    let write_line = async |line: &str| {
        let params = serde_json::json!({ "line": line }).to_string();
        world.call("greeter", "say", &params).await
    };

    assert_eq!(write_line("hello, I am no message").await, Ok("null".to_owned()));
    let error = write_line(r#"{"id":"abc","result":1}"#).await.unwrap_err();
    assert!(error.to_string().contains("which is no call's"), "{error}");
    let result = world.call("greeter", "long", "").await;
    assert!(matches!(result, Err(LocalCallError::TooBig { .. })), "{result:?}");

    assert_eq!(world.call_json("greeter", "pid", "").await, pid);
    assert!(world.log("greeter").contains(&"hello, I am no message".to_owned()));
}

/// A response without a usable id is matched with its call once every other call has a response.
#[tokio::test]
async fn answer_without_a_usable_id_fails_its_call_while_others_are_answered() {
    let mut world = World::new();
    let script = "read line; echo '{\"id\":0,\"result\":1}'; read a; read b; read c\n\
                  echo '{\"id\":null,\"error\":{\"code\":-32700,\"message\":\"garbled\"}}'\n\
                  echo '{\"id\":3,\"result\":3}'; echo '{\"id\":1,\"result\":1}'\n\
                  read line; echo '{\"id\":4,\"result\":4}'; read line";
    let mut spec = program("parser", &["sh", "-c", script], &[]);
    spec.limits.concurrency = Some(3);
    world.run(&spec).await;

    let results = join_all((0..3).map(|_| world.call("parser", "parse", ""))).await;

    let [Ok(first), Err(LocalCallError::Agent { message, .. }), Ok(third)] = &results[..] else {
        panic!("{results:?}")
    };
    assert_eq!((first.as_str(), message.as_str(), third.as_str()), ("1", "garbled", "3"));
    assert_eq!(world.call_json("parser", "parse", "").await, 4);
}

#[tokio::test]
async fn unrunnable_program_is_reported_with_the_remedy() {
    let mut world = World::new();
    let broken = [("run", "#!/no/such/interpreter\n")];
    // A shell would run the first line.
    let script = [("f.py", "exit 7\nimport sys\n")];
    for (command, files, expected_text) in [
        (&["no-such-program"][..], &[][..], "; install it there, or send it along (`--file`)"),
        (&["/no/such/program"], &[], "/no/such/program: there is no such file"),
        (&["/etc/passwd"], &[], "`chmod +x` it"),
        (&["run"], &broken, "\"/no/such/interpreter\", which is missing"),
        (&["./f.py"], &script, "as in `python3 f.py`"),
        (&["sh", "-c", "no-such-command"], &[], "a program that it starts is missing"),
        (&["no-such-program --password horse"], &[], "there is no no-such-program… in"),
    ] {
        let spec = program("broken", command, files);
        world.host.start_agent(Arc::new(spec), Epoch(1));

        let reason = world.exit().await.reason;

        let ExitReason::CannotRun { error } = reason else {
            panic!("{command:?}: {reason:?}")
        };
        assert!(error.contains(expected_text), "{command:?}: {error}");
    }
}

#[tokio::test]
async fn start_timeout_explains_how_to_extend_it() {
    let mut world = World::new();
    let mut spec = program("slow", &["sleep", "60"], &[]);
    spec.limits.start_ms = 100;

    world.host.start_agent(Arc::new(spec), Epoch(1));

    let reason = world.exit().await.reason;
    let ExitReason::NotStarted { error } = reason else {
        panic!("{reason:?}")
    };
    assert!(error.contains("within 100ms") && error.contains("--start-timeout"), "{error}");
    assert!(error.contains("flush its output after each line"), "{error}");
}

#[tokio::test]
async fn exit_before_readiness_reports_its_code() {
    let mut world = World::new();
    let spec = program("brief", &["sh", "-c", "echo sorry >&2; exit 3"], &[]);

    world.host.start_agent(Arc::new(spec), Epoch(1));

    let exit = world.exit().await;
    assert_eq!(exit.reason, ExitReason::Exited { code: 3 });
    assert_eq!(exit.tail, ["sorry"]);
}

#[tokio::test]
async fn program_gets_its_secrets_and_its_log_masks_them() {
    let mut world = World::new();
    let script = r#"[ "$API_TOKEN" = "correct horse" ] && echo "got $API_TOKEN" >&2; exit 3"#;
    let secret = |name| vec![SecretName::new(name).unwrap()];
    let spec = program("reader", &["sh", "-c", script], &[]);

    let spec = AgentSpec { secrets: secret("API_TOKEN"), ..spec };
    world.host.start_agent(Arc::new(spec.clone()), Epoch(1));
    assert_eq!(world.exit().await.tail, ["got ***"]);

    let spec = AgentSpec { secrets: secret("OTHER"), ..spec };
    world.host.start_agent(Arc::new(spec), Epoch(2));
    let error = "OTHER is not known".to_owned();
    assert_eq!(world.exit().await.reason, ExitReason::CannotRun { error });
}

#[tokio::test]
async fn partial_response_is_in_the_output_tail() {
    let mut world = World::new();
    let spec = program("brief", &["sh", "-c", r#"read line; printf '{"id":0,"res'"#], &[]);

    world.host.start_agent(Arc::new(spec), Epoch(1));

    let exit = world.exit().await;
    assert_eq!(exit.reason, ExitReason::Exited { code: 0 });
    assert_eq!(exit.tail, [r#"{"id":0,"res"#]);
}

#[tokio::test]
async fn greeting_before_the_first_answer_is_logged() {
    let mut world = World::new();
    let script = r#"echo "Welcome!"; read line; echo '{"id":0,"result":1}'; read line"#;

    world.run(&program("polite", &["sh", "-c", script], &[])).await;

    assert!(world.log("polite").contains(&"Welcome!".to_owned()));
}

#[tokio::test]
async fn file_of_the_agent_can_be_its_program() {
    let mut world = World::new();
    let script = "#!/bin/sh\nread line\necho '{\"id\":0,\"result\":{}}'\nread line\n\
                  echo '{\"id\":1,\"result\":\"from a file\"}'\nread line\n";
    world
        .run(&program("script", &["./bin/run"], &[("bin/run", script)]))
        .await;

    assert_eq!(world.call_json("script", "any", "").await, "from a file");
}

#[tokio::test]
async fn stop_lets_the_agent_shut_down_gracefully() {
    let mut world = World::new();
    world.run(&python("greeter")).await;

    world.stop("greeter", WAIT_TIMEOUT);

    let exit = world.exit().await;
    assert!(is_clean_stop(&exit.reason));
    assert_eq!(exit.tail, ["goodbye"]);
    assert!(world.log("greeter").contains(&"ended: stopped".to_owned()));
}

#[tokio::test]
async fn stop_kills_an_unresponsive_program_after_the_grace_period() {
    let mut world = World::new();
    let mut spec = python("greeter");
    let Runtime::Program(Program { env, .. }) = &mut spec.runtime else {
        panic!()
    };
    env.insert("STUBBORN".into(), "1".into());
    world.run(&spec).await;
    let pid = world.call_json("greeter", "pid", "").await.as_u64().unwrap();

    world.stop("greeter", Duration::from_millis(50));
    assert_eq!(world.call("greeter", "echo", "").await, Err(LocalCallError::Stopping));

    let reason = ExitReason::StopTimeout { after_ms: 50 };
    assert_eq!(world.exit().await.reason, reason);
    assert!(world.log("greeter").contains(&format!("ended: {reason}")));
    assert!(!is_running(pid));
}

#[tokio::test]
async fn stop_waits_for_a_server_whose_shell_has_ended() {
    const SERVER: &str =
        "trap 'sleep 0.5; echo saved; exit' TERM; echo ready; while :; do sleep 0.1; done";
    let mut world = World::new();
    world
        .run(&script("wrapped", "sh server.sh; :", &[("server.sh", SERVER)]))
        .await;
    eventually("the server runs", || world.log("wrapped").contains(&"ready".to_owned())).await;

    world.stop("wrapped", WAIT_TIMEOUT);

    let exit = world.exit().await;
    assert!(is_clean_stop(&exit.reason) && exit.tail.contains(&"saved".to_owned()), "{exit:?}");
}

#[tokio::test]
async fn input_of_a_program_stays_open_and_its_output_is_not_buffered() {
    const WATCHER: &str = "import select, sys, time
print('ended' if select.select([sys.stdin], [], [], 0)[0] else 'open')
time.sleep(1000)";
    let mut world = World::new();

    world
        .run(&script("watcher", "exec python3 watcher.py", &[("watcher.py", WATCHER)]))
        .await;

    eventually("its input is open", || world.log("watcher").contains(&"open".to_owned())).await;
}

#[tokio::test]
async fn program_that_fails_its_health_check_shuts_down_gracefully() {
    /// Closes its port after the two checks that precede those of a running program.
    const SERVER: &str = r#"
import os, signal, socket, sys, time

def end(*_):
    print("saved", flush=True)
    sys.exit()

signal.signal(signal.SIGTERM, end)
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
server.accept()
server.accept()
server.close()
time.sleep(1000)
"#;
    let mut world = World::new();
    let mut spec = program("database", &["python3", "server.py"], &[("server.py", SERVER)]);
    let Runtime::Program(Program { stdio, .. }) = &mut spec.runtime else {
        panic!()
    };
    *stdio = Stdio::Log;
    let health = HealthCheck { every_ms: 100, ..HealthCheck::default() };
    spec.ports = vec![Port { health, ..Port::default() }];
    world.run(&spec).await;

    let exit = world.exit().await;

    assert!(matches!(exit.reason, ExitReason::Unhealthy { .. }), "{exit:?}");
    assert_eq!(exit.tail, ["saved"]);
}

#[tokio::test]
async fn program_gets_the_port_of_one_that_is_still_stopping() {
    let mut world = World::new();
    let [first, second] = stubborn_servers(["first", "second"]);
    world.run(&first).await;

    world.stop("first", Duration::from_secs(2));
    world.host.start_agent(Arc::new(second), Epoch(1));

    assert_eq!(world.exit().await.reason, ExitReason::StopTimeout { after_ms: 2_000 });
    let started = HostEvent::Started { name: name("second"), epoch: Epoch(1) };
    assert_eq!(world.event().await, started);
}

#[tokio::test]
async fn program_that_waits_for_a_port_can_be_stopped() {
    let mut world = World::new();
    let [first, second] = stubborn_servers(["first", "second"]);
    world.run(&first).await;
    world.stop("first", WAIT_TIMEOUT);
    world.host.start_agent(Arc::new(second), Epoch(1));

    world.stop("second", WAIT_TIMEOUT);

    let event = world.event().await;
    let HostEvent::Exited { name: exited_agent, exit, .. } = event else {
        panic!("{event:?}")
    };
    assert_eq!(exited_agent, name("second"));
    assert!(is_clean_stop(&exit.reason));
}

#[tokio::test]
async fn stop_all_ends_everything_by_its_deadline() {
    let mut world = World::new();
    let mut stubborn = python("stubborn");
    let Runtime::Program(Program { env, .. }) = &mut stubborn.runtime else {
        panic!()
    };
    env.insert("STUBBORN".into(), "1".into());
    world.run(&stubborn).await;
    world.run(&python("willing")).await;

    world.host.stop_all(Instant::now() + Duration::from_secs(2)).await;

    assert_eq!(world.host.count(), 0);
    let reasons = [world.exit().await.reason, world.exit().await.reason];
    assert!(
        reasons
            .iter()
            .any(|reason| matches!(reason, ExitReason::StopTimeout { .. }))
    );
}

#[tokio::test]
async fn grandchildren_die_with_the_agent() {
    let mut world = World::new();
    world.run(&python("parent")).await;
    let grandchild = world.call_json("parent", "spawn", "").await.as_u64().unwrap();
    assert!(is_running(grandchild));

    let _crashed = world.call("parent", "exit", r#"{"code": 0}"#).await;

    assert_eq!(world.exit().await.reason, ExitReason::Exited { code: 0 });
    eventually("the grandchild is dead", || !is_running(grandchild)).await;
}

/// A daemon runs in its own session, outside the process group of the agent.
#[cfg(target_os = "linux")]
#[tokio::test]
async fn daemons_die_with_the_agent() {
    let mut world = World::new();
    let script = "setsid sleep 1000 > /dev/null 2>&1 & echo $!; exec sleep 1000";
    let mut spec = program("server", &["sh", "-c", script], &[]);
    let Runtime::Program(Program { stdio, .. }) = &mut spec.runtime else {
        panic!()
    };
    *stdio = Stdio::Log;
    world.run(&spec).await;

    world.stop("server", WAIT_TIMEOUT);

    let exit = world.exit().await;
    let daemon = exit.tail[0].parse().unwrap();
    eventually("the daemon is dead", || !is_running(daemon)).await;
}

#[tokio::test]
async fn calls_reach_the_agent_in_order() {
    let mut world = World::new();
    world.run(&python("greeter")).await;
    let mut calls = Vec::new();

    for i in 0..500 {
        let params = format!(r#"{{"text": "{i}"}}"#);
        let host = world.host.clone();
        let mut call = Box::pin(async move { call(&host, "greeter", "complain", &params).await });
        // The first poll queues it.
        assert!(futures::poll!(&mut call).is_pending());
        calls.push(call);
    }
    for call in calls {
        call.await.unwrap();
    }

    let is_sorted =
        |lines: &[String]| lines.windows(2).all(|pair| number(&pair[0]) < number(&pair[1]));
    eventually("every line is read", || world.log("greeter").len() == 501).await;
    assert!(is_sorted(&world.log("greeter")[1..]));
}

#[tokio::test]
async fn answers_of_a_concurrent_program_may_come_in_any_order() {
    let mut world = World::new();
    let mut spec = python("greeter");
    spec.limits.concurrency = Some(3);
    world.run(&spec).await;
    let later = |params: &'static str| call(&world.host, "greeter", "later", params);
    let mut first = Box::pin(later(r#"{"ms": 60000}"#));
    assert!(futures::poll!(&mut first).is_pending());

    let (second, third) = tokio::join!(later(r#"{"ms": 300}"#), later(r#"{"ms": 0}"#));

    assert_eq!([second.unwrap(), third.unwrap()], ["300", "0"]);
    assert!(futures::poll!(&mut first).is_pending());
}

#[tokio::test]
async fn busy_agent_refuses_and_delays_no_other() {
    let mut world = World::new();
    let mut spec = python("slow");
    (spec.limits.mailbox, spec.limits.concurrency) = (3, Some(3));
    world.run(&spec).await;
    world.run(&python("quick")).await;

    for _ in 0..3 {
        let hang = request("hang", "", Duration::from_millis(1));
        let result = world.host.call(&name("slow"), Epoch(1), hang).await;
        assert_eq!(result, Err(LocalCallError::TimedOut));
    }

    assert_eq!(world.call("slow", "echo", "").await, Err(LocalCallError::Busy));
    assert_eq!(world.call_json("quick", "echo", "1").await, 1);
}

/// The program crashes, or is killed at its timeout, while it handles one call. The other calls
/// were not begun, and can go to the next instance.
#[tokio::test]
async fn only_the_message_that_ended_the_agent_is_charged_for_it() {
    let limit_ms = 300;
    for (method, reason) in
        [("crash", ExitReason::Exited { code: 1 }), ("hang", ExitReason::OverTime { limit_ms })]
    {
        let mut world = World::new();
        let mut spec = python("greeter");
        if method == "hang" {
            spec.limits.handle_ms = limit_ms;
        }
        world.run(&spec).await;
        let mut fatal = Box::pin(world.call("greeter", method, ""));
        assert!(futures::poll!(&mut fatal).is_pending());
        let others = join_all((0..5).map(|_| world.call("greeter", "echo", "1")));

        let (fatal, others) = tokio::join!(fatal, others);

        assert_eq!(fatal, Err(LocalCallError::Crashed));
        assert!(others.iter().all(|result| *result == Err(LocalCallError::Stopping)), "{others:?}");
        let exit = world.exit().await;
        assert_eq!((exit.reason, exit.handling), (reason, true));
    }
}

/// At the deadline, a call that the agent has not begun is withdrawn, but a call that it has begun
/// is awaited.
#[tokio::test]
async fn deadline_can_limit_only_the_wait_for_the_agent_to_begin() {
    let mut world = World::new();
    world.run(&python("greeter")).await;
    let agent = name("greeter");
    let call = |method: &str, params: &str| {
        let begun = watch::Sender::new(false);
        let call = request(method, params, Duration::from_millis(300));
        world
            .host
            .call(&agent, Epoch(1), LocalCall { start_signal: Some(begun), ..call })
    };

    let file = tempfile::NamedTempFile::new().unwrap();
    let params = serde_json::json!({ "path": file.path() }).to_string();
    let mut first = Box::pin(call("wait_for_removal", &params));
    assert!(futures::poll!(&mut first).is_pending());
    let second = call("keep", "2").await;
    assert!(futures::poll!(&mut first).is_pending());
    drop(file);

    assert_eq!((&first.await.unwrap()[..], second), (&b"null"[..], Err(LocalCallError::Busy)));
    assert_eq!(world.call_json("greeter", "kept", "").await, serde_json::json!([]));
}

#[tokio::test]
async fn everything_written_is_in_the_log() {
    let mut world = World::new();
    world.run(&python("greeter")).await;
    world
        .call_json("greeter", "complain", r#"{"text": "on stderr"}"#)
        .await;
    world.call_json("greeter", "log", r#"{"text": "one\ntwo"}"#).await;
    world.call_json("greeter", "ask", "").await;
    let long = "x".repeat(10_000);
    world
        .call_json("greeter", "complain", &format!(r#"{{"text": "{long}"}}"#))
        .await;

    let has_logged =
        |world: &World, text: &str| world.log("greeter").iter().any(|line| line.contains(text));
    eventually("the long line is there", || has_logged(&world, "xxxx")).await;
    eventually("the refusal came", || has_logged(&world, "\"id\":\"mine\"")).await;
    let lines = world.host.logs().recent(&name("greeter"), 100);
    let stream = |text: &str| lines.iter().find(|line| line.text == text).unwrap().stream;
    assert_eq!(stream("on stderr"), LogStream::Stderr);
    assert_eq!((stream("one"), stream("two")), (LogStream::Log, LogStream::Log));
    assert_eq!(lines[0].stream, LogStream::Host);
    assert_eq!(lines.iter().map(|line| line.text.len()).max(), Some(4_096));
    assert!(lines.iter().all(|line| line.at.0 > 0));
    // Output that ends with a carriage return, as that of a progress bar, is logged too.
    world
        .call_json("greeter", "progress", r#"{"text": "10%\r20%\r"}"#)
        .await;
    eventually("the progress is shown", || {
        world.log("greeter").last().is_some_and(|line| line == "20%")
    })
    .await;
    world.stop("greeter", WAIT_TIMEOUT);
    world.exit().await;
    assert!(has_logged(&world, "on stderr"), "the log outlives the agent");
}

#[tokio::test]
async fn node_answers_requests_of_an_agent() {
    let mut world = World::new();
    world.run(&python("greeter")).await;

    world.call_json("greeter", "ask_echo", r#"{"times": 3}"#).await;
    world.call_json("greeter", "ask", "").await;

    let has_logged =
        |world: &World, text: &str| world.log("greeter").iter().any(|line| line.contains(text));
    for number in 0..3 {
        let response = format!(r#""result":["greeter",{{"a": {number}}}],"id":{number}"#);
        eventually("the answer came", || has_logged(&world, &response)).await;
    }
    let refusal = "the node has no method whatever";
    eventually("an unknown method is refused", || has_logged(&world, refusal)).await;
}

#[tokio::test]
async fn agents_start_at_the_same_time() {
    let mut world = World::new();
    let script = "#!/bin/sh\nread line\necho '{\"id\":0,\"result\":{}}'\nread line\n";
    for i in 0..30 {
        let spec = program(&format!("script-{i}"), &["run"], &[("run", script)]);
        world.host.start_agent(Arc::new(spec), Epoch(1));
    }

    for _ in 0..30 {
        let event = world.event().await;
        assert!(matches!(event, HostEvent::Started { .. }), "{event:?}");
    }
}

/// Shell script that accepts no messages.
fn script(agent: &str, text: &str, files: &[(&str, &str)]) -> AgentSpec {
    let mut spec = program(agent, &["sh", "-c", text], files);
    let Runtime::Program(Program { stdio, .. }) = &mut spec.runtime else {
        panic!()
    };
    *stdio = Stdio::Log;
    spec
}

/// Servers at the same port, which end only when they are killed.
fn stubborn_servers(agents: [&str; 2]) -> [AgentSpec; 2] {
    let free_port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    // A signal that the shell ignores is also ignored by the program that it executes.
    let server = "trap '' TERM; exec python3 -m http.server $PORT --bind 127.0.0.1";
    agents.map(|agent| {
        let mut spec = program(agent, &["sh", "-c", server], &[]);
        let Runtime::Program(Program { stdio, .. }) = &mut spec.runtime else {
            panic!()
        };
        *stdio = Stdio::Log;
        AgentSpec { ports: vec![Port { number: Some(free_port), ..Port::default() }], ..spec }
    })
}

fn number(line: &str) -> u32 {
    line.parse().unwrap()
}

fn kill(pid: i64) {
    let pid = rustix::process::Pid::from_raw(i32::try_from(pid).unwrap()).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
}
