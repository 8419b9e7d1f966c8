//! The loss that people are told after a failover, compared with the writes that are missing.

use std::time::Duration;

use covey_node_logic::Command;
use covey_simulator::world::Gateway;
use covey_types::agent::DataLoss;

use crate::{
    harness::{each_seed, machine_of},
    takeover::Home,
};

/// Time within which a takeover, or the comparison after a return, is complete.
const RECOVERY_TIME: Duration = Duration::from_secs(50);

#[test]
fn bound_covers_every_missing_write_for_every_seed() {
    each_seed("loss::bound_covers", 0..36, |seed| {
        let mut home = Home::new(seed, 2 + usize::from(seed % 2 == 1), Gateway::Router);
        home.world
            .jump_clock(0, [0, 40_000, -40_000][usize::try_from(seed % 3).unwrap()]);
        home.world.run_for(RECOVERY_TIME);
        home.world.snapshot_interval = Duration::from_secs(5);
        let copy_s = seed / 12 * 4;
        home.world.slow_copies = Some(Duration::from_secs(copy_s));
        write(&mut home, 0, 100 + seed);

        let written = home.world.folder(0, &home.notes);
        let lost_at = home.world.now();
        home.world.power_off(0);
        home.world.run_for(RECOVERY_TIME);

        let successor = machine_of(&home.world, &home.notes);
        let kept = home.world.folder(successor, &home.notes);
        let first_missing = written.iter().filter(|write| !kept.contains(write)).min();
        let truth =
            first_missing.map_or(Duration::ZERO, |write| lost_at - home.world.writes()[*write].at);
        let bound = agreed_bound(&home);
        assert!(truth <= bound, "{truth:?} is missing, but {bound:?} is reported");
        assert!(bound <= truth + Duration::from_secs(15 + copy_s), "{bound:?} for {truth:?}");

        write(&mut home, successor, 40);
        bring_back(&mut home);
        let verdict = agreed_loss(&home);
        assert!(verdict.is_final(), "{verdict:?}");
        assert_eq!(verdict == DataLoss::Nothing, first_missing.is_none(), "{verdict:?}");
        Ok(())
    });
}

#[test]
fn idle_time_and_the_outage_are_no_loss() {
    let mut home = Home::new(0, 3, Gateway::Router);
    home.world.run_for(Duration::from_mins(3));

    home.world.power_off(0);
    home.world.run_for(Duration::from_mins(3));
    let bound = agreed_bound(&home);
    assert!(bound <= Duration::from_secs(10), "{bound:?}");

    bring_back(&mut home);
    let sentences = home.world.node(1).unwrap().loss_sentences(home.world.id(0));
    assert_eq!(sentences, ["notes lost nothing."]);
}

#[test]
fn host_that_kept_writing_reports_a_conflict_only_if_both_sides_wrote() {
    for (successor_writes, verdict) in [(40, DataLoss::Conflict), (0, DataLoss::Nothing)] {
        let mut home = Home::new(0, 2, Gateway::Router);

        let cut = home.world.isolate(&[0]);
        write(&mut home, 0, 300);
        write(&mut home, 1, successor_writes);
        let sentences = home.world.node(1).unwrap().loss_sentences(home.world.id(0));
        assert!(sentences.concat().ends_with("kept running."), "{sentences:?}");

        home.world.restore_link(cut);
        home.world.run_for(RECOVERY_TIME);
        assert_eq!(agreed_loss(&home), verdict);
    }
}

#[test]
fn standby_that_slept_gives_no_bound() {
    let mut home = Home::new(0, 2, Gateway::Router);
    home.world.sleep(1, true);
    write(&mut home, 0, 300);
    home.world.power_off(0);
    home.world.wake_up(1, true);
    home.world.run_for(Duration::from_mins(2));

    let reply = home
        .world
        .ask(1, Command::AcceptDataLoss { name: home.notes.clone() });
    assert!(matches!(reply, Some(Ok(_))), "{reply:?}");
    home.world.run_for(RECOVERY_TIME);

    assert_eq!(agreed_loss(&home), DataLoss::Unknown);
}

#[test]
fn disk_from_an_old_image_gives_no_verdict() {
    let mut home = Home::new(0, 2, Gateway::Router);
    let image = home.world.save_image(0);
    write(&mut home, 0, 100);
    home.world.power_off(0);
    home.world.run_for(RECOVERY_TIME);

    home.world.restore_image(image);
    bring_back(&mut home);

    let loss = agreed_loss(&home);
    assert!(!loss.is_final(), "{loss:?}");
}

/// Lets a client of `machine` write five times a second.
fn write(home: &mut Home, machine: usize, count: u64) {
    for _ in 0..count {
        assert!(home.world.call(machine, &home.notes).is_some());
        home.world.run_for(Duration::from_millis(200));
    }
}

fn bring_back(home: &mut Home) {
    home.world.boot(0);
    home.world.run_for(RECOVERY_TIME);
}

/// Returns the loss through machine 0, which all running nodes must report alike.
fn agreed_loss(home: &Home) -> DataLoss {
    let Home { world, notes, .. } = home;
    let losses: Vec<_> = world
        .live()
        .map(|(index, _)| world.node(index)?.data_loss(notes, world.id(0)))
        .collect();

    assert!(losses.iter().all(|loss| loss.is_some() && *loss == losses[0]), "{losses:?}");
    losses[0].unwrap()
}

fn agreed_bound(home: &Home) -> Duration {
    match agreed_loss(home) {
        DataLoss::AtMost { seconds } => Duration::from_secs(seconds),
        other => panic!("{other:?} is no bound"),
    }
}
