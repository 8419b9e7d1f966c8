//! Blocking requests of the guard processes to a container engine.

use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    os::unix::net::UnixStream,
    path::Path,
    time::Duration,
};

/// Timeout for a response, which takes seconds if the engine is busy.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Requests an action on a container from its engine, and waits for the response: engines cancel a
/// request whose connection closes. A refusal is no error.
///
/// The first attempt names no version of the API, because a negotiation would delay an urgent stop,
/// and would keep it from waiting in the socket of a frozen engine. Docker has deprecated such
/// requests, so one that is refused or not found is repeated in the engine's own version. The
/// actions are the same in all versions.
pub(super) fn post(socket: &Path, name: &str, action: &str) -> io::Result<()> {
    let path = format!("/containers/{name}/{action}");
    let head = request(socket, "POST", &path)?;
    if !matches!(head.split(' ').nth(1), Some("400" | "404")) {
        return Ok(());
    }

    let ping = request(socket, "GET", "/_ping")?;
    if let Some(version) = ping.lines().find_map(|line| line.strip_prefix("api-version:")) {
        request(socket, "POST", &format!("/v{}{path}", version.trim()))?;
    }
    Ok(())
}

/// Sends a request without a body, and returns the head of the response in lower case.
fn request(socket: &Path, method: &str, path: &str) -> io::Result<String> {
    let mut engine = UnixStream::connect(socket)?;
    engine.set_read_timeout(Some(TIMEOUT))?;

    let headers = "Host: localhost\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
    engine.write_all(format!("{method} {path} HTTP/1.1\r\n{headers}").as_bytes())?;

    let mut response = BufReader::new(engine);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        if response.read_line(&mut head)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(head.to_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use std::{os::unix::net::UnixListener, thread};

    use super::*;

    #[test]
    fn stop_reaches_an_engine_that_requires_a_version() {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("engine.sock");
        let listener = UnixListener::bind(&socket).unwrap();
        let engine = thread::spawn(move || {
            ["404 Not Found", "200 OK\r\nApi-Version: 1.60", "204 No Content"].map(|head| {
                let (client, _) = listener.accept().unwrap();
                let line = BufReader::new(&client).lines().next().unwrap().unwrap();
                (&client)
                    .write_all(format!("HTTP/1.1 {head}\r\n\r\n").as_bytes())
                    .unwrap();
                line
            })
        });

        post(&socket, "db", "stop?t=5").unwrap();

        assert_eq!(engine.join().unwrap()[2], "POST /v1.60/containers/db/stop?t=5 HTTP/1.1");
    }
}
