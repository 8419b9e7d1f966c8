// Words for people. A name is a label of a computer or of a paired device, and grants no rights.

import type { NodeView } from "$lib/ipc/bindings";

/** Word for the reader. No person can have it as a name. */
export const YOU = "you";

/** Names the person at a node, or on one of its devices, in the middle of a sentence. */
export type PersonName = (node: string, device?: string | null) => string;

/** Computer, or paired device of that computer, that a person uses. */
export type Seat = { node: string; device: string | null };

type Computers = ReadonlyMap<string, Pick<NodeView, "name" | "person" | "device_people">>;

function labelOf({ node, device }: Seat, computers: Computers): string | undefined {
  const computer = computers.get(node);
  if (device === null) return computer?.person;

  // A device may be called `constructor`, which every object has.
  return Object.entries(computer?.device_people ?? {}).find(([name]) => name === device)?.[1];
}

/** Returns "you", "Ann", or a description of the person at `seat`. */
export function describePerson(seat: Seat, reader: Seat, computers: Computers): string {
  const name = labelOf(seat, computers);
  // A device acts for its computer, so it counts as the same person unless their names differ.
  const readerName = labelOf(reader, computers) ?? computers.get(reader.node)?.person;
  if (name !== undefined) return name.toLowerCase() === readerName?.toLowerCase() ? YOU : name;

  if (seat.node === reader.node && [null, reader.device].includes(seat.device)) return YOU;
  if (seat.device !== null) return `someone on ${seat.device}`;

  const computer = computers.get(seat.node);
  return computer ? `the person at ${computer.name}` : "a former member";
}

const IRREGULAR_VERBS: Record<string, string> = { have: "has", were: "was" };

/** Fits a verb to its subject: "you pay", but "Ann pays". */
export function verbFor(subject: string, verb: string): string {
  return subject.toLowerCase() === YOU ? verb : (IRREGULAR_VERBS[verb] ?? `${verb}s`);
}
