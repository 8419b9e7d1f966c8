//! Leftovers: files that a program wrote into a working folder or container that ended with it.
//!
//! Such files may be the only result of the program's work, so the node keeps them for a week in
//! which a person can fetch them. They are deleted earlier if there are too many, or if the disk is
//! full.
//!
//! Sizeable files of containers are probably data that belongs in a volume. They are *held*: a
//! problem tells of them, and no limit of age, number or space applies before it is answered.
//!
//! A working folder is set aside by renaming it, which is instant and works on a full disk. The new
//! name records where the folder came from, so no separate index is needed.

#[cfg(test)]
mod tests;

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use covey_blobs::FolderFingerprints;
use covey_os::{entropy, folder, volume};
use covey_types::{Name, Wall, wire};
use parking_lot::{Mutex, MutexGuard};

/// Time for which a leftover stays.
const RETENTION: Duration = Duration::from_hours(7 * 24);
/// Time after the start of the node in which nothing expires, because its clock may still be wrong.
const CLOCK_GRACE: Duration = Duration::from_hours(1);
/// For each agent, the leftovers of this many latest runs are kept, and of this many longest runs.
/// With only the latest runs, a few quick crashes would push out the results of a month-long run.
const MAX_RUNS: usize = 5;
/// Number of latest jobs whose leftovers stay. This covers all jobs of the largest `covey map`.
const MAX_JOBS: usize = 10_000;
/// Number of files that a [`Leftover`] names.
const MAX_NAMES: usize = 3;
/// Size from which the files of containers are held, in bytes. Most containers write some
/// kilobytes of generated settings at each start.
const MIN_HELD_SIZE: u64 = 1 << 20;
/// Folders of a container that do not count toward [`MIN_HELD_SIZE`].
const SCRATCH_FOLDERS: [&str; 3] = ["tmp", "var/log", "var/tmp"];

/// Leftovers on this node; cheap to clone. All methods block.
#[derive(Clone, Debug)]
pub struct Leftovers {
    root: PathBuf,
    wall: fn() -> Wall,
    /// Oldest first; read from the disk at the first use.
    entries: Arc<OnceLock<Mutex<Vec<LeftoverEntry>>>>,
    /// Why files could not be copied out of an agent's ended containers, until the node asks.
    failures: Arc<Mutex<BTreeMap<Name, String>>>,
    /// See [`Self::held`].
    held: Arc<Mutex<Vec<HeldFiles>>>,
}

/// Files of an agent's former containers about which a person has to decide.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HeldFiles {
    pub agent: Name,
    /// Time of the copy out of the containers.
    pub at: Wall,
    /// Size in bytes; `None` if the copy has failed, and the files are still in the containers.
    pub size: Option<u64>,
}

/// Program that wrote the files of a [`Leftover`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LeftoverOrigin {
    Agent(Name),
    Job(u64),
}

/// Folder with files that no program uses, and that no snapshot has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leftover {
    pub origin: LeftoverOrigin,
    pub path: PathBuf,
    /// Time at which the files were set aside.
    pub at: Wall,
    /// Time of their deletion; `None` for held files, and for the excluded files of a data folder.
    pub expires: Option<Wall>,
    /// Size of all files, in bytes.
    pub size: u64,
    /// Number of files.
    pub files: u64,
    /// Names of some of the files.
    pub names: Vec<String>,
    /// `true` until a person has answered the problem about these files.
    pub is_held: bool,
}

/// A leftover with the facts that decide how long it stays.
#[derive(Debug)]
struct LeftoverEntry {
    leftover: Leftover,
    /// Time for which the program ran, in seconds.
    ran_s: u64,
    /// The leftover does not expire before this instant, even if the wall clock jumps ahead.
    spared_until: Instant,
}

/// Folders of the leftovers to delete.
#[derive(Debug)]
struct Surplus {
    /// Leftovers that are too old, or exceed `MAX_RUNS` or `MAX_JOBS`.
    outdated: Vec<PathBuf>,
    /// Leftovers that are deleted only because the disk is almost full.
    evicted: Vec<PathBuf>,
}

impl Leftovers {
    /// Creates the list of the leftovers in the folder `root`.
    #[must_use]
    pub fn new(root: PathBuf, wall: fn() -> Wall) -> Self {
        let root = std::path::absolute(&root).unwrap_or(root);
        Self { root, wall, entries: Arc::default(), failures: Arc::default(), held: Arc::default() }
    }

