//! Command lines of the tutorials on a compose stack and its backup, with a real engine and
//! PostgreSQL, on nodes without root.

use std::{fs, path::Path};

use covey_cluster::Cluster;

use crate::{documents, projects};

#[test]
fn stack_of_the_tutorials_keeps_its_rows_over_a_move_and_a_restore() {
    let Some(mut cluster) = Cluster::new(2, 0) else {
        return;
    };
    let _engines = projects::start_engines(&cluster);
    let folder = tempfile::tempdir().unwrap();
    projects::drop_root(&mut cluster);
    let compose = page("compose.md");
    let file = documents::saved_file(&compose, "compose.yaml");
    fs::write(folder.path().join("compose.yaml"), file).unwrap();
    let prelude = fs::read_to_string("agents/tutorial-prelude.sh").unwrap();

    for text in [compose, page("backup.md")] {
        let commands = documents::scripts(&text).concat();
        let commands = commands.replace("/mnt/backup", "$PWD/backup");
        let commands = commands.replace("attic", "$(standby)");

        let (succeeded, output) =
            cluster.nodes[0].shell(folder.path(), &format!("{prelude}{commands}"));

        assert!(succeeded && output.lines().any(|line| line == "Emma"), "{output}");
    }
}

fn page(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/tutorials");
    fs::read_to_string(folder.join(name)).unwrap()
}
