//! Makes a Debian package from a staged `usr` folder.
//!
//! `covey` and `covey-headless` get the same scripts and dependencies from
//! `packaging/debian`, so both make the same promises. Each replaces the other.

use std::path::{Path, PathBuf};

use super::{Packing, headless::Architecture, prefix::install};
use crate::{
    files, places,
    shell::{Failure, cmd, read, write},
};

/// File that subscribes apt to the repository. It is a conffile, so the user's changes survive an
/// upgrade, it passes from one package to the other, and a purge deletes it.
const SOURCES_FILE: &str = "etc/apt/sources.list.d/covey.sources";

/// An earlier apt cannot read a key inside a list of sources, and would then refuse all updates.
const APT_WITH_INLINE_KEYS: &str = "apt (>= 2.4)";

const SCRIPTS: [&str; 4] = ["preinst", "postinst", "prerm", "postrm"];

const DESKTOP_DESCRIPTION: &str = "control panel that turns the computers on a LAN into one cluster
 Covey turns the computers on a LAN into one cluster with no server to set up.
 This package has the window and the command line.";

/// Library of the tray. The app loads this library at run time, so no linker lists the dependency.
const TRAY_LIBRARY: &str = "libayatana-appindicator3-1";

/// Debian package of Covey.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Package {
    Headless,
    /// The app, with the packages of the libraries that it links, as a value of `Depends`.
    Desktop {
        libraries: String,
    },
}

/// Staged files of a package, which can be packed under any number of versions.
#[derive(Debug)]
pub(crate) struct Tree {
    /// Folder that contains `usr`.
    pub(crate) root: PathBuf,
    pub(crate) package: Package,
    pub(crate) architecture: Architecture,
}

impl Package {
    /// Name of the package with the window.
    pub(crate) const DESKTOP: &str = "covey";
    /// Name of the package without a window.
    pub(crate) const HEADLESS: &str = "covey-headless";

    /// Returns the name of this package, and the name of the package that it replaces.
    fn names(&self) -> (&'static str, &'static str) {
        match self {
            Self::Headless => (Self::HEADLESS, Self::DESKTOP),
            Self::Desktop { .. } => (Self::DESKTOP, Self::HEADLESS),
        }
    }
}

/// Packs `tree`, and returns the package, `NAME_VERSION_ARCHITECTURE.deb`.
pub(crate) fn pack(tree: &Tree, packing: &Packing<'_>) -> Result<PathBuf, Failure> {
    let root = &tree.root;
    let metadata = files::empty_folder(root.join("DEBIAN"))?;
    stage_services(tree, &metadata)?;
    write_checksums(root, &metadata)?;

    files::remove_folder(&root.join("etc"))?;
    if let Some(sources) = packing.sources {
        write(&root.join(SOURCES_FILE), sources)?;
        write(&metadata.join("conffiles"), &format!("/{SOURCES_FILE}\n"))?;
    }

    write(&metadata.join("control"), &control(tree, packing)?)?;
    // The modes of a package must not depend on the umask, or on the folder in which it is staged.
    cmd("chmod").words("-R u=rwX,go=rX,a-s").arg(root).read()?;

    let (name, _) = tree.package.names();
    let architecture = tree.architecture.debian_name();
    let path = packing
        .output
        .join(format!("{name}_{}_{architecture}.deb", packing.version));
    let compression = if packing.is_for_check { "-Znone" } else { "-Zxz" };
    cmd("dpkg-deb")
        .args(&["--root-owner-group", compression, "--build"])
        .args(&[root, &path])
        .read()?;

    Ok(path)
}

/// Adds the maintainer scripts, and the unit of the headless package.
fn stage_services(tree: &Tree, metadata: &Path) -> Result<(), Failure> {
    let sources = places::root().join("packaging/debian");
    if tree.package == Package::Headless {
        install("644")
            .arg("-t")
            .args(&[tree.root.join("usr/lib/systemd/system"), sources.join("covey.service")])
            .read()?;
    }

    let mut scripts = SCRIPTS.map(|name| sources.join(name)).to_vec();
    scripts.retain(|path| path.exists());
    install("755").arg("-t").arg(metadata).args(&scripts).read()?;
    Ok(())
}

/// Writes the list against which `dpkg --verify` checks the installed files.
fn write_checksums(root: &Path, metadata: &Path) -> Result<(), Failure> {
    let paths = files::relative_paths(root, &root.join("usr"))?;
    let sums = cmd("md5sum").args(&paths).folder(root).read()?;
    write(&metadata.join("md5sums"), &sums)
}

/// Returns the control file: `packaging/debian/control`, with the fields of this package.
fn control(tree: &Tree, packing: &Packing<'_>) -> Result<String, Failure> {
    let mut fields = Fields::parse(&read(&places::root().join("packaging/debian/control"))?);

    let (name, other_name) = tree.package.names();
    fields.set("Package", name);
    fields.set("Conflicts", other_name);
    fields.set("Replaces", other_name);
    fields.set("Version", packing.version);
    fields.set("Architecture", tree.architecture.debian_name());

    let usage = cmd("du").words("-sk --apparent-size").arg(&tree.root).read()?;
    fields.set("Installed-Size", usage.split_whitespace().next().unwrap_or_default());

    if let Package::Desktop { libraries } = &tree.package {
        fields.extend("Depends", libraries);
        fields.extend("Recommends", TRAY_LIBRARY);
        fields.set("Description", DESKTOP_DESCRIPTION);
    }
    if packing.sources.is_some() {
        fields.extend("Depends", APT_WITH_INLINE_KEYS);
    }

    Ok(fields
        .0
        .iter()
        .map(|(name, value)| format!("{name}: {value}\n"))
        .collect())
}

/// Names and values of the fields of a control file, in their order.
#[derive(Debug)]
struct Fields(Vec<(String, String)>);

impl Fields {
    fn parse(text: &str) -> Self {
        let mut fields = Vec::<(String, String)>::new();
        for line in text.lines() {
            // An indented line continues the field before it.
            if line.starts_with(' ')
                && let Some((_, value)) = fields.last_mut()
            {
                value.extend(["\n", line]);
            } else if let Some((name, value)) = line.split_once(": ") {
                fields.push((name.to_owned(), value.to_owned()));
            }
        }

        Self(fields)
    }

    fn set(&mut self, name: &str, value: &str) {
        match self.0.iter_mut().find(|(field, _)| field == name) {
            Some((_, old)) => value.clone_into(old),
            None => self.0.push((name.to_owned(), value.to_owned())),
        }
    }

    /// Adds `items` to a list whose items are separated by commas.
    fn extend(&mut self, name: &str, items: &str) {
        match self.0.iter_mut().find(|(field, _)| field == name) {
            Some((_, list)) => list.extend([", ", items]),
            None => self.set(name, items),
        }
    }
}
