//! Data of other versions: the fixtures of all releases in `tests/formats`, which this version must
//! read, and a folder from before the first release, which it must refuse.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::SystemTime,
};

use covey_cluster::{Lan, Node};
use serde_json::Value;

/// Version whose data every later version reads.
const FIRST_RELEASE: &str = "0.1.0";

#[test]
fn data_folder_of_every_release_is_read() {
    for fixture in Fixture::all() {
        let Some(mut node) = fixture.node_with_folder() else {
            return;
        };
        let before = pack(&node);

        node.cli_ok(&["node", "store", "check"]);
        assert!(pack(&node) == before, "the check has changed the folder of {fixture:?}");
        node.start();

        fixture.check_folder(&node);
        node.cli_ok(&["node", "store", "check"]);
        fixture.run(&node, "check_restore");
    }
}

mod on_docker {
    use covey_cluster::Docker;

    use super::Fixture;

    #[test]
    fn backup_of_every_release_is_restored() {
        for fixture in Fixture::all() {
            let Some(mut node) = fixture.empty_node() else { return };
            let Some(_docker) = Docker::without_images(&node) else {
                return;
            };
            node.start();

            fixture
                .run(&node, r#"tar --no-same-owner -xzf "$fixture/backup.tar.gz"; check_backup"#);
        }
    }
}

#[test]
fn this_version_has_a_fixture_with_its_formats() {
    let Some(lan) = Lan::new(1) else { return };
    let formats = &Node::new(&lan, 1, "ben", "").cli_ok(&["node", "store", "check"])["formats"];

    let remedy = "run tests/formats/write.sh; after a release, raise the version first";
    assert!(Fixture::current().0.exists(), "{remedy}");
    assert_eq!(&Fixture::current().description()["formats"], formats, "{remedy}");
    assert!(Fixture::of(FIRST_RELEASE).0.exists(), "the fixture of a release stays for good");
}

/// The archive is the folder of a node after a power failure, so an open would replay its logs.
#[test]
fn data_folder_of_an_older_format_is_refused_and_left_intact() {
    let Some(lan) = Lan::new(1) else { return };
    let node = Node::new(&lan, 1, "ben", "");
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("compatibility/format-7.tar.gz");
    tar(&node, &["--no-same-owner", "-xzf", archive.to_str().unwrap()]);
    let before = pack(&node);

    for line in ["node", "node store check", "node store quarantine", "node store refill --yes"] {
        let output = node.cli(&line.split(' ').collect::<Vec<_>>());

        assert_eq!(output.code, Some(1), "{line}: {output:?}");
        for text in ["an older Covey (format 7)", "nothing in it was changed", "rename the folder"]
        {
            assert!(output.stderr.contains(text), "{line}: {output:?}");
        }
        let is_intact = pack(&node) == before;
        assert!(is_intact, "`covey {line}` has changed the folder");
    }
}

/// Folder with the data that one version wrote, and with the script that reads it.
#[derive(Debug)]
pub(crate) struct Fixture(PathBuf);

impl Fixture {
    pub(crate) fn current() -> Self {
        Self::of(env!("CARGO_PKG_VERSION"))
    }

    fn of(version: &str) -> Self {
        Self(Path::new(env!("CARGO_MANIFEST_DIR")).join("../formats").join(version))
    }

    fn all() -> impl Iterator<Item = Self> {
        let entries = fs::read_dir(Self::of("").0).unwrap();
        entries
            .map(|entry| Self(entry.unwrap().path()))
            .filter(|fixture| fixture.0.is_dir())
    }

    fn description(&self) -> Value {
        serde_json::from_slice(&fs::read(self.0.join("fixture.json")).unwrap()).unwrap()
    }

    /// Creates a node whose clock continues from the time of the fixture, so that nothing expires.
    fn empty_node(&self) -> Option<Node> {
        let mut node = Node::new(&Lan::new(1)?, 1, "ben", "");
        let now = i64::try_from(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs()).unwrap();
        let offset = self.description()["clock"].as_i64().unwrap() - now;

        node.prepare(&format!("export {} FAKETIME={offset:+}", node.faketime_variables()));
        Some(node)
    }

    /// Creates a node with a copy of the data folder, which does not run yet.
    pub(crate) fn node_with_folder(&self) -> Option<Node> {
        let node = self.empty_node()?;
        tar(&node, &["--no-same-owner", "-xzf", self.0.join("folder.tar.gz").to_str().unwrap()]);
        Some(node)
    }

    /// Checks that a node has all data of the folder, and has set nothing aside.
    pub(crate) fn check_folder(&self, node: &Node) {
        self.run(node, "check_folder");

        let log = node.log();
        let fault = log
            .lines()
            .find(|line| line.contains("damaged") || line.contains("set aside"));
        assert_eq!(fault, None, "{self:?}");
    }

    /// Runs functions of the fixture's script in an empty folder.
    fn run(&self, node: &Node, commands: &str) {
        let folder = tempfile::tempdir().unwrap();
        let fixture = self.0.display();
        let script =
            format!("exec 2>&1; fixture='{fixture}'; . \"$fixture/check.sh\"; set -ex; {commands}");

        let (succeeded, output) = node.shell(folder.path(), &script);
        assert!(succeeded, "{self:?}: {output}");
    }
}

/// Returns an archive with the names, contents, modes and times of all files in a data folder.
fn pack(node: &Node) -> Vec<u8> {
    tar(node, &["--sort=name", "-cf", "-", "."])
}

/// Runs `tar` in the data folder of a node, and returns its output.
fn tar(node: &Node, arguments: &[&str]) -> Vec<u8> {
    let output = Command::new("tar")
        .arg("-C")
        .arg(node.data())
        .args(arguments)
        .output()
        .unwrap();
    assert!(output.status.success(), "tar: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}
