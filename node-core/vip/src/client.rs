//! The node's connection to the helper.

#[cfg(target_os = "linux")]
mod linux;
#[cfg(not(target_os = "linux"))]
mod unsupported;

use std::{
    env, io,
    net::{Ipv4Addr, TcpListener},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use tokio::{
    sync::Mutex,
    time::{sleep, timeout},
};

#[cfg(target_os = "linux")]
use self::linux::{Connection, user_name};
#[cfg(not(target_os = "linux"))]
use self::unsupported::{Connection, user_name};
use crate::protocol::{
    AddressState, CONFIG, FOLDER, Hold, MAX_ADDRESSES, Reply, Request, SOCKET, Status,
};

/// Timeout of a reply. The helper answers at once, unless it is frozen.
const TIMEOUT: Duration = Duration::from_secs(5);
/// Interval at which a running probe is polled; a tenth of the shortest probe.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// Failure of a request to the helper.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error("only computers with Linux can hold an address")]
    Unsupported,
    #[error("covey-address-helper is not running")]
    Missing,
    /// The helper serves another user, or this process is an agent.
    #[error("covey-address-helper does not allow this user or process")]
    NotAllowed,
    #[error("another node on this computer uses covey-address-helper")]
    Busy,
    #[error("covey-address-helper belongs to another version of Covey")]
    Outdated,
    /// The connection is unusable: connect again.
    #[error("the connection to covey-address-helper failed: {0}")]
    Io(#[from] io::Error),
}

/// Session with the helper, which ends when the last clone is dropped.
///
/// Calls may run concurrently. All are cancel safe, though a cancelled request may take effect.
#[derive(Clone, Debug)]
pub struct Client {
    connection: Arc<Mutex<Connection>>,
}

impl Client {
    /// Connects to the helper at `socket`. This ends an earlier session of the same process.
    ///
    /// # Errors
    ///
    /// Fails with any [`ClientError`]; with `Io` also if the server does not run as root.
    pub async fn connect(socket: &Path) -> Result<Self, ClientError> {
        let connection = timeout(TIMEOUT, Connection::open(socket))
            .await
            .map_err(io::Error::from)??;
        Ok(Self { connection: Arc::new(Mutex::new(connection)) })
    }

    /// Returns the state of the helper. If root has allowed any address, the status lists those of
    /// `wanted` as allowed.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost.
    pub async fn status(&self, wanted: &[Ipv4Addr]) -> Result<Status, ClientError> {
        let wanted = wanted.iter().copied().take(MAX_ADDRESSES).collect();
        match self.call(&Request::Status(wanted)).await? {
            (Reply::Status(status), _) => Ok(status),
            (other, _) => Err(unexpected(&other)),
        }
    }

    /// Asks the network for an allowed address, for 1.5 seconds. Returns [`AddressState::Free`]
    /// if no other host answers.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost.
    pub async fn probe(&self, ip: Ipv4Addr) -> Result<AddressState, ClientError> {
        self.settle(&Request::Probe(ip), &Request::ProbeState(ip)).await
    }

    /// Starts or renews a lease, and returns the state of its address. Waits for the first probe,
    /// which takes a quarter of a second.
    ///
    /// Unless the state is [`AddressState::NotAllowed`], the lease stands: the helper keeps trying
    /// to raise the address until the lease ends or is released.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost.
    pub async fn hold(&self, hold: Hold) -> Result<AddressState, ClientError> {
        let poll = Request::HoldState(hold.ip);
        self.settle(&Request::Hold(hold), &poll).await
    }

    /// Ends the lease on `ip`, if there is one, and removes the address.
    ///
    /// # Errors
    ///
    /// Fails if the connection is lost.
    pub async fn release(&self, ip: Ipv4Addr) -> Result<(), ClientError> {
        self.call(&Request::Release(ip)).await.map(drop)
    }

    /// Returns a non-blocking listener on port 80 or 443 of an allowed address, raised or not.
    ///
    /// # Errors
    ///
    /// Fails with [`io::ErrorKind::AddrInUse`] if the port is taken, and with other kinds if the
    /// helper refuses or the connection is lost.
    pub async fn listen(&self, ip: Ipv4Addr, port: u16) -> io::Result<TcpListener> {
        match self
            .call(&Request::Listen(ip, port))
            .await
            .map_err(io::Error::other)?
        {
            (Reply::Listening, Some(listener)) => Ok(listener),
            (Reply::PortInUse, _) => Err(io::ErrorKind::AddrInUse.into()),
            (Reply::State(refusal), _) => Err(io::Error::other(refusal)),
            (other, _) => Err(io::Error::other(unexpected(&other))),
        }
    }

    /// Sends `first`, and then `poll` until the probe has ended.
    async fn settle(&self, first: &Request, poll: &Request) -> Result<AddressState, ClientError> {
        let mut request = first;
        loop {
            match self.call(request).await? {
                (Reply::State(AddressState::Probing), _) => sleep(POLL_INTERVAL).await,
                (Reply::State(state), _) => return Ok(state),
                (other, _) => return Err(unexpected(&other)),
            }
            request = poll;
        }
    }

    async fn call(&self, request: &Request) -> Result<(Reply, Option<TcpListener>), ClientError> {
        let call = async { self.connection.lock().await.call(request).await };
        Ok(timeout(TIMEOUT, call).await.map_err(io::Error::from)??)
    }
}

fn unexpected(reply: &Reply) -> ClientError {
    io::Error::other(format!("unexpected reply {reply:?}")).into()
}

/// Returns the path of the helper's socket: `$COVEY_ADDRESS_SOCKET`, or else the standard path.
#[must_use]
pub fn socket_path() -> PathBuf {
    env::var_os("COVEY_ADDRESS_SOCKET")
        .map_or_else(|| Path::new(FOLDER).join(SOCKET), PathBuf::from)
}

/// Summary of what root has allowed on this computer.
#[derive(Clone, Copy, Debug, serde::Deserialize)]
pub struct Permission {
    /// User whom the helper serves.
    pub uid: u32,
    /// `true` if that user may hold every private address, and not only listed ones.
    #[serde(default, rename = "any")]
    pub is_for_any_address: bool,
}

/// Reads the helper's list; `None` if the helper is not set up.
#[must_use]
pub fn permission() -> Option<Permission> {
    serde_json::from_slice(&std::fs::read(CONFIG).ok()?).ok()
}

/// Returns the shell command that lets this process's user hold `addresses` on this computer. The
/// command also installs or updates the helper.
#[must_use]
pub fn allow_command(addresses: &[Ipv4Addr]) -> String {
    let program = env::current_exe()
        .unwrap_or_default()
        .with_file_name("covey-address-helper");
    // `sudo` has its own search path, which on some systems lacks even `/usr/local/bin`.
    let program = program.trim_prefix("/usr/bin").to_string_lossy();
    let addresses: Vec<String> = addresses.iter().map(ToString::to_string).collect();

    format!("sudo {} allow {} --user {}", quote(&program), addresses.join(" "), quote(&user_name()))
}

fn quote(word: &str) -> String {
    shlex::try_quote(word).unwrap_or_default().into_owned()
}
