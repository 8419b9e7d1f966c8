//! An agent's answer means that its change is saved: no fault loses it, and no retry repeats it.
//!
//! A Python and a Rust agent keep orders in their state, with default settings. Callers on every
//! computer keep their own record, and the disks discard unsynced writes. Nobody gives a command
//! after a fault. `COVEY_SEED` selects other moments, and other orders of the outages.

mod callers;
mod trial;

use self::trial::{Fault, PRIMARY, STANDBY, Trial};

#[test]
fn answered_orders_outlast_power_losses_a_crash_and_a_move() {
    let Some(mut trial) = Trial::start(2, 0, |_| {}) else {
        return;
    };

    trial.survive(&Fault::power_loss(&[PRIMARY], &[PRIMARY]));
    trial.survive(&Fault::Kill);
    trial.survive(&Fault::Move);
    trial.survive(&Fault::Blackout { returns: vec![PRIMARY, STANDBY] });
}

/// Over fifty power losses, in tests that can run side by side.
mod series {
    use super::{
        Fault, PRIMARY, STANDBY, Trial,
        trial::{Span, THIRD, orders_of},
    };

    #[test]
    fn two_computers_survive_every_order_of_outages_and_returns() {
        let Some(mut trial) = Trial::start(2, 1, |_| {}) else {
            return;
        };

        let mut faults = power_losses(&[&[PRIMARY], &[STANDBY], &[PRIMARY, STANDBY]]);
        for returns in orders_of(&[PRIMARY, STANDBY]) {
            faults.push(Fault::Blackout { returns });
        }
        trial.survive_shuffled(faults);
    }

    #[test]
    fn three_computers_survive_every_order_of_one_or_two_outages() {
        let Some(mut trial) = Trial::start(3, 2, |_| {}) else {
            return;
        };

        let singles: [&[usize]; 3] = [&[PRIMARY], &[STANDBY], &[THIRD]];
        let pairs: [&[usize]; 3] = [&[PRIMARY, STANDBY], &[PRIMARY, THIRD], &[STANDBY, THIRD]];
        trial.survive_shuffled(power_losses(&[singles, pairs].concat()));
    }

    #[test]
    fn three_computers_survive_every_order_of_three_outages() {
        let Some(mut trial) = Trial::start(3, 3, |_| {}) else {
            return;
        };

        // Each order of outages, and each order of returns, occurs once. Six seeds in a row have
        // all 36 combinations.
        let orders = orders_of(&[PRIMARY, STANDBY, THIRD]);
        let returns = orders.iter().cycle().skip(usize::try_from(trial.seed() % 6).unwrap());
        let faults = orders
            .iter()
            .zip(returns)
            .map(|(outages, returns)| Fault::power_loss(outages, returns));
        trial.survive_shuffled(faults.collect());
    }

    #[test]
    fn two_computers_survive_cables_freezes_crashes_updates_and_moves() {
        survive_other_faults(2, 4);
    }

    #[test]
    fn three_computers_survive_cables_freezes_crashes_updates_and_moves() {
        survive_other_faults(3, 5);
    }

    fn survive_other_faults(size: u8, stream: u64) {
        let Some(mut trial) = Trial::start(size, stream, |_| {}) else {
            return;
        };

        let mut faults = vec![Fault::Kill, Fault::Update, Fault::Move, Fault::Move];
        for role in [PRIMARY, STANDBY] {
            faults.push(Fault::Reboot { role });
            for span in [Span::Random, Span::UntilServed] {
                faults.extend([Fault::LooseCable { role, span }, Fault::Freeze { role, span }]);
            }
        }
        trial.survive_shuffled(faults);
    }

    /// Returns the power losses of each set of computers, in every order of outages and returns.
    fn power_losses(sets: &[&[usize]]) -> Vec<Fault> {
        let mut faults = Vec::new();
        for roles in sets {
            for outages in orders_of(roles) {
                for returns in orders_of(roles) {
                    faults.push(Fault::power_loss(&outages, &returns));
                }
            }
        }
        faults
    }
}

mod variants {
    use super::{Fault, PRIMARY, Trial};

    /// Losses after which the control gives up. One between two commits may lose nothing.
    const MAX_LOSSES: usize = 10;

    /// Shows that the check of the other tests can fail.
    #[test]
    fn answered_orders_are_lost_without_the_output_gate() {
        let Some(mut trial) = Trial::start(2, 6, |node| node.set_env("COVEY_TEST_OPEN_GATE", "1"))
        else {
            return;
        };

        for _ in 0..MAX_LOSSES {
            trial.inject(&Fault::power_loss(&[PRIMARY], &[PRIMARY]));
            if trial.audits().iter().any(|audit| !audit.missing.is_empty()) {
                return;
            }
        }
        panic!("the test cannot find a lost order");
    }
}
