//! Working folder of an agent's program, from before its start until after its end.
//!
//! A program works in a folder that the user has chosen, in its data folder, or else in a temporary
//! folder. The *sent* files are those that the user sent along with the agent, such as its script.
//! If the agent has a data folder, they are first unpacked elsewhere and then merged into it, so
//! that they do not blindly overwrite its data.

use std::{
    io,
    path::{Path, PathBuf},
};

use covey_blobs::Installation;
use covey_os::task::spawn_blocking;
use covey_types::agent::{LogStream, Runtime};

use super::files::{self, PreparedProgram};
use crate::{
    leftovers::{LeftoverOrigin, Leftovers, start_record_of},
    log::InstanceLog,
    runtime::resources::{RunContext, RuntimeResources},
};

/// Maximum number of skipped files that the log names at a start.
const MAX_LOGGED_FILES: usize = 10;

/// Folders of one instance.
#[derive(Clone, Debug)]
pub(super) struct WorkingFolder {
    /// Folder that is deleted when the instance ends.
    temporary: PathBuf,
    /// Folder into which the sent files are unpacked. Without a data folder, this is `temporary`.
    pub(super) sent: PathBuf,
    /// Working directory of the program.
    pub(super) path: PathBuf,
    kind: FolderKind,
    /// Patterns of the files that snapshots leave out.
    exclude: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FolderKind {
    /// Folder of the user that the specification names.
    UserChosen,
    /// Data folder of the agent.
    Data {
        /// Whether the instance tries out a new version during an update.
        is_on_trial: bool,
    },
    /// Folder that is removed at the end of the instance.
    Temporary,
}

impl WorkingFolder {
    /// Chooses the folders of an instance, without creating them.
    pub(super) fn of(programs: &RuntimeResources, context: RunContext<'_>) -> Self {
        let RunContext { spec, instance, .. } = context;
        let temporary = files::folder_of(&programs.work_dir, &spec.name, instance.epoch);
        let mut sent = temporary.clone();

        let (path, kind) = if let Runtime::Program(program) = &spec.runtime
            && let Some(chosen) = &program.folder
        {
            (chosen.into(), FolderKind::UserChosen)
        } else if spec.data.is_some() {
            let is_on_trial = programs.folders.catalog(&spec.name).trial.is_some();
            sent = programs.folders.sent_path(&spec.name);
            (programs.folders.path(&spec.name), FolderKind::Data { is_on_trial })
        } else {
            (temporary.clone(), FolderKind::Temporary)
        };

        let exclude = spec
            .data
            .as_ref()
            .map(|data| data.exclude.clone())
            .unwrap_or_default();
        Self { temporary, sent, path, kind, exclude }
    }

    /// Makes the folder ready for a program that was prepared in [`Self::sent`].
    pub(super) async fn enter(
        &self,
        prepared: PreparedProgram,
        log: &InstanceLog,
    ) -> io::Result<PreparedProgram> {
        let folder = self.clone();
        let log = log.clone();

        let work = spawn_blocking(move || match folder.kind {
            FolderKind::Data { .. } => folder.install(&prepared, &log),
            // Note the initial files, so that `clear` can tell what the program has written.
            FolderKind::Temporary => Leftovers::record_start(&folder.path).map(|()| prepared),
            FolderKind::UserChosen => Ok(prepared),
        });
        work.await.map_err(io::Error::other)?
    }

    /// Deletes the temporary folders. Files that the program wrote there are kept as *leftovers*,
    /// which the user can still retrieve.
    pub(super) async fn clear(
        &self,
        programs: &RuntimeResources,
        context: RunContext<'_>,
    ) -> io::Result<()> {
        let Self { temporary, sent, .. } = self.clone();
        let leftovers = programs.leftovers.clone();
        let origin = LeftoverOrigin::Agent(context.spec.name.clone());
        let log = context.log.clone();

        let work = spawn_blocking(move || {
            let has_run_here = start_record_of(&temporary).try_exists()?;
            if has_run_here && leftovers.set_aside(&temporary, &origin)?.is_some() {
                let text = "the files that it wrote were set aside, see `covey data leftovers ls`; \
                            `--keep-data` keeps them for the next start";
                log.write(LogStream::Host, text.to_owned());
            }

            covey_os::folder::remove(&sent)?;
            files::remove(&temporary)
        });
        work.await.map_err(io::Error::other)?
    }

    /// Moves the sent files into the data folder.
    ///
    /// A file that has been changed in the data folder is not overwritten. If an update brings a
    /// new version of such a file, the update fails. Any other start just keeps the folder's file.
    fn install(
        &self,
        prepared: &PreparedProgram,
        log: &InstanceLog,
    ) -> io::Result<PreparedProgram> {
        let folder = dunce::canonicalize(&self.path)?;
        let installation =
            Installation::plan(&self.sent, &folder, &self.exclude).map_err(io::Error::other)?;

        if let Some(path) = installation.conflict()
            && matches!(self.kind, FolderKind::Data { is_on_trial: true })
        {
            return Err(conflict_error(&path));
        }

        for path in installation.skipped().take(MAX_LOGGED_FILES) {
            let text = format!("keeps its own {}, which differs from the sent one", path.display());
            log.write(LogStream::Host, text);
        }

        installation.apply()?;
        covey_os::folder::remove(&self.sent)?;

        // A program that was among the sent files has moved with them.
        let program = match prepared.program.strip_prefix(&prepared.folder) {
            Ok(sent_program) => folder.join(sent_program),
            Err(_) => prepared.program.clone(),
        };
        Ok(PreparedProgram { folder, program })
    }
}

fn conflict_error(path: &Path) -> io::Error {
    io::Error::other(format!(
        "the update would overwrite {}, which has changed in its data: don't send that file, or \
         first rename it there with `covey exec`",
        path.display()
    ))
}
