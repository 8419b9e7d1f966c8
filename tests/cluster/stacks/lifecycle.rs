//! Containers that outlive their node, the watchdog, and one service at a time.

use covey_cluster::{
    AgentViewExt as _, Computer, EngineKind, Household, Image, TIMEOUT,
    api::{GetAgentServices, GetAvailability, ProblemKind, ServicePhase},
    await_ok, named, until,
};
use rustix::process::Signal;

/// `web` stores rows. `clock` prints one number after the other, and never writes to its volume.
/// It crashes while its container has the file `/broken`, and prints nothing while it has `/quiet`.
const COMPOSE_FILE: &str = r#"
services:
  web:
    image: REGISTRY/web:1
    container_name: web
    restart: unless-stopped
    ports: ["8080:80"]
    volumes: ["rows:/data"]
  clock:
    image: REGISTRY/clock:1
    container_name: clock
    restart: unless-stopped
    volumes: ["idle:/data"]
    entrypoint:
      - sh
      - -c
      - trap exit TERM; until [ -e /broken ]; do
        test -e /quiet || echo tick $$((n+=1)); sleep 0.3; done; exit 1
volumes:
  rows:
  idle:
"#;

on_each_engine! {
    restarts_of_covey_restart_no_container_and_fail_no_request,
    time_without_covey_is_unknown_and_no_outage,
    watchdog_stops_only_the_stacks_that_can_fail_over,
    one_service_is_stopped_restarted_and_updated_alone,
    stop_by_hand_is_respected_and_reported,
    crashing_service_restarts_alone_and_stays_stopped_after_a_failover,
}

fn restarts_of_covey_restart_no_container_and_fail_no_request(engine: EngineKind) {
    let Some((home, mut desk)) = household_with_stack(engine) else {
        return;
    };
    let runs = ["web", "clock"].map(|name| run_of(&desk, name));
    let writer = desk.site(8080).writer();
    let restart = |desk: &mut Computer, signal| {
        // A line and its position are two writes, so a kill must not fall between them.
        if signal == Signal::KILL {
            run_in_clock(desk, "touch /quiet");
            assert_each_tick_is_logged_once(desk);
            writer.await_more(2);
        }

        desk.node.signal(signal);
        desk.node.await_exit(TIMEOUT);
        run_in_clock(desk, "rm -f /quiet");
        writer.await_more(2);
        desk.node.start();
        desk.node.await_running_on("wiki", &desk.node);
    };

    for signal in [Signal::TERM, Signal::USR1, Signal::KILL] {
        restart(&mut desk, signal);
    }
    let attic = home.pair_second(&desk);
    for signal in [Signal::USR1, Signal::KILL] {
        attic.await_fresh_copy("wiki");
        restart(&mut desk, signal);
    }
    attic.await_fresh_copy("wiki");

    let writes = writer.stop();
    assert_eq!(writes.failures, [""; 0]);
    writes.assert_kept(&desk.site(8080));
    assert_eq!(["web", "clock"].map(|name| run_of(&desk, name)), runs);
    assert_each_tick_is_logged_once(&desk);
}

fn time_without_covey_is_unknown_and_no_outage(engine: EngineKind) {
    let Some((home, mut desk)) = household_with_stack(engine) else {
        return;
    };
    let attic = home.pair_second(&desk);
    let request = GetAvailability { name: Some(named("wiki")), span_s: None };
    let report = || attic.node.await_reply(&request).agents.remove(0);
    let await_uptime = || {
        let up_ms = report().day.up_ms;
        until("more time is recorded as up", || report().day.up_ms > up_ms + 3_000);
    };
    let _writer = desk.site(8080).writer();
    attic.await_fresh_copy("wiki");
    await_uptime();

    for signal in [Signal::USR1, Signal::KILL] {
        let before = report();
        desk.node.signal(signal);
        desk.node.await_exit(TIMEOUT);
        desk.node.start();
        await_uptime();

        let after = report();
        assert_eq!(after.outages, before.outages, "{signal:?}");
        assert!(after.day.unknown_ms > before.day.unknown_ms);
    }
}

