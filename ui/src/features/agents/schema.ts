// Forms of methods and tools, generated from the JSON Schema of their arguments.

import { jsonFault } from "$lib/format/fault";

/** Argument of a call. The user enters its value as JSON, except for the type `string`. */
export type Argument = {
  name: string;
  /** JSON type; undefined if several or all types are allowed. */
  type: string | undefined;
  hint: string | undefined;
  required: boolean;
  /** Default value. */
  preset: string;
  /** Allowed values; empty allows every value of the type. */
  choices: readonly string[];
};

type Schema = {
  type?: string | string[];
  description?: string;
  default?: unknown;
  enum?: unknown[];
  anyOf?: Schema[];
  properties?: Record<string, Schema>;
  required?: string[];
};

export function argumentsOf(schema: string): Argument[] {
  const { properties = {}, required = [] } = JSON.parse(schema) as Schema;
  return Object.entries(properties).map(([name, property]) => {
    const [first, ...others] = typesOf(property);
    const type = others.length === 0 ? first : undefined;
    const formatValue = (value: unknown) =>
      type === "string" && typeof value === "string" ? value : JSON.stringify(value);
    const enumValues = [property, ...(property.anyOf ?? [])].flatMap((part) => part.enum ?? []);
    return {
      name,
      type,
      hint: property.description,
      required: required.includes(name),
      preset: (property.default ?? null) === null ? "" : formatValue(property.default),
      choices: (type === "boolean" ? [true, false] : enumValues).map(formatValue),
    };
  });
}

/** Returns the types of a value without `null`, which many schemas use for optional values. */
function typesOf({ type = [], anyOf = [] }: Schema): string[] {
  return [type, ...anyOf.map(typesOf)].flat().filter((type) => type !== "null");
}

/** Parses the values that the user entered. An empty text omits its argument. */
export function valuesOf(
  args: readonly Argument[],
  texts: Readonly<Record<string, string>>,
): { values: Record<string, unknown>; faults: Record<string, string> } {
  const values: Record<string, unknown> = {};
  const faults: Record<string, string> = {};
  for (const { name, type } of args) {
    const text = texts[name] ?? "";
    if (text === "") continue;
    try {
      values[name] = type === "string" ? text : JSON.parse(text);
    } catch (error) {
      faults[name] = jsonFault(text, error);
    }
  }
  return { values, faults };
}
