//! Files whose contents are written in the compose file itself.
//!
//! The cluster keeps these contents as secrets. Like Compose, the node copies the files into a
//! container whenever the stack starts.

use std::io;

use covey_types::{
    agent::ProjectService,
    secret::{SecretName, SecretValue},
};
use hyper::Method;

use crate::runtime::{container::engine::Engine, lifecycle::ProgramStartError};

/// Copies the files of `service` into its container.
pub(super) async fn copy(
    engine: &Engine,
    container: &str,
    service: &ProjectService,
    secrets: &[(SecretName, SecretValue)],
) -> Result<(), ProgramStartError> {
    if service.files.is_empty() {
        return Ok(());
    }

    let path = format!("/containers/{container}/archive?path=/&noOverwriteDirNonDir=true");
    let tarball = archive(service, secrets)?;
    engine.upload(Method::PUT, &path, tarball.into()).await?;
    Ok(())
}

/// Packs the files of `service` into a tar archive. A file without a secret is empty.
fn archive(service: &ProjectService, secrets: &[(SecretName, SecretValue)]) -> io::Result<Vec<u8>> {
    let mut archive = tar::Builder::new(Vec::new());
    for file in &service.files {
        let secret = secrets.iter().find(|(name, _)| Some(name) == file.secret.as_ref());
        let contents = secret.map_or("", |(_, value)| value.reveal()).as_bytes();

        let mut header = tar::Header::new_gnu();
        header.set_entry_type(tar::EntryType::Regular);
        header.set_size(contents.len() as u64);
        header.set_mode(file.mode);
        header.set_uid(file.uid.into());
        header.set_gid(file.gid.into());
        archive.append_data(&mut header, file.path.trim_start_matches('/'), contents)?;
    }

    archive.into_inner()
}
