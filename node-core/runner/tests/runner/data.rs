//! Data folders: the next instance continues with the given snapshot, and no file is lost.

use std::{fs, path::PathBuf, sync::Arc};

use covey_blobs::ContentStore;
use covey_runner::{Host, HostConfig, HostEvent};
use covey_types::{
    Epoch, NodeId, Wall,
    agent::{
        AgentSpec, AgentState, Catalog, DataFolder, DataOperation, DataOutcome, DataSetId,
        DataStart, ExitReason, Runtime, Stdio, UnprotectedLocation,
    },
};

use crate::support::{WAIT_TIMEOUT, World, config, eventually, name, program};

/// Adds a line to a file in the current folder, and counts the lines.
const SCRIPT: &str = r#"echo new >> notes; echo "$(($(wc -l < notes))) notes"; exec sleep 1000"#;

#[tokio::test]
async fn agent_continues_with_the_stated_snapshot() {
    let (_store_folder, content) = store(1 << 30);
    let [mut host_a, mut host_b] = [1, 2].map(|node| computer(node, &content));

    let first = run_instance(&mut host_a, 1, &empty_start(), 1).await;
    let second = run_instance(&mut host_b, 2, &first, 2).await;
    let third = run_instance(&mut host_a, 3, &second, 3).await;
    // The folder on the disk descends from the snapshot `first`, so the instance keeps the folder.
    let fourth = run_instance(&mut host_a, 4, &first, 4).await;

    assert!(fourth.version().descends_from(&third.version()));
    assert_eq!(catalog(&host_a).tips().count(), 1);
}

#[tokio::test]
async fn folder_is_snapshotted_before_it_is_replaced_or_retired() {
    let (_store_folder, content) = store(1 << 30);
    let [mut host_a, mut host_b] = [1, 2].map(|node| computer(node, &content));
    let first = run_instance(&mut host_a, 1, &empty_start(), 1).await;
    let second = run_instance(&mut host_b, 2, &first, 2).await;
    let [file_on_a, file_on_b] =
        [&host_a, &host_b].map(|world| files_folder(world).join("by hand"));
    fs::write(&file_on_a, "kept").unwrap();
    fs::write(&file_on_b, "kept").unwrap();

    run_instance(&mut host_a, 3, &second, 3).await;
    host_b
        .host
        .operate_on_data(name("notes"), DataOperation::Retire(second.version()))
        .await;

    let counts: Vec<u64> = catalog(&host_a).tips().map(|tip| tip.files.count).collect();
    assert_eq!((counts, file_on_a.exists(), file_on_b.exists()), (vec![2, 1], false, true));
}

#[tokio::test]
async fn changed_access_rights_beside_other_changes_are_a_conflict() {
    let (_store_folder, content) = store(1 << 30);
    let [mut host_a, mut host_b] = [1, 2].map(|node| computer(node, &content));
    let first = run_instance(&mut host_a, 1, &empty_start(), 1).await;
    let second = run_instance(&mut host_b, 2, &first, 2).await;
    let path = files_folder(&host_a).join("notes");
    let mut permissions = fs::metadata(&path).unwrap().permissions();
    permissions.set_readonly(true);
    fs::set_permissions(path, permissions).unwrap();

    run_instance(&mut host_a, 3, &second, 3).await;

    assert_eq!(catalog(&host_a).tips().count(), 2);
}

#[tokio::test]
async fn requested_snapshot_has_the_changes_to_a_closed_or_an_open_folder() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let count_after_adding = async |file: &str| {
        fs::write(files_folder(&world).join(file), "kept").unwrap();
        world.host.snapshot_now(&name("notes")).await.unwrap();
        catalog(&world).folder_snapshot().unwrap().files.count
    };
    assert_eq!(count_after_adding("while stopped").await, 2);

    world.host.start_agent(Arc::new(spec()), Epoch(2));
    world
        .host
        .restore_agent(&name("notes"), Epoch(2), Some(AgentState::from(&first)));
    eventually("the program runs", || world.log("notes").contains(&"2 notes".to_owned())).await;
    assert_eq!(count_after_adding("while running").await, 3);
}

