//! Storage servers on a host of the test network. `COVEY_SEAWEEDFS` names the program `weed`.

use std::{
    env, fs,
    net::TcpStream,
    path::Path,
    process::{Child, Command, Stdio},
    sync::Arc,
};

use covey_cluster::{Lan, await_ok, require_root, skip, until};
use covey_types::{backup::target::BackupTarget, secret::SecretValue};
use tempfile::TempDir;

/// Host that runs the server.
pub(super) const SERVER: u8 = 2;
/// SSH password, and secret of the access key.
pub(super) const SECRET: &str = "storage-secret";

/// The password exists only in the server's mount namespace.
const OPENSSH: &str = r#"
    mount -t tmpfs run /run; mkdir /run/sshd
    echo "root:$(openssl passwd -6 "$SECRET"):::::::" >/run/shadow
    mount --bind /run/shadow /etc/shadow
    [ -e host ] || for key in host:ed25519 ed25519 ecdsa rsa; do
        ssh-keygen -q -N '' -f "${key%:*}" -t "${key#*:}"
    done
    cat ./*.pub >authorized
    exec /usr/sbin/sshd -D -f /dev/null -p 2222 -h "$PWD/host" -o StrictModes=no \
        -o PermitRootLogin=yes -o AuthorizedKeysFile="$PWD/authorized" \
        -o 'Subsystem=sftp internal-sftp'"#;

/// The server puts sockets with fixed names into `/tmp`, so it gets its own.
const SEAWEEDFS: &str = r#"
    cd "$(dirname "$COVEY_SEAWEEDFS")"; mount -t tmpfs tmp /tmp
    export AWS_ACCESS_KEY_ID=covey AWS_SECRET_ACCESS_KEY="$SECRET"
    exec ./weed mini -dir=/tmp -ip=127.0.0.1 -ip.bind=0.0.0.0 -webdav=false >/tmp/log 2>&1"#;

/// Running server; killed on drop.
pub(super) struct Server {
    lan: Arc<Lan>,
    script: &'static str,
    port: u16,
    process: Option<Child>,
    folder: TempDir,
}

impl Server {
    /// Starts OpenSSH. Its folder has the private keys `ed25519`, `ecdsa` and `rsa` of root.
    pub(super) fn openssh(lan: &Arc<Lan>) -> Option<Self> {
        require_root()?;
        Some(Self::new(lan, OPENSSH, 2222))
    }

    /// Starts an S3 server with the bucket `photos`.
    pub(super) fn seaweedfs(lan: &Arc<Lan>) -> Option<Self> {
        env::var_os("COVEY_SEAWEEDFS").or_else(|| skip("COVEY_SEAWEEDFS is not set"))?;
        let server = Self::new(lan, SEAWEEDFS, 8333);

        let mut curl = Command::new("curl");
        curl.args(["-sf", "-X", "PUT", "--aws-sigv4", "aws:amz:us-east-1:s3"])
            .args(["-H", "x-amz-content-sha256:UNSIGNED-PAYLOAD", "-u", &format!("covey:{SECRET}")])
            .arg(format!("{}/photos", server.url()));
        until("the bucket is created", || lan.inside(SERVER, || curl.status().unwrap().success()));
        Some(server)
    }

    fn new(lan: &Arc<Lan>, script: &'static str, port: u16) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut server = Self { lan: Arc::clone(lan), script, port, process: None, folder };
        server.start();
        server
    }

    pub(super) fn start(&mut self) {
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-ec", self.script]);
        command
            .current_dir(self.folder())
            .env("SECRET", SECRET)
            .stdin(Stdio::null());
        self.process = Some(self.lan.inside(SERVER, || command.spawn()).unwrap());

        let address = (Lan::address(SERVER), self.port);
        await_ok("the server listens", || self.lan.inside(SERVER, || TcpStream::connect(address)));
    }

    pub(super) fn kill(&mut self) {
        self.lan.kill_all(SERVER);
        if let Some(mut process) = self.process.take() {
            process.wait().unwrap();
        }
    }

    pub(super) fn folder(&self) -> &Path {
        self.folder.path()
    }

    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.folder().join(file)).unwrap()
    }

    /// Returns the number of bytes that the server's host has received.
    pub(super) fn received_bytes(&self) -> u64 {
        let table = self
            .lan
            .inside(SERVER, || fs::read_to_string("/proc/thread-self/net/dev"))
            .unwrap();
        let interfaces = table.lines().filter_map(|line| line.split_once(':'));
        interfaces
            .filter(|(name, _)| name.trim() != "lo")
            .map(|(_, counters)| {
                counters.split_whitespace().next().unwrap().parse::<u64>().unwrap()
            })
            .sum()
    }

    pub(super) fn sftp_target(&self, folder: &Path) -> BackupTarget {
        let address =
            format!("sftp://root@{}:{}/{}", Lan::address(SERVER), self.port, folder.display());
        BackupTarget { ssh_key: secret(&self.read("ed25519")), ..target(&address) }
    }

    pub(super) fn s3_target(&self, path: &str) -> BackupTarget {
        BackupTarget {
            access_key_id: Some("covey".to_owned()),
            secret_access_key: secret(SECRET),
            ..target(&format!("s3:{}/{path}", self.url()))
        }
    }

    /// Returns the section of the rclone remote `cloud`, which is this S3 server.
    pub(super) fn rclone_config(&self) -> String {
        format!(
            "[cloud]\ntype = s3\nprovider = Other\nendpoint = {}\naccess_key_id = covey\n\
             secret_access_key = {SECRET}\nno_check_bucket = true\n",
            self.url()
        )
    }

    fn url(&self) -> String {
        format!("http://{}:{}", Lan::address(SERVER), self.port)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.kill();
    }
}

pub(super) fn target(address: &str) -> BackupTarget {
    BackupTarget::new(address.parse().unwrap())
}

pub(super) fn secret(text: &str) -> Option<SecretValue> {
    SecretValue::new(text.to_owned()).ok()
}
