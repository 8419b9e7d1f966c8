//! Serves a mount without snapshots, or a data folder, to the admin that runs a backup.
//!
//! The admin names an agent and one of its mounts, and this node finds the path itself.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_blobs::{LiveExclusions, LiveFolder, PathKind, PathProbe};
use covey_net::Tunnel;
use covey_node::{
    NodeHandle,
    base::{
        Base,
        requests::RequestQueue,
        tunnel::{self, TunnelRequest},
    },
    power::Workload,
};
use covey_os::mount_table::MountTable;
use covey_runner::{Host, MountSurvey};
use covey_types::{
    Name,
    agent::{MountReason, MountRecord, Project, Runtime},
    certificate::Role,
};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::on_thread;

/// Maximum size of a message in bytes. The usual size is at most five megabytes.
const MAX_MESSAGE_SIZE: u32 = 80 << 20;

/// Opens a mount. The response is the reason for a refusal, or `None`. Messages of a [`LiveFolder`]
/// follow, each after its length in four bytes.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct MountRequest {
    pub(super) agent: Name,
    pub(super) source: String,
    /// Name of a key file, by which the folder of the repository is recognized.
    pub(super) backup_key: String,
    /// `true` to open the agent's data folder instead of `source`.
    #[serde(default)]
    pub(super) is_data_folder: bool,
}

impl TunnelRequest for MountRequest {
    const NAME: &'static str = "live_mount";
    const ROLE: Role = Role::Admin;
}

/// Server of the mounts of this computer.
#[derive(Clone)]
pub(super) struct MountServer {
    requests: RequestQueue,
    host: Host,
    workload: Workload,
    node_folder: PathBuf,
}

/// Serves the mounts of this computer to admins.
pub(crate) fn start(base: &Base, node: &NodeHandle) {
    let server = MountServer::new(node);
    base.tunnels
        .register(move |_, request, tunnel| server.clone().serve(request, tunnel));
}

/// Returns the folder of a volume on this computer; `NotFound` if the engine lacks the volume.
pub(crate) async fn volume_folder(name: &str) -> io::Result<PathBuf> {
    let survey = MountSurvey::take().await?;
    let Some(volume) = survey.volume(name) else {
        let text =
            format!("the volume {name} is missing; check that Docker runs, and has this volume");
        return Err(io::Error::new(ErrorKind::NotFound, text));
    };

    volume.folder().map(PathBuf::from).map_err(|driver| {
        io::Error::other(format!(
            "the volume {name} is stored by {driver}, where Covey can't reach its files; mount them as a folder instead"
        ))
    })
}

impl MountServer {
    pub(super) fn new(node: &NodeHandle) -> Self {
        Self {
            requests: node.request_queue().clone(),
            host: node.host().clone(),
            workload: node.workload().clone(),
            node_folder: node.data_dir().to_owned(),
        }
    }

    /// Answers the requests of a tunnel until it closes.
    pub(super) async fn serve(self, request: MountRequest, mut tunnel: Tunnel) {
        let _awake = self.workload.keep_awake();
        let result = match Box::pin(self.open(request)).await {
            Ok(folder) => answer_all(folder, &mut tunnel).await,
            Err(refusal) => tunnel::write(&mut tunnel, &Some(refusal.to_string())).await,
        };

        if let Err(error) = result {
            tracing::trace!(%error, "tunnel for a mount ended");
        }
    }

    async fn open(self, request: MountRequest) -> io::Result<LiveFolder> {
        let MountRequest { agent, source, backup_key, is_data_folder } = request;
        let marker = Path::new("keys").join(backup_key);
        // An admin may read the snapshots of every agent, and so its data folder too.
        if is_data_folder {
            return self.host.open_live_folder(agent, self.node_folder, marker).await;
        }

        let project = self.project_with(agent, &source).await?;
        let record = project.mounts.get(&source).cloned().unwrap_or_default();

        let path = match project.engine_source(&source) {
            path if path.starts_with('/') => PathBuf::from(path),
            volume => volume_folder(volume).await?,
        };

        // Touching the path mounts a disk that is mounted on demand, which the proxy cannot do.
        let inside = path.join(".");
        let _ = on_thread(move || fs::metadata(inside)).await;
        let resolved = self.host.resolve_path(&path).await?;
        check_links(&project, &record, &resolved)?;

        let files = self.host.outside_files().await?;
        on_thread(move || {
            let max_files = 1;
            let probe = files.probe(&resolved.path, max_files)?;
            if probe.path != resolved.path {
                return Err(new_link(&probe));
            }
            check_present(&record, &probe, &MountTable::read()).map_err(io::Error::other)?;

            LiveFolder::open(
                files,
                probe,
                &LiveExclusions { node_folder: &self.node_folder, backup_marker: &marker },
            )
        })
        .await
    }

    /// Returns the project of an agent, if a backup may read its mount `source` here.
    async fn project_with(&self, agent: Name, source: &str) -> io::Result<Project> {
        let spec = self
            .requests
            .read(move |node| node.spec_with_local_mounts(&agent))
            .await;

        if let Some(spec) = spec.map_err(io::Error::other)?
            && spec.backup_mount_choices().contains(source)
            && let Runtime::Project(project) = &spec.runtime
        {
            return Ok(Project::clone(project));
        }

        Err(io::Error::other(
            "its computer doesn't allow this stack to use it; apply the compose file on that computer",
        ))
    }
}

