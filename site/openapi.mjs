// Derives the OpenAPI description from the TypeScript bindings of the table of commands.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { createGenerator } from "ts-json-schema-generator";
import ts from "typescript";

import { withOptionalDefaults } from "./defaults.mjs";
import { BOOK, ROOT } from "./places.mjs";

const BINDINGS = join(ROOT, "ui/src/lib/ipc/bindings.ts");
const SCHEMAS = "#/components/schemas/";

/**
 * TypeScript has one type for numbers, but the node refuses `5.0` where it expects an integer.
 * Numbers in arguments are therefore integers, except in these types.
 */
const FRACTIONAL_ARGUMENTS = ["ReportMetric"];

export async function describeApi(version) {
  const definitions = readSchemas();
  const signatures = definitions.Commands.properties;
  const commands = await readCommands();
  const paths = Object.fromEntries(
    commands.map((command) => [
      `/api/command/${command.name}`,
      { post: operation(command, signatures[command.name].properties) },
    ]),
  );
  const responses = {
    Error: {
      description: "The command failed.",
      ...json({ $ref: `${SCHEMAS}ApiError` }),
    },
  };
  const requests = Object.values(paths).map(({ post }) => post.requestBody);
  for (const name of reachable(requests, definitions))
    if (!FRACTIONAL_ARGUMENTS.includes(name))
      walk(definitions[name], narrowToInteger);
  const names = reachable([paths, responses], definitions);
  return {
    openapi: "3.1.0",
    info: {
      title: "Covey",
      version,
      description:
        "Commands of a node. Its address and token are in `control.json` in its data folder.",
      license: { name: "Apache-2.0 or MIT", identifier: "Apache-2.0 OR MIT" },
    },
    servers: [{ url: "http://127.0.0.1:4702" }],
    security: [{ token: [] }],
    tags: [...new Set(commands.map(nounOf))].sort().map((name) => ({ name })),
    paths,
    components: {
      securitySchemes: { token: { type: "http", scheme: "bearer" } },
      responses,
      schemas: Object.fromEntries(
        names.map((name) => [name, definitions[name]]),
      ),
    },
  };
}

/** Returns the name of the schema to which `reference` refers. */
export function nameOf(reference) {
  return reference.$ref.split("/").at(-1);
}

/** Returns the schema of a request or a response. */
export function schemaOf(body) {
  return body.content["application/json"].schema;
}

function json(schema) {
  return { content: { "application/json": { schema } } };
}

function nounOf(command) {
  return command.name.split(".")[0];
}

function operation(command, { args, reply }) {
  return {
    operationId: command.name.replace(/[._](.)/g, (_, letter) =>
      letter.toUpperCase(),
    ),
    tags: [nounOf(command)],
    summary: command.title,
    description: `${command.description} Least role: ${command.role}.`,
    requestBody: { required: true, ...json(args) },
    responses: {
      200: { description: "Result of the command.", ...json(reply) },
      default: { $ref: "#/components/responses/Error" },
    },
  };
}

async function readCommands() {
  const code = ts.transpile(readFileSync(BINDINGS, "utf8"), {
    module: ts.ModuleKind.ESNext,
  });
  return (await import(`data:text/javascript,${encodeURIComponent(code)}`))
    .COMMANDS;
}

function readSchemas() {
  const path = join(BOOK, "bindings.ts");
  mkdirSync(BOOK, { recursive: true });
  writeFileSync(path, withOptionalDefaults(readFileSync(BINDINGS, "utf8")));
  // A later version may add fields, which a client must accept.
  const options = {
    path,
    skipTypeCheck: true,
    additionalProperties: true,
  };
  // The copy separates the parts that the generator shares between schemas.
  const { definitions } = JSON.parse(
    JSON.stringify(createGenerator(options).createSchema("*")),
  );
  walk(definitions, toOpenApi);
  return definitions;
}

/** Changes a schema from draft 7 to the dialect of OpenAPI 3.1, and its text from Rust to JSON. */
function toOpenApi(schema) {
  if (schema.$ref) schema.$ref = SCHEMAS + nameOf(schema);
  if (schema.additionalProperties?.not) schema.additionalProperties = false;
  if (Array.isArray(schema.items)) {
    schema.prefixItems = schema.items;
    delete schema.items;
  }
  if (typeof schema.description === "string")
    schema.description = schema.description
      .replace(/\[(`[^`]+`)\](\([^)]*\))?/g, "$1")
      .replace(/\[([^\]]+)\]\(\w+::[^)]*\)/g, "$1")
      .replaceAll("`Self::", "`")
      .replaceAll("`None`", "`null`");
}

function narrowToInteger(schema) {
  if (![schema.type].flat().includes("number")) return;
  const narrow = (type) => (type === "number" ? "integer" : type);
  schema.type = Array.isArray(schema.type)
    ? schema.type.map(narrow)
    : "integer";
  schema.format = "int64";
}

/** Returns the sorted names of the schemas that `start` uses, at any depth. */
function reachable(start, definitions) {
  const names = new Set();
  const collect = (schema) =>
    schema.$ref?.startsWith(SCHEMAS) && names.add(nameOf(schema));
  walk(start, collect);
  for (const name of names) walk(definitions[name], collect);
  return [...names].sort();
}

function walk(value, visit) {
  if (value === null || typeof value !== "object") return;
  visit(value);
  for (const child of Object.values(value)) walk(child, visit);
}
