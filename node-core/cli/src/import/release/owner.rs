//! Acts as the user who owns a data folder.
//!
//! That user controls every file in the folder, and every answer of its node. Root therefore takes
//! on the user's ids for whatever it writes there or starts from there. The files then keep their
//! owner, and no link in the folder leads anywhere that the user could not go.

use std::{
    env, io,
    path::{Path, PathBuf},
};

use tokio::{
    process::{Child, Command},
    runtime::Handle,
};

/// Variables of root that also apply to the owner: they locate programs and services.
const KEPT_VARIABLES: [&str; 5] =
    ["PATH", "DOCKER_HOST", "DBUS_SYSTEM_BUS_ADDRESS", "COVEY_ADDRESS_SOCKET", "COVEY_LOG"];

/// Owner of a data folder.
#[derive(Debug)]
pub(crate) struct Owner {
    /// Absolute path of the data folder.
    pub(super) folder: PathBuf,
    /// `None` unless this process is root, and the owner is not.
    account: Option<Account>,
}

#[derive(Debug)]
struct Account {
    user: u32,
    /// All groups of the user, beginning with the primary one.
    groups: Vec<u32>,
}

impl Owner {
    pub(super) fn of(folder: &Path) -> io::Result<Self> {
        let account = if covey_os::folder::own_user() == Some(0) {
            controlling_user(folder)?.map(Account::look_up).transpose()?
        } else {
            None
        };
        Ok(Self { folder: folder.to_owned(), account })
    }

    /// Returns the user with the id `user` as the owner of `folder`. This process must be root.
    pub(crate) fn named(user: u32, folder: &Path) -> io::Result<Self> {
        Ok(Self { folder: folder.to_owned(), account: Some(Account::look_up(user)?) })
    }

    /// Returns `true` if this process is root, and the owner is not.
    pub(super) fn is_other_user(&self) -> bool {
        self.account.is_some()
    }

    /// Calls `work` with the rights of the owner. Blocks.
    pub(crate) fn act<T: Send>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send,
    ) -> io::Result<T> {
        let Some(account) = &self.account else { return work() };

        // On Linux, each thread has its own ids, and passes them on to the programs that it starts.
        std::thread::scope(|scope| {
            let thread = scope.spawn(|| account.assume().and_then(|()| work()));
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })
    }

    /// Returns a command with the environment of the owner; start it with [`Self::spawn`].
    pub(super) fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        if let Some(account) = &self.account {
            command.env_clear().current_dir("/");
            command.envs(
                KEPT_VARIABLES
                    .iter()
                    .filter_map(|name| Some((name, env::var_os(name)?))),
            );
            // A rootless engine has its socket there.
            command.env("XDG_RUNTIME_DIR", format!("/run/user/{}", account.user));
        }
        command
    }

    /// Starts a program with the rights of the owner.
    pub(super) fn spawn(&self, command: &mut Command) -> io::Result<Child> {
        let runtime = Handle::current();
        self.act(|| {
            let _context = runtime.enter();
            command.spawn()
        })
    }
}

impl Account {
    fn look_up(user: u32) -> io::Result<Self> {
        let output = std::process::Command::new("id")
            .args(["-G", &user.to_string()])
            .output()?;
        let text = String::from_utf8_lossy(&output.stdout);
        let groups: Vec<u32> = text.split_whitespace().filter_map(|id| id.parse().ok()).collect();

        if groups.is_empty() {
            return Err(io::Error::other(format!("no user has the id {user}")));
        }
        Ok(Self { user, groups })
    }

    /// Gives the calling thread the ids of this account, for good.
    #[cfg(target_os = "linux")]
    fn assume(&self) -> io::Result<()> {
        use rustix::thread::{Gid, Uid, set_thread_groups, set_thread_res_gid, set_thread_res_uid};

        let groups: Vec<Gid> = self.groups.iter().copied().map(Gid::from_raw).collect();
        let group = *groups.first().ok_or(io::ErrorKind::NotFound)?;
        let user = Uid::from_raw(self.user);

        set_thread_groups(&groups)?;
        set_thread_res_gid(group, group, group)?;
        Ok(set_thread_res_uid(user, user, user)?)
    }

    #[cfg(not(target_os = "linux"))]
    fn assume(&self) -> io::Result<()> {
        let Self { user, groups: _groups } = self;
        Err(io::Error::other(format!("repeat the command as the user with the id {user}")))
    }
}

/// Returns the first user other than root who owns a part of `path`. That user can replace all
/// later parts, for example by a link to a folder of root or of a third user.
#[cfg(unix)]
fn controlling_user(path: &Path) -> io::Result<Option<u32>> {
    use std::os::unix::fs::MetadataExt as _;

    let parts: Vec<&Path> = path.ancestors().collect();
    for part in parts.into_iter().rev() {
        for metadata in [part.symlink_metadata(), part.metadata()] {
            let user = metadata?.uid();
            if user != 0 {
                return Ok(Some(user));
            }
        }
    }

    Ok(None)
}

#[cfg(not(unix))]
fn controlling_user(path: &Path) -> io::Result<Option<u32>> {
    path.metadata().map(|_| None)
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::{lchown, symlink};

    use super::*;

    #[test]
    fn link_to_a_folder_of_root_belongs_to_its_maker() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("default");
        symlink("/etc", &link).unwrap();
        let user = covey_os::folder::own_user()
            .filter(|user| *user != 0)
            .unwrap_or(65_534);
        lchown(&link, Some(user), None).unwrap();

        assert_eq!(controlling_user(&link).unwrap(), Some(user));
        assert_eq!(controlling_user(Path::new("/etc")).unwrap(), None);
    }
}
