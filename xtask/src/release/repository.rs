//! The signed apt repository: a folder of static files that any web server can serve.
//!
//! `apt-ftparchive` writes the indexes and gpg signs them. A repository is read only through apt
//! itself, with the checks that a user's computer makes.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use super::key::Key;
use crate::{
    bundle::headless::Architecture,
    files,
    shell::{Cmd, Failure, cmd, write},
};

const SUITE: &str = "stable";
const COMPONENT: &str = "main";

/// Returns the text of `covey.sources`, which subscribes apt to the repository at `url`.
///
/// The text contains the key, and apt trusts that key for this repository only.
pub(crate) fn sources(url: &str, key: &Key) -> String {
    let mut text = format!(
        "# Updates of Covey. To stop them, add the line \"Enabled: no\" below.\n\
         Types: deb\nURIs: {url}\nSuites: {SUITE}\nComponents: {COMPONENT}\n\
         Architectures: {}\nSigned-By:\n",
        architectures()
    );

    // An empty line would end the entry, so a dot stands for it.
    for line in key.public.lines() {
        text.extend([" ", if line.is_empty() { "." } else { line }, "\n"]);
    }

    text
}

/// Adds `packages` to the repository in `folder`, which may be new, and signs all that it then
/// holds. With the `url` at which it will be served, the repository also gets `covey.sources`.
pub(crate) fn publish(
    folder: &Path,
    packages: &[PathBuf],
    key: &Key,
    url: Option<&str>,
) -> Result<(), Failure> {
    cmd("install")
        .words("-D -m 644 -t")
        .arg(folder.join("pool"))
        .args(packages)
        .read()?;

    let suite = files::empty_folder(folder.join("dists").join(SUITE))?;
    for architecture in Architecture::ALL.map(Architecture::debian_name) {
        let index = cmd("apt-ftparchive")
            .args(&["--arch", architecture, "packages", "pool"])
            .folder(folder)
            .read()?;
        let path = suite.join(format!("{COMPONENT}/binary-{architecture}/Packages"));
        write(&path, &index)?;
        cmd("gzip").words("-9 --no-name --keep").arg(path).read()?;
    }

    // There is no `Valid-Until`, with which apt would fail whenever the publisher takes a break.
    let mut call = cmd("apt-ftparchive");
    for (field, value) in [
        ("Origin", "Covey"),
        ("Label", "Covey"),
        ("Suite", SUITE),
        ("Codename", SUITE),
        ("Components", COMPONENT),
        ("Architectures", &architectures()),
    ] {
        call = call.arg(format!("-oAPT::FTPArchive::Release::{field}={value}"));
    }
    let release = suite.join("Release");
    write(&release, &call.arg("release").arg(&suite).read()?)?;
    key.sign_inline(&release, &suite.join("InRelease"))?;
    key.sign_detached(&release, &suite.join("Release.gpg"))?;

    write(&folder.join(super::PUBLIC_KEY_FILE), &key.public)?;
    if let Some(url) = url {
        write(&folder.join("covey.sources"), &sources(url, key))?;
    }

    Ok(())
}

/// Downloads every version of every package from the repository at `url`, and returns the files.
/// They and the state of apt replace the content of the folder `work`.
///
/// # Errors
///
/// The repository is unreachable or empty, `key` has not signed it, or a file in it was changed.
pub(crate) fn download(url: &str, key: &Key, work: &Path) -> Result<Vec<PathBuf>, Failure> {
    let work = files::empty_folder(work.to_owned())?;
    let downloads = files::empty_folder(work.join("downloads"))?;
    for name in
        ["etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists", "var/cache/apt"]
    {
        files::empty_folder(work.join(name))?;
    }

    // apt reads none of this computer's own state. Its user `_apt` may be unable to enter `work`.
    let settings = work.join("apt.conf");
    write(&settings, &format!("Dir \"{}\";\nAPT::Sandbox::User \"root\";\n", work.display()))?;
    write(&work.join("var/lib/dpkg/status"), "")?;
    write(&work.join("etc/apt/sources.list.d/covey.sources"), &sources(url, key))?;
    let apt = |program: &str| -> Cmd {
        cmd(program)
            .env("APT_CONFIG", &settings)
            .arg(format!("-oAPT::Architectures={}", architectures().replace(' ', ",")))
            .folder(&downloads)
    };

    apt("apt-get").words("update --error-on=any").read()?;
    let records = apt("apt-cache").args(&["show", "?true"]).read()?;
    let versions = BTreeSet::from_iter(records.split("\n\n").filter_map(selector));
    apt("apt-get")
        .arg("download")
        .args(&Vec::from_iter(versions))
        .read()?;

    files::below(&downloads, ".deb")
}

/// Returns the address under which apt reads a repository in a local folder.
pub(crate) fn local_url(folder: &Path) -> String {
    let path = folder.to_string_lossy().replace('%', "%25").replace(' ', "%20");
    format!("copy:{path}")
}

/// Returns `NAME:ARCHITECTURE=VERSION` for the record of a package.
fn selector(record: &str) -> Option<String> {
    let field = |name| record.lines().find_map(|line| line.strip_prefix(name));
    Some(format!("{}:{}={}", field("Package: ")?, field("Architecture: ")?, field("Version: ")?))
}

fn architectures() -> String {
    Architecture::ALL.map(Architecture::debian_name).join(" ")
}
