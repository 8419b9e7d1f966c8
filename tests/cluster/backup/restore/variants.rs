//! Destinations of the files of restored stacks, interrupted restores, and replicas.

use std::{fs, path::Path, sync::Arc};

use covey_cluster::{EngineKind, Household, Image, Lan, Node, await_state};
use serde_json::{Value, json};

use super::{
    super::largest_file, assert_waits_for_confirmation, await_starts, give_to_node, run,
    start_notes,
};

/// A stack whose data lies within a folder without snapshots, and which has such a volume too.
const NOTES: &str = "
services:
  web:
    image: REGISTRY/web:1
    ports: ['8080:80']
    volumes: ['./data:/data', '../media:/www/media', '../media/index:/www/index', 'big:/www/big']
volumes:
  big: { external: true }
";
/// A stack that shares a folder with [`NOTES`], and has another one that is not in the backup.
const PLAYER: &str = "
services:
  web:
    image: REGISTRY/web:1
    ports: ['8081:80']
    volumes: ['../media/music:/www/music:ro', '../films:/www/films']
";

#[test]
fn files_return_to_free_paths_and_never_replace_others() {
    let Some((home, mut desk)) = Household::new(EngineKind::Docker) else {
        return;
    };
    let folder = &home.path("");
    home.registry.publish("web:1", Image::Busybox);
    give_to_node(&home, &["usb", "new", "srv"]);
    home.write("srv/notes/compose.yaml", NOTES);
    home.write("srv/player/compose.yaml", PLAYER);
    for file in ["media/music/song", "media/index/list", "films/film"] {
        home.write(&format!("srv/{file}"), "saved");
    }
    desk.engine.create_volume("big");
    let volume = desk
        .engine
        .run(&["volume", "inspect", "-f", "{{.Mountpoint}}", "big"]);
    fs::write(format!("{}/blob", volume.trim()), "saved").unwrap();
    run(
        &desk.node,
        &home.path("srv"),
        "covey apply notes/compose.yaml --yes --mount big=stays_here \
            --mount $PWD/media=stays_here --mount $PWD/media/index=data
        covey apply player/compose.yaml --yes \
            --mount $PWD/films=stays_here --mount $PWD/media/music=stays_here",
    );
    let row = desk.site(8080).add_row();
    run(
        &desk.node,
        folder,
        "covey backup setup $PWD/usb --include notes:$PWD/srv/media --include notes:big >sheet",
    );
    desk.pull_plug();
    drop(desk);
    let studio = home.replace_first().unwrap();
    run(&studio.node, folder, "rm -r srv/*");

    let sheet = home.path("sheet").display().to_string();
    let first = studio.node.cli(&["backup", "restore", "--sheet", &sheet, "--yes"]);
    assert_eq!(first.json["pending"]["missing"], json!(["player"]), "{first:?}");
    assert!(first.stderr.contains("srv/films, which is neither"), "{first:?}");
    run(
        &studio.node,
        folder,
        "mkdir srv/films; covey backup restore --sheet sheet --yes; covey backup start --yes",
    );

    for page in ["/media/music/song", "/index/list", "/big/blob"] {
        studio.site(8080).await_page(page, "saved");
    }
    studio.site(8081).await_page("/music/song", "saved");
    assert!(studio.site(8080).rows().contains(&row));
    assert!(home.path("srv/notes/compose.yaml").exists());

    // Now the paths are taken, so the same stack goes elsewhere, also after a discarded rehearsal.
    studio.node.await_cli(&["backup", "now"]);
    run(&studio.node, folder, "covey agent rm notes --force; printf later >srv/media/index/list");
    // A volume that has shrunk comes back under a new name, which needs an override file.
    let volume = studio
        .engine
        .run(&["volume", "inspect", "-f", "{{.Mountpoint}}", "big"]);
    fs::write(format!("{}/blob", volume.trim()), "x").unwrap();
    let rehearsal = run(
        &studio.node,
        folder,
        "covey backup restore notes --into new --yes; covey backup discard --yes",
    );
    assert!(!rehearsal.contains("is kept"), "{rehearsal}");
    let (_, leftovers) = rehearsal.split_once("Delete these files").unwrap();
    assert!(leftovers.contains("compose.restored.yaml"), "{rehearsal}");
    run(
        &studio.node,
        folder,
        "covey backup restore notes --into new --yes; covey backup start --yes",
    );

    studio.site(8080).await_page("/index/list", "saved");
    assert_eq!(fs::read_to_string(home.path("srv/media/index/list")).unwrap(), "later");
}

