//! Plan of a release: the files that would change, and the reasons against it.
//!
//! A *release* gives a stack back to Compose. A person first sees the [`ReleasePreview`], and the
//! module `release` then carries out the plan. Only the home of a stack, the computer that has its
//! folder, can release it. The stack's *text* is the cluster's copy of its compose files, which may
//! have been edited since the files on disk were written.

use std::{collections::BTreeMap, io, net::Ipv4Addr, path::PathBuf, sync::Arc};

use covey_import::{DEFAULT_FILES, FileDiff, StackSources};
use covey_node::NodeHandle;
use covey_node_logic::{Node, node::DataLocation, procedures::ReleaseProcedure};
use covey_runner::{ComposeEngine, WriterScope};
use covey_types::{Name, NodeId, address::AddressUse, agent::AgentSpec};
use serde::{Deserialize, Serialize};
use tokio::fs::File;
use ts_rs::TS;

use super::adopt::own_volumes;
use crate::apply::stack_text::{self, StackTextError, StoredStack};

/// Effects of a release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReleasePreview {
    pub name: Name,
    /// Shell command that starts the stack under Compose afterwards.
    pub command: String,
    /// Changes from the files on the disk to the text that last ran.
    pub diffs: Vec<FileDiff>,
    /// Further effects, as sentences for the user.
    pub notes: Vec<String>,
    /// Reasons why the stack cannot be released now; empty if it can.
    pub obstacles: Vec<String>,
    /// The one of the `notes` on which a person has to decide before Compose starts the stack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub caveat: Option<String>,
    /// Location of the newest data, as a sentence; `None` for a stack without data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub location: Option<String>,
    /// The `command` for a program; `None` only if there are obstacles.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub launch: Option<ComposeLaunch>,
}

/// Circumstances in which `docker compose up` starts a released stack as Covey has run it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ComposeLaunch {
    /// Working folder.
    pub folder: PathBuf,
    /// Arguments before `up`.
    pub options: Vec<String>,
    /// Value of `HOME`, to which `~` in the compose file refers.
    pub home: Option<String>,
    /// Socket of the container engine.
    pub engine: PathBuf,
}

/// Release of one stack.
#[derive(Debug)]
pub(crate) struct ReleasePlan {
    pub(crate) preview: ReleasePreview,
    pub(super) spec: Arc<AgentSpec>,
    /// Folder of the compose file.
    pub(super) folder: PathBuf,
    /// New contents of the files that the release writes, by absolute path.
    pub(crate) files: BTreeMap<PathBuf, String>,
    /// `true` if another computer runs the stack, or has its newest data.
    pub(super) is_away: bool,
}

impl ReleasePreview {
    pub(super) fn new(name: Name, command: String, obstacles: Vec<String>) -> Self {
        Self {
            name,
            command,
            diffs: Vec::new(),
            notes: Vec::new(),
            obstacles,
            caveat: None,
            location: None,
            launch: None,
        }
    }
}

impl ReleasePlan {
    /// Plans the release of a stack, and changes nothing.
    pub(crate) async fn new(node: &NodeHandle, name: &Name) -> Result<Self, StackTextError> {
        let stack = StoredStack::read(node, name, StoredStack::IN_EFFECT).await?;
        let project = stack
            .spec
            .compose_project()
            .ok_or_else(|| StackTextError::NoText(name.clone()))?;
        let options = up_options(&stack.sources, project.compose_name.as_deref().unwrap_or(""));
        let command = up_command(&stack.sources, &options);

        let me = node.id();
        let agent = name.clone();
        let (is_away, obstacles) = node
            .read(move |node| {
                (ReleaseProcedure::is_away(node, &agent), ReleaseProcedure::obstacles(node, &agent))
            })
            .await?;
        let mut plan = Self {
            preview: ReleasePreview::new(name.clone(), command, obstacles),
            spec: Arc::clone(&stack.spec),
            folder: stack.sources.folder.clone(),
            files: BTreeMap::new(),
            is_away,
        };

        if let Some(home) = project.home.or(stack.document.node)
            && home != me
        {
            let views = node.view_now().await?;
            let obstacle = match views.nodes.iter().find(|member| member.id == home) {
                Some(member) => format!(
                    "its files are on {}: release it there, or as an admin from here once that \
                     computer is online and has agreed with `covey node manage on`",
                    member.name
                ),
                None => format!("its computer is gone: first run `covey stack home {name}`"),
            };
            plan.preview.obstacles.push(obstacle);
            return Ok(plan);
        }

        plan.locate_data(node).await?;
        if is_away {
            plan.note("The stack first moves back to this computer, and starts here once.");
        }

        let usage = AddressUse::Stack(name.clone());
        if let Some(ip) = node.read(move |node| node.virtual_ip(&usage)).await? {
            plan.check_own_address(ip);
        }

        plan.compare_files(node, &stack).await?;
        if let Some(engine) = Box::pin(plan.check_engine(node)).await {
            let StackSources { folder, mut environment, .. } = stack.sources;
            let home = environment.remove("HOME");
            plan.preview.launch = Some(ComposeLaunch { folder, options, home, engine });
        }

        Ok(plan)
    }

