//! Stage `booted`: the packages on Debian hosts that boot, with systemd, Docker and a firewall.
//!
//! This module makes a signed apt repository with debug builds of this and of the next version. The
//! scripts in `tests/installers/booted` install from it, and judge from a device without Covey.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{
    bundle::{
        self, Packing, Profile,
        debian::{self, Tree},
        desktop,
        headless::{self, Architecture},
    },
    files, installers, packages, panel, places,
    release::{key::Key, repository},
    shell::{Failure, cmd, io_failure, write},
    versions,
};

/// Address at which the scripts serve the repository.
const URL: &str = "http://192.168.77.254:8000";

/// Stands in for a version whose node fails after it has migrated the data folder: no interface
/// has this address.
const FAILING_NODE: &str = r#"#!/bin/sh
case "$*" in
"node --profile=default") exec /usr/lib/covey-next "$@" --listen 203.0.113.1 ;;
*) exec /usr/lib/covey-next "$@" ;;
esac
"#;

/// Packs and tests the packages. Needs root on x86-64 Debian.
pub(crate) fn check() -> Result<(), Failure> {
    if !packages::is_root() {
        return Err(Failure::Unsupported("this user is not root".to_owned()));
    }

    let systems = systems()?;
    let folder = files::empty_folder(places::target().join("booted"))?;
    publish(&folder)?;

    for name in ["booted/household.sh", "booted/desktop.sh"] {
        installers::script(name, &folder).env("SYSTEMS", &systems).run()?;
    }
    Ok(())
}

/// Makes the repository with the versions that `household.sh` lists.
fn publish(folder: &Path) -> Result<(), Failure> {
    panel::build()?;
    let programs =
        bundle::build(Profile::Debug, &[&bundle::PROGRAMS[..], &[bundle::APP]].concat())?;
    let desktop = desktop::stage(&programs)?;
    let headless = headless::stage(&programs, Architecture::Amd64)?;
    let next = versions::build_next()?;

    let key = Key::throwaway()?;
    let sources = repository::sources(URL, &key);
    let output = files::empty_folder(folder.join("packages"))?;
    let pack = |tree: &Tree, version| {
        let sources = Some(sources.as_str());
        debian::pack(tree, &Packing { version, sources, output: &output, is_for_check: true })
    };
    let mut packages = vec![pack(&desktop, "1")?, pack(&headless, "1")?];

    let program = headless.root.join("usr/bin/covey");
    write(&program, "#!/bin/sh\nexit 1\n")?;
    packages.push(pack(&headless, "2")?);

    let wrapped = headless.root.join("usr/lib/covey-next");
    cmd("install").arg("--strip").args(&[&next, &wrapped]).read()?;
    write(&program, FAILING_NODE)?;
    packages.push(pack(&headless, "3")?);

    fs::rename(&wrapped, &program).map_err(|source| io_failure(&program, source))?;
    packages.push(pack(&headless, "4")?);

    repository::publish(&folder.join("repository"), &packages, &key, Some(URL))?;
    files::remove_folder(&output)
}

/// Returns the folder of the hosts' systems, which the first call downloads.
fn systems() -> Result<PathBuf, Failure> {
    let folder = places::target().join("debian-trixie");
    if folder.exists() {
        return Ok(folder);
    }

    let partial = files::empty_folder(folder.with_extension("partial"))?;
    cmd("unshare")
        .words("--mount bash")
        .arg(places::root().join("tests/installers/booted/systems.sh"))
        .folder(&partial)
        .run()?;
    fs::rename(&partial, &folder).map_err(|source| io_failure(&folder, source))?;

    Ok(folder)
}
