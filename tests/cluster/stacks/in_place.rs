//! Data that stays in the home folder of another user, which the node may not enter.

use std::{env, fs, time::Instant};

use covey_cluster::{
    Computer, EngineKind, Household, Image,
    api::{DataHistory, SnapshotStanding},
    until,
};

on_each_engine! {
    restore_writes_in_place_and_a_missing_disk_starts_nothing,
    restore_brings_a_deleted_volume_back,
}

const FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    ports: ['8080:80']
    volumes: [./data:/data, ./note:/www/note]
";
/// Variable with the number of files of the large stack.
const FILE_COUNT_VARIABLE: &str = "COVEY_TEST_FILES";
/// Size of each file in bytes: 100,000 of them have 5 GiB.
const FILE_SIZE: u64 = 53_688;

fn restore_writes_in_place_and_a_missing_disk_starts_nothing(engine: EngineKind) {
    let Some((home, desk)) = Household::new(engine) else {
        return;
    };
    let (node, site) = (&desk.node, desk.site(8080));
    let run = |script: &str| shell(&home, &desk, script);
    let plug_in = || run("mount -o loop disk.img ada");
    run("mkdir ada; truncate -s 64M disk.img; mkfs.ext4 -q disk.img");
    plug_in();
    let file = write_stack(&home, &desk);

    node.cli_ok(&["apply", &file, "--yes"]);
    let row = site.add_row();
    let describe =
        || run("cd ada/wiki; stat -c %i note; stat -c '%n %u %a' data/*; cat note data/*");
    let (snapshot, original) = (stop(&desk), describe());

    run("cd ada/wiki; echo second > note; rm data/rows; touch data/later");
    let restore = format!("covey data restore wiki {snapshot}");
    let refusal = run(&format!("exec 3>> ada/wiki/data/later; ! {restore}"));
    assert!(refusal.contains("is writing to later"), "{refusal}");
    run(&restore);
    assert_eq!(describe(), original);

    run("umount ada");
    run("covey restart wiki --wait 0s || true");
    until("a problem names the disk", || {
        run("covey status || true").contains("/ada is not mounted")
    });
    assert_eq!(run("ls -A ada"), "");
    plug_in();
    assert_eq!(site.rows(), [row].into());

    run(&format!("rm -r ada/wiki/data ada/wiki/note; {restore}"));
    assert_eq!(site.rows(), [row].into());
    let original = describe();

    let ruin = "rm /data/rows; echo ruined > /www/note; exit 1";
    home.registry.publish_version("web:2", Image::Busybox, "2", ruin);
    home.write("ada/wiki/compose.yaml", &FILE.replace("web:1", "web:2"));
    assert_eq!(node.cli(&["apply", &file, "--yes"]).code, Some(1));
    site.await_page("/", "1");
    assert_eq!(describe(), original);

    run("mv ada/wiki/data ada/wiki/moved");
    home.write("ada/wiki/compose.yaml", &FILE.replace("./data", "./moved"));
    node.cli_ok(&["apply", &file, "--yes"]);
    assert_eq!(site.rows(), [row].into());

    node.cli_ok(&["rm", "wiki", "--force"]);
    run("mv ada/wiki/moved ada/wiki/data");
    assert_eq!(describe(), original);
}

fn restore_brings_a_deleted_volume_back(engine: EngineKind) {
    let Some((home, desk)) = Household::new(engine) else {
        return;
    };
    let (node, site) = (&desk.node, desk.site(8080));
    let file = write_stack(&home, &desk);
    home.write("ada/wiki/compose.yaml", &(FILE.replace("./data", "db") + "volumes: { db: {} }"));
    desk.engine.compose(&file, &["up", "-d"]);
    let row = site.add_row();
    node.cli_ok(&["adopt", "wiki", "--yes"]);
    let snapshot = stop(&desk);

    // The parked containers keep the volume in use.
    desk.engine.compose(&file, &["-p", "wiki-before-covey", "down"]);
    desk.engine.compose(&file, &["down", "-v"]);
    shell(&home, &desk, "covey restart wiki --wait 0s || true");
    until("a problem names the volume", || {
        shell(&home, &desk, "covey status || true").contains("wiki_db is missing")
    });
    node.cli_ok(&["data", "restore", "wiki", &snapshot]);

    assert_eq!(site.rows(), [row].into());
}