    /// Says where the newest data is, and objects if a computer that is offline may have it.
    async fn locate_data(&mut self, node: &NodeHandle) -> Result<(), StackTextError> {
        let name = self.spec.name.clone();
        let (location, members) = node
            .read(move |node: &Node| (node.data_location(&name), node.nodes()))
            .await?;
        let name_of = |id: NodeId| {
            let member = members.iter().find(|member| member.id == id);
            member.map_or_else(|| id.short(), |member| member.name.clone())
        };
        let elsewhere = |id| {
            format!("Its newest data is on {}, so don't start it on the folders here.", name_of(id))
        };

        self.preview.location = match location {
            None => None,
            Some(DataLocation::Here) => Some("Its newest data is on this computer.".to_owned()),
            Some(DataLocation::Reachable(id)) => Some(elsewhere(id)),
            Some(DataLocation::Awaited(id)) => {
                if self.preview.obstacles.is_empty() {
                    let text = format!("{} is offline: switch it on", name_of(id));
                    self.preview.obstacles.push(text);
                }
                Some(elsewhere(id))
            }
            Some(DataLocation::Unconfirmed { standby }) => {
                let standby = name_of(standby);
                self.caveat(&format!(
                    "{standby} is offline, and may have taken the stack over unnoticed. If it has, \
                     the data here is out of date: switch it on and connect both computers first."
                ));
                Some(format!("Its newest data is on this computer or on {standby}."))
            }
        };
        Ok(())
    }

    /// Warns that the stack's own address ends, and refuses if Compose could not start without it.
    fn check_own_address(&mut self, ip: Ipv4Addr) {
        if self.spec.bindings().any(|binding| binding.address == Some(ip.into())) {
            self.preview.obstacles.push(format!(
                "its address {ip} exists only in Covey: first remove it from `ports` in the compose \
                 file"
            ));
        } else {
            self.note(&format!(
                "Its address {ip} stops working. Point your router and devices at this computer."
            ));
        }
    }

    /// Finds the files that differ from the stored text, and so have to be written. Also warns of
    /// changes that were made to the stack outside its text, which Compose will not get.
    async fn compare_files(
        &mut self,
        node: &NodeHandle,
        stack: &StoredStack,
    ) -> Result<(), StackTextError> {
        if !stack.is_local(node).await? {
            self.caveat(
                "Its text was last changed on another computer, so your files stay as they are. \
                 Save the text with `covey stack cat` before you release the stack.",
            );
            return Ok(());
        }

        // Compose will see only the files, so leave out the variables that only Covey has stored.
        let mut on_disk = StackSources { environment: BTreeMap::new(), ..stack.sources.clone() };
        for (path, file) in &mut on_disk.files {
            file.text = stack_text::read_file(node, path).await?;
        }

        let diffs = on_disk.diff(&stack.sources, &[&stack.spec]);
        self.files = stack.sources.files_to_write();
        self.files
            .retain(|path, _| diffs.iter().any(|diff| diff.name == stack.sources.label(path)));
        self.preview.diffs = diffs;
        self.note_root_owned_files(node, &stack.sources).await;

        match stack_text::outside_changes(node, &stack.spec).await {
            Ok(changes) => {
                for change in changes {
                    self.note(&format!("Not in the compose text: {change}"));
                }
            }
            Err(error) => self.preview.obstacles.push(error.to_string()),
        }

        Ok(())
    }

