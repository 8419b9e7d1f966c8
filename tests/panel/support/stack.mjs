// `node stack.mjs PANEL add|edit TEXT` adds or edits the stack `wiki` through the panel.

import assert from "node:assert/strict";

import { launch, open } from "./browser.mjs";
import { expectAccessible, go } from "./harness.mjs";

/** This timeout leaves room for a container on a busy machine. */
const TIMEOUT_MS = 90_000;

const [panel, step, text] = process.argv.slice(2);
const browser = await launch();
try {
  const { page, faults } = await open(browser, panel);
  page.context().setDefaultTimeout(TIMEOUT_MS);
  // The desktop window does this, and the editor has to load there too.
  await page.evaluate(() => void Object.freeze(Object.prototype));

  const dialog = page.getByRole("dialog");
  await { add, edit }[step](page, dialog).catch(async (cause) => {
    const shown = [...(await dialog.allInnerTexts()), ...faults].join("\n");
    throw new Error(`the dialog and the console show: ${shown}`, { cause });
  });
  assert.deepEqual(faults, []);
} finally {
  await browser.close();
}

async function add(page, dialog) {
  await press(page, "Compose stack");
  await paste(dialog.getByRole("textbox", { name: "Compose text" }));
  await press(dialog, "Show plan");
  await dialog.getByText("Enter a name.").waitFor();
  await dialog.getByLabel("Name", { exact: true }).fill("wiki");
  await press(dialog, "Show plan");

  await dialog.getByLabel("DB_PASSWORD").fill("horse-battery");
  await press(dialog, "Start wiki");
  await dialog.getByText("wiki has started.").waitFor();
}

async function edit(page, dialog) {
  await go(page, "#/agents/wiki?tab=compose");
  await page.locator("main .kind", { hasText: "Stack" }).waitFor();
  const editor = page.getByRole("textbox", { name: "compose.yaml" });
  await editor.press("Control+a");
  await page.keyboard.insertText(text);
  const password = page.getByLabel("DB_PASSWORD", { exact: true });
  assert.equal(await password.inputValue(), "");
  await press(page, "Review changes");

  await dialog.getByText("+ content: welcome").waitFor();
  await press(dialog, "Update wiki");
  await dialog.getByText("wiki is updated.").waitFor();
  await press(dialog, "Done");

  await page.reload();
  await page.getByText("content: welcome").waitFor();
  await expectAccessible(page);
  await go(page, "#/agents/wiki?tab=versions");
  await page.getByText("− content: hello").waitFor();
}

function paste(editor) {
  return editor.evaluate((element, pasted) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", pasted);
    element.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
  }, text);
}

function press(scope, name) {
  return scope.getByRole("button", { name, exact: true }).click();
}
