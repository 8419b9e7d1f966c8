//! `cargo xtask release`: all that is published for a version, signed with the publisher's key.
//!
//! The builds take hours, so everything else that can fail comes before them. The task uploads
//! nothing, and knows no address but the one that the publisher gives it.

pub(crate) mod dependencies;
pub(crate) mod key;
pub(crate) mod repository;
#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;

use std::{
    fs,
    path::{self, Path, PathBuf},
};

use self::key::Key;
use crate::{
    bundle::{
        self, Packing, Profile,
        headless::{self, Architecture},
    },
    cross::Target,
    files, packages, panel, places,
    shell::{Failure, cmd, io_failure, print_line, read, write},
};

const USAGE: &str = "\
cargo xtask release --key FILE [--url URL] [--previous URL_OR_FOLDER]

  --key       secret OpenPGP key, from `gpg --export-secret-keys`
  --url       address at which you will serve the apt repository; the packages subscribe to it
  --previous  the repository as it is published now; its versions stay available";

const VERSION: &str = env!("CARGO_PKG_VERSION");
const PUBLIC_KEY_FILE: &str = "covey.asc";
const CHECKSUMS_FILE: &str = "SHA256SUMS";

/// All that the publisher supplies.
#[derive(Debug)]
struct Options {
    key: PathBuf,
    url: Option<String>,
    /// Address of the previous repository, in a form that apt reads.
    previous: Option<String>,
}

/// Makes the folder `release-VERSION` in the target folder. After a failure, it does not exist.
pub(crate) fn release(arguments: &[String]) -> Result<(), Failure> {
    let options = Options::parse(arguments)?;
    let url = options.url.as_deref();
    let commit = clean_commit()?;
    check_version(&places::root(), VERSION)?;
    let key = Key::load(&options.key)?;
    install_tools()?;

    let work = places::target().join("staging/release");
    let mut packages = match &options.previous {
        Some(previous) => earlier_packages(previous, &key, VERSION, &work.join("previous"))?,
        None => Vec::new(),
    };

    let result = places::target().join(format!("release-{VERSION}"));
    files::remove_folder(&result)?;
    let partial = files::empty_folder(work.join("result"))?;
    let downloads = partial.join("downloads");
    write(&downloads.join("DEPENDENCIES.tsv"), &dependencies::list()?)?;

    print_line("all checks have passed; the three builds take up to an hour each on two cores");
    let sources = url.map(|url| repository::sources(url, &key));
    let sources = sources.as_deref();
    build(&Packing { version: VERSION, sources, output: &downloads, is_for_check: false })?;
    if clean_commit()? != commit {
        return Err(Failure::Missing("the commit has changed during the build".to_owned()));
    }

    packages.extend(files::below(&downloads, ".deb")?);
    sign_downloads(&downloads, &key)?;
    repository::publish(&partial.join("apt"), &packages, &key, url)?;
    // apt must accept the repository here, before it does so on a user's computer.
    repository::download(&repository::local_url(&partial.join("apt")), &key, &work.join("check"))?;

    fs::rename(&partial, &result).map_err(|source| io_failure(&result, source))?;
    print_summary(&result, &commit, &key, &options);
    Ok(())
}

impl Options {
    fn parse(arguments: &[String]) -> Result<Self, Failure> {
        let usage = || Failure::Usage(USAGE.to_owned());
        let (mut key, mut url, mut previous) = (None, None, None);
        for pair in arguments.chunks(2) {
            match pair {
                [name, value] if name == "--key" => key = Some(existing_path(value)?),
                [name, value] if name == "--url" && is_web_address(value) => {
                    url = Some(value.clone());
                }
                [name, value] if name == "--previous" && is_web_address(value) => {
                    previous = Some(value.clone());
                }
                [name, value] if name == "--previous" => {
                    previous = Some(repository::local_url(&existing_path(value)?));
                }
                _ => return Err(usage()),
            }
        }

        Ok(Self { key: key.ok_or_else(usage)?, url, previous })
    }
}

/// Returns `true` for an HTTP or HTTPS address that fits into one word of apt's list of sources.
fn is_web_address(text: &str) -> bool {
    let rest = text.strip_prefix("https://").or(text.strip_prefix("http://"));
    rest.is_some_and(|rest| !rest.is_empty() && rest.chars().all(|c| c.is_ascii_graphic()))
}

/// Returns the absolute form of a path, because programs run in another folder than the user's.
fn existing_path(text: &str) -> Result<PathBuf, Failure> {
    let path = Path::new(text);
    fs::metadata(path)
        .and_then(|_| path::absolute(path))
        .map_err(|source| io_failure(path, source))
}

