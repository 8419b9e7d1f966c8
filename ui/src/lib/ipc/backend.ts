// Interface between the panel and its transport: HTTP or the IPC of the desktop shell.

import type { Args, CommandName, Commands, Frame, TopicName, Topics } from "./protocol";

/** State of the link to the node. */
export type LinkState =
  | { kind: "connecting" }
  | { kind: "live" }
  | { kind: "lost"; retry_at: number; attempt: number }
  | { kind: "refused" };

/**
 * Time without a frame after which the link counts as lost. A node sends a frame every five
 * seconds.
 */
export const SILENCE_MS = 15_000;

/** An open subscription. */
export type Subscription = {
  /** Ends the subscription. */
  end(): void;
  /**
   * Sets the ids of the visible rows; null means all rows. Metrics of the remaining rows arrive up
   * to five seconds late.
   */
  see(rows: readonly string[] | null): void;
};

export interface Backend {
  /** Executes one command, or throws a {@link CommandFault}. */
  call<Name extends CommandName>(name: Name, args: Args<Name>): Promise<Commands[Name]["reply"]>;

  /** Pushes frames until the subscription ends. After a lost link, a snapshot comes first. */
  subscribe<Name extends TopicName>(
    topic: Name,
    params: Topics[Name]["params"],
    onFrame: (frame: Frame<Topics[Name]["row"]>) => void,
    onFault?: (fault: CommandFault) => void,
  ): Subscription;

  /** Calls `listener` with the current state of the link, and on each change. */
  onLink(listener: (state: LinkState) => void): void;

  /** Reconnects at once. */
  retry(): void;
}

/** Error of a command that was rejected or did not reach the node. */
export class CommandFault extends Error {
  readonly code: string;
  readonly fields: Readonly<Record<string, unknown>>;

  constructor(code: string, message: string, fields: Record<string, unknown> = {}) {
    super(message);
    this.name = "CommandFault";
    this.code = code;
    this.fields = fields;
  }

  /** Converts an error of the form `{ code, message, … }` from any transport. */
  static from(value: unknown): CommandFault {
    if (value instanceof CommandFault) return value;
    const inner = isRecord(value) && isRecord(value["error"]) ? value["error"] : value;
    if (isRecord(inner) && typeof inner["code"] === "string") {
      const message = typeof inner["message"] === "string" ? inner["message"] : inner["code"];
      return new CommandFault(inner["code"], message, inner);
    }
    if (value instanceof Error) return new CommandFault("unreachable", value.message);
    return new CommandFault("unreachable", String(value));
  }
}

export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