    /// Warns of files that belong to root, and that Compose may be unable to read. A file that
    /// Covey has created is readable only by the owner of its folder, and that owner may be root.
    async fn note_root_owned_files(&mut self, node: &NodeHandle, sources: &StackSources) {
        let mut paths = Vec::new();
        for path in sources.files_to_write().into_keys() {
            let max_files = 0; // Only the owner matters, so nothing is counted.
            let probe = node.host().probe_path(&path, max_files).await;
            let is_owned_by_root = probe.is_ok_and(|probe| probe.owner == 0);
            if is_owned_by_root && File::open(&path).await.is_err() {
                paths.push(quoted(&path.to_string_lossy()));
            }
        }

        if !paths.is_empty() {
            self.note(&format!(
                "Root owns files that Compose needs. If Compose says \"permission denied\", run \
                 `sudo chown $USER {}`.",
                paths.join(" ")
            ));
        }
    }

    /// Checks that no container or volume in the engine is in the way of the release. Returns the
    /// engine's socket if it answers.
    async fn check_engine(&mut self, node: &NodeHandle) -> Option<PathBuf> {
        let ReleasePreview { notes, obstacles, .. } = &mut self.preview;
        let project = self.spec.compose_project()?;

        let listing = async {
            let engine = ComposeEngine::find().await?;
            io::Result::Ok((engine.socket().to_owned(), engine.volumes().await?))
        };
        let (socket, volumes) = match listing.await {
            Ok(listing) => listing,
            Err(error) => {
                obstacles.push(error.to_string());
                return None;
            }
        };
        obstacles.extend(covey_runner::other_writer(&self.spec, WriterScope::Home).await);

        for source in own_volumes(node, &self.spec, project) {
            let volume = project.engine_source(&source);
            if volumes.contains(volume) {
                obstacles.push(format!(
                    "the volume {volume} exists, but is not the one that the stack uses: save its \
                     files if you need them, and remove it with `docker volume rm {volume}`"
                ));
            } else {
                notes.push(format!("The volume {source} is copied from Covey's folder to Docker."));
            }
        }

        Some(socket)
    }

    fn caveat(&mut self, sentence: &str) {
        self.note(sentence);
        self.preview.caveat.get_or_insert_with(|| sentence.to_owned());
    }

    fn note(&mut self, sentence: &str) {
        self.preview.notes.push(sentence.to_owned());
    }
}

/// Returns the arguments by which Compose finds a project, without those that are its defaults.
fn up_options(sources: &StackSources, project: &str) -> Vec<String> {
    let StackSources { file, folder, overrides, env_files, profiles, .. } = sources;

    let mut options = Vec::new();
    if !folder.ends_with(project) {
        options.push(("-p", project.to_owned()));
    }
    if !overrides.is_empty() || !DEFAULT_FILES.contains(&sources.label(file).as_str()) {
        options.push(("-f", sources.label(file)));
        options.extend(overrides.iter().map(|path| ("-f", sources.label(path))));
    }
    if file.parent() != Some(folder) {
        options.push(("--project-directory", ".".to_owned()));
    }
    options.extend(env_files.iter().map(|path| ("--env-file", sources.label(path))));
    options.extend(profiles.iter().map(|profile| ("--profile", profile.clone())));

    options
        .into_iter()
        .flat_map(|(option, value)| [option.to_owned(), value])
        .collect()
}

/// Returns the `docker compose up` with `options`, for a shell.
fn up_command(StackSources { folder, .. }: &StackSources, options: &[String]) -> String {
    let arguments: Vec<String> = options.iter().map(|word| quoted(word) + " ").collect();
    format!(
        "cd {} && docker compose {}up -d",
        quoted(&folder.to_string_lossy()),
        arguments.concat()
    )
}

/// Quotes a word for a POSIX shell, if it needs quotes.
fn quoted(word: &str) -> String {
    let is_plain = word.chars().all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    if is_plain {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}
