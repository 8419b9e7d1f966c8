//! SSH connections: the host key, and the login with a password or key.

use std::sync::{Arc, OnceLock};

use covey_os::entropy;
use covey_types::{
    backup::target::{BackupTarget, SftpAddress, SshKeyPair, SshSeed},
    secret::SecretValue,
};
use russh::{
    MethodKind,
    client::{self, AuthResult, Config, Handle, Handler, KeyboardInteractiveAuthResponse},
    keys::{self, HashAlg, PrivateKey, PrivateKeyWithHashAlg, PublicKeyOrCertificate},
};
use tokio::net::TcpStream;

use crate::storage::{
    Result, StorageError,
    adapter::{CONNECT_TIMEOUT, unreachable, within},
};

/// SSH connection.
pub(super) type Ssh = Handle<HostKeyRecorder>;

/// Handler that records the server's fingerprint. It is compared before any credential is sent.
pub(super) struct HostKeyRecorder(Arc<OnceLock<String>>);

impl Handler for HostKeyRecorder {
    type Error = russh::Error;

    async fn check_server_key(
        &mut self,
        key: &PublicKeyOrCertificate,
    ) -> Result<bool, russh::Error> {
        let PublicKeyOrCertificate::PublicKey { key, .. } = key else {
            return Ok(false);
        };
        Ok(self.0.set(key.fingerprint(HashAlg::Sha256).to_string()).is_ok())
    }
}

/// Creates a key for an SFTP server that is short enough for the recovery sheet.
///
/// # Errors
///
/// Returns an error if the operating system gives no randomness.
pub fn generate_ssh_key() -> Result<SshKeyPair> {
    let bytes = entropy::bytes().map_err(|error| StorageError::Unusable(error.to_string()))?;
    let seed = SshSeed::new(&bytes);
    Ok(SshKeyPair { private_key: short_form(&seed)?, public_key: seed.public_key() })
}

/// Pins the host key, and replaces an Ed25519 key file by its short form.
pub(in crate::storage) async fn complete(
    address: &SftpAddress,
    target: &BackupTarget,
) -> Result<BackupTarget> {
    let mut target = target.clone();

    if let Some(key) = private_key(&target)?
        && let Some(pair) = key.key_data().ed25519()
    {
        target.ssh_key = Some(short_form(&SshSeed::new(&pair.private.to_bytes()))?);
    }

    if target.host_key.is_none() {
        let (_, fingerprint) = connect(address).await?;
        target.host_key = Some(fingerprint);
    }
    Ok(target)
}

/// Connects to the pinned server, and logs in.
pub(super) async fn log_in(address: &SftpAddress, target: &BackupTarget) -> Result<Ssh> {
    let (mut ssh, found) = connect(address).await?;
    let pinned = target.host_key.clone().unwrap_or_else(|| "none".to_owned());
    if found != pinned {
        return Err(StorageError::HostKeyChanged { pinned, found });
    }

    let user = &address.user;
    let (result, advice) = if let Some(key) = private_key(target)? {
        let advice = format!(
            "Check the user name and the SSH key. If both are right, add the line \"{}\" to \
             .ssh/authorized_keys of {user} on the server",
            key.public_key().to_openssh().unwrap_or_default()
        );
        (send_key(&mut ssh, user, key).await, advice)
    } else {
        let password = target.ssh_password.as_ref().map_or("", SecretValue::reveal);
        let advice = "Check the user name and the SSH password, or use an SSH key".to_owned();
        (send_password(&mut ssh, user, password).await, advice)
    };

    match result.map_err(unreachable)? {
        true => Ok(ssh),
        // `russh` reports a connection that broke during the login as a refusal.
        false if ssh.is_closed() => Err(unreachable(russh::Error::Disconnect)),
        false => Err(StorageError::LoginRefused(advice)),
    }
}

/// Returns a connection without a login, and the fingerprint of the server's key.
async fn connect(address: &SftpAddress) -> Result<(Ssh, String)> {
    let connecting = TcpStream::connect((address.host.as_str(), address.port));
    let stream = within(CONNECT_TIMEOUT, connecting).await?.map_err(unreachable)?;
    stream.set_nodelay(true).map_err(unreachable)?;

    let fingerprint = Arc::new(OnceLock::new());
    let recorder = HostKeyRecorder(Arc::clone(&fingerprint));
    let ssh = match Box::pin(client::connect_stream(Arc::new(Config::default()), stream, recorder))
        .await
    {
        Ok(ssh) => ssh,
        Err(russh::Error::NoCommonAlgo { .. }) => {
            return Err(StorageError::Unusable(
                "the SSH server offers no encryption method that Covey supports. Update the \
                 server, or connect to it through rclone"
                    .to_owned(),
            ));
        }
        Err(error) => return Err(unreachable(error)),
    };

    let fingerprint = fingerprint
        .get()
        .ok_or_else(|| unreachable(russh::Error::UnknownKey))?;
    Ok((ssh, fingerprint.clone()))
}

async fn send_key(ssh: &mut Ssh, user: &str, key: PrivateKey) -> Result<bool, russh::Error> {
    // The hash applies to RSA only. Every server that has dropped SHA-1 knows this one.
    let key = PrivateKeyWithHashAlg::new(Arc::new(key), Some(HashAlg::Sha256));
    Ok(ssh.authenticate_publickey(user, key).await?.success())
}

async fn send_password(ssh: &mut Ssh, user: &str, password: &str) -> Result<bool, russh::Error> {
    const MAX_ROUNDS: usize = 4;

    let AuthResult::Failure { remaining_methods, .. } = ssh.authenticate_none(user).await? else {
        return Ok(true);
    };
    if remaining_methods.contains(&MethodKind::Password) {
        return Ok(ssh.authenticate_password(user, password).await?.success());
    }

    // FreeBSD and some NAS systems accept a password only as the answer to a prompt.
    let mut response = ssh
        .authenticate_keyboard_interactive_start(user, None::<String>)
        .await?;
    for _ in 0..MAX_ROUNDS {
        let KeyboardInteractiveAuthResponse::InfoRequest { prompts, .. } = &response else {
            break;
        };
        let answers = vec![password.to_owned(); prompts.len()];
        response = ssh.authenticate_keyboard_interactive_respond(answers).await?;
    }
    Ok(matches!(response, KeyboardInteractiveAuthResponse::Success))
}

fn private_key(target: &BackupTarget) -> Result<Option<PrivateKey>> {
    let Some(file) = target.ssh_key_file() else {
        return Ok(None);
    };

    match keys::decode_secret_key(&file, None) {
        Ok(key) if !key.is_encrypted() => Ok(Some(key)),
        _ => Err(StorageError::Unusable(
            "Covey can't read the SSH key. Use a private key without a passphrase (not the .pub \
             file), or the SSH key from your recovery sheet"
                .to_owned(),
        )),
    }
}

fn short_form(seed: &SshSeed) -> Result<SecretValue> {
    SecretValue::new(seed.short_form()).map_err(|error| StorageError::Unusable(error.to_string()))
}
