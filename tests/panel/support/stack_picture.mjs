// Takes the picture of the form for a new stack.

import { readFileSync } from "node:fs";

const EXAMPLE = new URL(
  "../../../examples/import/compose.yaml",
  import.meta.url,
);

/** Fills in the form on an empty Home, saves its picture at `path`, and closes it. */
export async function pictureStackForm(page, path) {
  const dialog = page.getByRole("dialog");
  await page.getByRole("button", { name: "Compose stack" }).click();

  const editor = dialog.getByRole("textbox", { name: "Compose text" });
  await editor.fill(
    readFileSync(EXAMPLE, "utf8")
      .replaceAll(/^#.*\n/gmu, "")
      .trim(),
  );
  await editor.press("Control+Home");
  await editor.blur();

  await dialog.screenshot({ path });
  await dialog.getByRole("button", { name: "Cancel" }).click();
}
