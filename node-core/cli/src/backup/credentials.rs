//! Reads passwords and logins from files, from restic's environment variables, or from the terminal.

use std::{
    env, fs,
    io::{self, IsTerminal as _},
    path::{Path, PathBuf},
};

use covey_types::{
    backup::target::{BackupTarget, BackupTargetError, RepositoryAddress},
    secret::SecretValue,
};

use crate::{CliError, CliResult, args::StorageLoginArgs, data, out::Out, secret};

const PASSWORD: &str = "the backup's password";

/// Returns the target at `address`, and asks for the parts of its login that are missing.
pub(super) async fn target(
    out: &Out,
    address: &str,
    login: &StorageLoginArgs,
) -> CliResult<BackupTarget> {
    let mut target = BackupTarget::new(parse_address(address)?);
    target.ssh_key = read(out, login.ssh_key.as_deref(), "the SSH key").await?;
    target.ssh_password = read(out, login.ssh_password_file.as_deref(), "the SSH password").await?;
    target.rclone_config = read(out, login.rclone_config.as_deref(), "the configuration").await?;
    target.host_key.clone_from(&login.host_key);

    match &target.repository {
        RepositoryAddress::Sftp(server)
            if target.ssh_key.is_none() && target.ssh_password.is_none() =>
        {
            let subject = format!("the SSH password of {}@{}", server.user, server.host);
            let remedy = "add `--ssh-key FILE` or `--ssh-password-file FILE`";
            target.ssh_password = Some(ask(out, &subject, remedy).await?);
        }
        RepositoryAddress::S3(_) => {
            let id = variable_or_ask(out, "AWS_ACCESS_KEY_ID", "the access key ID").await?;
            let key =
                variable_or_ask(out, "AWS_SECRET_ACCESS_KEY", "the secret access key").await?;
            target.access_key_id = Some(id.reveal().trim().to_owned());
            target.secret_access_key = Some(key);
            target.region = env::var("AWS_DEFAULT_REGION")
                .ok()
                .filter(|region| !region.is_empty());
        }
        _ => {}
    }

    target
        .validate()
        .map_err(|error| CliError::Usage(error.to_string()))?;
    Ok(target)
}

/// Parses an address or a folder. Clap does not do this, because its errors repeat the argument,
/// into which a person may have put a password.
pub(super) fn parse_address(text: &str) -> CliResult<RepositoryAddress> {
    // A mistyped address, such as `ann@nas:backup`, must not become a folder on this disk.
    let address = if text.contains([':', '@']) {
        text.to_owned()
    } else {
        data::absolute_path(Path::new(text))?
    };
    address
        .parse()
        .map_err(|error: BackupTargetError| CliError::Usage(error.to_string()))
}

/// Returns the password from `file`, or else from restic's variables; `None` without any of these.
pub(super) async fn given_password(
    out: &Out,
    file: Option<&Path>,
) -> CliResult<Option<SecretValue>> {
    let variable_file = env::var_os("RESTIC_PASSWORD_FILE")
        .filter(|path| !path.is_empty())
        .map(PathBuf::from);
    let password = read_password(out, file.or(variable_file.as_deref())).await?;
    Ok(password.or_else(|| variable("RESTIC_PASSWORD")))
}

/// Reads the password like [`read`].
pub(super) async fn read_password(
    out: &Out,
    file: Option<&Path>,
) -> CliResult<Option<SecretValue>> {
    let Some(text) = read(out, file, PASSWORD).await? else {
        return Ok(None);
    };

    // restic trims a password file, and the same file has to work for both programs.
    let password = SecretValue::new(text.reveal().trim().to_owned());
    password.map(Some).map_err(|error| CliError::Usage(error.to_string()))
}

/// Returns the password like [`given_password`], but asks for it if none is given.
pub(super) async fn password(out: &Out, file: Option<&Path>) -> CliResult<SecretValue> {
    match given_password(out, file).await? {
        Some(password) => Ok(password),
        None => ask(out, PASSWORD, "add `--password-file FILE` or set RESTIC_PASSWORD").await,
    }
}

/// Reads a secret from `file`, where `-` is standard input. Returns `None` without a file.
pub(super) async fn read(
    out: &Out,
    file: Option<&Path>,
    subject: &str,
) -> CliResult<Option<SecretValue>> {
    let Some(file) = file else { return Ok(None) };
    if file == Path::new("-") {
        return secret::read_value(out, subject).await.map(Some);
    }

    // The errors omit the path, because a person may have given the secret in its place.
    let text = fs::read_to_string(file).map_err(|error| {
        CliError::Usage(format!(
            "cannot read the file with {subject}: {error}; give its path, or `-` to type it"
        ))
    })?;
    SecretValue::new(text.trim_end_matches(['\r', '\n']).to_owned())
        .map(Some)
        .map_err(|error| CliError::Usage(format!("the file with {subject}: {error}")))
}

async fn variable_or_ask(out: &Out, name: &str, subject: &str) -> CliResult<SecretValue> {
    match variable(name) {
        Some(value) => Ok(value),
        None => ask(out, subject, &format!("set {name}")).await,
    }
}

fn variable(name: &str) -> Option<SecretValue> {
    SecretValue::new(env::var(name).ok()?).ok()
}

/// Asks for a secret in the terminal. Without a terminal, fails with `remedy`.
async fn ask(out: &Out, subject: &str, remedy: &str) -> CliResult<SecretValue> {
    if !io::stdin().is_terminal() {
        return Err(CliError::Usage(format!("{subject} is missing; {remedy}")));
    }
    secret::read_value(out, subject).await
}
