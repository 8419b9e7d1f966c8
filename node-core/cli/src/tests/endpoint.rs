//! Stale control files, and the panel under another host name.

use std::{io::Read as _, process::ExitCode};

use covey_node::{
    StartOptions,
    control::{Control, Token, http::HttpEndpoint},
};
use covey_types::ids::unhex;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::{CliError, Client, Endpoint, GetStatus, Scratch, TcpListener, advice::ALONE, fs};

const TOKEN: [u8; 32] = [7; 32];

/// Client of a data folder in use, with a control file that leads to a port of this test.
struct Posted {
    client: Client,
    server: std::net::TcpListener,
    _used: (Scratch, fs::File),
}

impl Posted {
    fn new(name: &str) -> Self {
        Self::held_by(name, "12\n")
    }

    /// `holder` is the content of the lock file.
    fn held_by(name: &str, holder: &str) -> Self {
        let folder = Scratch::new(name);
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", server.local_addr().unwrap());
        let endpoint = Endpoint { url, token: Token::new(TOKEN).reveal(), pid: 12 };
        let _posted = endpoint.post(&folder.0).unwrap();
        fs::write(folder.0.join("lock"), holder).unwrap();
        let lock = fs::File::open(folder.0.join("lock")).unwrap();
        lock.lock().unwrap();
        Self { client: Client::find(&folder.0).unwrap(), server, _used: (folder, lock) }
    }
}

#[tokio::test(start_paused = true)]
async fn silent_port_times_out_and_gets_no_token() {
    let Posted { client, server, _used } = Posted::new("silent");

    let refused = client.request(&GetStatus {}).await.unwrap_err();

    assert_eq!(refused.exit_code(), ExitCode::from(4), "{refused}");
    let (mut stream, _) = server.accept().unwrap();
    stream.set_nonblocking(true).unwrap();
    let mut asked = vec![0; 4_096];
    let length = stream.read(&mut asked).unwrap_or(0);
    let asked = String::from_utf8_lossy(&asked[..length]);
    assert!(!asked.contains(&Token::new(TOKEN).reveal()), "{asked}");
}

#[tokio::test]
async fn port_of_another_covey_gets_no_token() {
    let Posted { client, server, _used } = Posted::new("other");
    server.set_nonblocking(true).unwrap();
    let server = TcpListener::from_std(server).unwrap();
    let other = async {
        let (mut stream, _) = server.accept().await.unwrap();
        let asked = prove(&mut stream, [8; 32]).await;
        let mut rest = String::new();
        stream.read_to_string(&mut rest).await.unwrap();
        asked + &rest
    };

    let (refused, asked) = tokio::join!(client.request(&GetStatus {}), other);

    assert_eq!(refused.unwrap_err().exit_code(), ExitCode::from(3));
    assert!(!asked.contains(&Token::new(TOKEN).reveal()), "{asked}");
}

#[tokio::test]
async fn node_is_found_after_its_machine_got_another_name() {
    let Posted { client, server, _used } = Posted::held_by("renamed", "12 laptop.cafe\n");
    server.set_nonblocking(true).unwrap();
    let server = TcpListener::from_std(server).unwrap();
    let node = async {
        let (mut stream, _) = server.accept().await.unwrap();
        prove(&mut stream, TOKEN).await;
        stream
    };

    let (panel, _stream) = tokio::join!(client.panel(), node);

    assert!(panel.is_ok(), "{panel:?}");
    drop(server);
    let gone = client.panel().await.unwrap_err();
    assert_eq!(gone.exit_code(), ExitCode::from(3));
    assert!(gone.to_string().contains("laptop.cafe"), "{gone}");
}

/// "No node runs" would be wrong: the user would start one and repeat the command.
#[tokio::test]
async fn command_whose_node_is_lost_may_have_been_executed() {
    let Posted { client, server, _used } = Posted::new("lost");
    server.set_nonblocking(true).unwrap();
    let server = TcpListener::from_std(server).unwrap();
    let node = async {
        let (mut stream, _) = server.accept().await.unwrap();
        prove(&mut stream, TOKEN).await;
        stream.read(&mut [0; 4_096]).await.unwrap()
    };

    let (lost, _) = tokio::join!(client.request(&GetStatus {}), node);

    let error = lost.unwrap_err();
    assert!(matches!(error, CliError::Lost), "{error}");
    assert_eq!(error.exit_code(), ExitCode::from(1));
}

/// Answers the request for a proof, and returns the request.
async fn prove(stream: &mut tokio::net::TcpStream, token: [u8; 32]) -> String {
    let mut asked = vec![0; 4_096];
    let length = stream.read(&mut asked).await.unwrap();
    let asked = String::from_utf8(asked[..length].to_vec()).unwrap();
    let nonce = asked.split([' ', '/']).nth(4).and_then(unhex).unwrap();
    let proof = Token::new(token).proof(&nonce, stream.local_addr().unwrap().port());
    let answer = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{proof}", proof.len());
    stream.write_all(answer.as_bytes()).await.unwrap();
    asked
}

#[tokio::test]
async fn panel_under_another_host_name_explains_port_forwarding() {
    let folder = Scratch::new("forward");
    fs::write(folder.0.join(StartOptions::FILE), ALONE).unwrap();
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
    let command = format!("\nssh -L {}:{address} USER@MACHINE\n", address.port());
    assert!(page.contains(&command), "{page}");
    endpoint.close().await;
    node.kill().await;
}