#[test]
fn restore_continues_after_a_cancel_and_after_a_crash() {
    let Some(lan) = Lan::new(2) else { return };
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let desk = start_node(&lan, 1, "desk");
    start_notes(&desk, folder);
    run(
        &desk,
        folder,
        "mkdir stock; head -c 3000000 /dev/urandom >stock/orders
        covey start shop --keep-data --data-from stock -- sleep 900
        covey backup setup $PWD/usb >sheet",
    );
    drop(desk);
    let mut studio = start_node(&lan, 2, "studio");
    let pack = largest_file(&folder.join("usb/data"));

    restore_until_shop(&studio, folder, &pack);
    run(&studio, folder, "covey backup cancel");
    let transfer = await_transfer(&studio, "is_finished", &json!(true));
    assert_ne!(transfer["errors"], json!([]));
    assert_waits_for_confirmation(&studio, 1);
    fs::rename(folder.join("pack"), &pack).unwrap();

    restore_until_shop(&studio, folder, &pack);
    studio.kill();
    fs::rename(folder.join("pack"), &pack).unwrap();
    studio.start();
    assert_waits_for_confirmation(&studio, 1);

    run(&studio, folder, "covey backup restore --sheet sheet --yes; covey backup start --yes");

    await_starts(folder, "milk\nmilk\n");
    studio.await_running("shop");
    run(&studio, folder, "covey data get shop newest copy; cmp stock/orders copy/orders");
}

#[test]
fn each_replica_gets_its_own_data_back() {
    let Some(lan) = Lan::new(2) else { return };
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let desk = start_node(&lan, 1, "desk");
    run(
        &desk,
        folder,
        r#"covey start shop --keep-data --replicas 2 -- \
            sh -c 'cd "$COVEY_DATA"; echo $COVEY_AGENT >>runs; echo runs: $(cat runs); exec sleep 900'"#,
    );
    for name in ["shop.1", "shop.2"] {
        desk.await_log_line(name, &format!("runs: {name}"));
    }
    run(&desk, folder, "covey backup setup $PWD/usb >sheet");
    drop(desk);
    let studio = start_node(&lan, 2, "studio");

    run(&studio, folder, "covey backup restore --sheet sheet --yes");
    assert_waits_for_confirmation(&studio, 2);
    run(&studio, folder, "covey backup start --yes");

    for name in ["shop.1", "shop.2"] {
        studio.await_log_line(name, &format!("runs: {name} {name}"));
    }
}

fn start_node(lan: &Arc<Lan>, host: u8, name: &str) -> Node {
    let mut node = Node::new(lan, host, name, "");
    node.start();
    node
}

/// Starts a restore that hangs in the agent `shop`, because a pipe takes the place of its `pack`.
fn restore_until_shop(node: &Node, folder: &Path, pack: &Path) {
    let sheet = folder.join("sheet").display().to_string();
    let plan = node.cli_ok(&["backup", "restore", "--sheet", &sheet, "--dry-run"]);
    let pack = pack.display();
    run(node, folder, &format!("mv {pack} pack; mkfifo {pack}"));

    node.ask("backup.restore", &json!({ "plan": plan["id"] })).unwrap();
    await_transfer(node, "agent", &json!("shop"));
}

fn await_transfer(node: &Node, field: &str, value: &Value) -> Value {
    await_state(
        &format!("the transfer has {field} = {value}"),
        || node.ask("backup.restore_status", &json!({})).unwrap()["transfer"].take(),
        |transfer| transfer[field] == *value,
    )
}
