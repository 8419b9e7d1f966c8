//! Ends the connections of outsiders to a site that is no longer open to the internet.
//!
//! Each request is checked when it arrives, but a download or a WebSocket can last for days.

use std::{collections::BTreeSet, sync::Arc};

use covey_node_logic::outbox::Entrance;
use covey_types::Name;
use parking_lot::Mutex;
use tokio::sync::watch;

/// Sites that one connection has used for clients outside the home; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct OutsideAccess {
    entrance: watch::Receiver<Entrance>,
    sites: Arc<Mutex<BTreeSet<Name>>>,
}

impl OutsideAccess {
    pub(super) fn new(entrance: watch::Receiver<Entrance>) -> Self {
        Self { entrance, sites: Arc::default() }
    }

    /// Records the use of a site. The caller still borrows the [`Entrance`] that has admitted the
    /// request, so that no change is missed.
    pub(super) fn record(&self, site: &Name) {
        self.sites.lock().insert(site.clone());
    }

    async fn revoked(self) {
        let Self { mut entrance, sites } = self;
        let has_closed_site = |entrance: &Entrance| {
            let is_open =
                |name: &Name| entrance.sites.get(name).is_some_and(|it| it.is_on_internet);
            !sites.lock().iter().all(is_open)
        };

        // An error means that the node has stopped, which ends the access too.
        drop(entrance.wait_for(has_closed_site).await);
    }
}

/// Runs `connection` until it ends, or a site of `access` is closed to the internet.
pub(super) async fn until_revoked(access: Option<OutsideAccess>, connection: impl Future) {
    let Some(access) = access else {
        connection.await;
        return;
    };

    tokio::select! {
        biased;
        () = access.revoked() => {}
        _ = connection => {}
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use covey_node_logic::outbox::Site;
    use futures::FutureExt as _;

    use super::*;

    #[test]
    fn closing_a_site_ends_only_the_connections_of_its_outsiders() {
        let [blog, wiki] = ["blog", "wiki"].map(|name| Name::new(name).unwrap());
        let entrance = watch::Sender::new(Entrance::default());
        let set_open = |name: &Name, is_on_internet: bool| {
            let site = Site { host: format!("{name}.a.org"), tcp_port: None, is_on_internet };
            entrance.send_modify(|entrance| entrance.add_site(name.clone(), site));
        };
        set_open(&blog, true);
        set_open(&wiki, true);
        let connections = [Some(&blog), Some(&wiki), None].map(|site| {
            let access = OutsideAccess::new(entrance.subscribe());
            let mut connection = until_revoked(Some(access.clone()), pending::<()>()).boxed();
            assert!(connection.as_mut().now_or_never().is_none());
            if let Some(site) = site {
                access.record(site);
            }
            connection
        });

        set_open(&blog, false);

        assert_eq!(connections.map(|it| it.now_or_never().is_some()), [true, false, false]);
    }
}
