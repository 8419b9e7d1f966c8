// Aliases for the generated interface, and a frame with typed rows.

import { COMMANDS, type Commands, type Topics } from "./bindings";

export type { Commands, EventQuery, SpecDraft, Topics } from "./bindings";

export type CommandName = keyof Commands;

/**
 * Arguments of a command. The commands named here accept a draft, whose missing fields the node
 * fills in.
 */
export type Args<Name extends CommandName> = Name extends "agent.start"
  ? Pick<Commands["agent.start"]["args"], "spec"> & Partial<Commands["agent.start"]["args"]>
  : Name extends "event.query"
    ? Partial<Commands["event.query"]["args"]>
    : Commands[Name]["args"];

export type TopicName = keyof Topics;

/** One push of a subscription: a snapshot, or the changes since the previous frame. */
export type Frame<Row = unknown> = {
  seq: number;
  at: number;
  kind: "snapshot" | "patch";
  rows: Row[];
  removed: string[];
};

/** Returns `true` unless the command only reads. */
export const isChange = (name: CommandName): boolean =>
  COMMANDS.find((entry) => entry.name === name)?.tier !== "read";
