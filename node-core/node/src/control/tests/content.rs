//! Requests of a worker to the content store of another member.

use covey_types::Name;

use super::{Site, eventually, join};

#[tokio::test]
async fn worker_neither_finds_a_data_folder_nor_makes_a_member_fetch_files() {
    let site = Site::new();
    let admin = site.start("otter").await;
    let worker = site.start("heron").await;
    join(&worker, &admin, "worker").await;
    let [of_admin, of_worker] = [&admin, &worker].map(|member| &member.node.parts.content);
    let _guard = of_admin.store().guard();
    let files = of_admin.store().put_bytes("letter", b"Dear Ann").unwrap();
    let data = of_admin
        .store()
        .put_as_data(&Name::new("notes").unwrap(), files)
        .unwrap()
        .content;
    let unwanted = of_worker.store().put_bytes("flyer", b"Buy now").unwrap();
    let to = admin.node.id();

    // An empty response means that the admin does not accept the tunnel yet.
    let find =
        async || Some(of_worker.find(to, vec![files, data]).await).filter(|ids| !ids.is_empty());
    let found = eventually(&worker, find).await;
    let refusal = of_worker.send(unwanted, to).await.unwrap_err();

    assert_eq!(found, [files]);
    assert_eq!(refusal.to_string(), "the computer expects no files");
    assert_eq!(of_admin.find(to, vec![data, unwanted]).await, [data]);
}
