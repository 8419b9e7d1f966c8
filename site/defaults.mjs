// Finds the fields of specifications that a request may omit. The bindings require them, because
// the node always sends them.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

import ts from "typescript";

import { ROOT } from "./places.mjs";

const SPECIFICATIONS = join(ROOT, "node-core/types/src/agent");
const STRUCT = /((?:^#\[.*\n)+)pub struct (\w+) \{\n([^]*?)^\}/gm;
const FIELD = /((?:^ +#\[.*\n)*)^ +pub (\w+):/gm;
const DEFAULT = /#\[serde\((.*, )?default\b/;

/** Returns the text of the bindings with a `?` at each field that has a default. */
export function withOptionalDefaults(bindings) {
  const defaults = new Set(fieldsWithDefault());
  const file = ts.createSourceFile("a.ts", bindings, ts.ScriptTarget.Latest);
  const positions = file.statements
    .filter(ts.isTypeAliasDeclaration)
    .flatMap(({ name, type }) =>
      (type.members ?? [])
        .filter((field) => !field.questionToken)
        .filter((field) => defaults.has(`${name.text}.${field.name?.text}`))
        .map((field) => field.name.end),
    );
  return [0, ...positions]
    .map((start, index) => bindings.slice(start, positions[index]))
    .join("?");
}

/** Yields `Type.field` for each default in the attributes of serde. */
function* fieldsWithDefault() {
  for (const name of readdirSync(SPECIFICATIONS, { recursive: true })) {
    if (!name.endsWith(".rs")) continue;
    const code = readFileSync(join(SPECIFICATIONS, name), "utf8");
    for (const [, outer, type, body] of code.matchAll(STRUCT))
      for (const [, inner, field] of body.matchAll(FIELD))
        if (DEFAULT.test(outer + inner)) yield `${type}.${field}`;
  }
}
