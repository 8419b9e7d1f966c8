//! Tests of icons with hostile files, pages and servers.

use std::{net::SocketAddr, sync::Arc};

use covey_os::task::Task;
use parking_lot::Mutex;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use super::{Icon, IconCache, fetch::fetch, icon_links};

#[test]
fn png_loses_everything_but_its_pixels() {
    let extras = [chunk(*b"acTL", &[0; 8]), chunk(*b"zTXt", b"bomb"), header(60_000)].concat();
    let file = [png_with(32, &extras), b"<script>alert(1)</script>".to_vec()].concat();

    let icon = Icon::parse(&file).unwrap();

    assert!(icon.data_url().starts_with("data:image/png;base64,iVBOR"));
    assert_eq!(icon.into_bytes(), png(32));
}

#[test]
fn hostile_files_are_refused() {
    let endless_chunk = [&u32::MAX.to_be_bytes(), b"IDAT".as_slice()].concat();
    let mut compressed = bitmap(32);
    compressed[16] = 5;
    let mut outside = ico(&[&png(32)]);
    outside[18..22].fill(0xff);

    let files = [
        ("svg", br#"<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>"#.to_vec()),
        ("page", b"<!doctype html><title>Not found</title>".to_vec()),
        ("huge", png(60_000)),
        ("placeholder", png(1)),
        ("heavy", png_with(32, &chunk(*b"IDAT", &vec![0; Icon::MAX_LEN]))),
        ("endless chunk", png_with(32, &endless_chunk)),
        ("huge png in a small entry", ico(&[&png(60_000)])),
        ("huge bitmap in a small entry", ico(&[&bitmap(60_000)])),
        ("other format in a bitmap", ico(&[&compressed])),
        ("entry outside the file", outside),
    ];

    for (name, file) in files {
        assert_eq!(Icon::parse(&file), None, "{name}");
    }
}

#[test]
fn file_that_is_cut_off_is_refused() {
    for file in [png(32), ico(&[&bitmap(32)])] {
        assert!(Icon::parse(&file).is_some());
        assert!((0..file.len()).all(|len| Icon::parse(&file[..len]).is_none()));
    }
}

#[test]
fn ico_keeps_only_its_largest_acceptable_image() {
    let icon = Icon::parse(&ico(&[&bitmap(16), &bitmap(48), &png(60_000)])).unwrap();

    assert!(icon.data_url().starts_with("data:image/x-icon;"));
    assert_eq!(icon.clone().into_bytes()[22..], bitmap(48));
    assert_eq!(Icon::parse(&icon.clone().into_bytes()), Some(icon));
}

#[test]
fn links_are_found_in_any_spelling_and_ranked() {
    let links = icon_links(
        r#"<BASE href=/app/><link rel=stylesheet href=a.css><link rel="mask-icon" href="m.png">
        <link rel="icon" href="logo.svg"><link rel="icon" href="data:,">
        <LINK crossorigin REL='Shortcut Icon' HREF = 'old.ico'>
        <link title="href=no" sizes="512x512" rel="icon" href="large.png"/>
        <link href="touch.png?a=1&amp;b=é" rel=apple-touch-icon><link rel="icon" href="cut"#,
    );

    assert_eq!(links.base.as_deref(), Some("/app/"));
    assert_eq!(links.icons, ["touch.png?a=1&b=é", "large.png", "old.ico"]);
}

#[tokio::test]
async fn icon_is_found_behind_a_redirect_and_then_kept() {
    let app = App::start(|path| match path {
        "/" => redirect("/web/login"),
        "/web/login" => ok(b"<link rel=icon href=logo.png>"),
        "/web/logo.png" => ok(&png(32)),
        _ => status(404),
    })
    .await;
    let (cache, servers) = (IconCache::default(), [vec![app.address]]);

    assert_eq!(cache.get(&[]).await, None, "the app does not answer yet");
    let (first, second) = tokio::join!(cache.get(&servers), cache.get(&servers));

    assert_eq!([first, second, cache.get(&[]).await], [(); 3].map(|()| Icon::parse(&png(32))));
    assert_eq!(*app.paths.lock(), ["/", "/web/login", "/web/logo.png"]);
}

#[tokio::test]
async fn app_cannot_send_the_node_to_another_server() {
    let other = App::start(|_| ok(&png(32))).await;
    let address = other.address;
    let app = App::start(move |path| match path {
        "/" => {
            let links = format!("<link rel=icon href=//{address}/a><link rel=icon href=file:///b>");
            ok(links.as_bytes())
        }
        _ => redirect(&format!("http://{address}/again")),
    })
    .await;

    assert_eq!(fetch(&[app.address]).await, None);

    assert!(other.paths.lock().is_empty());
    assert!(app.paths.lock().len() <= 10);
}

#[tokio::test]
async fn long_page_is_cut_off_and_the_favicon_serves() {
    let app = App::start(|path| match path {
        "/" => ok(&[&vec![b' '; 1 << 20], b"<link rel=icon href=late>".as_slice()].concat()),
        _ => ok(&ico(&[&png(32)])),
    })
    .await;

    assert_eq!(fetch(&[app.address]).await, Icon::parse(&png(32)));
    assert_eq!(*app.paths.lock(), ["/", "/favicon.ico"]);
}

#[tokio::test]
async fn flood_of_interim_responses_is_cut_off() {
    let app = App::start(|_| [status(100).repeat(100_000), ok(&png(32))].concat()).await;

    assert_eq!(fetch(&[app.address]).await, None);
}

#[tokio::test]
async fn app_that_wants_a_login_gets_one_request() {
    let app = App::start(|_| status(401)).await;
    let (cache, servers) = (IconCache::default(), [vec![app.address]]);

    assert_eq!([cache.get(&servers).await, cache.get(&servers).await], [None, None]);

    assert_eq!(*app.paths.lock(), ["/"]);
}

/// Web server that records the paths of its requests.
struct App {
    address: SocketAddr,
    paths: Arc<Mutex<Vec<String>>>,
    _task: Task<()>,
}

impl App {
    async fn start(respond: impl Fn(&str) -> Vec<u8> + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let paths = Arc::new(Mutex::new(Vec::new()));

        let recorded = Arc::clone(&paths);
        let task = Task::spawn(async move {
            while let Ok((mut stream, _)) = listener.accept().await {
                let mut head = Vec::new();
                while !head.ends_with(b"\r\n\r\n") {
                    head.push(stream.read_u8().await.unwrap());
                }

                let head = String::from_utf8(head).unwrap();
                let path = head.split(' ').nth(1).unwrap();
                recorded.lock().push(path.to_owned());
                let response = respond(path);
                let _cut_off = stream.write_all(&response).await;
            }
        });

        Self { address, paths, _task: task }
    }
}

fn ok(body: &[u8]) -> Vec<u8> {
    [&status(200), body].concat()
}

fn status(status: u16) -> Vec<u8> {
    format!("HTTP/1.0 {status} X\r\n\r\n").into_bytes()
}

fn redirect(location: &str) -> Vec<u8> {
    format!("HTTP/1.1 302 Found\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n").into_bytes()
}

fn chunk(kind: [u8; 4], data: &[u8]) -> Vec<u8> {
    [&u32::try_from(data.len()).unwrap().to_be_bytes(), &kind, data, &[0; 4]].concat()
}

fn header(side: u32) -> Vec<u8> {
    let side = side.to_be_bytes();
    chunk(*b"IHDR", &[side.as_slice(), &side, &[8, 6, 0, 0, 0]].concat())
}

fn png(side: u32) -> Vec<u8> {
    png_with(side, &[])
}

fn png_with(side: u32, extras: &[u8]) -> Vec<u8> {
    let (pixels, end) = (chunk(*b"IDAT", b"pixels"), chunk(*b"IEND", &[]));
    [b"\x89PNG\r\n\x1a\n".as_slice(), &header(side), extras, &pixels, &end].concat()
}

fn bitmap(side: u32) -> Vec<u8> {
    [40, side, side * 2, 0x0020_0001, 0, 0, 0, 0, 0, 0]
        .map(u32::to_le_bytes)
        .concat()
}

/// Returns an ICO file whose directory claims 16 pixels for each image.
fn ico(images: &[&[u8]]) -> Vec<u8> {
    let mut file = vec![0, 0, 1, 0, u8::try_from(images.len()).unwrap(), 0];
    let mut offset = 6 + 16 * images.len();
    for image in images {
        file.extend([16, 16, 0, 0, 1, 0, 32, 0]);
        file.extend(
            [image.len(), offset]
                .map(|it| u32::try_from(it).unwrap().to_le_bytes())
                .concat(),
        );
        offset += image.len();
    }

    file.extend(images.concat());
    file
}
