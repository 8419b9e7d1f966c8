//! Icon of one instance. An update starts another instance, which fetches its own icon.

use std::{net::SocketAddr, time::Duration};

use tokio::{
    sync::Mutex,
    time::{Instant, timeout},
};

use super::{Icon, fetch::fetch};

/// Time after which an icon is fetched again, because people change the logos of their apps.
const FOUND_LIFETIME: Duration = Duration::from_hours(24);
/// Time after which an app without an icon is asked again. It may have shown a page for its setup.
const MISSING_LIFETIME: Duration = Duration::from_hours(1);
/// Pause after an attempt that timed out or was cancelled.
const RETRY_INTERVAL: Duration = Duration::from_mins(5);
/// Maximum number of web ports of an agent that are asked.
const MAX_SERVERS: usize = 3;

/// Latest icon of an instance.
#[derive(Debug, Default)]
pub(crate) struct IconCache {
    /// Locked during a fetch, so that several windows cause only one.
    entry: Mutex<Entry>,
}

#[derive(Debug, Default)]
struct Entry {
    icon: Option<Icon>,
    /// Earliest time of the next fetch; `None` before the first.
    next_fetch: Option<Instant>,
}

impl IconCache {
    /// Returns the icon of the first of `servers` that has one. Each server is a list of its
    /// addresses. An icon stays if the app breaks later.
    pub(crate) async fn get(&self, servers: &[Vec<SocketAddr>]) -> Option<Icon> {
        let mut entry = self.entry.lock().await;
        let now = Instant::now();
        if servers.is_empty() || entry.next_fetch.is_some_and(|next| now < next) {
            return entry.icon.clone();
        }

        entry.next_fetch = Some(now + RETRY_INTERVAL);
        match timeout(Icon::FETCH_TIMEOUT, first_icon(servers)).await {
            Ok(Some(icon)) => {
                *entry = Entry { icon: Some(icon), next_fetch: Some(now + FOUND_LIFETIME) };
            }
            Ok(None) => entry.next_fetch = Some(now + MISSING_LIFETIME),
            Err(_elapsed) => {}
        }

        entry.icon.clone()
    }
}

async fn first_icon(servers: &[Vec<SocketAddr>]) -> Option<Icon> {
    for addresses in servers.iter().take(MAX_SERVERS) {
        if let Some(icon) = fetch(addresses).await {
            return Some(icon);
        }
    }
    None
}