#[tokio::test]
async fn requested_snapshot_has_a_change_that_raised_no_event() {
    let (_store_folder, content) = store(1 << 30);
    let world = computer(1, &content);
    let agent = name("notes");
    world.host.start_agent(Arc::new(spec()), Epoch(1));
    world
        .host
        .restore_agent(&agent, Epoch(1), Some(AgentState::from(&empty_start())));
    eventually("the program runs", || world.log("notes").contains(&"1 notes".to_owned())).await;
    let snapshot_size = async || {
        world.host.snapshot_now(&agent).await.unwrap();
        catalog(&world).folder_snapshot().unwrap().files.size
    };

    // A watch stops checking the older ones among many files, once they have fingerprints.
    for index in 0..700 {
        fs::write(files_folder(&world).join(index.to_string()), "").unwrap();
    }
    let written = std::time::Instant::now();
    eventually("the files are old enough for fingerprints", || written.elapsed().as_secs() > 2)
        .await;
    let size_before = snapshot_size().await;

    let link = world.folder.path().join("link");
    fs::hard_link(files_folder(&world).join("notes"), &link).unwrap();
    fs::write(&link, "new\n!").unwrap();

    assert_eq!(snapshot_size().await, size_before + 1);
}

#[tokio::test]
async fn closed_folder_gets_a_snapshot_only_after_a_change() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    run_instance(&mut world, 1, &empty_start(), 1).await;
    let revision = catalog(&world).revision;

    world.host.snapshot_changed_folders().await;
    assert_eq!(catalog(&world).revision, revision);

    fs::write(files_folder(&world).join("by hand"), "kept").unwrap();
    world.host.snapshot_changed_folders().await;
    assert_eq!(catalog(&world).folder_snapshot().unwrap().files.count, 2);
}

#[tokio::test]
async fn folder_without_a_snapshot_is_not_replaced() {
    let (_store_folder, content) = store(1 << 20);
    let [mut host_a, mut host_b] = [1, 2].map(|node| computer(node, &content));
    let first = run_instance(&mut host_a, 1, &empty_start(), 1).await;
    let second = run_instance(&mut host_b, 2, &first, 2).await;
    let video = files_folder(&host_a).join("video");
    fs::write(&video, (0..300_000_u64).flat_map(u64::to_be_bytes).collect::<Vec<u8>>()).unwrap();

    host_a.host.start_agent(Arc::new(spec()), Epoch(3));
    host_a
        .host
        .restore_agent(&name("notes"), Epoch(3), Some(AgentState::from(&second)));

    let reason = wait_for_exit(&mut host_a).await;
    assert!(matches!(reason, ExitReason::CannotRun { .. }) && video.exists(), "{reason:?}");
}

#[tokio::test]
async fn folder_gets_new_snapshots_after_the_loss_of_the_store() {
    let [(_lost_folder, lost_content), (_new_folder, content)] = [1 << 30; 2].map(store);
    let mut world = computer(1, &lost_content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let node = NodeId([1; 32]);
    let data_dir = world.folder.path().join("data");
    let config = config(world.folder.path().join("restarted/agents"));
    (world.host, world.events) = Host::start(HostConfig { content, node, data_dir, ..config });
    assert!(catalog(&world).snapshots.is_empty());

    let second = run_instance(&mut world, 2, &empty_start(), 2).await;

    assert!(second.version().descends_from(&first.version()));
}

#[tokio::test]
async fn snapshots_outlast_a_damaged_catalog() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let mut start = empty_start();
    for run in 1..=3_u32 {
        start = run_instance(&mut world, run.into(), &start, run).await;
    }
    let history = catalog(&world);
    let data_dir = world.folder.path().join("data");
    fs::write(data_dir.join("notes/catalog.json"), "{").unwrap();

    let config = config(world.folder.path().join("restarted/agents"));
    let config = HostConfig { content: content.clone(), node: NodeId([1; 32]), data_dir, ..config };
    (world.host, world.events) = Host::start(config);
    run_instance(&mut world, 4, &empty_start(), 4).await;

    let kept_trees = content.owners().unwrap().remove("data/notes").unwrap();
    for old in history.snapshots.iter().filter(|old| old.files.count > 0) {
        assert!(kept_trees.contains(&old.files.content));
        assert!(catalog(&world).snapshots.iter().any(|new| new.files == old.files));
    }
}

