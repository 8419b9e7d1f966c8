//! Evidence about absent members.

use std::{net::Ipv4Addr, time::Duration};

use covey_types::uplink::{Router, Uplink};

use super::watcher::{Watcher, liveness_version, peer};
use crate::membership::Loss;

/// Between its first and its second heartbeat, a member that returns still counts as absent.
#[test]
fn first_heartbeat_after_a_router_outage_is_no_evidence_of_a_loss() {
    let router = Router { ip: Ipv4Addr::new(10, 0, 0, 1), mac: None };
    let mut watcher = Watcher::with_live_peers(1);
    run_with_uplink(&mut watcher, 10, Uplink::Replied(router), &[1]);
    run_with_uplink(&mut watcher, 60, Uplink::Silent(router), &[]);
    run_with_uplink(&mut watcher, 2, Uplink::Replied(router), &[]);
    assert_eq!(watcher.node.loss(watcher.now, peer(1)), Some(Loss::Unseen));

    watcher.heartbeat(1, liveness_version(0));

    assert_eq!(watcher.node.loss(watcher.now, peer(1)), Some(Loss::Unseen));
}

fn run_with_uplink(watcher: &mut Watcher, seconds: u32, uplink: Uplink, alive: &[u8]) {
    for _ in 0..seconds {
        watcher.receive_heartbeats_for(Duration::from_secs(1), alive);
        watcher.node.on_uplink(watcher.now, uplink);
    }
}
