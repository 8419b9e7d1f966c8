//! A client that adds numbered rows to a test [image](crate::Image), and records the acknowledged ones.

use std::{
    collections::BTreeSet,
    io::{self, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use rustix::net::sockopt;

use crate::{Lan, Node, TIMEOUT, await_ok, hold};

/// Pause between two writes. Each costs a process of PostgreSQL.
const WRITE_INTERVAL: Duration = Duration::from_millis(250);
/// Time after which a computer counts as switched off.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of a response, which a snapshot may delay.
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// Interval of the probes that tell a lost computer from a response that is held.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(1);
/// Time without an answer to the probes after which a connection fails, in milliseconds.
const SILENCE_TIMEOUT_MS: u32 = 3_000;

/// A published port of one computer, as a device without Covey sees it.
#[derive(Clone, Debug)]
pub struct Site {
    lan: Arc<Lan>,
    /// Host from which the requests come.
    client: u8,
    address: SocketAddr,
}

impl Site {
    /// Returns a port of the computer of `node`, as the host `client` sees it.
    #[must_use]
    pub fn new(node: &Node, port: u16, client: u8) -> Self {
        let address = (Lan::address(node.host()), port).into();
        Self { lan: Arc::clone(node.lan()), client, address }
    }

    /// Requests a page once, and returns its body.
    ///
    /// # Errors
    ///
    /// The connection fails, or the status is not 200.
    pub fn get(&self, path: &str) -> io::Result<String> {
        let mut stream = self.connect()?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        let request = format!("GET {path} HTTP/1.0\r\nHost: {}\r\n\r\n", self.address);
        stream.write_all(request.as_bytes())?;

        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        match response.split_once("\r\n\r\n") {
            Some((head, body)) if head.split(' ').nth(1) == Some("200") => Ok(body.to_owned()),
            _ => Err(io::Error::other(response)),
        }
    }

    /// Posts a form once, and returns as much of the response's body as arrives. The head alone
    /// makes the request a success, because a client may act on it.
    ///
    /// # Errors
    ///
    /// No head arrives, or its status is not `success`.
    pub fn post(&self, path: &str, form: &str, success: u16) -> io::Result<String> {
        let mut stream = self.connect()?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        sockopt::set_socket_keepalive(&stream, true)?;
        sockopt::set_tcp_keepidle(&stream, KEEPALIVE_INTERVAL)?;
        sockopt::set_tcp_keepintvl(&stream, KEEPALIVE_INTERVAL)?;
        sockopt::set_tcp_user_timeout(&stream, SILENCE_TIMEOUT_MS)?;

        let request = format!(
            "POST {path} HTTP/1.0\r\nHost: {}\r\nContent-Length: {}\r\n\
             Content-Type: application/x-www-form-urlencoded\r\n\r\n{form}",
            self.address,
            form.len()
        );
        stream.write_all(request.as_bytes())?;

        let mut response = Vec::new();
        let end = stream.read_to_end(&mut response);
        let response = String::from_utf8_lossy(&response);
        let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
        if head.split(' ').nth(1) != Some(&success.to_string()) {
            end?;
            return Err(io::Error::other(response));
        }
        Ok(body.to_owned())
    }

    /// Waits until a page has this text. The page `/` is the version of the image.
    pub fn await_page(&self, path: &str, text: &str) {
        await_ok(&format!("{}{path} is {text:?}", self.address), || match self.get(path) {
            Ok(page) if page.trim() == text => Ok(()),
            result => Err(result),
        });
    }

    /// Returns all rows, as soon as the site responds.
    #[must_use]
    pub fn rows(&self) -> BTreeSet<u64> {
        await_ok(&format!("{} lists its rows", self.address), || self.try_rows())
    }

    /// Requests all rows once.
    ///
    /// # Errors
    ///
    /// The request fails, or the list is incomplete.
    pub fn try_rows(&self) -> io::Result<BTreeSet<u64>> {
        self.query_rows("")
    }

    /// Adds a row as soon as the site responds, and returns its number.
    #[must_use]
    pub fn add_row(&self) -> u64 {
        await_ok(&format!("{} accepts a row", self.address), || self.try_add_row())
    }

    /// Starts to add rows in the background, and waits for the first acknowledgement.
    #[must_use]
    pub fn writer(&self) -> Writer {
        let site = self.clone();
        Writer::start(1, WRITE_INTERVAL, move |row| site.query_rows(&row.to_string()).map(drop))
    }

    fn connect(&self) -> io::Result<TcpStream> {
        let connect = || TcpStream::connect_timeout(&self.address, CONNECT_TIMEOUT);
        self.lan.inside(self.client, connect)
    }

    fn try_add_row(&self) -> io::Result<u64> {
        let row = next_row();
        self.query_rows(&row.to_string()).map(|_| row)
    }

    fn query_rows(&self, query: &str) -> io::Result<BTreeSet<u64>> {
        let page = self.get(&format!("/cgi-bin/rows?{query}"))?;
        let rows = page.strip_suffix("end").ok_or(io::ErrorKind::UnexpectedEof)?;
        rows.split_whitespace()
            .map(|row| row.parse().map_err(io::Error::other))
            .collect()
    }
}

fn next_row() -> u64 {
    static NEXT_ROW: AtomicU64 = AtomicU64::new(1);

    NEXT_ROW.fetch_add(1, Ordering::Relaxed)
}

/// Record of a [`Writer`], from its first acknowledged row on.
#[derive(Clone, Debug, Default)]
pub struct Writes {
    /// Acknowledged rows. Their numbers ascend, and are unique within a test.
    pub rows: BTreeSet<u64>,
    /// Errors of the requests that were not acknowledged.
    pub failures: Vec<String>,
    /// Longest time between two acknowledgements.
    pub longest_gap: Duration,
    last_acknowledged: Option<Instant>,
}

impl Writes {
    /// Checks that `site` has all acknowledged rows.
    ///
    /// # Panics
    ///
    /// If a row is missing.
    #[track_caller]
    pub fn assert_kept(&self, site: &Site) {
        let lost = &self.rows - &site.rows();
        assert!(lost.is_empty(), "of {} acknowledged rows, {lost:?} are lost", self.rows.len());
    }

    fn record(&mut self, result: io::Result<u64>) {
        match result {
            Ok(row) => {
                self.rows.insert(row);
                if let Some(previous) = self.last_acknowledged.replace(Instant::now()) {
                    self.longest_gap = self.longest_gap.max(previous.elapsed());
                }
            }
            Err(_) if self.rows.is_empty() => {}
            Err(error) => self.failures.push(error.to_string()),
        }
    }
}

/// Threads that add rows to a [`Site`]; they end on drop.
#[derive(Debug)]
pub struct Writer {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

#[derive(Debug, Default)]
struct Shared {
    writes: Mutex<Writes>,
    is_stopped: AtomicBool,
}

impl Shared {
    fn writes(&self) -> MutexGuard<'_, Writes> {
        self.writes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Writer {
    /// Starts `clients` threads that call `add_row` with new numbers, with a `pause` after each call.
    /// Waits for the first acknowledgement.
    #[must_use]
    pub fn start(
        clients: usize,
        pause: Duration,
        add_row: impl Fn(u64) -> io::Result<()> + Clone + Send + 'static,
    ) -> Self {
        let mut writer = Self { shared: Arc::default(), threads: Vec::new() };
        for add_row in vec![add_row; clients] {
            let shared = Arc::clone(&writer.shared);
            writer.threads.push(thread::spawn(move || {
                while !shared.is_stopped.load(Ordering::Relaxed) {
                    let row = next_row();
                    let result = add_row(row).map(|()| row);
                    shared.writes().record(result);
                    hold(pause);
                }
            }));
        }

        writer.await_more(1);
        writer
    }

    /// Returns the record so far.
    #[must_use]
    pub fn writes(&self) -> Writes {
        self.shared.writes().clone()
    }

    /// Waits until `count` further rows are acknowledged.
    pub fn await_more(&self, count: usize) {
        let goal = self.writes().rows.len() + count;
        await_ok("further rows are acknowledged", || {
            let writes = self.shared.writes();
            if writes.rows.len() < goal {
                return Err(writes.failures.last().cloned());
            }
            Ok(())
        });
    }

    /// Ends the writes, and returns their record.
    #[must_use]
    pub fn stop(self) -> Writes {
        let shared = Arc::clone(&self.shared);
        drop(self);
        shared.writes().clone()
    }
}

impl Drop for Writer {
    fn drop(&mut self) {
        self.shared.is_stopped.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            drop(thread.join());
        }
    }
}
