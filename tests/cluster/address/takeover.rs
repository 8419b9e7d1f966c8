//! The cluster's address leaves a holder that is stopped, killed, frozen or without power.

use covey_cluster::{Fault, await_state};

use super::{ADDRESS, SERVICE, cluster_with_client};

const FAULTS: [Fault; 4] = [Fault::Stop, Fault::Kill, Fault::Freeze, Fault::PowerLoss];

#[test]
fn url_survives_each_fault_with_two_computers() {
    check_takeovers(2, &FAULTS);
}

mod variants {
    use covey_cluster::{Fault, Lan, Watcher, await_eq};

    use super::{FAULTS, check_takeovers};
    use crate::address::{ADDRESS, PORT, cluster_with_client};

    #[test]
    fn url_survives_each_fault_with_three_computers() {
        check_takeovers(3, &FAULTS);
    }

    #[test]
    fn url_survives_a_rolling_upgrade() {
        check_takeovers(2, &[Fault::Upgrade; 2]);
    }

    #[test]
    fn computer_that_boots_alone_raises_the_address() {
        let Some((mut cluster, client)) = cluster_with_client(2) else {
            return;
        };
        let stand_in = 1 - cluster.await_holder(ADDRESS);
        for node in &mut cluster.nodes {
            node.pull_plug();
        }

        cluster.nodes[stand_in].power_on();

        assert_eq!(cluster.await_holder(ADDRESS), stand_in);
        client.await_answer();
    }

    #[test]
    fn changed_and_removed_addresses_are_dropped() {
        let Some((mut cluster, _)) = cluster_with_client(2) else {
            return;
        };
        let next = Lan::address(202);

        cluster.set_address(next);
        Watcher::http(&cluster.lan, 3, (next, PORT).into()).await_answer();
        await_eq("the first address is gone", || cluster.lan.holders(ADDRESS).len(), 0);

        cluster.nodes[1].cli_ok(&["address", "remove"]);
        await_eq("the second address is gone", || cluster.lan.holders(next).len(), 0);
    }
}

/// Injects each fault into the holder of that moment, while the service runs on another computer.
fn check_takeovers(size: u8, faults: &[Fault]) {
    let Some((mut cluster, client)) = cluster_with_client(size) else {
        return;
    };

    for &fault in faults {
        let holder = cluster.await_holder(ADDRESS);
        let host = cluster.nodes[holder].host();
        cluster.move_away_from(holder, SERVICE);

        cluster.nodes[holder].inject(fault);

        await_state(
            &format!("another computer has the address after {fault:?} of host {host}"),
            || cluster.lan.holders(ADDRESS),
            |hosts| hosts.len() == 1 && !hosts.contains(&host),
        );
        client.await_answer();

        cluster.nodes[holder].recover_from(fault);
        cluster.await_all();
        cluster.await_stand_ins(ADDRESS);
    }

    cluster.await_holder(ADDRESS);
    println!("the longest gap was {:?}", client.finish());
}
