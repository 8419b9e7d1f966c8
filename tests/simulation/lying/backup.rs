//! The backup belongs to the admins, and never ends without a problem.

use covey_node_logic::{
    CommandError,
    node::BackupCommand,
    problems::ProblemCommand,
    records::{
        AgentBackup, BackupConfig, BackupPlan, BackupReport, BackupWork, SpareFiles, VerifiedBackup,
    },
};
use covey_types::{
    agent::DataFolder,
    backup::{
        BackupOptions, BackupOutcome,
        target::{BackupTarget, RecoveryCode},
    },
    secret::SecretValue,
};

use super::*;

const PASSWORD: &str = "correct horse";

#[test]
fn worker_can_neither_read_nor_change_the_backup() {
    let mut world = cluster_with_backup();
    let admin = world.id(0);
    back_up(&mut world, 0);
    let before = node(&world, 0).backup_view(options());

    let refusal = world.ask(1, configure(&world, 1, 9));
    let stamp = fresh_stamp(&world, 1);
    let keys = [
        SharedKey::BackupConfig,
        SharedKey::BackupPlan,
        SharedKey::BackupAccess(1, admin),
        SharedKey::BackupHistory,
        SharedKey::AgentBackup(name("notes")),
        SharedKey::FormerBackup(admin),
    ];
    for key in keys {
        let write = signed(&world, 1, SharedWrite::new(key.clone(), stamp, SharedValue::Deleted));
        send(&mut world, 1, 0, GossipDelta::Shared(vec![write]));
        world.run_for(Duration::from_secs(1));
        assert_ne!(node(&world, 0).shared().stamp(&key), Some(stamp), "{key:?}");
    }

    assert_eq!(refusal, Some(Err(CommandError::Forbidden { required_role: Role::Admin })));
    assert_eq!(node(&world, 1).backup_view(options()), before);
    for (key, value) in node(&world, 1).shared().iter() {
        assert_ne!(*key, SharedKey::BackupAccess(1, world.id(1)));
        assert!(!String::from_utf8_lossy(&covey_types::wire::encode(value)).contains(PASSWORD));
    }
}

#[test]
fn later_admin_gets_the_password_and_a_former_one_is_reported() {
    let mut world = cluster_with_backup();
    let [founder, worker] = [0, 1].map(|index| world.id(index));
    world.kill(0);

    run(&mut world, 2, Command::SetRole { node: worker, role: Role::Admin });
    assert!(world.run_until(TIMEOUT, |world| has_password(world, 1)));

    run(&mut world, 2, Command::Revoke { node: founder });
    assert!(world.run_until(TIMEOUT, |world| reports(world, 1, "able to open the backup")));
    assert!(has_password(&world, 2));

    switch_to(&mut world, 2, "2", "new");
    assert!(!reports(&world, 2, "able to open the backup"));
}

#[test]
fn only_a_new_repository_with_a_new_password_locks_a_former_admin_out() {
    let mut world = cluster_with_former_admin();

    for (version, repository, password, is_exposed) in [
        (2, "2", PASSWORD, true),
        (3, "3", PASSWORD, true),
        (4, "3", "new", true),
        (5, "4", "new", false),
        (6, "1", "new", true),
        (7, "5", "new", false),
        (8, "6", PASSWORD, true),
    ] {
        switch_to(&mut world, version, repository, password);
        assert_eq!(reports(&world, 1, "able to open the backup"), is_exposed, "{version}");
    }

    change(&mut world, 2, BackupCommand::SetPlan(BackupPlan { is_on: false, options: options() }));
    assert!(reports(&world, 2, "able to open the backup"));
}

#[test]
fn trusted_former_admin_stays_dismissed_after_a_change_of_the_password() {
    let mut world = cluster_with_former_admin();
    let problems = node(&world, 2).problems();
    let exposure = problems.iter().find(|it| it.text.contains("able to open the backup"));
    let key = exposure.unwrap().key().unwrap();

    run(&mut world, 2, Command::Problem { key, command: ProblemCommand::Dismiss });
    switch_to(&mut world, 2, "1", "new");
    world.run_for(TIMEOUT);

    let problems = node(&world, 1).problems();
    assert!(
        problems
            .iter()
            .any(|it| it.text.contains("able to open the backup") && it.dismissed)
    );
}

