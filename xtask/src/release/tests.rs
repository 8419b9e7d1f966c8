//! Tests of the release with stand-in packages, judged by the real apt, dpkg and gpg.

use super::*;
use crate::bundle::debian::{self, Package, Tree};

const URL: &str = "https://packages.example/covey";

#[test]
fn apt_gets_new_and_earlier_versions_for_both_processors() {
    let folder = places::scratch_folder("release versions");
    let key = Key::throwaway().unwrap();
    let first = publish(&folder, "1", Vec::new(), &key);

    let earlier = earlier_packages(&first, &key, "2", &folder.join("previous")).unwrap();
    let second = publish(&folder, "2", earlier, &key);

    let packages = repository::download(&second, &key, &folder.join("user")).unwrap();
    let names = Vec::from_iter(packages.iter().map(|path| path.file_name().unwrap()));
    assert_eq!(
        names,
        [
            "covey-headless_1_amd64.deb",
            "covey-headless_1_arm64.deb",
            "covey-headless_2_amd64.deb",
            "covey-headless_2_arm64.deb",
        ]
    );
    let again = earlier_packages(&second, &key, "2", &folder.join("previous")).unwrap_err();
    assert!(again.to_string().contains("already published"), "{again}");
}

#[test]
fn apt_refuses_another_key_and_each_changed_file() {
    let folder = places::scratch_folder("release-forgery");
    let key = Key::throwaway().unwrap();
    let url = publish(&folder, "1", Vec::new(), &key);
    let is_accepted = |key: &Key| repository::download(&url, key, &folder.join("user")).is_ok();

    assert!(!is_accepted(&Key::throwaway().unwrap()));

    // apt prefers the compressed index, and takes the plain one only if that is missing.
    fs::remove_file(folder.join("apt-1/dists/stable/main/binary-arm64/Packages.gz")).unwrap();
    for name in [
        "pool/covey-headless_1_arm64.deb",
        "dists/stable/main/binary-arm64/Packages",
        "dists/stable/InRelease",
    ] {
        // The size stays the same, so that only a checksum or the signature can tell.
        let path = folder.join("apt-1").join(name);
        let original = fs::read(&path).unwrap();
        cmd("sed").words("-i s/Covey/Cuvey/").arg(&path).read().unwrap();

        assert!(!is_accepted(&key), "{name}");
        fs::write(&path, original).unwrap();
    }

    assert!(is_accepted(&key));
}

#[test]
fn subscription_passes_between_the_packages_and_ends_with_a_purge() {
    let folder = places::scratch_folder("release-subscription");
    let sources = repository::sources(URL, &Key::throwaway().unwrap());
    let packing =
        Packing { version: "1", sources: Some(&sources), output: &folder, is_for_check: true };
    let app = Package::Desktop { libraries: "libc6".to_owned() };
    let desktop = stand_in(app, Architecture::Amd64, &packing);
    let headless = stand_in(Package::Headless, Architecture::Amd64, &packing);
    let root = folder.join("system");
    let installed = root.join("etc/apt/sources.list.d/covey.sources");

    dpkg(&root, "--install", &without_scripts(&headless));
    assert_eq!(read(&installed).unwrap(), sources);

    let edited = format!("{sources}Enabled: no\n");
    write(&installed, &edited).unwrap();
    dpkg(&root, "--install", &without_scripts(&desktop));
    dpkg(&root, "--purge", Package::HEADLESS);
    assert_eq!(read(&installed).unwrap(), edited);
    assert_eq!(dpkg(&root, "--verify", Package::DESKTOP).lines().count(), 1);

    dpkg(&root, "--purge", Package::DESKTOP);
    assert!(!installed.exists() && !root.join("usr").exists());
}

#[test]
fn package_names_no_address_unless_it_is_given_one() {
    let folder = places::scratch_folder("release-no-address");
    let packing = Packing { version: "1", sources: None, output: &folder, is_for_check: true };

    let package = stand_in(Package::Headless, Architecture::Amd64, &packing);

    let content = cmd("dpkg-deb").arg("--contents").arg(package).read().unwrap();
    assert!(content.contains("./usr/bin/covey") && !content.contains("./etc"), "{content}");
}

#[test]
fn downloads_are_verified_by_the_commands_of_the_guide() {
    let folder = places::scratch_folder("release-checksums");
    write(&folder.join("covey.tar.gz"), "programs").unwrap();
    let verify = "gpg --homedir . --dearmor <covey.asc >covey.gpg &&
        gpgv --keyring ./covey.gpg SHA256SUMS.asc SHA256SUMS && sha256sum --check SHA256SUMS";
    let is_intact = || cmd("sh").args(&["-c", verify]).folder(&folder).succeeds();

    sign_downloads(&folder, &Key::throwaway().unwrap()).unwrap();

    assert!(is_intact());
    write(&folder.join("covey.tar.gz"), "others").unwrap();
    assert!(!is_intact());
}

#[test]
fn version_needs_its_changes_and_its_fixtures() {
    let root = places::scratch_folder("release-version");
    write(&root.join("CHANGELOG.md"), "## 1.1.0, not released\n## 1.0.0\n").unwrap();
    files::empty_folder(root.join("tests/formats/1.0.0")).unwrap();

    let failure = check_version(&root, "1.1.0").unwrap_err().to_string();

    assert!(failure.contains("CHANGELOG.md") && failure.contains("tests/formats/1.1.0"));
    assert!(check_version(&root, "1.0.0").is_ok());
}

/// Publishes `version` for both processors beside `packages`, and returns the repository's address.
fn publish(folder: &Path, version: &str, mut packages: Vec<PathBuf>, key: &Key) -> String {
    let packing = Packing { version, sources: None, output: folder, is_for_check: true };
    for architecture in Architecture::ALL {
        packages.push(stand_in(Package::Headless, architecture, &packing));
    }

    let repository = folder.join(format!("apt-{version}"));
    repository::publish(&repository, &packages, key, Some(URL)).unwrap();
    repository::local_url(&repository)
}

fn stand_in(package: Package, architecture: Architecture, packing: &Packing<'_>) -> PathBuf {
    let root = files::empty_folder(packing.output.join("tree")).unwrap();
    write(&root.join("usr/bin/covey"), "Covey").unwrap();
    debian::pack(&Tree { root, package, architecture }, packing).unwrap()
}

/// Removes the maintainer scripts, which need a booted system, from a package.
fn without_scripts(package: &Path) -> PathBuf {
    let script = r#"dpkg-deb -R "$0" "$0.d" && rm "$0".d/DEBIAN/p* && dpkg-deb -b "$0.d" "$0""#;
    cmd("sh").args(&["-c", script]).arg(package).read().unwrap();
    package.to_owned()
}

/// Runs dpkg on the otherwise empty system in `root`.
fn dpkg(root: &Path, action: &str, subject: &(impl AsRef<Path> + ?Sized)) -> String {
    fs::create_dir_all(root.join("var/lib/dpkg")).unwrap();
    cmd("dpkg")
        .words("--force-depends,not-root,bad-path,architecture,unsafe-io --log=/dev/null")
        .arg(format!("--root={}", root.display()))
        .arg(action)
        .arg(subject.as_ref())
        .read()
        .unwrap()
}
