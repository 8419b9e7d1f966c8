// Which other computers this window can manage. The node and each computer check that again.

import { hasRole, isReachable, ROLES } from "$lib/format/node";
import type { NodeView, Role } from "$lib/ipc/bindings";

import { cluster } from "./cluster.svelte";
import { isOtherComputer } from "./commands";
import { deviceReason } from "./deviceRole.svelte";

/** Returns `true` on an admin, unless this is a paired device with a lower role. */
export const mayManage = (): boolean => cluster.status?.role === "admin" && deviceReason() === null;

/**
 * Returns the reason why this window can't run a command on the computer `id`, or null. The command
 * needs `role` on that computer. Without an id, it runs on this computer.
 */
export function manageFault(id: string | undefined, role: Role = "admin"): string | null {
  if (!isOtherComputer(id)) return null;

  const node = cluster.nodeById.get(id);
  if (node === undefined) return "That computer is no longer in the cluster.";
  if (deviceReason() !== null) return deviceReason();

  const { name } = node;
  if (!mayManage()) return `To manage ${name} from here, this computer needs the role Admin.`;
  if (!isReachable(node.state)) return `${name} is offline.`;
  if (node.managed !== true) return `${name} hasn't agreed to be managed from here.`;
  if (!hasRole(node.role, role)) {
    return `For this, ${name} needs the role ${ROLES[role].label}. You can change that under Computers.`;
  }
  return null;
}

/** Returns `true` if the consent of the computer `id` is what keeps this window from managing it. */
export function lacksConsent(id: string | undefined): boolean {
  const node = isOtherComputer(id) ? cluster.nodeById.get(id) : undefined;
  return mayManage() && node !== undefined && isReachable(node.state) && node.managed !== true;
}

/** Returns the computers on which this window can run an admin's commands. */
export const manageable = (): NodeView[] =>
  cluster.nodes.filter(({ id }) => manageFault(id) === null);

/**
 * Returns the computer that a form suggests: of the manageable ones that pass `isSuitable`, the one
 * with the most agents, which is usually the server. In a tie, this computer comes first.
 */
export function suggestedComputer(
  isSuitable: (id: string) => boolean = () => true,
): string | undefined {
  const agentCount = ({ id }: NodeView) => cluster.agents.filter(({ node }) => node === id).length;
  return manageable()
    .filter(({ id }) => isSuitable(id))
    .toSorted((a, b) => agentCount(b) - agentCount(a) || Number(b.this) - Number(a.this))[0]?.id;
}
