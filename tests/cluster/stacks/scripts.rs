//! Backup scripts of people: what a pause for a snapshot breaks, and its replacement.

use std::{fs, path::Path};

use covey_cluster::{Computer, EngineKind, Household, Image, api::ProblemKind, until};

const COMPOSE_FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    container_name: web
    restart: always
    ports: ['8080:80']
    depends_on: { db: { condition: service_healthy } }
  db:
    image: REGISTRY/postgres:1
    container_name: db
    restart: always
    volumes: ['./db:/var/lib/postgresql/data']
    healthcheck: { test: [CMD, pg_isready], interval: 1s, retries: 120 }
";
/// The image has no `pg_dump`.
const DUMP: &str = "psql -qc 'copy rows to stdout'";

#[test]
fn thousand_dumps_beside_writes_all_succeed() {
    let Some((_home, desk, _file)) = adopted_stack() else {
        return;
    };
    let writer = desk.site(8080).writer();
    writer.await_more(2);
    // A command that hangs ends the series.
    let count_failures = |exec: &str| {
        let script = format!(
            "for n in $(seq 1000); do
                timeout 120 {exec} {DUMP} >/dev/null 2>&1; status=$?
                [ $status = 0 ] || echo $status; [ $status != 124 ] || break
            done"
        );
        desk.node.shell(Path::new("/"), &script).1.lines().count()
    };

    assert_eq!(count_failures("covey exec wiki --service db --"), 0);
    writer.stop().assert_kept(&desk.site(8080));

    let _writer = desk.site(8080).writer();
    let failures = count_failures(&format!("docker -H {} exec db", desk.engine.address()));
    println!("`docker exec` failed in {failures} of 1000 runs");
}

#[test]
fn stop_and_start_leave_no_service_off_unnoticed() {
    let Some((_home, desk, file)) = adopted_stack() else {
        return;
    };
    let (node, site) = (&desk.node, desk.site(8080));
    let writer = site.writer();
    let running = || desk.engine.run(&["ps", "-q", "-f", "label=covey.agent=wiki"]);
    let containers = running();

    for start in [&["start"][..], &["up", "-d"]] {
        writer.await_more(2);
        desk.engine.compose(&file, &["stop"]);
        node.await_problem(ProblemKind::AgentUnhealthy);

        // Compose may give up before `web`, because the engine does not check the health of `db`.
        // Its exit code does not always say so.
        let _may_fail = desk.engine.try_compose(&file, start);
        if running() == containers {
            node.await_no_problem(ProblemKind::AgentUnhealthy);
        } else {
            until("the problem names the service that is off", || {
                node.await_problem(ProblemKind::AgentUnhealthy)
                    .detail
                    .contains("web was stopped")
            });
        }

        node.cli_ok(&["stop", "wiki"]);
        assert_eq!(running(), "");
        node.cli_ok(&["start", "wiki"]);
        assert_eq!(running(), containers);
        node.await_no_problem(ProblemKind::AgentUnhealthy);
    }

    writer.await_more(2);
    writer.stop().assert_kept(&site);
}

/// Adopts [`COMPOSE_FILE`], and returns its path too.
fn adopted_stack() -> Option<(Household, Computer, String)> {
    let (home, desk) = Household::new(EngineKind::Docker)?;
    home.registry.publish("web:1", Image::WebApp);
    home.registry.publish("postgres:1", Image::Postgres);
    let file = home.write("wiki/compose.yaml", COMPOSE_FILE);
    fs::create_dir(home.path("wiki/db")).unwrap();
    desk.engine.compose(&file, &["up", "-d"]);

    let (is_adopted, plan) = desk.node.shell(Path::new("/"), "covey adopt wiki --yes 2>&1");
    assert!(is_adopted && plan.contains("covey exec STACK"), "{plan}");
    Some((home, desk, file))
}
