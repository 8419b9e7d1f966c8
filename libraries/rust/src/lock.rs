//! A lock across computers, whose lease renews itself.
//!
//! One task acquires, renews and releases each lease. It outlives the caller, so that the lease is
//! also released after a panic or a cancellation.

use std::time::Duration;

use serde::Deserialize;
use serde_json::json;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout_at},
};

use crate::{
    client::{Client, Fence, LockKey, millis},
    error::{Error, Result},
    random::random_hex,
};

/// Outlasts the election of a new Raft leader, yet a dead holder doesn't delay the others for long.
const DEFAULT_LEASE: Duration = Duration::from_secs(10);
/// Outlasts the lease of a dead holder, and ends before the default timeout of a call.
const DEFAULT_WAIT: Duration = Duration::from_secs(20);
/// Leaves time for two further attempts after a renewal has failed.
const RENEWALS_PER_LEASE: u32 = 4;

/// A lock that is not taken yet. See [`Self::hold`].
#[derive(Debug)]
#[must_use = "only `hold` takes the lock"]
pub struct Lock {
    client: Client,
    key: LockKey,
    lease: Duration,
    wait: Duration,
}

/// Message from the task of a lease to the holder.
struct Grant {
    fence: Fence,
    /// Closes when the lease is lost. Dropping it releases the lease.
    lost: oneshot::Receiver<()>,
}

impl Client {
    /// Refers to the lock with this name.
    pub fn lock(&self, name: &str) -> Lock {
        let key = LockKey { name: name.to_owned() };
        Lock { client: self.clone(), key, lease: DEFAULT_LEASE, wait: DEFAULT_WAIT }
    }

    /// Returns the token of the innermost lock, with which your own database can refuse the writes
    /// of former holders; `None` outside [`Lock::hold`].
    pub fn fencing_token(&self) -> Option<u64> {
        self.fences.last().map(|fence| fence.token)
    }
}

impl Lock {
    /// Sets the time for which the lock outlives a dead or frozen holder; 10 seconds by default.
    pub fn lease(self, lease: Duration) -> Self {
        Self { lease, ..self }
    }

    /// Sets the longest wait for other holders; 20 seconds by default.
    pub fn wait(self, wait: Duration) -> Self {
        Self { wait, ..self }
    }

    /// Takes the lock, runs `work` with a client whose writes are fenced, and releases the lock.
    ///
    /// # Errors
    ///
    /// `lock_timeout` if the lock did not become free in time. `lock_lost` if the lease ended:
    /// `work` was then cancelled, and its earlier writes remain. Errors of Covey and of `work`.
    pub async fn hold<T, Work>(self, work: impl FnOnce(Client) -> Work) -> Result<T>
    where
        Work: Future<Output = Result<T>>,
    {
        let name = self.key.name.clone();
        let mut client = self.client.clone();
        if client.fences.iter().any(|fence| fence.lock.name == name) {
            let message = format!("this call already holds the lock {name}");
            return Err(Error::with_code("deadlock", message));
        }

        let (sender, granted) = oneshot::channel();
        let lease_task = tokio::spawn(self.manage_lease(sender));
        let Ok(Grant { fence, lost }) = granted.await else {
            // The task has ended with the reason.
            lease_task.await.map_err(Error::new)??;
            return Err(Error::lock_lost(&name));
        };
        client.fences.push(fence);

        let result = tokio::select! {
            biased;
            result = work(client) => result,
            _ = lost => return Err(Error::lock_lost(&name)),
        };

        // The program may exit next, so wait for the release. An error of `work` takes precedence.
        let release = lease_task.await.map_err(Error::new)?;
        let value = result?;
        release.map(|()| value)
    }

    /// Acquires a lease, sends it to the holder, and renews it until the holder is done.
    async fn manage_lease(self, holder: oneshot::Sender<Grant>) -> Result<()> {
        let mut confirmed = Instant::now();
        let fence = self.acquire().await?;
        // We only know that the lease began after we asked, which says little after a long wait.
        if confirmed.elapsed() > self.lease / RENEWALS_PER_LEASE {
            confirmed = self.renew(&fence).await?;
        }

        let (mut report_loss, lost) = oneshot::channel();
        drop(holder.send(Grant { fence: fence.clone(), lost }));
        let is_lost = tokio::select! {
            biased;
            () = self.renew_until_lost(&fence, confirmed) => true,
            () = report_loss.closed() => false,
        };
        drop(report_loss);

        // A successful release proves that the lock was held all along. If the cluster is away, the
        // lease expires by itself.
        match self.client.request::<()>("lease.release", &fence).await {
            Err(error) if is_lost || error.is_rejection("fenced") => {
                Err(Error::lock_lost(&self.key.name))
            }
            _ => Ok(()),
        }
    }

    async fn acquire(&self) -> Result<Fence> {
        #[derive(Deserialize)]
        struct Held {
            token: u64,
        }

        let request = json!({
            "lock": self.key,
            // Without a session, all calls of this agent would count as one holder.
            "session": random_hex::<8>()?,
            "lease_ms": millis(self.lease),
            "wait_ms": millis(self.wait),
        });
        match self.client.request("lease.acquire", request).await {
            Ok(Held { token }) => Ok(Fence { lock: self.key.clone(), token }),
            Err(error) if error.is_rejection("held") => Err(self.timed_out()),
            Err(error) => Err(error),
        }
    }

    /// Returns when Covey refuses a renewal, or has confirmed none for the length of the lease.
    async fn renew_until_lost(&self, fence: &Fence, mut confirmed: Instant) {
        loop {
            let renewal = async {
                sleep(self.lease / RENEWALS_PER_LEASE).await;
                self.renew(fence).await
            };

            match timeout_at(confirmed + self.lease, renewal).await {
                Ok(Ok(sent)) => confirmed = sent,
                // The cluster may be electing a leader.
                Ok(Err(error)) if error.code() != "lock_lost" => {}
                Ok(Err(_)) | Err(_) => return,
            }
        }
    }

    /// Renews the lease, and returns the earliest time at which the new period may have begun.
    async fn renew(&self, fence: &Fence) -> Result<Instant> {
        let sent = Instant::now();
        match self.client.request("lease.renew", fence).await {
            Err(error) if error.is_rejection("fenced") => Err(Error::lock_lost(&self.key.name)),
            result => result.map(|()| sent),
        }
    }

    fn timed_out(&self) -> Error {
        let message = format!("the lock {} was not free within {:?}", self.key.name, self.wait);
        Error::with_code("lock_timeout", message)
    }
}