#[tokio::test]
async fn agent_waits_for_the_disk_with_its_data() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let [disk, mount_point] = ["data", "mount"].map(|name| world.folder.path().join(name));
    let config = config(world.folder.path().join("restarted/agents"));
    let (node, data_dir) = (NodeId([1; 32]), mount_point.clone());
    (world.host, world.events) = Host::start(HostConfig { content, node, data_dir, ..config });

    world.host.start_agent(Arc::new(spec()), Epoch(2));
    world
        .host
        .restore_agent(&name("notes"), Epoch(2), Some(AgentState::from(&empty_start())));
    let reason = wait_for_exit(&mut world).await;
    assert!(reason.to_string().contains("mount its disk"), "{reason}");

    fs::rename(disk, mount_point).unwrap();
    run_instance(&mut world, 3, &first, 2).await;
}

#[tokio::test]
async fn excluded_files_outlast_replacements_of_their_folder() {
    let (_store_folder, content) = store(1 << 30);
    let [mut host_a, mut host_b] = [1, 2].map(|node| computer(node, &content));
    let first = run_instance(&mut host_a, 1, &empty_start(), 1).await;
    let film = files_folder(&host_a).join("wedding.film");
    fs::write(&film, "kept").unwrap();

    let second = run_instance(&mut host_b, 2, &first, 2).await;
    let third = run_instance(&mut host_a, 3, &second, 3).await;
    assert!(film.exists(), "the replacement deleted the file");

    let fourth = run_instance(&mut host_b, 4, &third, 4).await;
    for operation in [DataOperation::Retire(third.version()), DataOperation::EndStandby] {
        host_a.host.operate_on_data(name("notes"), operation).await;
    }
    assert!(catalog(&host_a).folder.is_none());
    assert_eq!(host_a.host.list_leftovers(|_| true)[0].names, ["wedding.film"]);
    assert_eq!(catalog(&host_a).stashed.len(), 1);
    run_instance(&mut host_a, 5, &fourth, 5).await;

    assert!(catalog(&host_a).stashed.is_empty());
    assert_eq!(fs::read_to_string(film).unwrap(), "kept");
}

#[tokio::test]
async fn edits_of_the_excluded_patterns_lose_no_file() {
    // Each bit states whether one of three instances excludes the file.
    for edits in 1..7 {
        let spec_of = |run: u8| {
            let all_files = AgentSpec { data: Some(DataFolder::default()), ..spec() };
            if edits & (1 << run) == 0 { all_files } else { spec() }
        };
        let (_store_folder, content) = store(1 << 30);
        let [mut host_a, mut host_b] = [1, 2].map(|node| computer(node, &content));
        let start = run_instance(&mut host_a, 1, &empty_start(), 1).await;
        let film = files_folder(&host_a).join("wedding.film");
        fs::write(&film, "kept").unwrap();

        let start = run_spec(&mut host_a, spec_of(0), 2, &start, 2).await;
        let start = run_spec(&mut host_b, spec_of(1), 3, &start, 3).await;
        run_spec(&mut host_a, spec_of(2), 4, &start, 4).await;
        host_b
            .host
            .operate_on_data(name("notes"), DataOperation::Retire(start.version()))
            .await;

        // A file that only the second host has excluded stays there.
        let stash = (edits == 0b010).then(|| host_b.host.list_leftovers(|_| true).remove(0));
        let path = stash.map_or(film, |stash| stash.path.join("wedding.film"));
        assert_eq!(fs::read_to_string(path).unwrap(), "kept", "{edits:03b}");
    }
}

