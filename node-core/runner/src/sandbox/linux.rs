//! Enforcement of a sandbox by Landlock, with a seccomp filter for the gaps of Landlock.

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

/// Required version of Landlock, that of Linux 6.12. It is the first that restricts signals.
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
    let read = AccessFs::from_read(VERSION);
    let write = AccessFs::from_all(VERSION) & !(AccessFs::MakeBlock | AccessFs::MakeChar);
    let mut ruleset = empty_ruleset().map_err(io::Error::other)?;
    for (paths, access) in [(&sandbox.read, read), (&sandbox.write, write)] {
        for path in paths {
            let describe =
                |error: io::Error| io::Error::other(format!("{}: {error}", path.display()));
            ruleset = allow(ruleset, path, access).map_err(describe)?;
        }
    }
    // The program inherits the descriptor of its folder in `/proc`. Once closed, the kernel could
    // replace the inode of that folder, and the rule would be lost.
    let own_process = open(format!("/proc/{}", process::id()), OFlags::PATH, Mode::empty())?;
    let rule = PathBeneath::new(own_process.as_fd(), read);
    ruleset = ruleset.add_rule(rule).map_err(io::Error::other)?;
    let _inherited = own_process.into_raw_fd();
    if ruleset.restrict_self().map_err(io::Error::other)?.ruleset != RulesetStatus::FullyEnforced {
        return Err(io::Error::other("the kernel does not confine the program"));
    }
    // Landlock has set `no_new_privs`, so not even root regains capabilities by `execve`.
    let empty = CapabilitySet::empty();
    set_capabilities(
        None,
        CapabilitySets { effective: empty, permitted: empty, inheritable: empty },
    )?;
    let filter = system_call_filter().map_err(io::Error::other)?;
    seccompiler::apply_filter(&filter).map_err(io::Error::other)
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
    let is_folder = FileType::from_raw_mode(fstat(&file)?.st_mode) == FileType::Directory;
    let access = if is_folder { access } else { access & AccessFs::from_file(VERSION) };
    ruleset.add_rule(PathBeneath::new(file, access)).map_err(io::Error::other)
}

/// Returns the filter that denies Unix sockets and the user's keyrings.
///
/// The required version of Landlock lets a program connect to any socket in the file system. The
/// sockets of a container engine and of the user's session would start any program outside.
fn system_call_filter() -> Result<BpfProgram, BackendError> {
    let rule = |argument: u8, operator: SeccompCmpOp, value: i32| {
        let value = u64::from(value.unsigned_abs());
        let condition = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, operator, value)?;
        SeccompRule::new(vec![condition])
    };
    let of_type = |kind: i32| rule(1, SeccompCmpOp::MaskedEq(SOCKET_TYPE_MASK), kind);
    let mut denied_calls = BTreeMap::from([
        (libc::SYS_socket, vec![rule(0, SeccompCmpOp::Eq, libc::AF_UNIX)?]),
        // A pair of datagram sockets can send to any address; a pair of streams cannot.
        (libc::SYS_socketpair, vec![of_type(libc::SOCK_DGRAM)?, of_type(libc::SOCK_RAW)?]),
        // A ring creates sockets without a system call.
        (libc::SYS_io_uring_setup, Vec::new()),
        (libc::SYS_add_key, Vec::new()),
        (libc::SYS_keyctl, Vec::new()),
        (libc::SYS_request_key, Vec::new()),
    ]);
    if cfg!(target_arch = "x86_64") {
        let x32_calls: Vec<_> =
            denied_calls.iter().map(|(call, rules)| (call | X32_BIT, rules.clone())).collect();
        denied_calls.extend(x32_calls);
    }
    let refusal = SeccompAction::Errno(libc::EACCES.unsigned_abs());
    let architecture = TargetArch::try_from(env::consts::ARCH)?;
    SeccompFilter::new(denied_calls, SeccompAction::Allow, refusal, architecture)?.try_into()
}
