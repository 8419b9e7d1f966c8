//! Command lines of the guides on backups, on a computer that is lost and on its replacement.

use std::{fs, path::Path};

use covey_cluster::{Lan, Node, start_all};

use super::scripts;

#[test]
fn guides_restore_a_file_an_agent_and_a_lost_cluster() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes =
        [(1, "kitchen"), (2, "studio")].map(|(host, name)| Node::new(&lan, host, name, ""));
    start_all(&mut nodes);
    let [kitchen, studio] = &mut nodes;
    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    follow(kitchen, home, &section("keep-program-data", "Start with files"));
    follow(kitchen, home, &page("back-up"));

    for heading in ["Restore one file", "Restore one agent"] {
        fs::write(kitchen.data().join("data/notes/files/todo.txt"), "overwritten").unwrap();
        follow(kitchen, home, &section("restore-backup", heading));
        assert_todo_is_back(kitchen);
    }
    follow(kitchen, home, &section("restore-backup", "Copy files"));
    assert_eq!(fs::read_to_string(home.join("old-notes/todo.txt")).unwrap(), "milk\n");
    let refusal = kitchen.cli(&["backup", "restore", "notes", "--yes"]);
    assert!(refusal.code == Some(1) && refusal.stderr.contains("--replace"), "{refusal:?}");

    follow(studio, home, &section("restore-backup", "Practise a restore"));
    assert!(studio.agents().is_empty());
    kitchen.kill();

    // The reader types the password from the sheet.
    let restic = "restic --no-cache -p <(sed -n 's/^Password: //p' sheet.txt) -r";
    follow(studio, home, &page("restore-with-restic").replace("restic -r", restic));
    assert_eq!(fs::read_to_string(home.join("restored/data/todo.txt")).unwrap(), "milk\n");

    follow(studio, home, &section("restore-backup", "Restore everything"));
    assert_todo_is_back(studio);
}

fn assert_todo_is_back(node: &Node) {
    node.await_running("notes");
    let todo = fs::read_to_string(node.data().join("data/notes/files/todo.txt"));
    assert_eq!(todo.unwrap(), "milk\n");
}

/// Runs the command lines of `text` in `home`, which also stands in for the backup disk.
fn follow(node: &Node, home: &Path, text: &str) {
    let commands = scripts(text).concat().replace("/mnt/backup", "$PWD");
    assert!(!commands.is_empty(), "{text}");

    let (succeeded, output) = node.shell(home, &format!("exec 2>&1\nset -ex\n{commands}"));
    assert!(succeeded, "{output}");
}

fn section(name: &str, heading: &str) -> String {
    page(name)
        .split("\n## ")
        .find(|text| text.starts_with(heading))
        .unwrap()
        .to_owned()
}

fn page(name: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/how-to");
    fs::read_to_string(folder.join(format!("{name}.md"))).unwrap()
}