#[tokio::test]
async fn files_of_an_agent_without_data_are_set_aside() {
    let mut world = World::new();
    world.run(&AgentSpec { data: None, ..spec() }).await;
    eventually("the line is written", || world.log("notes").contains(&"1 notes".to_owned())).await;

    world.stop("notes", WAIT_TIMEOUT);
    wait_for_exit(&mut world).await;

    let leftovers = world.host.list_leftovers(|_| true);
    assert_eq!(fs::read_to_string(leftovers[0].path.join("notes")).unwrap(), "new\n");
}

#[tokio::test]
async fn first_data_folder_begins_with_the_files_that_the_program_wrote() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    world.run(&AgentSpec { data: None, ..spec() }).await;
    eventually("the line is written", || world.log("notes").contains(&"1 notes".to_owned())).await;
    world.stop("notes", WAIT_TIMEOUT);
    wait_for_exit(&mut world).await;

    let start = DataStart { adopts_since: Some(Wall(0)), ..empty_start() };
    run_instance(&mut world, 100, &start, 2).await;

    assert!(world.host.list_leftovers(|_| true).is_empty());
}

#[tokio::test]
async fn history_is_shed_only_if_the_snapshot_then_fits() {
    let (_store_folder, content) = store(4 << 20);
    let mut world = computer(1, &content);
    let mut start = run_instance(&mut world, 1, &empty_start(), 1).await;
    let video = files_folder(&world).join("video");
    let write_video = |version: u64, kib: u64| {
        let words = (0..kib * 128).map(|index| (version << 32) + index);
        fs::write(&video, words.flat_map(u64::to_be_bytes).collect::<Vec<u8>>()).unwrap();
    };
    for run in [2_u32, 3] {
        write_video(run.into(), 1_500);
        start = run_instance(&mut world, run.into(), &start, run).await;
    }
    let history = catalog(&world).snapshots.clone();
    let take_snapshot = DataOperation::Retire(start.version());

    write_video(4, 3_500);
    world.host.operate_on_data(name("notes"), take_snapshot.clone()).await;
    assert_eq!(catalog(&world).snapshots, history);

    write_video(5, 1_500);
    world.host.operate_on_data(name("notes"), take_snapshot).await;
    assert_ne!(catalog(&world).snapshots.last(), history.last());
    while !matches!(
        world.event().await,
        HostEvent::Data { report, .. } if matches!(report.outcome, DataOutcome::HistoryShed(_))
    ) {}
}

