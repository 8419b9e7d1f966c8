// Formatting of questions to people, and the fields of their forms.

import type { QuestionView } from "$lib/ipc/bindings";

import type { PersonName } from "./people";
import { describeJson, toTitle } from "./text";
import { span } from "./time";

/** Field of a form. */
export type QuestionField = {
  name: string;
  label: string;
  hint: string;
  kind: "text" | "number" | "boolean";
  /** Values to choose from; empty if any value is allowed. */
  options: readonly string[];
  required: boolean;
};

type Property = { type?: string; title?: string; description?: string; enum?: unknown[] };
type Schema = { properties?: Record<string, Property>; required?: string[] };

/** Fields that the JSON Schema of a form describes. */
export function fieldsOf(schema: string): QuestionField[] {
  const { properties = {}, required = [] } = JSON.parse(schema) as Schema;
  return Object.entries(properties).map(([name, property]) => ({
    name,
    label: property.title ?? toTitle(name),
    hint: property.description ?? "",
    kind: property.type === "string" ? "text" : property.type === "boolean" ? "boolean" : "number",
    // A schema may list both `1` and `"1"`, which the user sees as the same option.
    options:
      property.type === "boolean"
        ? ["true", "false"]
        : [...new Set((property.enum ?? []).map(String))],
    required: required.includes(name),
  }));
}

/** Converts the inputs of a form to an answer; null while a required field is empty. */
export function formAnswer(
  fields: readonly QuestionField[],
  inputs: Readonly<Record<string, string>>,
): Record<string, unknown> | null {
  const parseValue = (kind: QuestionField["kind"], text: string): unknown => {
    if (kind === "text") return text;
    return kind === "number" ? Number(text) : text === "true";
  };
  if (fields.some(({ name, required }) => required && !inputs[name])) return null;
  const entries = fields.flatMap(({ name, kind }) => {
    const text = inputs[name] ?? "";
    return text === "" ? [] : [[name, parseValue(kind, text)] as const];
  });
  return Object.fromEntries(entries);
}

/** Names the agent that asks, or else the person. */
export function describeAsker({ agent, by }: QuestionView, personName: PersonName): string {
  return `Asked by ${agent ?? personName(by)}.`;
}

/** Describes the deadline, with the answer that applies after it. */
export function describeDeadline(
  { default: answer, deadline }: Pick<QuestionView, "default" | "deadline">,
  now: number,
): string {
  const left = span(deadline - now);
  return answer === null
    ? `Expires in ${left}.`
    : `Without an answer in ${left}: ${describeJson(answer)}.`;
}
