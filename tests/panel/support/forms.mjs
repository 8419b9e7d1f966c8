// Fills in the forms, and reads the tables, that several test files use.

import { basename } from "node:path";

import { dropScript, dropText } from "./drop.mjs";
import { go } from "./harness.mjs";
import { PROGRAM } from "./program.mjs";

const EXAMPLES = new URL("../../../examples/agents/", import.meta.url).pathname;

/** Returns the names of an agent or its replicas. */
export function namesOf(name, copies) {
  if (copies === 1) return [name];
  return Array.from({ length: copies }, (_, i) => `${name}.${i + 1}`);
}

/** Starts an agent, or replicas on different nodes, from the dialog of `page`. */
export async function startFromForm(
  page,
  { builtin, name, copies = 1, capabilities = "", command, example },
) {
  await go(page, "#/agents");
  await page.getByRole("button", { name: "Start an agent" }).first().click();
  const dialog = page.getByRole("dialog");
  await dialog.getByText("Program", { exact: true }).click();
  if (example !== undefined) {
    await dialog.getByRole("region", { name: "Files" }).waitFor();
    await page.evaluate(dropScript(`${EXAMPLES}${example}`));
    await dialog
      .getByRole("button", { name: `Remove ${basename(example)}` })
      .waitFor();
    await dialog
      .getByLabel("Input and output")
      .selectOption({ label: "Accepts messages (JSON-RPC)" });
  }
  if (command !== undefined) await dialog.getByLabel("Command").fill(command);
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByText("Placement", { exact: true }).click();
  await dialog.getByLabel("Copies", { exact: true }).fill(String(copies));
  await dialog.getByLabel("Placement strategy").selectOption("spread");
  await dialog.getByText("More options").click();
  await dialog.getByLabel("Skills", { exact: true }).fill(capabilities);
  if (builtin !== undefined)
    await typeRuntime(dialog, { kind: "builtin", agent: builtin });
  await dialog.getByRole("button", { name: `Start ${name}` }).click();
  await dialog.waitFor({ state: "detached" });
  await go(page, copies === 1 ? "#/agents" : `#/agents/${name}`);
  for (const copy of namesOf(name, copies))
    await page
      .getByRole("row", { name: new RegExp(`${copy}\\b.*Running`) })
      .waitFor();
}

/** Replaces the runtime in the JSON of the form. */
async function typeRuntime(dialog, runtime) {
  await press(dialog, "JSON");
  const field = dialog.getByLabel("Specification (JSON)");
  await field.fill(
    JSON.stringify({ ...JSON.parse(await field.inputValue()), runtime }),
  );
  await press(dialog, "Form");
}

/** Returns the texts of the cells of a table or grid by row, without its head. */
export function readCells(table) {
  return table
    .locator("tbody tr, [role=rowgroup] [role=row]")
    .evaluateAll((rows) =>
      rows.map((row) =>
        Array.from(
          row.querySelectorAll("th, td, [role=gridcell]"),
          (cell) => cell.innerText,
        ),
      ),
    );
}

/** Presses the button with exactly this name. */
export const press = (part, name) =>
  part.getByRole("button", { name, exact: true }).click();

/** Fills in a field of the open dialog. */
export const fill = (page, label, text) =>
  page.getByRole("dialog").getByLabel(label, { exact: true }).fill(text);

/** Chooses Program in the open dialog Add, and fills in one that greets. */
export async function chooseProgram(page) {
  const dialog = page.getByRole("dialog");
  await dialog.getByText("Program", { exact: true }).click();
  await dialog.getByRole("region", { name: "Files" }).waitFor();
  await dropText(page, "agent.py", PROGRAM);
  await dialog.getByRole("button", { name: "Remove agent.py" }).waitFor();
  await dialog
    .getByLabel("Input and output")
    .selectOption({ label: "Accepts messages (JSON-RPC)" });
}