#[tokio::test]
async fn snapshot_names_the_links_to_data_outside_of_its_folder() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let folder = files_folder(&world);
    for (link, target) in [
        ("absolute", folder.join("notes").to_str().unwrap()),
        ("db", "../../app.db"),
        ("log", "/dev/stdout"),
        ("python", "/usr/bin/python3"),
        ("relative", "notes"),
        ("uploads", "/mnt/disk"),
    ] {
        std::os::unix::fs::symlink(target, folder.join(link)).unwrap();
    }

    let second = run_instance(&mut world, 2, &first, 2).await;

    let places = spec().places_outside(second.snapshot.as_ref());
    assert_eq!(
        places[1..],
        ["db", "uploads"].map(|link| UnprotectedLocation::Link(link.to_owned()))
    );
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn daemon_saves_its_files_at_a_stop_and_after_the_end_of_its_start_script() {
    let script = r#"setsid -f sh -c 'trap "sleep 0.2; touch dump; exit" TERM; touch ready
        while :; do sleep 0.1; done'; until [ -e end ]; do sleep 0.1; done"#;
    let mut spec = spec();
    let Runtime::Program(program) = &mut spec.runtime else {
        panic!()
    };
    program.command[2] = script.to_owned();

    for is_stopped in [true, false] {
        let (_store_folder, content) = store(1 << 30);
        let mut world = computer(1, &content);
        let folder = files_folder(&world);
        world.host.start_agent(Arc::new(spec.clone()), Epoch(1));
        world
            .host
            .restore_agent(&spec.name, Epoch(1), Some(AgentState::from(&empty_start())));
        eventually("the daemon is ready", || folder.join("ready").exists()).await;

        if is_stopped {
            world.host.stop_agent(&spec.name, Epoch(1), WAIT_TIMEOUT);
        } else {
            fs::write(folder.join("end"), "").unwrap();
        }
        wait_for_exit(&mut world).await;

        assert!(folder.join("dump").exists(), "stopped: {is_stopped}");
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn folder_with_a_mounted_disk_is_not_replaced_retired_or_removed() {
    if !enter_mount_namespace("data::folder_with_a_mounted_disk") {
        return;
    }
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let films = files_folder(&world).join("films");
    fs::create_dir(&films).unwrap();
    fs::write(films.join("wedding"), "kept").unwrap();
    let mount = std::process::Command::new("mount")
        .arg("--bind")
        .args([&films, &films])
        .status();
    assert!(mount.unwrap().success());
    let second = run_instance(&mut world, 2, &first, 2).await;

    world
        .host
        .operate_on_data(name("notes"), DataOperation::Retire(second.version()))
        .await;
    let reason = failed_start(&mut world, 3, &DataStart::empty(DataSetId(2))).await;
    covey_os::folder::remove(&files_folder(&world)).unwrap_err();

    assert!(reason.contains("a disk is mounted"), "{reason}");
    assert!(films.join("wedding").exists());
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn folder_to_which_another_program_writes_is_not_replaced_or_retired() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let film = files_folder(&world).join("film");
    let mut copy = std::process::Command::new("cat");
    copy.stdin(std::process::Stdio::piped())
        .stdout(fs::File::create(&film).unwrap());
    let mut copy = copy.spawn().unwrap();
    let second = run_instance(&mut world, 2, &first, 2).await;

    world
        .host
        .operate_on_data(name("notes"), DataOperation::Retire(second.version()))
        .await;
    let reason = failed_start(&mut world, 3, &DataStart::empty(DataSetId(2))).await;
    copy.wait().unwrap();

    assert!(reason.contains("is writing to film"), "{reason}");
    assert!(film.exists());
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn shell_cannot_save_to_a_retired_folder() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let mut shell = std::process::Command::new("sh");
    shell
        .args(["-c", "cat; touch letter"])
        .current_dir(files_folder(&world));
    let mut shell = shell.stdin(std::process::Stdio::piped()).spawn().unwrap();

    world
        .host
        .operate_on_data(name("notes"), DataOperation::Retire(first.version()))
        .await;

    assert!(!shell.wait().unwrap().success());
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn link_in_place_of_the_folder_stays_with_and_without_its_disk() {
    let (_store_folder, content) = store(1 << 30);
    let mut world = computer(1, &content);
    let first = run_instance(&mut world, 1, &empty_start(), 1).await;
    let link = files_folder(&world);
    let [unmounted, mounted] = ["unmounted", "mounted"].map(|name| link.with_file_name(name));
    fs::rename(&link, &unmounted).unwrap();
    std::os::unix::fs::symlink(&mounted, &link).unwrap();

    let without_disk = failed_start(&mut world, 2, &first).await;
    fs::rename(&unmounted, &mounted).unwrap();
    let with_other_data = failed_start(&mut world, 3, &DataStart::empty(DataSetId(2))).await;

    assert!(without_disk.contains("mount its disk"), "{without_disk}");
    assert!(with_other_data.contains("is a link"), "{with_other_data}");
    assert!(link.is_symlink());
}

/// Starts an instance, and returns the reason of its exit.
#[cfg(target_os = "linux")]
async fn failed_start(world: &mut World, epoch: u64, start: &DataStart) -> String {
    world.host.start_agent(Arc::new(spec()), Epoch(epoch));
    world
        .host
        .restore_agent(&name("notes"), Epoch(epoch), Some(AgentState::from(start)));
    wait_for_exit(world).await.to_string()
}

/// Runs `test` again in a private mount namespace, if the system allows one. Returns `true` in
/// there.
#[cfg(target_os = "linux")]
fn enter_mount_namespace(test: &str) -> bool {
    const MARK: &str = "IN_MOUNT_NAMESPACE";

    if std::env::var_os(MARK).is_some() {
        return true;
    }
    let scratch = tempfile::tempdir().unwrap();
    let succeeds = |program: PathBuf| {
        let mut command = std::process::Command::new("unshare");
        command.args(["--map-root-user", "--mount"]).arg(program).arg(test);
        command.env(MARK, "1").env("TMPDIR", scratch.path());
        command.status().is_ok_and(|status| status.success())
    };
    assert!(!succeeds("true".into()) || succeeds(std::env::current_exe().unwrap()));
    false
}

fn store(quota: u64) -> (tempfile::TempDir, ContentStore) {
    let folder = tempfile::tempdir().unwrap();
    let content = ContentStore::open(folder.path().join("content"), quota).unwrap();
    (folder, content)
}

/// Creates a host with its own disk. All hosts share `content`, as if each had received all
/// snapshots.
fn computer(node: u8, content: &ContentStore) -> World {
    let folder = tempfile::tempdir().unwrap();
    let node = NodeId([node; 32]);
    let data_dir = folder.path().join("data");
    let config = config(folder.path().join("agents"));
    World::start(HostConfig { content: content.clone(), node, data_dir, ..config }, folder)
}

/// Runs an instance until it has counted `lines`, and returns the start of its successor.
async fn run_instance(world: &mut World, epoch: u64, start: &DataStart, lines: u32) -> DataStart {
    run_spec(world, spec(), epoch, start, lines).await
}

async fn run_spec(
    world: &mut World,
    spec: AgentSpec,
    epoch: u64,
    start: &DataStart,
    lines: u32,
) -> DataStart {
    let agent = name("notes");
    let epoch = Epoch(epoch);
    world.host.start_agent(Arc::new(spec), epoch);
    world.host.restore_agent(&agent, epoch, Some(AgentState::from(start)));
    let expected_line = format!("{lines} notes");
    eventually("the lines are counted", || world.log("notes").contains(&expected_line)).await;
    world.host.stop_agent(&agent, epoch, WAIT_TIMEOUT);
    wait_for_exit(world).await;
    catalog(world).successor_start().unwrap()
}

async fn wait_for_exit(world: &mut World) -> ExitReason {
    loop {
        if let HostEvent::Exited { exit, .. } = world.event().await {
            return exit.reason;
        }
    }
}

fn catalog(world: &World) -> Arc<Catalog> {
    world.host.catalog(&name("notes"))
}

fn files_folder(world: &World) -> PathBuf {
    world.folder.path().join("data/notes/files")
}

fn empty_start() -> DataStart {
    DataStart::empty(DataSetId(1))
}

fn spec() -> AgentSpec {
    let mut spec = program("notes", &["sh", "-c", SCRIPT], &[]);
    let Runtime::Program(program) = &mut spec.runtime else {
        panic!()
    };
    program.stdio = Stdio::Log;
    let exclude = vec!["*.film".to_owned()];
    AgentSpec { data: Some(DataFolder { exclude, ..DataFolder::default() }), ..spec }
}