    /// Records the files with which a program starts, in a file beside its working `folder`.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn record_start(folder: &Path) -> io::Result<()> {
        // If the folder cannot be listed, all of its files count as written.
        let fingerprints = FolderFingerprints::read(folder).unwrap_or_default();
        fs::write(start_record_of(folder), wire::encode(&fingerprints))
    }

    /// Sets aside the files that were written to `folder` since [`Self::record_start`], or all
    /// files without such a record. Returns `None` if there are none; the caller then deletes the
    /// folder.
    ///
    /// # Errors
    ///
    /// I/O errors; the written files are still in `folder`.
    pub fn set_aside(
        &self,
        folder: &Path,
        origin: &LeftoverOrigin,
    ) -> io::Result<Option<Leftover>> {
        match fs::symlink_metadata(folder) {
            Ok(metadata) if metadata.is_dir() => {}
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => return Ok(None),
        }

        let record = start_record_of(folder);
        let record_bytes = fs::read(&record).unwrap_or_default();
        let fingerprints: FolderFingerprints = wire::decode(&record_bytes).unwrap_or_default();

        // If the comparison fails, assume that the program wrote files, so that none are lost.
        let has_written_files = fingerprints.remove_unchanged(folder).unwrap_or(true);
        if !has_written_files {
            return Ok(None);
        }

        // The record was written when the program started, so its age is the length of the run.
        let run_time = match fs::metadata(record).and_then(|metadata| metadata.modified()) {
            Ok(started) => started.elapsed().unwrap_or_default(),
            Err(_) => Duration::ZERO,
        };
        self.add(folder, &label_of(origin), run_time.as_secs())
    }

    /// Returns the folder in which files from containers are collected.
    pub(crate) fn draft_path(&self) -> PathBuf {
        self.root.join("draft")
    }

    /// Sets aside `folder`, which has a subfolder with the written files of each service, and holds
    /// it if those are sizeable.
    pub(crate) fn add_from_containers(
        &self,
        folder: &Path,
        agent: &Name,
        ran_s: u64,
    ) -> io::Result<()> {
        let origin = LeftoverOrigin::Agent(agent.clone());
        let size_of = |path: PathBuf| Leftover::measure(origin.clone(), path, Wall(0)).size;

        let mut size = size_of(folder.to_owned());
        for service in fs::read_dir(folder)? {
            let root = service?.path();
            for scratch in SCRATCH_FOLDERS.map(|path| root.join(path)) {
                // A link would make files elsewhere on this computer count.
                if scratch.ancestors().take(2).all(|path| !path.is_symlink()) {
                    size = size.saturating_sub(size_of(scratch));
                }
            }
        }

        let label = if size >= MIN_HELD_SIZE {
            format!("held-{}", agent.as_str().replace('/', "+"))
        } else {
            label_of(&origin)
        };
        self.add(folder, &label, ran_s).map(drop)
    }

    /// Returns the held files, oldest first, as of the last [`Self::trim`]. Does not block.
    #[must_use]
    pub fn held(&self) -> Vec<HeldFiles> {
        self.held.lock().clone()
    }

    /// Turns the files of `agent` that were held by the time `until` into ordinary leftovers, whose
    /// week begins now.
    ///
    /// # Errors
    ///
    /// I/O errors; the remaining files stay held.
    pub fn release(&self, agent: &Name, until: Wall) -> io::Result<()> {
        let origin = LeftoverOrigin::Agent(agent.clone());
        let released: Vec<(PathBuf, u64)> = self
            .entries()
            .iter()
            .filter(|it| it.leftover.is_held && it.leftover.origin == origin)
            .filter(|it| it.leftover.at <= until)
            .map(|it| (it.leftover.path.clone(), it.ran_s))
            .collect();

        for (path, ran_s) in released {
            match self.add(&path, &label_of(&origin), ran_s) {
                // A person may have deleted the folder by hand.
                Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
                _ => self.entries().retain(|entry| entry.leftover.path != path),
            }
        }

        self.held.lock().retain(|it| it.agent != *agent || it.at > until);
        Ok(())
    }

    /// Sets aside all of `folder`, whose program ran for `ran_s` seconds.
    fn add(&self, folder: &Path, label: &str, ran_s: u64) -> io::Result<Option<Leftover>> {
        // `LeftoverEntry::read` parses this name.
        let unique = u32::from_le_bytes(entropy::bytes().map_err(io::Error::other)?);
        let Wall(now_ms) = (self.wall)();
        let path = self.root.join(format!("{now_ms}-{ran_s}-{unique:x}-{label}"));

        let mut entries = self.entries();
        folder::create_private(&self.root)?;
        fs::rename(folder, &path)?;

        let Some(entry) = LeftoverEntry::read(path, RETENTION) else {
            return Ok(None);
        };
        let leftover = entry.leftover.clone();
        entries.push(entry);
        Ok(Some(leftover))
    }

    /// Deletes the leftovers that exceed a limit of time, number or size. Returns how many of them
    /// were deleted only to make room on a full disk.
    #[must_use]
    pub fn trim(&self) -> usize {
        let entries = self.entries();
        self.list_held(&entries);
        if entries.is_empty() {
            return 0;
        }

        let Surplus { outdated, evicted } =
            surplus(&entries, (self.wall)(), volume::usable_room(&self.root));
        drop(entries);

        for path in outdated.iter().chain(&evicted) {
            tracing::info!(path = %path.display(), "deleting leftover files beyond their limits");
            if let Err(error) = self.remove(path) {
                tracing::warn!(path = %path.display(), %error, "cannot delete leftover files");
            }
        }

        evicted.len()
    }

    /// Returns the agents whose files could not be copied out of their ended containers since the
    /// last call, each with the reason. Those containers were kept, so the files still exist.
    #[must_use]
    pub fn take_failures(&self) -> BTreeMap<Name, String> {
        std::mem::take(&mut *self.failures.lock())
    }

    pub(crate) fn record_failure(&self, agent: &Name, error: &io::Error) {
        self.failures.lock().insert(agent.clone(), error.to_string());

        let mut held = self.held.lock();
        held.retain(|it| it.size.is_some() || it.agent != *agent);
        held.push(HeldFiles { agent: agent.clone(), at: (self.wall)(), size: None });
    }

    pub(crate) fn list(&self) -> Vec<Leftover> {
        self.entries().iter().map(|entry| entry.leftover.clone()).collect()
    }

    pub(crate) fn remove(&self, path: &Path) -> io::Result<()> {
        self.entries()
            .retain(|entry| entry.leftover.path.as_os_str() != path.as_os_str());
        folder::remove(path)
    }

    /// Brings [`Self::held`] up to date with `entries`.
    fn list_held(&self, entries: &[LeftoverEntry]) {
        let mut held = self.held.lock();
        held.retain(|it| it.size.is_none());

        for LeftoverEntry { leftover, .. } in entries {
            if let LeftoverOrigin::Agent(agent) = &leftover.origin
                && leftover.is_held
            {
                let size = Some(leftover.size);
                held.push(HeldFiles { agent: agent.clone(), at: leftover.at, size });
            }
        }
        held.sort_by_key(|it| it.at);
    }

    fn entries(&self) -> MutexGuard<'_, Vec<LeftoverEntry>> {
        self.entries.get_or_init(|| Mutex::new(self.load())).lock()
    }

    /// Reads the leftovers from the disk, oldest first.
    fn load(&self) -> Vec<LeftoverEntry> {
        // The folder is created early, because a program may fill the disk. If this fails, `add`
        // tries again.
        let _ = folder::create_private(&self.root);
        let Ok(listing) = fs::read_dir(&self.root) else {
            return Vec::new();
        };

        let mut entries: Vec<LeftoverEntry> = listing
            .flatten()
            .filter_map(|entry| LeftoverEntry::read(entry.path(), CLOCK_GRACE))
            .collect();
        entries.sort_by_key(|entry| entry.leftover.at);
        entries
    }
}

