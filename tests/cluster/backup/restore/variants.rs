//! Destinations of the files of restored stacks.

use std::fs;

use covey_cluster::{EngineKind, Household, Image};
use serde_json::json;

use super::{give_to_node, run};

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
    let rehearsal = run(
        &studio.node,
        folder,
        "covey backup restore notes --into new --yes; covey backup discard --yes",
    );
    assert!(!rehearsal.contains("is kept"), "{rehearsal}");
    run(
        &studio.node,
        folder,
        "covey backup restore notes --into new --yes; covey backup start --yes",
    );

    studio.site(8080).await_page("/index/list", "saved");
    assert_eq!(fs::read_to_string(home.path("srv/media/index/list")).unwrap(), "later");
}
