//! Images of stacks: updates at night and their undoing, standbys, logins, and the clean-up.

use std::{fs, os::unix::fs::PermissionsExt as _, path::PathBuf, time::UNIX_EPOCH};

use covey_cluster::{
    Computer, EngineKind, Household, Image, Registry,
    api::{
        DataHistory, ImageState, ImagesView, ProblemKind, SnapshotStanding, SpecVersionState,
        SpecVersionView,
    },
    await_eq, await_ok, await_state, until,
};

const COMPOSE_FILE: &str = "
services:
  web:
    image: REGISTRY/web:latest
    ports: ['8080:80']
    volumes: ['./rows:/data']
  side:
    image: REGISTRY/side:latest
    ports: ['8081:80']
";
/// Commands of an image that ruins the data.
const RUIN: &str = "echo 0 > /data/rows";

on_each_engine! {
    bad_update_at_night_is_undone_with_its_data,
    standby_takes_over_with_the_registry_off,
    private_image_is_pulled_and_updated_after_a_move,
    only_pulled_images_without_a_version_are_removed,
    image_of_another_platform_is_no_update,
    earlier_build_stays_for_a_rollback,
}

fn bad_update_at_night_is_undone_with_its_data(engine: EngineKind) {
    let Some((home, mut desk)) = household(engine) else {
        return;
    };
    let clock = FakeClock::install(&home, &mut desk);
    apply(&home, &desk, &format!("{COMPOSE_FILE}x-covey: {{ updates: automatic }}"));
    let site = desk.site(8080);
    let rows = [site.add_row()].into();
    await_state_of_web(&desk, ImageState::Newest);

    // An image that crashes is noticed by day, tried at night, and undone by itself.
    home.registry
        .publish_version("web", Image::Busybox, "2", &format!("{RUIN}; exit 1"));
    let images = desk.engine.run(&["images", "--quiet"]).lines().count();
    clock.set(2, 13);
    desk.node.await_problem(ProblemKind::UpdatePending);
    assert_eq!(desk.engine.run(&["images", "--quiet"]).lines().count(), images);
    clock.set(3, 3);
    desk.node.await_problem(ProblemKind::UpdateFailed);
    site.await_page("/", "1");
    assert_eq!(site.rows(), rows);
    await_state_of_web(&desk, ImageState::Skipped);

    // An image that stays healthy is installed, and undone by a person a day later.
    home.registry.publish_version("web", Image::Busybox, "3", RUIN);
    clock.set(4, 4);
    site.await_page("/", "3");
    desk.node.await_running("wiki");
    clock.set(4, 5);
    until("the update can be undone", || images_of(&desk).undo.is_some());
    assert_eq!(site.rows(), [0].into());
    clock.set(5, 3);
    let undecided = desk.node.cli(&["rollback", "wiki"]);
    assert!(undecided.code == Some(2) && undecided.stderr.contains("--keep-data"), "{undecided:?}");
    let answer_yes = "echo y | script -qec 'covey rollback wiki' /dev/null";
    assert!(desk.node.shell(&home.path(""), answer_yes).0);

    site.await_page("/", "1");
    assert_eq!(site.rows(), rows);
    await_state_of_web(&desk, ImageState::Skipped);
    let history: DataHistory = desk.node.cli_as(&["data", "ls", "wiki"]);
    assert!(
        history
            .snapshots
            .iter()
            .any(|each| each.standing == SnapshotStanding::Conflict)
    );
}

fn standby_takes_over_with_the_registry_off(engine: EngineKind) {
    let Some((mut home, mut desk)) = household(engine) else {
        return;
    };
    desk.engine
        .run(&["create", "--name", "base", &format!("{}/side", home.registry.address())]);
    let build = |version: &str| {
        desk.engine
            .commit("base", "localhost/built", &format!("VERSION={version}"));
    };
    build("first");
    apply(&home, &desk, &COMPOSE_FILE.replace("REGISTRY/side:latest", "localhost/built:1"));
    build("second");
    desk.node.cli_ok(&["pull", "wiki", "--service", "side"]);
    build("untried");
    let writer = desk.site(8080).writer();
    home.registry.switch_off();

    let attic = home.pair_second(&desk);
    let writes = writer.writes();
    attic.await_fresh_copy("wiki");
    attic
        .node
        .await_agent("wiki", "has a standby", |agent| agent.takeover.is_some());
    desk.pull_plug();

    attic.node.await_running_on("wiki", &attic.node);
    writes.assert_kept(&attic.site(8080));
    attic.site(8081).await_page("/", "second");
}

