//! With synchronous replication, no acknowledged write is lost when a computer loses its power.
//!
//! Eight clients write all the time, and the disks discard unsynced writes. Nobody gives a command
//! after a loss. `COVEY_SEED` selects other moments for the losses.

mod application;
mod trial;

use covey_cluster::Volume;

use self::trial::{AGENT, Loss};

#[test]
fn sqlite_keeps_every_acknowledged_write() {
    let Some(mut trial) = application::program("sqlite") else {
        return;
    };
    trial.set_synchronous(true);

    trial.survive(1, [Loss::Reboot, Loss::Standby, Loss::Primary]);
}

#[test]
fn postgres_keeps_every_acknowledged_write_and_its_port() {
    let Some((_home, mut trial)) = application::postgres() else {
        return;
    };
    trial.set_synchronous(true);

    trial.survive(2, [Loss::Primary]);

    trial.set_synchronous(false);
    trial.assert_nothing_is_lost();
}

#[test]
fn standby_continues_when_the_disk_answers_with_errors() {
    let Some(trial) = application::program("sqlite") else {
        return;
    };
    trial.set_synchronous(true);

    trial.survive_disk_failure(0, Volume::cut_power);
}

#[test]
fn failed_update_takes_no_acknowledged_write_back() {
    let Some(trial) = application::program("sqlite") else {
        return;
    };
    trial.set_synchronous(true);
    let [primary, _] = trial.nodes_in_sync();

    // The new version answers, and ends before its trial does.
    let command = r#"runtime.command=["timeout","4","python3","rows.py","sqlite"]"#;
    let output = primary.cli(&["agent", "set", AGENT, command]);

    assert!(output.stderr.contains("previous version"), "{output:?}");
    trial.assert_nothing_is_lost();
}

/// Other ways in which disks fail, and a slow link.
mod hardware {
    use std::{fs, time::Duration};

    use covey_cluster::{Node, Volume};

    use super::{AGENT, application};

    /// Index of the disk with the folders of the stack. The first has the node's folder.
    const DATA_DISK: usize = 1;

    #[test]
    fn program_leaves_a_read_only_disk() {
        program_survives(Volume::trigger_error);
    }

    #[test]
    fn program_leaves_a_disk_that_vanishes() {
        program_survives(Volume::unplug);
    }

    #[test]
    fn postgres_leaves_a_system_disk_with_errors() {
        postgres_survives(0, Volume::cut_power);
    }

    #[test]
    fn postgres_leaves_a_data_disk_with_errors() {
        postgres_survives(DATA_DISK, Volume::cut_power);
    }

    #[test]
    fn postgres_leaves_a_read_only_data_disk() {
        postgres_survives(DATA_DISK, Volume::trigger_error);
    }

    #[test]
    fn postgres_leaves_a_data_disk_that_vanishes() {
        postgres_survives(DATA_DISK, Volume::unplug);
    }

    #[test]
    fn stalled_disk_moves_nothing() {
        let Some(trial) = application::program("sqlite") else {
            return;
        };
        trial.set_synchronous(true);

        trial.survive_stall(Duration::from_secs(20));
    }

    #[test]
    fn upload_crosses_a_slow_link_once() {
        let Some(trial) = application::program("sqlite") else {
            return;
        };
        trial.set_synchronous(true);
        let [primary, standby] = trial.nodes_in_sync();
        standby.lan().limit_inbound(standby.host(), Some(40));
        let before = received_mib(standby);

        let script = "head -c 40M /dev/urandom >$COVEY_DATA/video";
        let line = format!("covey exec {AGENT} -- sh -c '{script}' 2>&1");
        let (is_written, output) = primary.shell(&primary.data(), &line);
        assert!(is_written, "{output}");
        trial.assert_nothing_is_lost();

        let received = received_mib(standby) - before;
        assert!((40..60).contains(&received), "{received} MiB");
    }

    fn program_survives(fail: fn(&Volume)) {
        let Some(trial) = application::program("sqlite") else {
            return;
        };
        trial.set_synchronous(true);
        trial.survive_disk_failure(0, fail);
    }

    fn postgres_survives(disk: usize, fail: fn(&Volume)) {
        let Some((_home, trial)) = application::postgres() else {
            return;
        };
        trial.set_synchronous(true);
        trial.survive_disk_failure(disk, fail);
    }