impl Leftover {
    /// Returns the agent if this leftover is a *stash*: the files in the agent's data folder that
    /// snapshots exclude. Stashes never expire.
    pub(crate) fn stash_owner(&self) -> Option<&Name> {
        match &self.origin {
            LeftoverOrigin::Agent(name) if self.expires.is_none() && !self.is_held => Some(name),
            _ => None,
        }
    }

    /// Describes the folder at `path` by counting its readable files. The result has no expiry.
    pub(crate) fn measure(origin: LeftoverOrigin, path: PathBuf, at: Wall) -> Self {
        let mut folders = vec![path.clone()];
        let mut leftover = Self {
            origin,
            path,
            at,
            expires: None,
            size: 0,
            files: 0,
            names: Vec::new(),
            is_held: false,
        };

        while let Some(folder) = folders.pop() {
            let Ok(listing) = fs::read_dir(folder) else { continue };

            for entry in listing.flatten() {
                let Ok(metadata) = entry.metadata() else { continue };
                if metadata.is_dir() {
                    folders.push(entry.path());
                    continue;
                }

                leftover.size = leftover.size.saturating_add(metadata.len());
                leftover.files += 1;
                if leftover.names.len() < MAX_NAMES {
                    let name = entry.file_name().to_string_lossy().replace(char::is_control, "?");
                    leftover.names.push(name);
                }
            }
        }

        leftover.names.sort();
        leftover
    }
}