#[test]
fn large_stack_is_adopted_only_with_room_and_not_read_twice() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let count: u64 = env::var(FILE_COUNT_VARIABLE).map_or(4_000, |text| text.parse().unwrap());
    let (file, size) = (write_stack(&home, &desk), count * FILE_SIZE);
    let fill = format!("head -c {size} /dev/urandom | split -da 6 -b {FILE_SIZE}");
    shell(&home, &desk, &format!("cd ada/wiki/data; umask 077; {fill}; sync -f ."));
    desk.engine.compose(&file, &["up", "-d"]);
    let writer = desk.site(8080).writer();

    let adopt = "covey adopt wiki --yes --mount $PWD/ada/wiki/data=data";
    let refusal = shell(
        &home,
        &desk,
        &format!("covey setting set --here content.quota={}; ! {adopt}", (size >> 20) / 2),
    );
    println!("without room: {refusal}");
    assert!(writer.writes().failures.is_empty());

    let start = Instant::now();
    shell(
        &home,
        &desk,
        &format!("covey setting set --here content.quota={}; {adopt}", (size >> 20) * 3),
    );
    writer.await_more(2);
    let writes = writer.stop();
    println!("{count} files: adopted in {:?}, gap {:?}", start.elapsed(), writes.longest_gap);
    writes.assert_kept(&desk.site(8080));

    let snapshot = stop(&desk);
    let lost = home.path("ada/wiki/data/x000007");
    let bytes = fs::read(&lost).unwrap();
    desk.pull_plug();
    shell(
        &home,
        &desk,
        "rm ada/wiki/data/x000007; mount -o remount,bind,strictatime .; touch mark",
    );
    desk.power_on();

    let start = Instant::now();
    desk.node.await_cli(&["data", "restore", "wiki", &snapshot]);
    println!("restored in {:?}", start.elapsed());

    let count_newer = |time| {
        shell(&home, &desk, &format!("find ada -name 'x*' -{time}newer mark"))
            .lines()
            .count()
    };
    assert_eq!(count_newer('c'), 1);
    assert!(count_newer('a') < 500, "{} files were read again", count_newer('a'));
    assert_eq!(fs::read(lost).unwrap(), bytes);
}

/// Writes the stack into the home folder `ada`, and returns the path of its compose file.
fn write_stack(home: &Household, desk: &Computer) -> String {
    home.registry.publish_version("web:1", Image::Busybox, "1", "");
    home.write("ada/wiki/data/rows", "");
    home.write("ada/wiki/note", "first");
    let file = home.write("ada/wiki/compose.yaml", FILE);

    shell(home, desk, "chown -R 1234:1234 ada; chmod 700 ada");
    file
}

/// Stops the stack, and returns the id of its last snapshot.
fn stop(desk: &Computer) -> String {
    desk.node.cli_ok(&["stop", "wiki"]);
    desk.node
        .await_agent("wiki", "has stopped", |agent| agent.node.is_none());

    let history: DataHistory = desk.node.cli_as(&["data", "ls", "wiki"]);
    history
        .snapshots
        .into_iter()
        .find(|row| row.standing == SnapshotStanding::Newest)
        .unwrap()
        .id
}

/// Runs a script as root among the user's files, and returns its output.
fn shell(home: &Household, desk: &Computer, script: &str) -> String {
    let (is_ok, output) = desk
        .node
        .shell(&home.path(""), &format!("set -e; exec 2>&1; {script}"));
    assert!(is_ok, "{script}: {output}");
    output
}
