// Tests the built site: its OpenAPI description against real nodes, its references, and its search.

import assert from "node:assert/strict";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";

import { Validator } from "@seriousme/openapi-schema-validator";
import Ajv from "ajv/dist/2020.js";
import { generateApi } from "swagger-typescript-api";
import ts from "typescript";

import { launch } from "../tests/panel/support/browser.mjs";
import { Cluster } from "../tests/panel/support/cluster.mjs";
import { until } from "../tests/panel/support/webdriver.mjs";
import { covey } from "./command-line.mjs";
import { brokenLinks } from "./links.mjs";
import { schemaOf } from "./openapi.mjs";
import { BOOK, HTML, ROOT } from "./places.mjs";

/** This timeout leaves room for a busy machine. */
const TIMEOUT_MS = 60_000;
const OPENAPI = join(HTML, "openapi.json");
const api = JSON.parse(read(OPENAPI));

test("the description is valid OpenAPI", async () => {
  const validator = new Validator();

  assert.deepEqual(await validator.validate(OPENAPI), { valid: true });
  validator.resolveRefs();
  const ids = Object.values(api.paths).map(({ post }) => post.operationId);
  assert.equal(new Set(ids).size, ids.length);
});

test("fields of a specification with a default are optional", () => {
  const { AgentSpec, RestartRule } = api.components.schemas;

  assert.deepEqual(AgentSpec.required.toSorted(), ["name", "runtime"]);
  assert.deepEqual(RestartRule.required ?? [], []);
});

test("recorded requests, results and errors of real nodes match their schemas", () => {
  const ajv = new Ajv({
    strict: false,
    validateFormats: false,
    inlineRefs: false,
  });
  ajv.addSchema({ components: api.components }, "api");
  const mismatches = (body, value) => {
    const schema = JSON.parse(
      JSON.stringify(schemaOf(body)).replaceAll('"#/', '"api#/'),
    );
    return ajv.validate(schema, value) ? [] : [ajv.errorsText()];
  };
  const folder = join(ROOT, "tests/panel/recordings");
  const calls = readdirSync(folder).flatMap(
    (name) => JSON.parse(read(folder, name)).replies,
  );

  const findings = calls.flatMap(({ command, args, reply, error }) => {
    const { requestBody, responses } =
      api.paths[`/api/command/${command}`].post;
    const response = error ? api.components.responses.Error : responses[200];
    const texts = [
      ...mismatches(requestBody, args),
      ...mismatches(response, error ?? reply),
    ];
    return texts.map((text) => `${command}: ${text}`);
  });

  assert.ok(calls.length > 100);
  assert.deepEqual([...new Set(findings)], []);
  assert.notDeepEqual(
    mismatches(api.components.responses.Error, { code: "other" }),
    [],
  );
});

test("the program of the guide starts an agent through a generated client", async (t) => {
  const folder = temporaryFolder(t);
  await generateApi({
    input: OPENAPI,
    output: folder,
    fileName: "Api.ts",
    silent: true,
  });
  const cluster = new Cluster();
  t.after(() => cluster.end());
  const node = await cluster.start("studio");
  const { url, token } = JSON.parse(read(node.folder, "control.json"));
  const [, example] = /```ts\n([^]*?)```/.exec(
    read(ROOT, "docs/how-to/use-http-api.md"),
  );
  const source = `const { url, token } = ${JSON.stringify({ url, token })};\n${example}`;

  const { api: client } = await import(
    compile(folder, `${source}export { api };`)
  );

  const hasPrinted = async () => {
    const [agent] = (await client.agentList({})).data;
    if (agent?.phase !== "running") return false;
    const { data } = await client.agentLogs({ name: "clock" });
    return data.lines.some(({ text }) => text === "tick");
  };
  await until("clock runs and prints", hasPrinted, TIMEOUT_MS);
  await assert.rejects(
    client.agentStop({ name: "other" }),
    ({ status, error }) => status === 404 && error.code === "unknown_agent",
  );
});

test("the reference has every command and option of the manual", (t) => {
  const folder = temporaryFolder(t);
  covey("manual", folder);
  const pages = join(BOOK, "src/docs/reference/command-line");
  const sections = readdirSync(pages).flatMap((name) =>
    read(pages, name).split(/^#+ (?=covey)/m),
  );
  const manualName = (section) =>
    `${section.split("\n")[0].replaceAll(" ", "-")}.1`;
  const texts = new Map(
    sections.map((section) => [manualName(section), section]),
  );

  const missing = readdirSync(folder).flatMap((name) => {
    if (!texts.has(name)) return [name];
    const options = read(folder, name)
      .replaceAll("\\-", "-")
      .match(/(?<=\\fB)--[\w-]+/g);
    const text = texts.get(name) + texts.get("covey.1");
    return options
      .filter((option) => !text.includes(option))
      .map((option) => `${name} ${option}`);
  });

  assert.deepEqual(missing, []);
});

test("the search leads to the tutorial on backups", async (t) => {
  const browser = await launch();
  t.after(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(TIMEOUT_MS);

  await page.goto(`${pathToFileURL(join(HTML, "index.html"))}?search=backup`);
  await page
    .locator('#mdbook-searchresults a[href*="tutorials/backup"]')
    .first()
    .click();

  await page
    .getByRole("heading", { name: "Set up a nightly backup", exact: true })
    .waitFor();
});

test("links to a missing file or anchor are found", (t) => {
  const folder = temporaryFolder(t);
  const links = ["#a", "a.html#a", "https://example.org", "#b", "b.html"];
  const html = links.map((link) => `<a href="${link}"></a>`).join("");
  writeFileSync(join(folder, "a.html"), `<p id="a">${html}</p>`);

  assert.deepEqual(brokenLinks(folder), [
    "a.html: #b leads nowhere",
    "a.html: b.html leads nowhere",
  ]);
});

/** Checks the types of a program in `folder`, and returns the address of its JavaScript. */
function compile(folder, source) {
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  writeFileSync(join(folder, "main.ts"), source);
  const options = {
    strict: true,
    skipLibCheck: true,
    module: ts.ModuleKind.NodeNext,
  };
  const program = ts.createProgram([join(folder, "main.ts")], options);
  const toText = ({ messageText }) =>
    ts.flattenDiagnosticMessageText(messageText, "\n");
  assert.deepEqual(ts.getPreEmitDiagnostics(program).map(toText), []);
  program.emit();
  return pathToFileURL(join(folder, "main.js"));
}

function temporaryFolder(t) {
  const folder = mkdtempSync(join(tmpdir(), "covey-site-"));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

function read(...parts) {
  return readFileSync(join(...parts), "utf8");
}
