// Steps that make a cluster safe to rely on, judged from the state of the whole cluster.

import { isReachable } from "$lib/format/node";
import type {
  AddressView,
  AgentView,
  AutostartState,
  BackupView,
  NodeView,
} from "$lib/ipc/bindings";
import type { Route } from "$lib/state/address";

export type StepKey = "autostart" | "backup" | "notifications" | "computer" | "address" | "drill";

export type Step = {
  key: StepKey;
  title: string;
  isDone: boolean;
  /** Benefit of an open step, or result of a finished one. */
  text: string;
  /** Button that opens the form for the step. */
  action?: { label: string; to: Partial<Route> & Pick<Route, "page"> };
};

/** Computer that should start Covey by itself. `state` is undefined if it has not answered. */
export type Starter = { id: string; name: string; state: AutostartState | undefined };

export type Facts = {
  starters: readonly Starter[];
  backup: Pick<BackupView, "repository" | "last_complete">;
  hasNotifications: boolean;
  computers: number;
  address: Pick<AddressView, "ip" | "state" | "note"> | undefined;
  /** Computer whose failure matters most. */
  server: Pick<NodeView, "name" | "verdict" | "drill"> | undefined;
};

export const startsByItself = ({ state }: Starter): boolean =>
  state === "boot" || state === "login";

/** Returns the computers that run agents or would take them over; without agents, the fixed ones. */
export function neededComputers(
  nodes: readonly NodeView[],
  agents: readonly Pick<AgentView, "node" | "takeover">[],
): NodeView[] {
  const needed = new Set(agents.flatMap(({ node, takeover }) => [node, takeover?.node]));
  const reachable = nodes.filter(({ state }) => isReachable(state));
  const hosts = reachable.filter(({ id }) => needed.has(id));
  if (hosts.length > 0) return hosts;

  const fixed = reachable.filter(({ portable }) => !portable);
  return fixed.length > 0 ? fixed : reachable;
}

/** Says what to do on a computer on which this window cannot set up the start. */
export function autostartAdvice({ name, state }: Starter): string {
  switch (state) {
    case "off":
      return `On ${name}, stop Covey and run: covey autostart install`;
    case "off_in_app":
      return `On ${name}, open Settings in Covey and switch on Start at login.`;
    case "off_in_package":
      return `On ${name}, run: sudo systemctl enable covey`;
    case "needs_linger":
      return `On ${name}, Covey waits for a login. Run there: sudo loginctl enable-linger $USER`;
    case "needs_setup":
      return `On ${name}, Covey must start at boot, and stop before Docker does. Run there: sudo covey setup`;
    case "unknown":
      return `Covey can't tell what starts it on ${name}. If nothing does, stop Covey there and run: covey autostart install`;
    case undefined:
      return `${name} hasn't answered.`;
    case "boot":
    case "login":
      return `On ${name}, Covey starts at ${state}.`;
  }
}

export function stepsOf(facts: Facts): Step[] {
  const { starters, backup, hasNotifications, computers, address } = facts;
  const startsEverywhere = starters.every(startsByItself);

  return [
    {
      key: "autostart",
      title: "Start at boot",
      isDone: startsEverywhere,
      text: startsEverywhere
        ? starters.map(autostartAdvice).join(" ")
        : "After a reboot, your apps stay off until Covey runs.",
    },
    backupStep(backup),
    {
      key: "notifications",
      title: "Notifications",
      isDone: hasNotifications,
      text: hasNotifications
        ? "Covey sends you a message when something breaks."
        : "Get a message on your phone when something breaks.",
      action: {
        label: "Set up notifications",
        to: { page: "settings", query: { tab: "notifications" } },
      },
    },
    {
      key: "computer",
      title: "Second computer",
      isDone: computers > 1,
      text:
        computers > 1
          ? `Your cluster has ${computers} computers.`
          : "With a second computer, your apps keep running when this one fails. Open Covey on it, and it appears here.",
      action: {
        label: "Use an address or an invite",
        to: { page: "computers", query: { do: "join" } },
      },
    },
    addressStep(address),
    drillStep(facts),
  ];
}

function backupStep({ repository, last_complete }: Facts["backup"]): Step {
  const step = { key: "backup", title: "Backup", isDone: false } as const;
  if (repository === null) {
    const text = "Keep a nightly copy of your data on another disk, or outside the house.";
    const to = { page: "backup", query: { do: "setup" } } as const;
    return { ...step, text, action: { label: "Set up a backup", to } };
  }
  if (last_complete !== null) return { ...step, isDone: true, text: "Backups run every night." };

  const action = { label: "Show the backup", to: { page: "backup" } } as const;
  return { ...step, text: "The first backup isn't complete yet.", action };
}

function addressStep(address: Facts["address"]): Step {
  const step = { key: "address", title: "App address", isDone: false } as const;
  const to = { page: "settings", query: { tab: "address" } } as const;
  if (address === undefined) {
    const text =
      "Optional: give your apps one IP address, so that phones and TVs still find them after a failover. This needs one sudo command on each server.";
    return { ...step, text, action: { label: "Choose an address", to } };
  }

  const { ip, state, note } = address;
  if (state !== "held") {
    const action = { label: "See what is missing", to };
    return { ...step, text: `The address ${ip} doesn't work yet.`, action };
  }

  const outlook = note ?? "If its computer fails, another one takes it over.";
  return { ...step, isDone: true, text: `The address ${ip} works. ${outlook}` };
}

function drillStep({ server, computers }: Facts): Step {
  const step = {
    key: "drill",
    title: "Failover drill",
    isDone: server?.drill?.state === "passed",
  } as const;
  if (server?.drill !== undefined) return { ...step, text: "" };
  if (server?.verdict?.drill_warning !== undefined) {
    const text = `See a failover work: the stacks of ${server.name} move to another computer, and come back.`;
    return { ...step, text };
  }

  const need = computers > 1 ? "a stack that can move to another computer" : "a second computer";
  return { ...step, text: `A drill tests a failover. It needs ${need}.` };
}
