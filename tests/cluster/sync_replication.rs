//! With synchronous replication, no acknowledged write is lost when a computer loses its power.
//!
//! Eight clients write all the time, and the disks discard unsynced writes. Nobody gives a command
//! after a loss. `COVEY_SEED` selects other moments for the losses.

mod application;
mod trial;

use self::trial::Loss;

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
