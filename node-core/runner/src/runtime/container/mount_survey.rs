//! Mounts and volumes of the engine, and checks of the disks and shares that stacks mount.
//!
//! When a compose file is applied, a [`MountSurvey`] shows where its volumes are, and which
//! containers mount the same files. The checks find out whether a disk or a network share (NFS or
//! SMB) that a stack requires is mounted on this computer.

use std::{collections::BTreeMap, fs, io, path::Path};

use covey_os::{mount_table::MountTable, task::spawn_blocking};
use covey_types::agent::{MountRecord, Project, Requirement};
use hyper::Method;
use serde::Deserialize;
use serde_json::json;

use super::engine::{Engine, EngineError};

/// All containers of the engine, including stopped ones, and all its volumes.
#[derive(Clone, Debug, Default)]
pub struct MountSurvey {
    pub containers: Vec<SurveyedContainer>,
    pub volumes: Vec<SurveyedVolume>,
}

/// Container with its mounts.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct SurveyedContainer {
    pub names: Vec<String>,
    pub labels: Option<BTreeMap<String, String>>,
    pub mounts: Option<Vec<SurveyedMount>>,
}

/// Mount of a container.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct SurveyedMount {
    /// Name of a volume; empty for a bind mount.
    pub name: String,
    pub source: String,
    #[serde(rename = "RW")]
    pub is_writable: bool,
}

/// Volume of the engine.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub struct SurveyedVolume {
    pub name: String,
    driver: String,
    mountpoint: String,
    options: Option<BTreeMap<String, String>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SurveyedVolumes {
    volumes: Option<Vec<SurveyedVolume>>,
}

impl MountSurvey {
    /// Asks the engine; the result is empty on a computer without one.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn take() -> io::Result<Self> {
        let Ok(engine) = Engine::find().await else {
            return Ok(Self::default());
        };

        let containers = engine.containers(None).await.map_err(io::Error::other)?;
        let list: SurveyedVolumes = engine.get("/volumes").await.map_err(io::Error::other)?;
        Ok(Self { containers, volumes: list.volumes.unwrap_or_default() })
    }

    /// Returns the volume of this name.
    #[must_use]
    pub fn volume(&self, name: &str) -> Option<&SurveyedVolume> {
        self.volumes.iter().find(|volume| volume.name == name)
    }
}

impl SurveyedVolume {
    /// Returns the address of the NFS or SMB share that the volume stands for.
    #[must_use]
    pub fn share(&self) -> Option<String> {
        MountRecord::share_in(self.options.as_ref()?)
    }

    /// Returns the folder with the files of the volume.
    ///
    /// # Errors
    ///
    /// Returns the name of the driver or file system, if the files are in no ordinary folder.
    pub fn folder(&self) -> Result<&str, &str> {
        if self.driver != "local" {
            return Err(&self.driver);
        }

        let Some(device) = self.option("device") else {
            return Ok(&self.mountpoint);
        };
        let is_bind = self.option("o").is_some_and(|flags| flags.contains("bind"));
        if is_bind {
            Ok(device)
        } else {
            Err(self.option("type").unwrap_or(device))
        }
    }

    /// Returns an option of the volume's driver.
    fn option(&self, name: &str) -> Option<&str> {
        self.options.as_ref()?.get(name).map(String::as_str)
    }
}

/// Checks that this computer has a required disk or share. Returns what is wrong; `None` if nothing
/// is, or if the check itself fails.
pub(crate) async fn check(requirement: &Requirement) -> Option<String> {
    if let Requirement::ShareVolume { name, address, is_created } = requirement {
        let engine = Engine::find().await.ok()?;
        return match engine.get::<SurveyedVolume>(&format!("/volumes/{name}")).await {
            Ok(volume) if volume.share().as_ref() == Some(address) => None,
            Ok(_) => Some(format!("the volume {name} is not the share {address}")),
            // A volume that the stack creates itself (`is_created`) need not exist yet.
            Err(EngineError::Missing(_)) if !is_created => {
                Some(format!("there is no volume {name} for the share {address}"))
            }
            Err(_) => None,
        };
    }

    let requirement = requirement.clone();
    spawn_blocking(move || check_mounted(&requirement)).await.ok()?
}

/// Returns the cause if the mount table lacks the disk or share of a requirement. Blocks.
fn check_mounted(requirement: &Requirement) -> Option<String> {
    match requirement {
        Requirement::Disk { point, .. } => {
            let is_mounted = mount_table_after_opening(point).has(Path::new(point));
            if is_mounted {
                None
            } else {
                Some(format!("the disk at {point} is not mounted"))
            }
        }
        Requirement::Share { path, address } => {
            let table = mount_table_after_opening(path);
            let real_path = fs::canonicalize(path).unwrap_or_else(|_| path.into());

            match table.share_of(&real_path) {
                Some(found) if found == *address => None,
                Some(found) => Some(format!("{path} is the share {found}, not {address}")),
                None => Some(format!("the share {address} is not mounted at {path}")),
            }
        }
        _ => None,
    }
}

/// Opens the folder at `path` to trigger its automount, and then reads the mount table.
fn mount_table_after_opening(path: &str) -> MountTable {
    // The table shows whether the mount has succeeded.
    let _ = fs::read_dir(path);
    MountTable::read()
}

impl Engine {
    /// Creates the missing volumes that a project defines by `driver_opts`.
    pub(super) async fn create_share_volumes(&self, project: &Project) -> Result<(), EngineError> {
        for (name, record) in &project.mounts {
            let Some(options) = &record.driver_options else {
                continue;
            };

            // Only volumes for network shares are created. Other driver options could bind any
            // folder, and so bypass this computer's policy on what agents may mount.
            if MountRecord::share_in(options).is_none() {
                continue;
            }

            let lookup = self.call(Method::GET, &format!("/volumes/{name}"), None).await;
            if let Err(EngineError::Missing(_)) = lookup {
                let volume = json!({ "Name": name, "Driver": "local", "DriverOpts": options });
                self.call(Method::POST, "/volumes/create", Some(&volume)).await?;
            }
        }
        Ok(())
    }
}
