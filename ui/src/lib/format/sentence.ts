// Renders the sentences that the node sends.

import type { Sentence, SentencePart } from "$lib/ipc/bindings";

import { formatDateTime } from "./time";

/** Renders a part as text: a node by its current name, a time in the viewer's zone. */
export function partText(part: SentencePart, nodeName: (id: string) => string): string {
  if (typeof part === "string") return part;
  if ("node" in part) return nodeName(part.node);
  if ("time" in part) return formatDateTime(part.time);
  return Object.values(part).join("");
}

export function sentenceText(sentence: Sentence, nodeName: (id: string) => string): string {
  return sentence.map((part) => partText(part, nodeName)).join("");
}