fn earlier_build_stays_for_a_rollback(engine: EngineKind) {
    let Some((home, desk)) = household(engine) else { return };
    desk.engine
        .run(&["create", "--name", "base", &format!("{}/side", home.registry.address())]);
    desk.engine.commit("base", "localhost/built", "VERSION=first");
    apply(&home, &desk, &COMPOSE_FILE.replace("REGISTRY/side:latest", "localhost/built:1"));
    desk.engine.commit("base", "localhost/built", "VERSION=second");
    desk.node.cli_ok(&["pull", "wiki", "--service", "side"]);

    // The containerd store does at once what this does to an image without a tag.
    until("the first container is gone", || {
        !desk.engine.run(&["ps", "--all"]).contains("covey-ended")
    });
    desk.engine.run(&["image", "prune", "--force"]);

    desk.node.cli_ok(&["rollback", "wiki", "--keep-data"]);
    desk.site(8081).await_page("/", "first");
}

fn private_image_is_pulled_and_updated_after_a_move(engine: EngineKind) {
    let Some((home, desk)) = household(engine) else { return };
    let _attic = home.pair_second(&desk);
    let text = COMPOSE_FILE.replace("REGISTRY", "PRIVATE");
    let refusal = desk
        .node
        .cli(&["apply", "--yes", &home.write("wiki/compose.yaml", &text)]);
    assert!(format!("{refusal:?}").contains("covey registry login"), "{refusal:?}");

    let (registry, user) = (home.registry.private_address(), Registry::USER);
    let login = format!("echo {} | covey registry login {registry} -u {user}", Registry::PASSWORD);
    assert!(desk.node.shell(&home.path(""), &login).0);
    desk.node
        .await_agent("wiki", "has a standby", |agent| agent.takeover.is_some());
    desk.node.cli_ok(&["move", "wiki", "attic"]);

    for name in ["web", "side"] {
        home.registry.publish_version(name, Image::Busybox, "2", "");
    }
    let view: ImagesView = desk.node.cli_as(&["pull", "wiki", "--dry-run"]);
    assert!(view.services.iter().all(|image| image.state == ImageState::Available), "{view:?}");
    desk.node.cli_ok(&["pull", "wiki", "--service", "web"]);
    home.registry.publish_version("web", Image::Busybox, "untried", "");
    desk.node.cli_ok(&["move", "wiki", "desk"]);

    desk.site(8080).await_page("/", "2");
    desk.site(8081).await_page("/", "1");
}

fn image_of_another_platform_is_no_update(engine: EngineKind) {
    let Some((home, desk)) = household(engine) else { return };
    home.registry.publish_index("web", "1", "1");
    apply(&home, &desk, COMPOSE_FILE);
    await_state_of_web(&desk, ImageState::Newest);

    for (version, expected) in [("1", ImageState::Newest), ("2", ImageState::Available)] {
        home.registry.publish_index("web", version, "2");

        let view: ImagesView = desk.node.cli_as(&["pull", "wiki", "--dry-run"]);
        let web = view.services.iter().find(|image| image.service == "web").unwrap();
        assert_eq!(web.state, expected, "{view:?}");
    }
}

