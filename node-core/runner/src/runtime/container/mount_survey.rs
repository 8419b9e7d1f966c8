//! Mounts and volumes of the engine, and checks of the disks and shares that stacks mount.

use std::{collections::BTreeMap, fs, io, path::Path};

use covey_os::mount_table::MountTable;
use covey_types::agent::{MountRecord, Project, Requirement};
use hyper::Method;
use serde::Deserialize;
use serde_json::json;
use tokio::task::spawn_blocking;

use super::engine::{Engine, EngineError};

/// Containers, also stopped ones, and volumes of the engine.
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
        let Ok(engine) = Engine::find().await else { return Ok(Self::default()) };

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
        let option = |name: &str| Some(self.options.as_ref()?.get(name)?.as_str());
        if self.driver != "local" {
            return Err(&self.driver);
        }

        match option("device") {
            None => Ok(&self.mountpoint),
            Some(device) if option("o").is_some_and(|text| text.contains("bind")) => Ok(device),
            Some(device) => Err(option("type").unwrap_or(device)),
        }
    }
}

/// Returns the cause if this computer lacks the disk or share of a requirement.
pub(crate) async fn check(requirement: &Requirement) -> Option<String> {
    if let Requirement::ShareVolume { name, address, is_created } = requirement {
        let engine = Engine::find().await.ok()?;
        return match engine.get::<SurveyedVolume>(&format!("/volumes/{name}")).await {
            Ok(volume) => (volume.share().as_ref() != Some(address))
                .then(|| format!("the volume {name} is not the share {address}")),
            Err(EngineError::Missing(_)) if !is_created => {
                Some(format!("there is no volume {name} for the share {address}"))
            }
            Err(_) => None,
        };
    }

    let requirement = requirement.clone();
    spawn_blocking(move || check_mounted(&requirement)).await.ok()?
}

fn check_mounted(requirement: &Requirement) -> Option<String> {
    // Opening a folder triggers its automount; the table then shows the result.
    let table_after_opening = |path: &str| {
        drop(fs::read_dir(path));
        MountTable::read()
    };

    if let Requirement::Disk { point, .. } = requirement {
        let is_mounted = table_after_opening(point).has(Path::new(point));
        return (!is_mounted).then(|| format!("the disk at {point} is not mounted"));
    }

    let Requirement::Share { path, address } = requirement else { return None };
    let table = table_after_opening(path);
    match table.share_of(&fs::canonicalize(path).unwrap_or_else(|_| path.into())) {
        Some(found) if found == *address => None,
        Some(found) => Some(format!("{path} is the share {found}, not {address}")),
        None => Some(format!("the share {address} is not mounted at {path}")),
    }
}

impl Engine {
    /// Creates the missing volumes that a project defines by `driver_opts`.
    pub(super) async fn create_share_volumes(&self, project: &Project) -> Result<(), EngineError> {
        for (name, record) in &project.mounts {
            // Other options could bind any folder of the computer, unseen by its policy.
            let options = record.driver_options.as_ref();
            let Some(options) = options.filter(|options| MountRecord::share_in(options).is_some())
            else {
                continue;
            };

            let present = self.call(Method::GET, &format!("/volumes/{name}"), None).await;
            if let Err(EngineError::Missing(_)) = present {
                let volume = json!({ "Name": name, "Driver": "local", "DriverOpts": options });
                self.call(Method::POST, "/volumes/create", Some(&volume)).await?;
            }
        }
        Ok(())
    }
}
