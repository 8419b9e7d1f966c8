//! Installation of the helper as a systemd service.

use std::{env, fs, io, path::Path, process::Command};

use super::files;

const UNIT: &str = "covey-address.service";
const UNIT_FOLDER: &str = "/etc/systemd/system";
const UNIT_TEMPLATE: &str = include_str!("covey-address.service");
/// Places of the program in a package, and in an archive that was unpacked for all users.
const SYSTEM_PATHS: [&str; 2] =
    ["/usr/bin/covey-address-helper", "/usr/local/bin/covey-address-helper"];
/// Place of a copy of any other program, which its owner could replace to become root. It is
/// outside the search path, where it would hide the program of a later package.
const COPY: &str = "/usr/local/libexec/covey-address-helper";

/// Installs or updates the service, and starts it.
pub(super) fn install() -> io::Result<()> {
    let program = protected_program()?;
    if !has_systemd() {
        println!("This computer has no systemd. Run this as root, now and at every boot:");
        println!("  {program} serve");
        return Ok(());
    }

    let unit = UNIT_TEMPLATE.replace("@PROGRAM@", program);
    files::write(&Path::new(UNIT_FOLDER).join(UNIT), unit.as_bytes(), 0o644)?;
    systemctl(&["enable", UNIT])?;
    // People try the failover next, by pulling the plug.
    for path in [program, UNIT_FOLDER] {
        rustix::fs::syncfs(fs::File::open(path)?)?;
    }
    systemctl(&["restart", UNIT])?;

    println!("Started {UNIT}, which also starts with the computer.");
    Ok(())
}

/// Stops and removes the service.
pub(super) fn uninstall() -> io::Result<()> {
    let unit = Path::new(UNIT_FOLDER).join(UNIT);
    if unit.exists() && has_systemd() {
        systemctl(&["disable", "--now", UNIT])?;
    }

    files::remove(&unit)?;
    files::remove(Path::new(COPY))?;
    if has_systemd() {
        systemctl(&["daemon-reload"])?;
    }

    println!("This computer drops Covey's addresses in about ten seconds.");
    Ok(())
}

/// Returns a path of this program that only root can change, after copying it if necessary.
fn protected_program() -> io::Result<&'static str> {
    let running = env::current_exe()?;
    let is_protected = running
        .ancestors()
        .all(|path| path.metadata().is_ok_and(|metadata| files::is_protected(&metadata)));

    let copy = Path::new(COPY);
    if is_protected
        && let Some(path) = SYSTEM_PATHS.into_iter().find(|path| running == Path::new(path))
    {
        files::remove(copy)?;
        return Ok(path);
    }

    files::check_parents(copy)?;
    copy.parent().map_or(Ok(()), fs::create_dir_all)?;
    // Unlike its path, this link always leads to the program that root chose to run.
    files::write(copy, &fs::read("/proc/self/exe")?, 0o755)?;
    Ok(COPY)
}

/// Returns `true` if systemd manages this system, as in `sd_booted(3)`.
fn has_systemd() -> bool {
    Path::new("/run/systemd/system").is_dir()
}

fn systemctl(arguments: &[&str]) -> io::Result<()> {
    if Command::new("systemctl")
        .arg("--quiet")
        .args(arguments)
        .status()?
        .success()
    {
        return Ok(());
    }

    let command = arguments.join(" ");
    Err(io::Error::other(format!("`systemctl {command}` failed: see `journalctl -u {UNIT}`")))
}
