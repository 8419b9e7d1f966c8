// Renders the OpenAPI description as pages: one for each noun, one for errors, one for types.

import { paragraphs, prose, table } from "./markdown.mjs";
import { nameOf, schemaOf } from "./openapi.mjs";

/** Every error has these fields, which the introduction describes. */
const ERROR_FIELDS = ["code", "what", "why", "next"];

export function apiPages(api) {
  const { schemas } = api.components;
  const nouns = api.tags.map(({ name }) => {
    const paths = Object.entries(api.paths).filter(([, { post }]) =>
      post.tags.includes(name),
    );
    const sections = paths.map(([path, { post }]) =>
      command(path, post, schemas),
    );
    return {
      name,
      title: name,
      text: paragraphs(`# HTTP API: ${name}`, sections),
    };
  });
  const errors = errorPage(schemas.ApiError);
  return [...nouns, errors, typePage(schemas, [...nouns, errors])];
}

function command(path, operation, schemas) {
  const args = schemas[nameOf(schemaOf(operation.requestBody))];
  return paragraphs(
    `## ${path.split("/").at(-1)}`,
    `\`POST ${path}\``,
    prose(operation.description),
    args.additionalProperties === false
      ? "No arguments."
      : definition(args, "argument"),
    `Result: ${typeOf(schemaOf(operation.responses[200]))}`,
  );
}

function errorPage(error) {
  const rows = error.anyOf.map(({ properties }) => {
    const fields = Object.entries(properties).filter(
      ([name]) => !ERROR_FIELDS.includes(name),
    );
    const texts = fields.map(
      ([name, field]) => `\`${name}\`: ${typeOf(field)}`,
    );
    return [`\`${properties.code.const}\``, texts.join(", ")];
  });
  const text = paragraphs(
    "# HTTP API: errors",
    "Each [error](../http-api.md#errors) has the fields `code`, `what`, `why` and `next`.",
    table(["code", "further fields"], rows.sort()),
  );
  return { name: "errors", title: "Errors", text };
}

/** Lists the types to which `pages` link, at any depth. */
function typePage(schemas, pages) {
  const linked = (text) =>
    [...text.matchAll(/\[(\w+)\]\(types\.md#/g)].map(([, name]) => name);
  const section = (name) =>
    paragraphs(
      `## ${name}`,
      prose(schemas[name].description),
      definition(schemas[name], "field"),
    );
  const names = new Set(pages.flatMap(({ text }) => linked(text)));
  for (const name of names)
    for (const other of linked(section(name))) names.add(other);
  const text = paragraphs("# HTTP API: types", [...names].sort().map(section));
  return { name: "types", title: "Types", text };
}

function definition(schema, column) {
  if (schema.anyOf)
    return schema.anyOf
      .map((variant) => definition(variant, column))
      .join("\n\nor\n\n");
  if (!schema.properties) return typeOf(schema);
  const rows = fieldsOf(schema).map(([name, field]) => [
    name,
    typeOf(field),
    prose(field.description),
  ]);
  return table([column, "type", "meaning"], rows);
}

/** Returns the fields with their labels: the tag of a variant, then required and optional ones. */
function fieldsOf({ properties, required = [] }) {
  const rank = ([name, field]) =>
    Number(!("const" in field)) + Number(!required.includes(name));
  return Object.entries(properties)
    .sort((a, b) => rank(a) - rank(b))
    .map(([name, field]) => [
      `\`${name}${required.includes(name) ? "" : "?"}\``,
      field,
    ]);
}

function typeOf(schema) {
  const literal = (value) => `\`${JSON.stringify(value)}\``;
  if (schema.$ref)
    return `[${nameOf(schema)}](types.md#${nameOf(schema).toLowerCase()})`;
  if ("const" in schema) return literal(schema.const);
  if (schema.enum) return schema.enum.map(literal).join(" or ");
  if (schema.anyOf) return schema.anyOf.map(typeOf).join(" or ");
  if (schema.prefixItems)
    return `\\[${schema.prefixItems.map(typeOf).join(", ")}\\]`;
  if (schema.items) return `list of ${elementType(schema.items)}`;
  if (schema.properties)
    return `{ ${fieldsOf(schema)
      .map(([name, field]) => `${name}: ${typeOf(field)}`)
      .join(", ")} }`;
  if (schema.additionalProperties)
    return `map of ${elementType(schema.additionalProperties)}`;
  return [schema.type ?? "any JSON"].flat().join(" or ");
}

function elementType(schema) {
  return schema.anyOf || Array.isArray(schema.type)
    ? `(${typeOf(schema)})`
    : typeOf(schema);
}
