// Renders the node's errors, and locates syntax errors in JSON.

import type { CommandFault } from "$lib/ipc/backend";

export function faultSentence(
  { code, fields, message }: CommandFault,
  nodeName: (id: string) => string = (id) => id.slice(0, 8),
): string {
  const { what, why, next } = fields;
  // The reason of these errors includes the remedy. The rest only points to the page that shows them.
  const isComplete = code === "backup_rejected" || code === "address_rejected";
  const sentences = isComplete ? [why] : [what, why, next];
  const parts = sentences.filter((part) => typeof part === "string" && part !== "");
  const text = parts.length > 0 ? parts.join(" ") : message;
  // Replace node ids with names. An owner's account contains a full id (`owner/ID`), and a computer
  // is written with the first eight digits of its id (`computer ID`).
  return text.replaceAll(
    /(?:owner\/)?\b([0-9a-f]{64})\b|\b[Cc]omputer ([0-9a-f]{8})\b/gu,
    (_, id?: string, idPrefix?: string) => nodeName(id ?? idPrefix ?? ""),
  );
}

/** Returns the error with which an agent answered a call; undefined for an error of Covey. */
export function agentErrorOf(fault: CommandFault) {
  if (fault.code !== "agent_error") return undefined;
  const { message, data } = fault.fields["remote"] as { message: string; data?: unknown };
  const { traceback } = (data ?? {}) as { traceback?: unknown };
  return { message, traceback: typeof traceback === "string" ? traceback : undefined };
}

/** Names the position of a syntax error. The message itself differs between browsers. */
export function jsonFault(text: string, error: unknown): string {
  const position = /position (\d+)/.exec(String(error))?.[1];
  const lines = text.slice(0, Number(position)).split("\n");
  const place =
    position === undefined
      ? ""
      : ` at line ${lines.length}, column ${(lines.at(-1) ?? "").length + 1}`;
  return `Invalid JSON${place}. Check its quotes, commas and brackets.`;
}