    fn received_mib(node: &Node) -> u64 {
        let table = node
            .lan()
            .inside(node.host(), || fs::read_to_string("/proc/thread-self/net/dev"));
        let table = table.unwrap();
        let (_, counters) = table.split_once("eth0:").unwrap();
        counters.split_whitespace().next().unwrap().parse::<u64>().unwrap() >> 20
    }
}

/// Fifty losses, as five tests of ten rounds that can run side by side.
mod series {
    use covey_cluster::rounds;

    use super::{
        Loss, application,
        trial::{Machine, Trial},
    };

    /// Losses after which the other computer must continue alone.
    const TAKEOVERS: &[Loss] = &[Loss::Primary, Loss::Primary, Loss::Standby];
    /// Losses in which the primary comes back with the disk that the power loss has left. They
    /// begin with a takeover so that both computers have each role.
    const REBOOTS: &[Loss] = &[Loss::Primary, Loss::Reboot, Loss::Both, Loss::LateReboot];

    #[test]
    fn sqlite_survives_takeovers_and_reboots() {
        let Some(trial) = application::program("sqlite") else {
            return;
        };
        run(trial, 3, &[TAKEOVERS, REBOOTS].concat());
    }

    #[test]
    fn sqlite_web_survives_takeovers() {
        let Some((_software, trial)) = application::sqlite_web() else {
            return;
        };
        run(trial, 4, TAKEOVERS);
    }

    #[test]
    fn sqlite_web_survives_reboots() {
        let Some((_software, trial)) = application::sqlite_web() else {
            return;
        };
        run(trial, 5, REBOOTS);
    }

    #[test]
    fn postgres_survives_takeovers() {
        let Some((_home, trial)) = application::postgres() else {
            return;
        };
        run(trial, 6, TAKEOVERS);
    }

    #[test]
    fn postgres_survives_reboots() {
        let Some((_home, trial)) = application::postgres() else {
            return;
        };
        run(trial, 7, REBOOTS);
    }

    fn run(mut trial: Trial<impl Machine>, stream: u64, losses: &[Loss]) {
        trial.set_synchronous(true);
        trial.survive(stream, losses.iter().copied().cycle().take(rounds() as usize));
    }
}

mod variants {
    use super::{Loss, application};

    /// Losses that test the copy on the standby, and the primary's own disk, on each computer.
    const LOSSES: [Loss; 5] =
        [Loss::Both, Loss::Primary, Loss::Reboot, Loss::Standby, Loss::Primary];

    #[test]
    fn writes_through_a_mapping_are_kept() {
        let Some(mut trial) = application::program("mmap") else {
            return;
        };
        trial.set_synchronous(true);

        trial.survive(8, LOSSES);
    }

    #[test]
    fn writes_whose_events_overflow_the_queue_are_kept() {
        let Some(mut trial) = application::program("flood") else {
            return;
        };
        trial.set_synchronous(true);

        trial.survive(9, LOSSES);

        for node in &trial.machines {
            assert!(node.log().contains("queue overflowed"), "{} saw no overflow", node.name());
        }
    }

    #[test]
    fn standby_that_was_away_never_continues_with_old_data() {
        let Some(mut trial) = application::program("sqlite") else {
            return;
        };
        trial.set_synchronous(true);

        trial
            .survive(10, [Loss::AfterStandby, Loss::AfterCutCable, Loss::InCatchUp, Loss::Primary]);
    }

    #[test]
    fn sqlite_loses_writes_without_the_switch() {
        let Some(mut trial) = application::program("sqlite") else {
            return;
        };

        trial.repeat_until_rows_are_lost(Loss::Primary);
    }

    /// Shows that the disks of these tests do discard writes.
    #[test]
    fn reboot_loses_writes_without_the_switch() {
        let Some(mut trial) = application::program("sqlite") else {
            return;
        };

        trial.repeat_until_rows_are_lost(Loss::Both);
    }

    #[test]
    fn postgres_loses_writes_without_the_switch() {
        let Some((_home, mut trial)) = application::postgres() else {
            return;
        };

        trial.repeat_until_rows_are_lost(Loss::Primary);
    }
}
