//! Trace of a run: a hash of all inputs and effects and, on request, their text on standard error.

use std::{
    fmt::{self, Debug, Write as _},
    io::Write as _,
};

use covey_node_logic::{Effect, Input};
use covey_types::wire;

/// Hash of all inputs and effects of every node, in order.
///
/// Runs of one seed have equal hashes, unless the code under test depends on more than its inputs.
/// The hash is 64-bit FNV-1a (Fowler, Noll, Vo), which suffices without an attacker and needs no
/// crate.
#[derive(Clone, Debug)]
pub struct Trace {
    hash: u64,
    verbose: bool,
    is_enabled: bool,
}

impl Trace {
    /// Returns an empty trace; `verbose` also prints each line to standard error.
    #[must_use]
    pub fn new(verbose: bool) -> Self {
        Self { hash: 0xcbf2_9ce4_8422_2325, verbose, is_enabled: true }
    }

    /// Returns a disabled trace.
    #[must_use]
    pub fn none() -> Self {
        Self { is_enabled: false, ..Self::new(false) }
    }

    /// Hash so far.
    #[must_use]
    pub fn hash(&self) -> u64 {
        self.hash
    }

    /// Records an input of `machine`.
    pub(crate) fn input(&mut self, at: u64, machine: usize, input: &Input) {
        if !self.is_enabled {
            return;
        }
        self.hash_header(at, machine, b'>');
        if let Input::Message { from, message } = input {
            self.hash_bytes(&from.0);
            self.hash_bytes(&wire::encode(message));
        } else if let Input::Published { from, publication } = input {
            self.hash_bytes(&from.0);
            self.hash_bytes(&wire::encode(publication));
        } else {
            self.hash_debug(input);
        }
        self.print_line(at, machine, ">", input);
    }

    /// Records an effect of `machine`.
    pub(crate) fn effect(&mut self, at: u64, machine: usize, effect: &Effect) {
        if !self.is_enabled {
            return;
        }
        self.hash_header(at, machine, b'<');
        if let Effect::Send { to, message } = effect {
            self.hash_bytes(&to.0);
            self.hash_bytes(&wire::encode(message));
        } else if let Effect::Publish(publication) = effect {
            self.hash_bytes(&wire::encode(publication));
        } else if let Effect::Append { records, .. } = effect {
            self.hash_bytes(&wire::encode(records));
        } else {
            self.hash_debug(effect);
        }
        self.print_line(at, machine, "<", effect);
    }

    /// Records an action of the world on `machine`.
    pub(crate) fn note(&mut self, at: u64, machine: usize, action: &dyn Debug) {
        if !self.is_enabled {
            return;
        }
        self.hash_header(at, machine, b'!');
        self.hash_debug(action);
        self.print_line(at, machine, "!", action);
    }

    fn hash_header(&mut self, at: u64, machine: usize, kind: u8) {
        self.hash_bytes(&at.to_le_bytes());
        self.hash_bytes(&machine.to_le_bytes());
        self.hash_bytes(&[kind]);
    }

    fn hash_bytes(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.hash = (self.hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    fn hash_debug(&mut self, value: &dyn Debug) {
        // Writing to a hash never fails.
        write!(HashWriter(self), "{value:?}").unwrap_or_default();
    }

    fn print_line(&self, at: u64, machine: usize, kind: &str, value: &dyn Debug) {
        if self.verbose {
            let line = format!("{} ms n{machine} {kind} {value:?}\n", Millis(at));
            // A failed write to standard error is no reason to stop the run.
            std::io::stderr().write_all(line.as_bytes()).unwrap_or_default();
        }
    }
}

/// Adapter that adds formatted text to the hash of a trace.
struct HashWriter<'a>(&'a mut Trace);

impl fmt::Write for HashWriter<'_> {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.hash_bytes(text.as_bytes());
        Ok(())
    }
}

/// Microseconds, displayed as milliseconds.
struct Millis(u64);

impl fmt::Display for Millis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:>6}.{:03}", self.0 / 1_000, self.0 % 1_000)
    }
}
