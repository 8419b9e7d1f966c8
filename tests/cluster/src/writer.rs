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

use crate::{Lan, await_ok, hold, until};

/// Pause between two writes. Each costs a process of PostgreSQL.
const WRITE_INTERVAL: Duration = Duration::from_millis(250);
/// Time after which a computer counts as switched off.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of a response, which a snapshot may delay.
const READ_TIMEOUT: Duration = Duration::from_secs(20);

/// A published port of one computer, as a device without Covey sees it.
#[derive(Clone, Debug)]
pub struct Site {
    pub(crate) lan: Arc<Lan>,
    /// Host from which the requests come.
    pub(crate) client: u8,
    pub(crate) address: SocketAddr,
}

impl Site {
    /// Requests a page once, and returns its body.
    ///
    /// # Errors
    ///
    /// The connection fails, or the status is not 200.
    pub fn get(&self, path: &str) -> io::Result<String> {
        let connect = || TcpStream::connect_timeout(&self.address, CONNECT_TIMEOUT);
        let mut stream = self.lan.inside(self.client, connect)?;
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
        await_ok(&format!("{} lists its rows", self.address), || self.query_rows(""))
    }

    /// Adds a row as soon as the site responds, and returns its number.
    #[must_use]
    pub fn add_row(&self) -> u64 {
        await_ok(&format!("{} accepts a row", self.address), || self.try_add_row())
    }

    /// Starts to add rows in the background, and waits for the first acknowledgement.
    #[must_use]
    pub fn writer(&self) -> Writer {
        let shared = Arc::new(Shared::default());
        let thread = thread::spawn({
            let (site, shared) = (self.clone(), Arc::clone(&shared));
            move || {
                while !shared.is_stopped.load(Ordering::Relaxed) {
                    let result = site.try_add_row();
                    shared.writes().record(result);
                    hold(WRITE_INTERVAL);
                }
            }
        });

        let writer = Writer { shared, thread: Some(thread) };
        writer.await_more(1);
        writer
    }

    fn try_add_row(&self) -> io::Result<u64> {
        static NEXT_ROW: AtomicU64 = AtomicU64::new(1);

        let row = NEXT_ROW.fetch_add(1, Ordering::Relaxed);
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

/// Thread that adds rows to a [`Site`]; ends on drop.
#[derive(Debug)]
pub struct Writer {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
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
    /// Returns the record so far.
    #[must_use]
    pub fn writes(&self) -> Writes {
        self.shared.writes().clone()
    }

    /// Waits until `count` further rows are acknowledged.
    pub fn await_more(&self, count: usize) {
        let goal = self.writes().rows.len() + count;
        until("further rows are acknowledged", || self.writes().rows.len() >= goal);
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
        drop(self.thread.take().map(JoinHandle::join));
    }
}
