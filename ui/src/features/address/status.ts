// Sentences and tones for virtual addresses, their computers and the domain's certificate.

import type { Tone } from "$design/tone";
import { asSentence } from "$lib/format/map";
import { formatDateMinute, formatMinute } from "$lib/format/time";
import type {
  AddressComputerView,
  AddressState,
  AddressView,
  DomainView,
  NodeView,
} from "$lib/ipc/bindings";

export type Statement = { tone: Tone; text: string };

const TONES = {
  held: "ok",
  pending: "moving",
  stopped: "idle",
  conflict: "bad",
  down: "bad",
} as const satisfies Record<AddressState, Tone>;

/** Describes an address, in words that follow its IP. */
export function describeAddress({ state, text, computers }: AddressView): Statement {
  const tone = TONES[state];
  if (state === "held" || state === "pending") return { tone, text: `is ${text}.` };
  if (state === "stopped") return { tone, text: `isn't in use: ${text}.` };
  if (state === "conflict") {
    const advice = "Choose an address outside your router's DHCP range.";
    return { tone, text: `doesn't work: ${text}. ${advice}` };
  }

  // Every set-up passes through this state, so it must not look like a failure.
  const awaitsCommand =
    computers.some(({ command }) => command !== null) &&
    computers.every(({ obstacle }) => obstacle !== null);
  return awaitsCommand
    ? { tone: "active", text: "doesn't work until you run the command below." }
    : { tone, text: `doesn't work: ${text}.` };
}

/** Describes the part of a computer in an address, in words that follow its name. */
export function describeComputer(
  { node, obstacle, command, caveat }: AddressComputerView,
  { holder, stack }: AddressView,
): Statement {
  if (caveat !== null) {
    const part = node === holder ? "holds" : "can hold";
    return { tone: "warn", text: `${part} the address, but ${caveat}.` };
  }
  if (node === holder) return { tone: "ok", text: "holds the address." };
  if (obstacle !== null) {
    return command === null
      ? { tone: "idle", text: `can't hold the address, because it ${obstacle}.` }
      : { tone: "active", text: `${obstacle}. Run this in a terminal there:` };
  }

  // The failover of a stack also depends on its data and its placement.
  if (stack !== null) return { tone: "ok", text: `can hold the address when it runs ${stack}.` };
  return { tone: "ok", text: holder === null ? "may hold the address." : "can take over." };
}

/** Describes the latest request for a certificate, and the certificate in use. */
export function describeCertificate(view: DomainView, now: number): Statement[] {
  const { name, state, certificate, error, next_attempt, issuers } = view;
  const statements: Statement[] = [];

  if (error !== null) {
    const retry =
      next_attempt === null || issuers.length === 0
        ? ""
        : ` Next attempt: ${formatMinute(next_attempt, now)}.`;
    const tone = state === "failed" ? "bad" : "idle";
    statements.push({ tone, text: `The last request failed. ${asSentence(error)}${retry}` });
  }
  if (state !== "ready" && issuers.length === 0) {
    const text =
      "No admin that runs Linux and has your token is online. Switch one on, or enter the token again.";
    statements.push({ tone: "warn", text });
  } else if (state === "requesting") {
    const text = `Getting a certificate for *.${name}. Some providers need up to 30 minutes. You can leave this page.`;
    statements.push({ tone: "moving", text });
  }
  if (certificate === null) return statements;

  const subject = `The certificate for *.${certificate.domain}`;
  const end = formatDateMinute(certificate.expires);
  if (certificate.expires <= now) {
    statements.push({ tone: "bad", text: `${subject} expired on ${end}.` });
  } else {
    const outlook = state === "ready" ? "Covey renews it by itself." : "It stays in use for now.";
    statements.push({ tone: "ok", text: `${subject} is valid until ${end}. ${outlook}` });
  }
  return statements;
}

type Member = Pick<NodeView, "os" | "role" | "portable">;

/** The system of a member that has not been heard from is unknown. */
const mayRunLinux = ({ os }: Member): boolean => os === "linux" || os === "";

/** Returns the reason why no member could hold any address, or null. */
export function linuxReason(nodes: readonly Member[]): string | null {
  return nodes.some(mayRunLinux)
    ? null
    : "Only a computer that runs Linux can hold an address. Add one, such as a Raspberry Pi.";
}

/** Returns the reason why no member could hold the cluster's address, or null. */
export function holderReason(nodes: readonly Member[]): string | null {
  if (nodes.some((node) => mayRunLinux(node) && node.role === "admin" && !node.portable))
    return null;

  return (
    linuxReason(nodes) ??
    "The address needs a Linux computer that is an admin and isn't portable. You can change both under Computers."
  );
}

/** Tells a person who may not change addresses where they can. */
export function adminAdvice(nodes: readonly Pick<NodeView, "name" | "role">[]): string {
  const names = nodes.filter(({ role }) => role === "admin").map(({ name }) => name);
  const list = names.length === 0 ? "" : `: ${names.join(", ")}`;
  return `You can change addresses only on a computer that is an admin${list}.`;
}