#[test]
fn change_of_the_disk_does_not_postpone_the_check() {
    let mut world = cluster_with_backup();
    back_up(&mut world, 0);
    let checked = node(&world, 0).backup_history().checked.unwrap();

    set_up(&mut world, 0, 2);

    let history = node(&world, 0).backup_history();
    assert_eq!(history.last_run, None);
    assert_eq!(history.checked, Some(checked));
}

#[test]
fn turning_off_does_not_undo_a_concurrent_change_of_the_password() {
    let mut world = cluster_with_backup();
    world.isolate(&[2]);

    set_up(&mut world, 0, 2);
    world.run_for(Duration::from_secs(5));
    let plan = BackupPlan { is_on: false, options: options() };
    change(&mut world, 2, BackupCommand::SetPlan(plan));
    world.heal();
    world.run_for(TIMEOUT);

    assert_eq!(node(&world, 2).last_backup_config().unwrap().version, 2);
    assert!(has_password(&world, 2));
}

#[test]
fn lone_computer_brings_its_backup_along_or_reports_its_end() {
    for (role, host_has_backup, version) in
        [(Role::Admin, false, Some(1)), (Role::Admin, true, Some(2)), (Role::Worker, false, None)]
    {
        let mut world = World::new(setup(1, 2));
        world.boot_all();
        if host_has_backup {
            set_up(&mut world, 0, 2);
        }
        set_up(&mut world, 1, 1);

        world.pair(1, 0, role);
        world.run_for(TIMEOUT);

        for index in 0..2 {
            assert_eq!(node(&world, index).backup_config().map(|config| config.version), version);
            assert_eq!(has_password(&world, index), version.is_some());
            assert_eq!(reports(&world, index, "changed clusters"), version != Some(1));
        }
    }
}

#[test]
fn backup_stays_with_the_cluster_when_an_admin_leaves() {
    let mut world = cluster_with_backup();

    run(&mut world, 0, Command::LeaveCluster);
    world.run_for(TIMEOUT);

    assert!(has_password(&world, 2) && !has_password(&world, 0));
    assert!(reports(&world, 0, "changed clusters"));
    set_up(&mut world, 0, 2);
    assert!(!reports(&world, 0, "changed clusters"));
}

#[test]
fn worker_reports_an_interrupted_and_overdue_backup_while_no_admin_is_up() {
    let mut world = cluster_with_backup();
    change(&mut world, 0, BackupCommand::Begin(BackupWork::Backup));
    world.run_for(Duration::from_secs(2));

    world.kill(0);
    world.kill(2);
    assert!(world.run_until(TIMEOUT, |world| reports(world, 1, "backup was interrupted")));
    assert!(!reports(&world, 1, "backup is overdue"));
    for index in 0..3 {
        world.jump_clock(index, 2 * 86_400_000);
    }
    assert!(world.run_until(TIMEOUT, |world| reports(world, 1, "backup is overdue")));

    world.boot(2);
    world.run_for(TIMEOUT);
    back_up(&mut world, 2);
    assert!(world.run_until(TIMEOUT, |world| node(world, 1).backup_view(options()).is_healthy));
}

#[test]
fn backup_counts_only_for_its_data_set_and_repository_and_names_what_it_leaves_out() {
    let mut world = World::cluster(setup(1, 1));
    let notes = name("notes");
    let program = Program { command: vec!["true".to_owned()], ..Program::default() };
    let data = Some(DataFolder { exclude: vec!["cache/**".to_owned()], ..DataFolder::default() });
    let spec = AgentSpec { data, ..AgentSpec::new(notes.clone(), Runtime::Program(program)) };
    let create = Command::CreateAgent { spec: Box::new(spec), pin: None };
    run(&mut world, 0, create.clone());
    set_up(&mut world, 0, 1);

    back_up(&mut world, 0);
    assert_eq!(
        node(&world, 0).backup_view(options()).summary,
        "All agents are backed up, except for the excluded files cache/**, used by notes."
    );

    run(&mut world, 0, Command::RemoveAgent { name: notes.clone() });
    run(&mut world, 0, create);
    assert!(!node(&world, 0).backup_view(options()).is_healthy);

    back_up(&mut world, 0);
    set_up(&mut world, 0, 2);
    assert_eq!(world.agent(0, &notes).unwrap().backup.unwrap().taken, None);
}