fn watchdog_stops_only_the_stacks_that_can_fail_over(engine: EngineKind) {
    let Some((home, mut desk)) = household_with_stack(engine) else {
        return;
    };
    let text = "services: { main: { image: 'REGISTRY/web:1', container_name: bound, \
                volumes: ['/proc:/host:ro'], ports: ['8081:80'] } }";
    desk.node
        .cli_ok(&["apply", "--yes", &home.write("bound/compose.yaml", text)]);
    let bound_run = run_of(&desk, "bound");
    let attic = home.pair_second(&desk);

    // After a move, the second computer has the images.
    desk.node.cli_ok(&["move", "wiki", attic.node.name()]);

    for signal in [Signal::STOP, Signal::KILL] {
        // A thawed node takes no agent until it has caught up with the other.
        desk.node.await_cli(&["move", "wiki", desk.node.name()]);
        attic.node.await_running_on("wiki", &desk.node);
        let writer = desk.site(8080).writer();
        attic.await_fresh_copy("wiki");
        drop(writer);

        desk.engine.run(&["pause", "bound"]);
        desk.node.signal(signal);
        desk.site(8081).await_page("/", "1");
        until("the stack starts on the second computer", || is_running(&attic, "web"));
        assert!(!is_running(&desk, "web") && !is_running(&desk, "clock"));

        if signal == Signal::STOP {
            desk.node.thaw();
        } else {
            desk.node.await_exit(TIMEOUT);
            desk.node.start();
        }
        attic.node.await_running_on("bound", &desk.node);
        assert_eq!(run_of(&desk, "bound"), bound_run);
        desk.node
            .await_agent("wiki", "runs", |it| it.runs_on(&attic.node) || it.runs_on(&desk.node));
    }

    let log = desk.node.log();
    let is_stop_logged = |agent: &str| {
        log.lines()
            .any(|line| line.contains(agent) && line.contains("watchdog has stopped"))
    };
    assert_eq!(["name=wiki", "name=bound"].map(is_stop_logged), [true, false]);
}

fn one_service_is_stopped_restarted_and_updated_alone(engine: EngineKind) {
    let Some((home, desk)) = household_with_stack(engine) else {
        return;
    };
    let [web_run, clock_run] = ["web", "clock"].map(|name| run_of(&desk, name));
    let writer = desk.site(8080).writer();
    let update_web = |image: &str| {
        let file = home.write("wiki/compose.yaml", &COMPOSE_FILE.replace("web:1", image));
        desk.node.cli(&["apply", "--yes", &file]).code
    };

    desk.node.cli_ok(&["restart", "wiki", "--service", "web"]);
    assert_ne!(run_of(&desk, "web"), web_run);
    desk.node.cli_ok(&["stop", "wiki", "--service", "web"]);
    assert!(!is_running(&desk, "web"));
    desk.node.cli_ok(&["start", "wiki", "--service", "web"]);
    writer.await_more(2);

    let web_run = run_of(&desk, "web");
    assert_eq!(update_web("web:missing"), Some(1));
    desk.node.await_running_on("wiki", &desk.node);
    assert_eq!(run_of(&desk, "web"), web_run, "a failed pull stops nothing");

    home.registry.publish_version("web:2", Image::Busybox, "2", "true");
    assert_eq!(update_web("web:2"), Some(0));
    desk.site(8080).await_page("/", "2");
    assert_eq!(run_of(&desk, "clock"), clock_run);
    assert_each_tick_is_logged_once(&desk);

    home.registry
        .publish_version("web:3", Image::Busybox, "3", "rm -f /data/rows; exit 1");
    assert_eq!(update_web("web:3"), Some(1));
    desk.site(8080).await_page("/", "2");
    writer.stop().assert_kept(&desk.site(8080));

    assert_hooks_run(&home, &desk);
}

/// Checks that each start and each stop of a service runs its hooks in the container.
fn assert_hooks_run(home: &Household, desk: &Computer) {
    let text = "
services:
  main:
    image: REGISTRY/web:1
    container_name: hooked
    post_start: [{ command: [sh, -c, 'echo $$STEP >> /hooks'], environment: [STEP=start] }]
    pre_stop: [{ command: [sh, -c, 'echo stop >> /hooks'] }]";
    desk.node
        .cli_ok(&["apply", "--yes", &home.write("hooked/compose.yaml", text)]);

    desk.node.cli_ok(&["restart", "hooked", "--service", "main"]);

    let steps = await_ok("the file of the hooks is read", || {
        desk.engine.try_run(&["exec", "hooked", "cat", "/hooks"])
    });
    assert_eq!(Vec::from_iter(steps.lines()), ["start", "stop", "start"]);
}

