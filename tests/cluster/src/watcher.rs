//! A client without Covey that repeats one request ten times a second.

use std::{
    io::{self, Write as _},
    net::{SocketAddr, TcpStream},
    sync::{Arc, Mutex, PoisonError, Weak},
    thread,
    time::{Duration, Instant},
};

use crate::{Lan, read_to_end, until};

/// Time between the starts of two requests.
const INTERVAL: Duration = Duration::from_millis(100);
/// Timeout of each step of an HTTP request.
const HTTP_TIMEOUT: Duration = Duration::from_secs(5);

/// Running client; ends on drop. A request that hangs does not delay the next one.
#[derive(Debug)]
pub struct Watcher(Arc<Mutex<Answers>>);

/// Summary of the successful requests.
#[derive(Clone, Copy, Debug, Default)]
struct Answers {
    latest_start: Option<Instant>,
    latest_end: Option<Instant>,
    longest_gap: Duration,
}

impl Watcher {
    /// Starts to repeat `request` on `host`, and waits for the first answer.
    #[must_use]
    pub fn start(
        lan: &Lan,
        host: u8,
        request: impl Fn() -> io::Result<()> + Clone + Send + 'static,
    ) -> Self {
        let watcher = Self(Arc::default());
        let answers = Arc::downgrade(&watcher.0);
        let repeat = move || {
            while answers.strong_count() > 0 {
                let (request, answers) = (request.clone(), Weak::clone(&answers));
                thread::spawn(move || send(request, &answers));
                thread::sleep(INTERVAL);
            }
        };

        // A thread inherits the network of the thread that starts it.
        lan.inside(host, || thread::spawn(repeat));
        watcher.await_answer();
        watcher
    }

    /// Starts to request `http://SERVER/`, each time on a new connection. Only the status 200 counts
    /// as an answer.
    #[must_use]
    pub fn http(lan: &Lan, host: u8, server: SocketAddr) -> Self {
        Self::start(lan, host, move || get(server))
    }

    /// Waits for the answer to a request that starts after this call.
    pub fn await_answer(&self) {
        let now = Some(Instant::now());
        until("the client gets an answer", || self.answers().latest_start > now);
    }

    /// Waits for one more answer, and returns the longest time between two answers. Without a fault,
    /// that is about 100 ms.
    #[must_use]
    pub fn finish(self) -> Duration {
        self.await_answer();
        self.answers().longest_gap
    }

    fn answers(&self) -> Answers {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn send(request: impl Fn() -> io::Result<()>, answers: &Weak<Mutex<Answers>>) {
    let start = Instant::now();
    if request().is_err() {
        return;
    }

    let Some(answers) = answers.upgrade() else { return };
    let mut answers = answers.lock().unwrap_or_else(PoisonError::into_inner);
    answers.latest_start = answers.latest_start.max(Some(start));
    if let Some(previous_end) = answers.latest_end.replace(Instant::now()) {
        answers.longest_gap = answers.longest_gap.max(previous_end.elapsed());
    }
}

fn get(server: SocketAddr) -> io::Result<()> {
    let mut stream = TcpStream::connect_timeout(&server, HTTP_TIMEOUT)?;
    stream.set_read_timeout(Some(HTTP_TIMEOUT))?;
    let request = format!("GET / HTTP/1.1\r\nHost: {server}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes())?;

    let response = read_to_end(&mut stream)?;
    if response.split(' ').nth(1) != Some("200") {
        return Err(io::Error::other(response));
    }
    Ok(())
}