/// Returns the admins 0 and 2 and the worker 1, after the set-up of a backup.
fn cluster_with_backup() -> World {
    let mut world = World::cluster(setup(1, 3));
    let worker = world.id(1);
    run(&mut world, 0, Command::SetRole { node: worker, role: Role::Worker });
    set_up(&mut world, 0, 1);
    world.run_for(Duration::from_secs(5));
    assert!(has_password(&world, 2));
    world
}

/// Returns [`cluster_with_backup`] after the removal of the admin 0.
fn cluster_with_former_admin() -> World {
    let mut world = cluster_with_backup();
    let founder = world.id(0);
    world.kill(0);
    run(&mut world, 2, Command::Revoke { node: founder });
    world.run_for(TIMEOUT);
    world
}

/// Changes the repository and the password on the admin 2, and lets the change spread.
fn switch_to(world: &mut World, version: u64, repository: &str, password: &str) {
    let mut command = configure(world, 2, version);
    if let Command::Backup(backup) = &mut command
        && let BackupCommand::Configure { config, access, .. } = &mut **backup
    {
        repository.clone_into(&mut config.repository);
        access.password = SecretValue::new(password.to_owned()).unwrap();
    }
    run(world, 2, command);
    world.run_for(Duration::from_secs(5));
}

fn set_up(world: &mut World, index: usize, version: u64) {
    run(world, index, configure(world, index, version));
}

/// Returns the set-up of a backup, with one repository for each `version`.
fn configure(world: &World, index: usize, version: u64) -> Command {
    let config = BackupConfig {
        repository: version.to_string(),
        writer: version.to_string(),
        address: "/backup".to_owned(),
        folder_hash: None,
        version,
        node: world.id(index),
        tested: node(world, index).trusted_time(),
        warnings: Vec::new(),
    };
    let target = BackupTarget::new(config.address.parse().unwrap());
    let access =
        Box::new(RecoveryCode { target, password: SecretValue::new(PASSWORD.to_owned()).unwrap() });
    let spare_files = SpareFiles::default();
    Command::Backup(Box::new(BackupCommand::Configure {
        config,
        access,
        spare_files,
        options: options(),
    }))
}

/// Records a complete backup of all agents in the repository 1.
fn back_up(world: &mut World, index: usize) {
    change(world, index, BackupCommand::Begin(BackupWork::Backup));
    for agent in node(world, index).agents() {
        let verified = Some(VerifiedBackup {
            taken: node(world, index).trusted_time(),
            ..VerifiedBackup::default()
        });
        let set = node(world, index).data_set(&agent.id).unwrap();
        let backup = AgentBackup { repository: "1".to_owned(), set, verified, error: None };
        change(world, index, BackupCommand::RecordAgent { name: agent.id, backup });
    }
    change(world, index, BackupCommand::End(BackupReport::new(BackupOutcome::Complete, None)));
}

fn change(world: &mut World, index: usize, command: BackupCommand) {
    run(world, index, Command::Backup(Box::new(command)));
}

fn options() -> BackupOptions {
    BackupOptions::new("UTC".to_owned())
}

fn has_password(world: &World, index: usize) -> bool {
    node(world, index)
        .backup_access()
        .is_some_and(|access| access.password.reveal() == PASSWORD)
}

fn reports(world: &World, index: usize, words: &str) -> bool {
    node(world, index)
        .problems()
        .iter()
        .any(|problem| problem.text.contains(words))
}