fn only_pulled_images_without_a_version_are_removed(engine: EngineKind) {
    let Some((home, mut desk)) = household(engine) else {
        return;
    };
    let clock = FakeClock::install(&home, &mut desk);
    desk.engine
        .run(&["pull", &format!("{}/side", home.registry.address())]);
    apply(&home, &desk, COMPOSE_FILE);
    let update = |version: &str, on_start: &str| {
        home.registry
            .publish_version("web", Image::Busybox, version, on_start);
        desk.node.cli(&["pull", "wiki"]).code
    };
    assert_eq!([update("2", ""), update("3", "exit 1")], [Some(0), Some(1)]);

    // The first rollback settles the failure, and the second one goes back further.
    for version in ["2", "1"] {
        desk.node.cli_ok(&["rollback", "wiki", "--keep-data"]);
        desk.site(8080).await_page("/", version);
    }
    let history: Vec<SpecVersionView> = desk.node.cli_as(&["history", "wiki"]);
    assert_eq!(history[0].state, SpecVersionState::Current);

    home.registry.publish_version("brief", Image::Busybox, "brief", "");
    let brief = format!("{}/brief", home.registry.address());
    desk.node.cli_ok(&["start", "brief", "--image", &brief]);
    let mut hour = 12;
    let mut remove = |agent: &str, image: &str| {
        desk.node.cli_ok(&["rm", agent, "--force"]);

        // A node removes the containers of a stack only once it has settled after a jump of its clock.
        let filter = format!("label=covey.agent={agent}");
        let containers = || {
            await_ok("the engine lists its containers", || {
                desk.engine.try_run(&["ps", "-aq", "-f", &filter])
            })
        };
        await_state("the containers are removed", containers, String::is_empty);

        let list_later = || {
            hour += 1;
            clock.set(1, hour);
            // Podman fails if an image goes away while it lists them.
            await_ok("the engine lists its images", || desk.engine.try_run(&["images"]))
        };
        await_state("the image is removed", list_later, |list| !list.contains(image))
    };
    assert_eq!(remove("brief", "/brief").matches(".covey-").count(), 3);
    assert!(remove("wiki", "/web").contains("/side"));
}

fn household(engine: EngineKind) -> Option<(Household, Computer)> {
    let (home, desk) = Household::new(engine)?;
    home.registry.publish("web", Image::Busybox);
    home.registry
        .publish_version("side", Image::Busybox, "1", ": another image than web");
    Some((home, desk))
}

fn apply(home: &Household, computer: &Computer, text: &str) {
    computer
        .node
        .cli_ok(&["apply", "--yes", &home.write("wiki/compose.yaml", text)]);
    computer.node.await_running("wiki");
}

fn images_of(computer: &Computer) -> ImagesView {
    computer.node.cli_as(&["agent", "images", "wiki"])
}

fn await_state_of_web(computer: &Computer, state: ImageState) {
    await_eq("the image of web has its state", || images_of(computer).services[1].state, state);
}

/// Wall clock of a node, by `faketime`.
struct FakeClock {
    file: PathBuf,
    /// Start of the day on which the test began, in seconds.
    midnight_s: u64,
}

impl FakeClock {
    /// Restarts the node at noon of day 1.
    fn install(home: &Household, computer: &mut Computer) -> Self {
        let clock = Self { file: home.path("clock"), midnight_s: now_s() / 86_400 * 86_400 };
        clock.set(1, 12);

        // The library must be loaded after the change of the user, or its semaphore belongs to root.
        let node = &mut computer.node;
        let script = format!(
            "#!/bin/sh\n{} TZ=UTC FAKETIME_TIMESTAMP_FILE={} FAKETIME_CACHE_DURATION=1 \
             exec {} \"$@\"",
            node.faketime_variables(),
            clock.file.display(),
            node.program().display()
        );
        let program = home.write("covey", &script);
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();

        node.kill();
        node.set_program(Some(program.as_ref()));
        node.start();
        clock
    }

    fn set(&self, day: u64, hour: u64) {
        let offset = self.midnight_s + (day * 24 + hour) * 3_600 - now_s();
        let next = self.file.with_extension("next");
        fs::write(&next, format!("+{offset}"))
            .and_then(|()| fs::rename(&next, &self.file))
            .unwrap();
    }
}

fn now_s() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs()
}