fn stop_by_hand_is_respected_and_reported(engine: EngineKind) {
    let Some((_home, mut desk)) = household_with_stack(engine) else {
        return;
    };
    let row = desk.site(8080).add_row();

    desk.engine.run(&["stop", "web", "clock"]);
    await_phases(&desk, ServicePhase::Stopped);
    desk.node.kill();
    desk.node.start();
    let problem = desk.node.await_problem(ProblemKind::AgentUnhealthy);
    assert!(problem.detail.contains("was stopped outside of Covey"), "{problem:?}");
    assert!(!is_running(&desk, "web"));

    desk.engine.run(&["start", "web", "clock"]);
    desk.engine.run(&["restart", "web"]);
    await_phases(&desk, ServicePhase::Running);
    desk.node.await_no_problem(ProblemKind::AgentUnhealthy);

    let run = run_of(&desk, "web");
    drop(desk.engine.try_run(&["exec", "web", "kill", "1"]));
    until("a crash is still followed by a restart", || {
        run_of(&desk, "web") != run && is_running(&desk, "web")
    });

    desk.engine.run(&["rm", "--force", "web", "clock"]);
    await_phases(&desk, ServicePhase::Stopped);
    desk.node.cli_ok(&["restart", "wiki"]);
    assert!(desk.site(8080).rows().contains(&row));

    // Only a stop through Covey outlasts the containers, and a restart of the node.
    desk.node.cli_ok(&["stop", "wiki", "--service", "clock"]);
    desk.node.await_no_problem(ProblemKind::AgentUnhealthy);
    desk.engine.run(&["stop", "web"]);
    desk.node.await_problem(ProblemKind::AgentUnhealthy);
    for command in ["stop", "start"] {
        desk.node.cli_ok(&[command, "wiki"]);
    }
    desk.node.await_running_on("wiki", &desk.node);
    desk.node.kill();
    desk.node.start();
    desk.node.await_running_on("wiki", &desk.node);
    assert!(is_running(&desk, "web") && !is_running(&desk, "clock"));
    desk.node.cli_ok(&["start", "wiki", "--service", "clock"]);
    await_phases(&desk, ServicePhase::Running);
}

fn crashing_service_restarts_alone_and_stays_stopped_after_a_failover(engine: EngineKind) {
    let Some((home, mut desk)) = household_with_stack(engine) else {
        return;
    };
    let web_run = run_of(&desk, "web");

    run_in_clock(&desk, "touch /broken");
    let problem = desk.node.await_problem(ProblemKind::AgentUnhealthy);
    assert!(problem.detail.contains("clock keeps crashing"), "{problem:?}");
    let attic = home.pair_second(&desk);
    let row = desk.site(8080).add_row();
    assert_eq!(run_of(&desk, "web"), web_run);

    desk.node.cli_ok(&["stop", "wiki", "--service", "clock"]);
    desk.node.await_no_problem(ProblemKind::AgentUnhealthy);
    let writer = desk.site(8080).writer();
    attic.await_fresh_copy("wiki");
    desk.pull_plug();
    drop(writer);

    attic.node.await_running_on("wiki", &attic.node);
    assert!(attic.site(8080).rows().contains(&row));
    assert!(!is_running(&attic, "clock"));
    attic.node.cli_ok(&["start", "wiki", "--service", "clock"]);
    await_phases(&attic, ServicePhase::Running);
}

fn household_with_stack(engine: EngineKind) -> Option<(Household, Computer)> {
    let (home, desk) = Household::new(engine)?;
    home.registry.publish("web:1", Image::Busybox);
    home.registry.publish("clock:1", Image::Busybox);

    desk.node
        .cli_ok(&["apply", "--yes", &home.write("wiki/compose.yaml", COMPOSE_FILE)]);
    desk.node.await_running_on("wiki", &desk.node);
    Some((home, desk))
}

/// Returns a text that changes when a container is stopped, restarted or replaced.
fn run_of(computer: &Computer, container: &str) -> String {
    computer
        .engine
        .run(&["inspect", "--format", "{{.State.Pid}} {{.State.StartedAt}}", container])
}

/// Runs a script in `clock`. The engine refuses that while a snapshot pauses the container.
fn run_in_clock(computer: &Computer, script: &str) {
    await_ok(script, || computer.engine.try_run(&["exec", "clock", "sh", "-c", script]));
}

fn is_running(computer: &Computer, container: &str) -> bool {
    computer
        .engine
        .run(&["ps", "--format", "{{.Names}}"])
        .lines()
        .any(|name| name == container)
}

fn await_phases(computer: &Computer, phase: ServicePhase) {
    await_ok(&format!("both services are {phase:?}"), || {
        let services = computer.node.try_request(&GetAgentServices { name: named("wiki") })?;
        let phases = services.iter().map(|service| service.status.phase);
        if phases.eq([phase; 2]) {
            Ok(())
        } else {
            Err(format!("{services:?}"))
        }
    });
}

fn assert_each_tick_is_logged_once(computer: &Computer) {
    let printed = computer.engine.run(&["logs", "clock"]);
    let printed: Vec<String> = printed.lines().map(|line| format!("[clock] {line}")).collect();

    await_ok("the log has the output of the container", || {
        let lines = computer.node.agent_log("wiki", "tick");
        let logged: Vec<String> = lines.into_iter().map(|line| line.text).collect();
        if logged.starts_with(&printed) {
            Ok(())
        } else {
            Err(logged)
        }
    });
}
