//! Enforcement of a sandbox by Landlock, with a seccomp filter for the gaps of Landlock.
//!
//! This code runs in the process guard, just before it executes a confined program. Landlock limits
//! files and signals; the guard then drops all capabilities, and installs a filter that denies the
//! system calls with which the program could still get out.

use std::{
    collections::BTreeMap,
    env, io,
    os::fd::{AsFd as _, IntoRawFd as _},
    path::Path,
    process,
};

use landlock::{
    ABI, Access as _, AccessFs, BitFlags, CompatLevel, Compatible as _, PathBeneath, Ruleset,
    RulesetAttr as _, RulesetCreated, RulesetCreatedAttr as _, RulesetError, RulesetStatus, Scope,
};
use rustix::{
    fs::{CWD, FileType, Mode, OFlags, ResolveFlags, fstat, open, openat2},
    thread::{CapabilitySet, CapabilitySets, set_capabilities},
};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition,
    SeccompFilter, SeccompRule, TargetArch,
};

use super::Sandbox;

/// Required version of Landlock. It came with Linux 6.12, and is the first that restricts signals.
const VERSION: ABI = ABI::V6;
/// Bit in the number of a system call that selects the x32 interface of an x86-64 kernel.
const X32_BIT: i64 = 0x4000_0000;
/// Bits of the type of a socket without its flags: `SOCK_TYPE_MASK` of the kernel.
const SOCKET_TYPE_MASK: u64 = 0xf;

/// Returns `true` if the kernel offers all restrictions of a sandbox.
pub(super) fn is_supported() -> bool {
    empty_ruleset().is_ok() && system_call_filter().is_ok()
}

/// Confines this thread, and the programs that it executes.
pub(super) fn enter(sandbox: &Sandbox) -> io::Result<()> {
    restrict_paths(sandbox)?;

    // Landlock has set `no_new_privs`, so not even root regains capabilities by `execve`.
    let empty = CapabilitySet::empty();
    let no_capabilities = CapabilitySets { effective: empty, permitted: empty, inheritable: empty };
    let this_thread = None;
    set_capabilities(this_thread, no_capabilities)?;

    let filter = system_call_filter().map_err(io::Error::other)?;
    seccompiler::apply_filter(&filter).map_err(io::Error::other)
}

/// Has Landlock deny all paths except the paths of `sandbox` and the process's own `/proc` folder.
fn restrict_paths(sandbox: &Sandbox) -> io::Result<()> {
    let read = AccessFs::from_read(VERSION);
    let write = AccessFs::from_all(VERSION) & !(AccessFs::MakeBlock | AccessFs::MakeChar);

    let mut ruleset = empty_ruleset().map_err(io::Error::other)?;
    for (paths, access) in [(&sandbox.read, read), (&sandbox.write, write)] {
        for path in paths {
            ruleset = allow(ruleset, path, access)
                .map_err(|error| io::Error::other(format!("{}: {error}", path.display())))?;
        }
    }

    // This descriptor is leaked on purpose, so that the program inherits it. If it were closed, the
    // kernel could replace the inode of the folder, and the rule would be lost.
    let own_process = open(format!("/proc/{}", process::id()), OFlags::PATH, Mode::empty())?;
    let rule = PathBeneath::new(own_process.as_fd(), read);
    ruleset = ruleset.add_rule(rule).map_err(io::Error::other)?;
    let _inherited = own_process.into_raw_fd();

    let status = ruleset.restrict_self().map_err(io::Error::other)?;
    if status.ruleset != RulesetStatus::FullyEnforced {
        return Err(io::Error::other("the kernel does not confine the program"));
    }
    Ok(())
}

/// Returns a ruleset that denies all files, and signals to processes outside the sandbox.
fn empty_ruleset() -> Result<RulesetCreated, RulesetError> {
    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(VERSION))?
        .scope(Scope::from_all(VERSION))?
        .create()
}

/// Adds the rule for a file, or for all files below a folder.
fn allow(
    ruleset: RulesetCreated,
    path: &Path,
    access: BitFlags<AccessFs>,
) -> io::Result<RulesetCreated> {
    // The node has resolved all links. A link that has appeared since then is an attack.
    let flags = OFlags::PATH | OFlags::CLOEXEC;
    let file = openat2(CWD, path, flags, Mode::empty(), ResolveFlags::NO_SYMLINKS)?;

    // Landlock refuses a rule that gives a file the rights that apply only to folders.
    let is_folder = FileType::from_raw_mode(fstat(&file)?.st_mode) == FileType::Directory;
    let access = if is_folder {
        access
    } else {
        access & AccessFs::from_file(VERSION)
    };
    ruleset
        .add_rule(PathBeneath::new(file, access))
        .map_err(io::Error::other)
}

/// Returns the filter that denies Unix sockets and the user's keyrings.
///
/// The required version of Landlock lets a program connect to any socket in the file system. The
/// sockets of a container engine and of the user's session would let it start programs outside of
/// the sandbox.
fn system_call_filter() -> Result<BpfProgram, BackendError> {
    // In `socket` and `socketpair`, argument 0 is the domain, and argument 1 is the type.
    let unix_domain = argument_rule(0, SeccompCmpOp::Eq, libc::AF_UNIX)?;
    let datagram = argument_rule(1, SeccompCmpOp::MaskedEq(SOCKET_TYPE_MASK), libc::SOCK_DGRAM)?;
    let raw = argument_rule(1, SeccompCmpOp::MaskedEq(SOCKET_TYPE_MASK), libc::SOCK_RAW)?;

    // A call without rules is denied whatever its arguments are.
    let mut denied_calls = BTreeMap::from([
        (libc::SYS_socket, vec![unix_domain]),
        // A pair of datagram sockets can send to any address; a pair of streams cannot.
        (libc::SYS_socketpair, vec![datagram, raw]),
        // `io_uring` can create sockets without a system call.
        (libc::SYS_io_uring_setup, Vec::new()),
        (libc::SYS_add_key, Vec::new()),
        (libc::SYS_keyctl, Vec::new()),
        (libc::SYS_request_key, Vec::new()),
    ]);

    // The x32 interface offers the same calls under other numbers.
    if cfg!(target_arch = "x86_64") {
        let x32_calls: Vec<_> = denied_calls
            .iter()
            .map(|(call, rules)| (call | X32_BIT, rules.clone()))
            .collect();
        denied_calls.extend(x32_calls);
    }

    let refusal = SeccompAction::Errno(libc::EACCES.unsigned_abs());
    let architecture = TargetArch::try_from(env::consts::ARCH)?;
    SeccompFilter::new(denied_calls, SeccompAction::Allow, refusal, architecture)?.try_into()
}

/// Returns a rule that compares the argument at `index` of a system call with `value`.
fn argument_rule(
    index: u8,
    operator: SeccompCmpOp,
    value: i32,
) -> Result<SeccompRule, BackendError> {
    let value = u64::from(value.unsigned_abs());
    let condition = SeccompCondition::new(index, SeccompCmpArgLen::Dword, operator, value)?;
    SeccompRule::new(vec![condition])
}
