//! One computer: a node on its own disk, with a power switch and a cable.

use std::{
    env,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_cluster::{FrozenHost, Lan, Node, Volume};
use covey_history_checker::{Computer, Home};
use serde_json::{Value, json};

/// Size of a disk. The content store leaves 64 MiB free, and the Raft store reserves more.
const DISK_MIB: u32 = 600;

/// Way in which a computer has left the cluster, or may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Departure {
    Left,
    Retired,
    Destroyed,
}

pub(super) struct Machine {
    /// Comes first, so that it is unmounted before the folder of the node is removed.
    pub(super) volume: Volume,
    pub(super) node: Node,
    pub(super) departure: Option<Departure>,
    /// Mebibytes that are left on a filled disk.
    pub(super) room: Option<u64>,
    pub(super) is_plugged: bool,
    has_power: bool,
    sleep: Option<FrozenHost>,
}

impl Machine {
    /// Returns a new computer that is off. It runs the program in `COVEY_BIN`, if that is set.
    pub(super) fn new(lan: &Arc<Lan>, home: &Home, computer: Computer) -> Self {
        let host = u8::try_from(computer + 1).unwrap();
        let is_portable = home.portable.contains(&computer);
        let settings = format!("programs = \"cluster\"\nportable = {is_portable}");
        let mut node = Node::new(lan, host, &format!("computer{computer}"), &settings);
        node.set_program(env::var_os("COVEY_BIN").map(PathBuf::from).as_deref());

        let volume = Volume::journaled(&node.data(), DISK_MIB);
        Self {
            volume,
            node,
            departure: None,
            room: None,
            is_plugged: true,
            has_power: false,
            sleep: None,
        }
    }

    /// Starts the node with its wall clock ahead by `skipped`, and with a preloaded library.
    pub(super) fn power_on(&mut self, skipped: Duration, library: Option<&Path>) {
        let library = library.unwrap_or(Path::new("")).display();
        self.node.prepare(&match skipped.as_secs() {
            0 => format!("export LD_PRELOAD={library}"),
            seconds => format!(
                "export {} FAKETIME=+{seconds}; LD_PRELOAD=\"{library} $LD_PRELOAD\"",
                self.node.faketime_variables()
            ),
        });

        self.has_power = true;
        self.update_link();
        self.node.start();
    }

    /// Cuts the power: no peer sees a connection close, and the disk keeps only synced writes.
    pub(super) fn power_off(&mut self) {
        self.fall_asleep();
        self.volume.cut_power();

        self.node.lan().kill_all(self.node.host());
        if self.node.is_running() {
            self.node.kill();
        }
        self.has_power = false;
        self.sleep = None;
        self.volume.remount();
    }

    pub(super) fn fall_asleep(&mut self) {
        self.sleep = Some(self.node.lan().freeze(self.node.host()));
        self.node.unplug();
    }

    /// Wakes the computer; its network returns after its processes.
    pub(super) fn wake(&mut self) {
        self.sleep.take().unwrap().thaw();
        self.update_link();
    }

    pub(super) fn is_awake(&self) -> bool {
        self.node.is_running() && self.sleep.is_none()
    }

    /// Makes the link match [`Self::is_plugged`].
    pub(super) fn update_link(&self) {
        let is_up = self.is_plugged && self.has_power && self.sleep.is_none();
        if is_up { self.node.plug() } else { self.node.unplug() }
    }

    /// Fills or frees the disk.
    pub(super) fn set_room(&mut self, room: Option<u64>) {
        self.room = room;
        match room {
            Some(mib) => self.volume.fill_up_to(mib),
            None => self.volume.free(),
        }
    }

    /// Returns the status; `None` if the node does not answer.
    pub(super) fn status(&self) -> Option<Value> {
        self.ask("status.get", &json!({}))
    }

    /// Executes a command; `None` if it fails, or if the node has not started.
    pub(super) fn ask(&self, command: &str, arguments: &Value) -> Option<Value> {
        if self.node.is_running() {
            self.node.ask(command, arguments).ok()
        } else {
            None
        }
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if self.node.is_running() {
            self.node.lan().kill_all(self.node.host());
        }
    }
}
