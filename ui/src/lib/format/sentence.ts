// Renders the sentences that the node sends.

import type { Sentence, SentencePart } from "$lib/ipc/bindings";

import type { PersonName } from "./people";
import { capitalized } from "./text";
import { formatDateTime } from "./time";

/** Renders a part as text: a node by its current name, a time in the viewer's zone. */
export function partText(
  part: SentencePart,
  index: number,
  nodeName: (id: string) => string,
  personName: PersonName,
): string {
  if (typeof part === "string") return part;
  if ("node" in part) return nodeName(part.node);
  if ("person" in part) {
    const name = personName(part.person.node, part.person.device);
    return index === 0 ? capitalized(name) : name;
  }
  if ("time" in part) return formatDateTime(part.time);
  return Object.values(part).join("");
}

export function sentenceText(
  sentence: Sentence,
  nodeName: (id: string) => string,
  personName: PersonName,
): string {
  return sentence.map((part, index) => partText(part, index, nodeName, personName)).join("");
}