/// Returns the commit that is checked out; fails if the tree differs from it.
fn clean_commit() -> Result<String, Failure> {
    packages::ensure(packages::GIT)?;

    let changes = cmd("git")
        .words("status --porcelain --untracked-files=normal")
        .read()?;
    if !changes.is_empty() {
        let lines = changes.lines().map(str::to_owned).collect();
        return Err(Failure::Findings { check: "commit or remove these changes first", lines });
    }

    Ok(cmd("git").words("rev-parse HEAD").read()?.trim().to_owned())
}

/// Checks that the tree at `root` has all that belongs to `version`.
fn check_version(root: &Path, version: &str) -> Result<(), Failure> {
    let mut lines = Vec::new();
    if !version.chars().all(|c| c.is_ascii_digit() || c == '.') {
        lines.push(format!("{version} has a suffix, so apt would prefer it to the final version"));
    }

    let heading = format!("## {version}");
    if !read(&root.join("CHANGELOG.md"))?.lines().any(|line| line == heading) {
        lines.push(format!("CHANGELOG.md has no heading `{heading}`"));
    }

    let fixtures = format!("tests/formats/{version}");
    if !root.join(&fixtures).is_dir() {
        lines.push(format!("{fixtures} is missing, so no later version would test these formats"));
    }

    if lines.is_empty() {
        return Ok(());
    }
    Err(Failure::Findings { check: "this version is not ready; see CONTRIBUTING.md", lines })
}

/// Installs all that the builds and the packing will need, and builds the panel.
fn install_tools() -> Result<(), Failure> {
    if Architecture::native() != Some(Architecture::Amd64) || !packages::has_dpkg() {
        return Err(Failure::Unsupported("a release needs Debian or Ubuntu on x86-64".to_owned()));
    }

    let needs =
        [packages::WINDOW, packages::ARM64_COMPILER, packages::QEMU, packages::DEBIAN_PACKAGE];
    packages::ensure(&needs.concat())?;

    if !Target::LinuxArm64.has_official_library()? {
        print_line(
            "warning: rustup has no standard library for ARM64, so those programs get a slower \
             one that was built here",
        );
    }

    panel::build()
}

/// Downloads the packages of the repository at `url`, so that users can go back to them.
///
/// They will be signed again, so each must carry the signature of `key` now. Otherwise anyone who
/// can write to the web server could have a package signed.
fn earlier_packages(
    url: &str,
    key: &Key,
    version: &str,
    work: &Path,
) -> Result<Vec<PathBuf>, Failure> {
    let packages = repository::download(url, key, work)?;

    let part = format!("_{version}_");
    let mut names = packages.iter().filter_map(|path| path.file_name());
    if names.any(|name| name.to_string_lossy().contains(&part)) {
        return Err(Failure::Missing(format!(
            "{version} is already published, and a published version never changes; raise the \
             version in Cargo.toml"
        )));
    }

    Ok(packages)
}

/// Builds and packs the headless programs for each processor, and the app for this one.
fn build(packing: &Packing<'_>) -> Result<(), Failure> {
    for architecture in Architecture::ALL {
        headless::pack(&headless::build(architecture, "")?, architecture, packing)?;
    }

    bundle::make_deb(Profile::Dist, packing)?;
    Ok(())
}

/// Adds the public key, the checksums of all files in `folder`, and the signature of the checksums.
fn sign_downloads(folder: &Path, key: &Key) -> Result<(), Failure> {
    write(&folder.join(PUBLIC_KEY_FILE), &key.public)?;

    let names = files::relative_paths(folder, folder)?;
    let checksums = folder.join(CHECKSUMS_FILE);
    write(&checksums, &cmd("sha256sum").args(&names).folder(folder).read()?)?;
    key.sign_detached(&checksums, &checksums.with_extension("asc"))
}

fn print_summary(result: &Path, commit: &str, key: &Key, options: &Options) {
    print_line(&format!("\nCovey {VERSION} of commit {commit} is in {}", result.display()));
    print_line(&format!("  signed with the key {}", key.fingerprint));
    print_line(
        "  downloads: files for a download page; for ARM64, there is no package with a window",
    );

    match &options.url {
        Some(url) => print_line(&format!("  apt: serve this folder at {url}")),
        None => {
            print_line("  apt: the repository; without --url, the packages get no updates from it");
        }
    }
    if options.previous.is_none() {
        print_line("  the repository has only this version; --previous keeps earlier ones");
    }
}
