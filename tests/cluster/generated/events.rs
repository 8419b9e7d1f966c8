//! Events of computers, and their return to the cluster.

use covey_cluster::{api::Role, await_some, field, pair_as};
use covey_history_checker::{Computer, Event};
use serde_json::{Value, json};

use super::{
    driver::RealHome,
    machine::{Departure, Machine},
};

/// Mebibytes that are left on a full disk: enough for programs but not for snapshots, or none.
const ROOM_MIB: [u64; 3] = [48, 48, 0];

impl RealHome {
    pub(super) fn apply(&mut self, computer: Computer, event: Event) {
        let machine = &mut self.machines[computer];
        match event {
            Event::PowerOff => machine.power_off(),
            Event::PowerOn => machine.power_on(self.skipped, self.library.as_deref()),
            Event::Sleep => machine.fall_asleep(),
            Event::Wake => machine.wake(),
            Event::Unplug | Event::Plug => {
                machine.is_plugged = event == Event::Plug;
                machine.update_link();
            }
            Event::FillDisk => machine.set_room(self.rng.pick(&ROOM_MIB).copied()),
            Event::FreeDisk => machine.set_room(None),
            Event::SlowLink => {
                self.lan.limit_inbound(machine.node.host(), Some(1));
                self.workload.order_upload();
            }
            Event::FastLink => self.lan.limit_inbound(machine.node.host(), None),
            Event::SaveImage => machine.volume.save_image(),
            Event::RestoreImage => {
                machine.volume.restore_image();
                machine.set_room(machine.room);
                self.workload.set_flag(computer, "film", false);
            }
            Event::Destroy => machine.departure = Some(Departure::Destroyed),
            Event::EditOriginal | Event::Unmount | Event::Mount => panic!("notes is no stack"),
            Event::FailDisk | Event::ProtectDisk | Event::RepairDisk | Event::RewriteFiles => {
                panic!("only simulated histories have this event")
            }
            Event::Join => self.rejoin(computer),
        }
    }

    /// Returns `true` if a computer is awake, and considers itself a member.
    pub(super) fn is_present(&self, machine: &Machine) -> bool {
        let is_member = |status: Value| status["cluster"] == self.cluster;
        machine.is_awake()
            && (machine.departure.is_none() || machine.status().is_some_and(is_member))
    }

    fn rejoin(&mut self, computer: Computer) {
        let admin_index = usize::from(computer == 0);
        let admin = &self.machines[admin_index].node;
        let machine = &self.machines[computer];
        let name = machine.node.name();

        if machine.departure == Some(Departure::Destroyed) {
            self.await_members(admin_index, self.machines.len() - 1);
            admin.await_cli(&["node", "revoke", name, "--lost", "--force"]);
            // The node refuses this while it has a majority.
            drop(admin.cli(&["coordination", "recover", "--yes"]));
        } else if self.await_membership(machine, admin_index) {
            admin.await_cli(&["node", "uncordon", name]);
            self.machines[computer].departure = None;
            return;
        }

        // Only a computer that has left by itself can return with its identity.
        if self.machines[computer].departure.take() != Some(Departure::Left) {
            self.replace(computer);
        }
        pair_as(Role::Admin, &self.machines[computer].node, &self.machines[admin_index].node);
    }

    /// Waits for the result of a departure. Returns `true` if the computer is still a member.
    fn await_membership(&self, machine: &Machine, admin: Computer) -> bool {
        await_some("the computer is a live member, or none", || {
            let members = self.machines[admin].node.ask("node.list", &json!({})).ok()?;
            let id = json!(machine.node.id());
            let member = members.as_array()?.iter().find(|member| member["id"] == id);
            match member {
                Some(member) if self.is_present(machine) => {
                    (field::<String>(member, "/state") == "alive").then_some(true)
                }
                Some(_) | None => Some(false),
            }
        })
    }

    /// Waits until a computer sees `count` live members.
    pub(super) fn await_members(&self, computer: Computer, count: usize) {
        await_some(&format!("computer {computer} sees {count} members"), || {
            let status = self.machines[computer].status();
            status.filter(|status| field::<usize>(status, "/nodes_alive") == count)
        });
    }

    fn replace(&mut self, computer: Computer) {
        let new = Machine::new(&self.lan, &self.home, computer);
        let mut former = std::mem::replace(&mut self.machines[computer], new);
        if former.node.is_running() {
            former.power_off();
        }
        self.former_machines.push(former);

        self.workload.set_flag(computer, "film", false);
        self.apply(computer, Event::PowerOn);
    }
}
