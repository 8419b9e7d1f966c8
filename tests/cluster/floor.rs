//! Files that are replaced or deleted in bulk stay restorable, also without room for the new ones.

use std::{collections::BTreeSet, fs, ops::Range, path::Path};

use covey_cluster::{AgentViewExt as _, Cluster, Node, api::ProblemKind, await_ok};

const PHOTOS: usize = 20;
/// Quota in MiB, in which the photos fit once and a half.
const QUOTA: &str = "content.quota=8";

#[test]
fn each_computer_keeps_the_photos_that_ransomware_replaces() {
    let Some(mut cluster) = library() else { return };
    let [desk, attic] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    let folder = desk.data().join("data/photos/files");

    encrypt(&folder, 0..6);
    await_file(attic, "5.locked");
    encrypt(&folder, 6..PHOTOS);

    attic.await_problem(ProblemKind::SnapshotFailing);
    let problem = attic.await_problem(ProblemKind::FilesReplaced);
    let line = problem.remedies.last().unwrap().line.clone();
    let words: Vec<&str> = line.split(' ').skip(1).collect();
    desk.cli_ok(&words);
    await_ok("the photos are back", || has_all_photos(&folder));
    attic.await_no_problem(ProblemKind::FilesReplaced);

    for lost in 0..2 {
        cluster.nodes[lost].kill();
        let copy = tempfile::tempdir().unwrap();
        let target = copy.path().to_str().unwrap();
        cluster.nodes[1 - lost].await_cli(&["data", "get", "photos", words[3], target]);
        has_all_photos(copy.path()).unwrap();
        cluster.nodes[lost].start();
    }
}

mod variants {
    use std::fs;

    use covey_cluster::{Computer, EngineKind, Household, Image, api::ProblemKind, await_ok};

    use super::{PHOTOS, QUOTA, await_file, encrypt, has_all_photos, library, write_photos};

    #[test]
    fn person_gives_up_the_floor_for_new_snapshots() {
        let Some(cluster) = library() else { return };
        let [desk, attic] = &cluster.nodes[..] else {
            panic!("two nodes")
        };
        let folder = desk.data().join("data/photos/files");
        (0..PHOTOS).for_each(|index| fs::remove_file(folder.join(format!("{index}.jpg"))).unwrap());
        attic.await_problem(ProblemKind::FilesReplaced);

        write_photos(&folder, "png");
        let problem = desk.await_problem(ProblemKind::SnapshotFailing);
        let remedy = problem
            .remedies
            .iter()
            .find(|it| it.line.contains("discard"))
            .unwrap();
        desk.cli_ok(&Vec::from_iter(remedy.line.split(' ').skip(1)));

        await_file(attic, "19.png");
        desk.await_no_problem(ProblemKind::FilesReplaced);
    }

    #[test]
    fn stack_is_restored_in_place_without_room() {
        let Some((home, desk)) = Household::new(EngineKind::Docker) else {
            return;
        };
        let Computer { node, .. } = &desk;
        home.registry.publish("web:1", Image::Busybox);
        let text = "services: {web: {image: REGISTRY/web:1, volumes: ['./data:/data']}}";
        let file = home.write("photos/compose.yaml", text);
        let folder = home.path("photos/data");
        fs::create_dir(&folder).unwrap();
        write_photos(&folder, "jpg");
        node.cli_ok(&["apply", "--yes", &file]);
        node.cli_ok(&["setting", "set", QUOTA]);

        encrypt(&folder, 0..PHOTOS);
        node.await_problem(ProblemKind::SnapshotFailing);
        let problem = node.await_problem(ProblemKind::FilesReplaced);
        let line = &problem.remedies.last().unwrap().line;
        node.cli_ok(&Vec::from_iter(line.split(' ').skip(1)));

        await_ok("the photos are back", || has_all_photos(&folder));
        node.await_no_problem(ProblemKind::SnapshotFailing);
    }
}

/// Starts an agent with photos on the first of two computers, and waits for their copy.
fn library() -> Option<Cluster> {
    let cluster = Cluster::new(2, 0)?;
    let desk = &cluster.nodes[0];
    desk.await_cli(&["setting", "set", QUOTA]);

    let photos = tempfile::tempdir().unwrap();
    write_photos(photos.path(), "jpg");
    let from = photos.path().to_str().unwrap();
    let options = ["--on", desk.name(), "--keep-data", "--data-from", from];
    desk.cli_ok(&[&["start", "photos"], &options[..], &["--", "sleep", "900"]].concat());
    desk.await_agent("photos", "runs, and has a copy", |agent| agent.copied_at().is_some());
    await_ok("the folder exists", || has_all_photos(&desk.data().join("data/photos/files")));
    Some(cluster)
}

fn write_photos(folder: &Path, extension: &str) {
    for index in 0..PHOTOS {
        fs::write(folder.join(format!("{index}.{extension}")), noise()).unwrap();
    }
}

fn encrypt(folder: &Path, photos: Range<usize>) {
    for index in photos {
        fs::write(folder.join(format!("{index}.locked")), noise()).unwrap();
        fs::remove_file(folder.join(format!("{index}.jpg"))).unwrap();
    }
}

/// Returns a quarter of a mebibyte that no other file shares.
fn noise() -> Vec<u8> {
    let mut bytes = vec![0; 256 << 10];
    std::io::Read::read_exact(&mut fs::File::open("/dev/urandom").unwrap(), &mut bytes).unwrap();
    bytes
}

/// Waits until the newest snapshot has a file, and is on both computers.
fn await_file(node: &Node, file: &str) {
    await_ok("the file is in a snapshot on both computers", || {
        let files = node.cli(&["data", "ls", "photos", "newest"]).stdout;
        let history = node.cli_ok(&["data", "ls", "photos"]);
        let copies = history["snapshots"][0]["nodes"].as_array().map(Vec::len);
        if files.contains(file) && copies == Some(2) {
            Ok(())
        } else {
            Err(history)
        }
    });
}

fn has_all_photos(folder: &Path) -> Result<(), BTreeSet<String>> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names: BTreeSet<String> =
        entries.map(|it| it.file_name().display().to_string()).collect();
    names.retain(|name| !name.starts_with('.'));

    let photos = (0..PHOTOS).map(|index| format!("{index}.jpg")).collect();
    if names == photos { Ok(()) } else { Err(names) }
}