/// Refuses a link that a container may have planted since the compose file was applied.
fn check_links(project: &Project, record: &MountRecord, probe: &PathProbe) -> io::Result<()> {
    if record.real_path.as_deref().map(Path::new) == Some(&probe.path) {
        return Ok(());
    }

    for source in project.mount_sources() {
        let real_path = project
            .mounts
            .get(source)
            .and_then(|outer| outer.real_path.as_deref());
        let folder = Path::new(real_path.unwrap_or(source));
        let has_link = probe
            .links
            .iter()
            .any(|(link, _)| link.starts_with(folder) && link != folder);
        if has_link && project.writes_to(source) && !probe.path.starts_with(folder) {
            return Err(new_link(probe));
        }
    }

    Ok(())
}

fn new_link(probe: &PathProbe) -> io::Error {
    io::Error::other(format!(
        "it now points to {}, and Covey doesn't follow new links; write the real path into the compose file, and apply it",
        probe.path.display()
    ))
}

/// Fails if the files of a mount are missing, because a bare mount point would give an empty
/// backup, which in time replaces the good ones.
fn check_present(
    record: &MountRecord,
    probe: &PathProbe,
    table: &MountTable,
) -> Result<(), String> {
    let path = probe.path.display();

    let missing_disk = record
        .disk
        .as_ref()
        .map(PathBuf::from)
        .filter(|point| !table.has(point));
    if let Some(point) = missing_disk.or_else(|| table.missing_above(&probe.path)) {
        return Err(format!("the disk at {} is not mounted; mount it", point.display()));
    }
    if let Some(share) = &record.share
        && table.share_of(&probe.path).is_none()
    {
        return Err(format!("the network share {share} is not mounted at {path}; mount it"));
    }

    // Without a plan, nothing records whether the folder belongs on a disk of its own.
    let is_on_system_disk = table
        .containing(&probe.path)
        .is_none_or(|mount| mount.point.parent().is_none());
    let may_be_bare = record.reason == MountReason::Unexamined && is_on_system_disk;
    let fault = match probe.kind {
        PathKind::Missing => "is missing",
        PathKind::Special => "is neither a folder nor a file",
        PathKind::Folder if may_be_bare && probe.is_empty_folder() => "is empty",
        PathKind::Folder | PathKind::File => return Ok(()),
    };
    Err(format!("{path} {fault}; check that its disk is mounted, or leave it out of the backup"))
}

async fn answer_all(mut folder: LiveFolder, tunnel: &mut Tunnel) -> io::Result<()> {
    tunnel::write(tunnel, &None::<String>).await?;

    loop {
        let request = read_message(tunnel).await?;
        let response;
        (response, folder) = on_thread(move || Ok((folder.answer(&request)?, folder))).await?;
        write_message(tunnel, &response).await?;
    }
}

pub(super) async fn write_message(tunnel: &mut Tunnel, bytes: &[u8]) -> io::Result<()> {
    tunnel
        .write_u32(u32::try_from(bytes.len()).map_err(io::Error::other)?)
        .await?;
    tunnel.write_all(bytes).await?;
    tunnel.flush().await
}

pub(super) async fn read_message(tunnel: &mut Tunnel) -> io::Result<Vec<u8>> {
    let length = tunnel.read_u32().await?;
    if length > MAX_MESSAGE_SIZE {
        return Err(ErrorKind::InvalidData.into());
    }

    let mut bytes = vec![0; length as usize];
    tunnel.read_exact(&mut bytes).await?;
    Ok(bytes)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::os::unix::fs::symlink;

    use covey_blobs::OutsideFiles;
    use covey_types::agent::ProjectService;

    use super::*;

    #[test]
    fn request_keeps_its_encoding() {
        covey_harness::corpus::check_tunnel::<MountRequest>();
    }

    #[test]
    fn empty_folder_counts_only_if_its_disk_is_known_to_be_mounted() {
        let folder = tempfile::tempdir().unwrap();
        let table = MountTable::parse("1 0 8:1 / / rw - ext4 /dev/sda1 rw");
        let planned = MountRecord { reason: MountReason::Chosen, ..MountRecord::default() };
        let on_disk = MountRecord { disk: Some("/mnt/photos".into()), ..planned.clone() };
        let on_share = MountRecord { share: Some("nas:/photos".into()), ..planned.clone() };

        for record in [on_disk, on_share, MountRecord::default()] {
            check_present(&record, &probe(folder.path()), &table).unwrap_err();
        }
        check_present(&planned, &probe(folder.path()), &MountTable::default()).unwrap();
        check_present(&planned, &probe(&folder.path().join("gone")), &table).unwrap_err();
    }

    #[test]
    fn link_that_a_container_can_plant_is_not_followed() {
        let folder = tempfile::tempdir().unwrap();
        let outer = folder.path().canonicalize().unwrap();
        symlink("/etc", outer.join("inner")).unwrap();
        let volumes = vec![format!("{}:/outer", outer.display())];
        let service = ProjectService { volumes, ..ProjectService::default() };
        let project =
            Project { services: [("web".to_owned(), service)].into(), ..Project::default() };
        let inner = probe(&outer.join("inner"));

        check_links(&project, &MountRecord::default(), &inner).unwrap_err();
        check_links(&Project::default(), &MountRecord::default(), &inner).unwrap();
    }

    fn probe(path: &Path) -> PathProbe {
        OutsideFiles::new(None).unwrap().probe(path, 1).unwrap()
    }
}