impl LeftoverEntry {
    /// Describes a folder that was set aside; `None` if `Leftovers::add` has not named it. Whatever
    /// its age, the leftover does not expire within `spared_for` from now.
    fn read(path: PathBuf, spared_for: Duration) -> Option<Self> {
        let parts: Vec<&str> = path.file_name()?.to_str()?.splitn(5, '-').collect();
        let [at, ran_s, _unique, kind, subject] = parts[..] else {
            return None;
        };

        let origin = match kind {
            "agent" | "held" => LeftoverOrigin::Agent(Name::new(&subject.replace('+', "/")).ok()?),
            "job" => LeftoverOrigin::Job(subject.parse().ok()?),
            _ => return None,
        };
        let at = Wall(at.parse().ok()?);
        let ran_s = ran_s.parse().ok()?;

        let is_held = kind == "held";
        let expires = if is_held { None } else { Some(at + RETENTION) };
        let leftover = Leftover { expires, is_held, ..Leftover::measure(origin, path, at) };
        Some(Self { leftover, ran_s, spared_until: Instant::now() + spared_for })
    }
}

/// Returns the end of the folder name of a leftover that is not held.
fn label_of(origin: &LeftoverOrigin) -> String {
    match origin {
        LeftoverOrigin::Agent(name) => format!("agent-{}", name.as_str().replace('/', "+")),
        LeftoverOrigin::Job(job) => format!("job-{job}"),
    }
}

/// Returns the file that [`Leftovers::record_start`] writes for a working folder.
pub(crate) fn start_record_of(folder: &Path) -> PathBuf {
    folder.with_extension("start")
}

/// Returns the folders to delete, which are never held ones. `room` has the free bytes and the
/// capacity of the volume.
fn surplus(entries: &[LeftoverEntry], now: Wall, room: Option<(u64, u64)>) -> Surplus {
    let mut outdated = Vec::new();
    let mut kept = Vec::new();
    let mut runs_by_agent = BTreeMap::<&Name, Vec<&LeftoverEntry>>::new();

    // The newest come first. In this loop, `kept` holds only the leftovers of jobs.
    for entry in entries.iter().rev().filter(|entry| !entry.leftover.is_held) {
        let has_expired = entry.leftover.expires.is_some_and(|at| at <= now)
            && entry.spared_until <= Instant::now();
        match &entry.leftover.origin {
            LeftoverOrigin::Agent(name) if !has_expired => {
                runs_by_agent.entry(name).or_default().push(entry);
            }
            LeftoverOrigin::Job(_) if !has_expired && kept.len() < MAX_JOBS => kept.push(entry),
            LeftoverOrigin::Agent(_) | LeftoverOrigin::Job(_) => outdated.push(entry),
        }
    }

    // Each agent keeps its latest runs, and the longest of its other runs.
    for mut runs in runs_by_agent.into_values() {
        kept.extend(runs.drain(..MAX_RUNS.min(runs.len())));
        runs.sort_by_key(|run| Reverse(run.ran_s));
        kept.extend(runs.drain(..MAX_RUNS.min(runs.len())));
        outdated.append(&mut runs);
    }

    let mut excess = match room {
        Some((free, capacity)) => {
            let free_after_deletion = free.saturating_add(total_size(&outdated));
            excess_bytes(total_size(&kept), free_after_deletion, capacity)
        }
        None => 0,
    };

    // The largest go first, so that the fewest are lost.
    kept.sort_by_key(|entry| entry.leftover.size);
    let mut evicted = Vec::new();
    while excess > 0
        && let Some(largest) = kept.pop()
    {
        excess = excess.saturating_sub(largest.leftover.size);
        evicted.push(largest.leftover.path.clone());
    }

    let outdated = outdated
        .into_iter()
        .map(|entry| entry.leftover.path.clone())
        .collect();
    Surplus { outdated, evicted }
}

fn total_size(entries: &[&LeftoverEntry]) -> u64 {
    entries
        .iter()
        .map(|entry| entry.leftover.size)
        .fold(0, u64::saturating_add)
}

/// Returns how many bytes of leftovers to delete, given their total `size`.
///
/// Snapshots need a minimum of free disk space, the *reserve*, and the node itself needs a tenth of
/// that. This function aims for the whole reserve, or else for the tenth. If even deleting all
/// leftovers would reach neither goal, they would be lost for nothing, so the result is 0.
fn excess_bytes(size: u64, free: u64, capacity: u64) -> u64 {
    let reserve = volume::reserve(capacity);
    for needed in [reserve, reserve / 10] {
        let shortfall = needed.saturating_sub(free);
        if shortfall <= size {
            return shortfall;
        }
    }

    0
}
