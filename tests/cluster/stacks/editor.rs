//! The compose text of a stack: pasted, edited on another computer, and compared with its file.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::Command,
};

use covey_cluster::{Computer, EngineKind, Household, Image};

/// Stack whose page `/greeting` shows its inline configuration, with the value of a variable.
const WIKI: &str = "services:
  web:
    image: REGISTRY/web:1
    restart: unless-stopped
    ports: ['8080:80']
    volumes:
      - ./data:/data
    configs:
      - { source: greeting, target: /www/greeting }

configs:
  greeting:
    content: hello ${DB_PASSWORD}
";

#[test]
fn pasted_stack_is_edited_in_the_panel_of_another_computer() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    desk.node.kill();
    fs::set_permissions(home.path(""), Permissions::from_mode(0o777)).unwrap();
    desk.node.set_env("HOME", home.path("").to_str().unwrap());
    desk.node.start();

    home.registry.publish("web:1", Image::Busybox);
    let text = WIKI.replace("REGISTRY", &home.registry.address());
    let site = desk.site(8080);

    browse(&desk, "add", &text);
    site.await_page("/greeting", "hello horse-battery");
    let row = site.add_row();

    let attic = home.pair_second(&desk);
    browse(&attic, "edit", &text.replace("hello", "welcome"));
    site.await_page("/greeting", "welcome horse-battery");

    desk.node.cli_ok(&["rollback", "wiki"]);
    site.await_page("/greeting", "hello horse-battery");
    let preview = shell(&desk, "VISUAL='sed -i s/hello/howdy/' covey stack edit wiki --dry-run");
    assert!(preview.contains("howdy"), "{preview}");
    assert_eq!(shell(&desk, "covey stack cat wiki"), text);
    assert!(site.rows().contains(&row));

    let edit = "! VISUAL='sed -i s,./data:,./new:,' TMPDIR=$XDG_RUNTIME_DIR covey stack edit wiki";
    assert!(shell(&attic, edit).contains("add this mount there"));

    let public = shell(&attic, "covey export && covey stack env wiki") + &desk.node.log();
    assert!(!public.contains("horse-battery"), "{public}");
}

#[test]
fn file_in_a_closed_folder_and_its_stack_overwrite_each_other_only_on_request() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish("web:1", Image::Busybox);
    let text = format!("{WIKI}  motd: {{ file: ./motd }}\n")
        .replace("    configs:\n", "    configs:\n      - { source: motd, target: /www/motd }\n");
    let file = home.write("wiki/compose.yaml", &text);
    home.write("wiki/.env", "DB_PASSWORD=horse\n");
    home.write("wiki/motd", "good day");
    fs::set_permissions(home.path("wiki"), Permissions::from_mode(0o700)).unwrap();
    let site = desk.site(8080);
    desk.node.cli_ok(&["apply", &file, "--yes"]);
    site.await_page("/motd", "good day");

    shell(&desk, "VISUAL='sed -i s/hello/welcome/' covey stack edit wiki --yes");
    site.await_page("/greeting", "welcome horse");
    assert!(shell(&desk, "covey stack diff wiki").contains("+     content: welcome"));
    assert!(shell(&desk, &format!("! covey apply {file} --yes")).contains("were not saved"));

    shell(&desk, "covey stack save wiki --yes");
    assert!(fs::read_to_string(&file).unwrap().contains("welcome"));

    home.write("wiki/.env", "DB_PASSWORD=staple\n");
    assert!(!shell(&desk, "covey stack load wiki --yes").contains("staple"));
    site.await_page("/greeting", "welcome staple");

    let other = home.write("old/wiki/compose.yaml", "services: { web: { image: x } }");
    assert!(shell(&desk, &format!("! covey apply {other} --yes")).contains(&file));
}

