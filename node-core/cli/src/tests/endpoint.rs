//! Stale control files, and the panel under another host name.

use std::{io::Read as _, process::ExitCode};

use covey_node::{
    StartOptions,
    control::{Control, Token},
    endpoints::http::HttpEndpoint,
};
use covey_types::ids::unhex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{
    CliError, Client, Endpoint, GetStatus, Scratch, TcpListener, advice::ISOLATED_SETTINGS, fs,
};

const TOKEN: [u8; 32] = [7; 32];

/// Client of a data folder in use, with a control file that leads to a port of this test.
struct ClientFixture {
    client: Client,
    server: std::net::TcpListener,
    _folder_and_lock: (Scratch, fs::File),
}

impl ClientFixture {
    fn new(name: &str) -> Self {
        Self::with_holder(name, "12\n")
    }

    /// Creates the fixture with `holder` as the content of the lock file.
    fn with_holder(name: &str, holder: &str) -> Self {
        let folder = Scratch::new(name);
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", server.local_addr().unwrap());
        let endpoint = Endpoint { url, token: Token::new(TOKEN).reveal(), pid: 12 };
        let _control_file = endpoint.write_to(&folder.0).unwrap();
        fs::write(folder.0.join("lock"), holder).unwrap();
        let lock = fs::File::open(folder.0.join("lock")).unwrap();
        lock.lock().unwrap();
        Self { client: Client::find(&folder.0).unwrap(), server, _folder_and_lock: (folder, lock) }
    }
}

#[tokio::test(start_paused = true)]
async fn silent_port_times_out_and_gets_no_token() {
    let ClientFixture { client, server, _folder_and_lock } = ClientFixture::new("silent");

    let error = client.request(&GetStatus {}).await.unwrap_err();

    assert_eq!(error.exit_code(), ExitCode::from(4), "{error}");
    let (mut stream, _) = server.accept().unwrap();
    stream.set_nonblocking(true).unwrap();
    let mut request = vec![0; 4_096];
    let length = stream.read(&mut request).unwrap_or(0);
    let request = String::from_utf8_lossy(&request[..length]);
    assert!(!request.contains(&Token::new(TOKEN).reveal()), "{request}");
}

#[tokio::test]
async fn port_of_another_covey_gets_no_token() {
    let ClientFixture { client, server, _folder_and_lock } = ClientFixture::new("other");
    server.set_nonblocking(true).unwrap();
    let server = TcpListener::from_std(server).unwrap();
    let other_node = async {
        let (mut stream, _) = server.accept().await.unwrap();
        let request = send_proof(&mut stream, [8; 32]).await;
        let mut rest = String::new();
        stream.read_to_string(&mut rest).await.unwrap();
        request + &rest
    };

    let (result, request) = tokio::join!(client.request(&GetStatus {}), other_node);

    assert_eq!(result.unwrap_err().exit_code(), ExitCode::from(3));
    assert!(!request.contains(&Token::new(TOKEN).reveal()), "{request}");
}

#[tokio::test]
async fn node_is_found_after_its_machine_got_another_name() {
    let ClientFixture { client, server, _folder_and_lock } =
        ClientFixture::with_holder("renamed", "12 laptop.cafe\n");
    server.set_nonblocking(true).unwrap();
    let server = TcpListener::from_std(server).unwrap();
    let node = async {
        let (mut stream, _) = server.accept().await.unwrap();
        send_proof(&mut stream, TOKEN).await;
        stream
    };

    let (panel, _stream) = tokio::join!(client.panel_url(), node);

    assert!(panel.is_ok(), "{panel:?}");
    drop(server);
    let error = client.panel_url().await.unwrap_err();
    assert_eq!(error.exit_code(), ExitCode::from(3));
    assert!(error.to_string().contains("laptop.cafe"), "{error}");
}

/// "No node runs" would be wrong: the user would start one and repeat the command.
#[tokio::test]
async fn command_whose_node_is_lost_may_have_been_executed() {
    let ClientFixture { client, server, _folder_and_lock } = ClientFixture::new("lost");
    server.set_nonblocking(true).unwrap();
    let server = TcpListener::from_std(server).unwrap();
    let node = async {
        let (mut stream, _) = server.accept().await.unwrap();
        send_proof(&mut stream, TOKEN).await;
        stream.read(&mut [0; 4_096]).await.unwrap()
    };

    let (result, _) = tokio::join!(client.request(&GetStatus {}), node);

    let error = result.unwrap_err();
    assert!(matches!(error, CliError::Lost), "{error}");
    assert_eq!(error.exit_code(), ExitCode::from(1));
}

/// Answers the request for a proof, and returns the request.
async fn send_proof(stream: &mut tokio::net::TcpStream, token: [u8; 32]) -> String {
    let mut request = vec![0; 4_096];
    let length = stream.read(&mut request).await.unwrap();
    let request = String::from_utf8(request[..length].to_vec()).unwrap();
    let nonce = request.split([' ', '/']).nth(4).and_then(unhex).unwrap();
    let proof = Token::new(token).proof(&nonce, stream.local_addr().unwrap().port());
    let response = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{proof}", proof.len());
    stream.write_all(response.as_bytes()).await.unwrap();
    request
}

#[tokio::test]
async fn panel_under_another_host_name_explains_port_forwarding() {
    let folder = Scratch::new("forward");
    fs::write(folder.0.join(StartOptions::FILE), ISOLATED_SETTINGS).unwrap();
    let options = StartOptions::in_folder(folder.0.clone()).unwrap();
    let node = covey_node::start(options).await.unwrap();
    let control = Control::new(node.clone());
    let local = "127.0.0.1:0".parse().unwrap();
    let endpoint = HttpEndpoint::open(control, local, Token::new(TOKEN)).await.unwrap();
    let address = endpoint.address();

    let mut stream = tokio::net::TcpStream::connect(address).await.unwrap();
    let request = "GET / HTTP/1.1\r\nHost: shelf.lan\r\nConnection: close\r\n\r\n";
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut page = String::new();
    stream.read_to_string(&mut page).await.unwrap();

    assert!(page.starts_with("HTTP/1.1 403"), "{page}");
    let command = format!("\nssh -L {}:{address} USER@COMPUTER\n", address.port());
    assert!(page.contains(&command), "{page}");
    endpoint.close().await;
    node.kill().await;
}
