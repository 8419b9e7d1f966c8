//! Backups to real servers: the recovery sheet alone opens them, with restic and with a new node.

mod contract;
mod server;

use std::{fs, sync::Arc, thread};

use covey_cluster::{Lan, Node, api::ProblemKind, until};
use tempfile::TempDir;

use self::server::{SECRET, SERVER, Server};

const PASSWORD: &str = "repository-password";

/// Node with the agent `album`, and the folder in which its user works.
struct Home {
    node: Node,
    folder: TempDir,
}

#[test]
fn sftp_backup_continues_after_a_lost_connection_and_opens_with_its_sheet() {
    let Some(lan) = Lan::new(3) else { return };
    let Some(mut server) = Server::openssh(&lan) else {
        return;
    };
    let home = Home::with_sftp_backup(&lan, &server);

    let has_succeeded = home.back_up_with_fault(&mut server, |server| {
        server.kill();
        until("the node retries", || home.node.log().contains("unreachable; retrying"));
        server.start();
    });

    assert!(has_succeeded);
    home.check_sheet();
}

#[test]
fn s3_backup_opens_with_its_sheet() {
    let Some(lan) = Lan::new(3) else { return };
    let Some(server) = Server::seaweedfs(&lan) else { return };

    Home::with_s3_backup(&lan, &server).check_sheet();
}

#[test]
fn rclone_backup_opens_with_its_sheet() {
    let Some(lan) = Lan::new(3) else { return };
    let Some(server) = Server::seaweedfs(&lan) else { return };
    let home = Home::new(&lan);
    let config = home.folder.path().join("rclone.conf");
    fs::write(&config, server.rclone_config() + "[unrelated]\ntype = local\n").unwrap();

    home.run("RCLONE_CONFIG=rclone.conf covey backup setup rclone:cloud:photos/covey >sheet");
    fs::remove_file(config).unwrap();
    home.run("covey backup now");

    assert!(!home.run("cat sheet").contains("unrelated"));
    home.check_sheet();
}

#[test]
fn cut_cable_to_sftp_is_a_problem_and_costs_no_backup() {
    let Some(lan) = Lan::new(3) else { return };
    let Some(mut server) = Server::openssh(&lan) else {
        return;
    };

    check_cut_cable(&Home::with_sftp_backup(&lan, &server), &mut server);
}

#[test]
fn cut_cable_to_s3_is_a_problem_and_costs_no_backup() {
    let Some(lan) = Lan::new(3) else { return };
    let Some(mut server) = Server::seaweedfs(&lan) else {
        return;
    };

    check_cut_cable(&Home::with_s3_backup(&lan, &server), &mut server);
}

/// Cuts the cable until the backup gives up, which takes several minutes.
fn check_cut_cable(home: &Home, server: &mut Server) {
    let lan = home.node.lan();
    home.run("cp album/photo first-photo");

    assert!(!home.back_up_with_fault(server, |_| lan.unplug(SERVER)));
    let problem = format!("{:?}", home.node.await_problem(ProblemKind::BackupFailed));
    assert!(problem.contains("reach the backup"), "{problem}");

    lan.plug(SERVER);
    home.node.await_cli(&["backup", "ls"]);
    home.run(r#"covey backup get album old; cmp first-photo "$(find old -name photo)""#);
    home.run("covey backup now");
    home.node.await_no_problem(ProblemKind::BackupFailed);
    home.check_sheet();
}

impl Home {
    fn new(lan: &Arc<Lan>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut node = Node::new(lan, 1, "kitchen", "");
        node.set_env("RCLONE_CONFIG", folder.path().join("rclone.conf").to_str().unwrap());
        node.start();

        // The link `album` leads to the data of the agent that started last.
        let link = folder.path().join("album");
        let program = format!(r#"ln -sfn "$COVEY_DATA" {}; exec sleep 3600"#, link.display());
        node.cli_ok(&["start", "album", "--keep-data", "--", "sh", "-c", &program]);
        until("the agent runs", || link.exists());

        let home = Self { node, folder };
        home.run("head -c 300000 /dev/urandom >album/photo");
        home
    }

    fn with_sftp_backup(lan: &Arc<Lan>, server: &Server) -> Self {
        let home = Self::new(lan);
        let address = server.sftp_target(&server.folder().join("my backups")).repository;
        let key = server.folder().join("ed25519");
        home.run(&format!("covey backup setup '{address}' --ssh-key {} >sheet", key.display()));

        // A person would compare the host key with the sheet when `ssh` asks.
        home.run(&format!(
            r#"grep -F "$(ssh-keygen -lf {}/host.pub | cut -d' ' -f2)" sheet
            options='-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null'
            printf '#!/bin/sh\nexec /usr/bin/ssh %s "$@"' "$options" >ssh; chmod +x ssh"#,
            server.folder().display()
        ));
        home
    }

    fn with_s3_backup(lan: &Arc<Lan>, server: &Server) -> Self {
        let home = Self::new(lan);
        let address = server.s3_target("photos/my backups").repository;
        home.run(&format!(
            "export AWS_ACCESS_KEY_ID=covey AWS_SECRET_ACCESS_KEY={SECRET}
            covey backup setup '{address}' >sheet"
        ));
        home
    }

    /// Backs up a new photo over a slow uplink, and causes `fault` during its upload. Returns
    /// `true` if the backup succeeds.
    fn back_up_with_fault(&self, server: &mut Server, fault: impl FnOnce(&mut Server)) -> bool {
        self.run("head -c 6000000 /dev/urandom >album/photo");
        self.node.lan().limit(self.node.host(), 4);
        let before = server.received_bytes();

        thread::scope(|scope| {
            let backup = scope.spawn(|| self.node.cli(&["backup", "now"]));
            until("the upload is under way", || server.received_bytes() > before + 500_000);
            fault(server);
            backup.join().unwrap().code == Some(0)
        })
    }

    /// Checks that restic and a new node restore the current photo from the sheet.
    fn check_sheet(&self) {
        self.run(
            r#"sed -n '/export RESTIC_REPOSITORY/,/--tag NAME/p' sheet >commands
            sed -i 's/--tag NAME/--tag album/' commands
            grep 'check --read-data' commands
            env -i HOME="$PWD" PATH="$PWD:$PATH" RESTIC_PASSWORD="$RESTIC_PASSWORD" sh -e commands
            cmp album/photo "$(find restored -name photo)"
            cp album/photo expected; rm album"#,
        );

        let mut new_node = Node::new(self.node.lan(), 3, "studio", "");
        new_node.start();
        let sheet = self.folder.path().join("sheet");
        new_node.cli_ok(&["backup", "restore", "--sheet", sheet.to_str().unwrap(), "--yes"]);
        new_node.cli_ok(&["backup", "start", "--yes"]);
        until("the restored agent runs", || self.folder.path().join("album").exists());
        self.run("cmp album/photo expected");

        for log in [self.node.log(), new_node.log()] {
            assert!(!log.contains(SECRET) && !log.contains(PASSWORD));
        }
    }

    /// Runs a script that must succeed, and returns its output.
    #[track_caller]
    fn run(&self, script: &str) -> String {
        let script = format!("exec 2>&1; set -e; export RESTIC_PASSWORD={PASSWORD}\n{script}");
        let (has_succeeded, output) = self.node.shell(self.folder.path(), &script);
        assert!(has_succeeded, "{output}\nin: {script}");
        output
    }
}