#[test]
fn changed_variable_updates_only_its_service_and_a_bad_one_is_undone() {
    let Some((home, desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    home.registry.publish_version(
        "web:1",
        Image::Busybox,
        "1",
        "if grep bad /www/greeting; then exit 1; fi",
    );
    let text = WIKI.replace("services:\n", "services:\n  side: { image: 'REGISTRY/web:1' }\n");
    let file = home.write("wiki/compose.yaml", &text);
    home.write("wiki/.env", "DB_PASSWORD=horse\n");
    desk.node.cli_ok(&["apply", &file, "--yes"]);
    let side = || {
        desk.engine
            .run(&["inspect", "--format", "{{.State.StartedAt}}", "wiki-side-1"])
    };
    let started = side();

    shell(&desk, "covey stack env wiki DB_PASSWORD=staple --yes");
    desk.site(8080).await_page("/greeting", "hello staple");
    assert_eq!(side(), started);

    shell(&desk, "! covey stack env wiki DB_PASSWORD=bad --yes");
    desk.site(8080).await_page("/greeting", "hello staple");
    assert_eq!(shell(&desk, "covey stack cat wiki"), fs::read_to_string(file).unwrap());
}

/// Runs a step of `tests/panel/support/stack.mjs` in the panel of a computer.
fn browse(computer: &Computer, step: &str, text: &str) {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../panel/support/stack.mjs");
    let node = &computer.node;
    let mut browser = Command::new("node");
    browser.arg(script).args([&node.panel(), step, text]);

    let status = node.lan().inside(node.host(), || browser.status()).unwrap();
    assert!(status.success(), "the step {step} fails");
}

/// Returns all output of a script that must succeed.
fn shell(computer: &Computer, script: &str) -> String {
    let (is_ok, output) = computer.node.shell(Path::new("/"), &format!("exec 2>&1; {script}"));
    assert!(is_ok, "{script}: {output}");
    output
}

mod variants {
    use covey_cluster::await_state;

    use super::*;

    /// Stack whose service `db` changes its files at each stop, as a database does.
    const SHOP: &str = "services:
  web: { image: 'REGISTRY/web:1', ports: ['8080:80'] }
  db:
    image: REGISTRY/web:1
    command: [sh, -c, 'trap \"echo shut down; echo >> /data/stops; exit\" TERM; sleep 999 & wait']
    volumes: ['./data:/data']
";

    #[test]
    fn port_typo_is_explained_and_leaves_no_conflict() {
        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        home.registry.publish("web:1", Image::Busybox);
        let file = home.write("shop/compose.yaml", SHOP);
        desk.node.cli_ok(&["apply", &file, "--yes"]);
        desk.node.cli_ok(&["agent", "set", "shop", "limits.start_ms=20000"]);

        let bindings = r#"runtime.services.web.bindings=[{"number":8080,"target":8000}]"#;
        let name = desk.node.agent("shop").ports.remove(0).name;
        let ports = format!(r#"runtime.services.web.ports=[{{"name":"{name}","target":8000}}]"#);
        let output = shell(&desk, &format!("! covey agent set shop '{bindings}' '{ports}'"));

        assert!(
            output.contains("Nothing listens at port 8000 of web. Covey goes back"),
            "{output}"
        );
        assert!(!output.contains("[db]"), "{output}");
        await_state(
            "the files of the failed update need no decision",
            || shell(&desk, "covey data ls shop"),
            |list| list.contains("failed update"),
        );
    }

    #[test]
    fn dependant_restarts_if_its_server_gets_another_address() {
        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        home.registry.publish("web:1", Image::Busybox);
        let apply = |services: &str| {
            let web = "web: { image: 'REGISTRY/web:1', depends_on: [api] }";
            let text = format!("services: {{ {web}, {services} }}");
            desk.node
                .cli_ok(&["apply", &home.write("shop/compose.yaml", &text), "--yes"]);
        };
        apply("a: { image: 'REGISTRY/web:1' }, api: { image: 'REGISTRY/web:1', depends_on: [a] }");

        // Docker gives a new container the lowest free address, which was that of `a`.
        apply("api: { image: 'REGISTRY/web:1', environment: [MODE=new] }");

        let log = shell(&desk, "covey logs shop");
        assert!(log.contains("[web] restarting, because api has a new IP address"), "{log}");
    }
}
