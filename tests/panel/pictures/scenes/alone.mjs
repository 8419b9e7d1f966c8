// Three computers have just been installed, and none is paired.

import { readFileSync } from "node:fs";

import { dropText } from "../../support/drop.mjs";
import {
  findDialog,
  findSection,
  photograph,
  press,
  see,
  show,
  waitForCalm,
  WINDOW,
} from "../camera.mjs";
import { attic, kitchen } from "../computers.mjs";

const COMPOSE_FILE = new URL(
  "../../../../examples/import/compose.yaml",
  import.meta.url,
);
const PROGRAM = new URL("../../support/hello.py", import.meta.url);

export const pictures = {
  async "first-run"(page) {
    await show(page, "#/", WINDOW);
    for (const name of ["attic", "laptop"])
      await page.getByRole("button", { name: `Ask to join ${name}` }).waitFor();

    await waitForCalm();
    return page;
  },

  async "stack-form"(page) {
    await show(page, "#/");
    await press(page, "Compose stack");

    const text = readFileSync(COMPOSE_FILE, "utf8").replaceAll(/^#.*\n/gmu, "");
    const editor = page.getByRole("textbox", { name: "Compose text" });
    await editor.fill(text.trim());
    await editor.press("Control+Home");
    return findDialog(page);
  },

  async "start-agent"(page) {
    await show(page, "#/");
    await press(page, "Web service");
    await findSection(page, "Files").waitFor();

    await dropText(page, "hello.py", readFileSync(PROGRAM, "utf8"));
    await page.getByRole("button", { name: "Start hello" }).waitFor();
    return findDialog(page);
  },

  async demo(home) {
    const [page] = await Promise.all([
      home.context().waitForEvent("page"),
      press(home, "Try the demo"),
    ]);
    await page.setViewportSize({ ...WINDOW, height: 860 });
    await see(page, "Bid 25 credits");
    await see(page, "healthy");

    await photograph(page, "demo");
    await kitchen.run("unset COVEY_HOME; covey demo end");
  },

  async pairing(page) {
    await show(page, "#/");
    await attic.run("covey join 192.168.1.20");
    await page.getByRole("button", { name: "Accept attic" }).waitFor();

    await photograph(findSection(page, "attic wants to join"), "pairing");
    await attic.run("covey node withdraw");
  },
};
