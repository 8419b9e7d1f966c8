// `node adoption.mjs PANEL adopt|release STACK` adopts a stack from Home, or releases it from its
// page. Each takes two clicks.

import { launch, open } from "./browser.mjs";
import { go } from "./harness.mjs";

/** This timeout leaves room for a copy and a restart on a busy machine. */
const TIMEOUT_MS = 180_000;

const [panel, action, name] = process.argv.slice(2);
const browser = await launch();
try {
  const { page } = await open(browser, panel);
  page.context().setDefaultTimeout(TIMEOUT_MS);
  const dialog = page.getByRole("dialog");
  const button = {
    name: `${action === "adopt" ? "Adopt" : "Release"} ${name}`,
  };
  const result = dialog.getByText(new RegExp(`^${name} is (adopted|released)`));

  if (action === "release") await go(page, `#/agents/${name}`);
  const opener = action === "adopt" ? button : { name: "Release…" };
  await page.getByRole("button", opener).click();
  await dialog.getByRole("button", button).click();
  await result.or(dialog.locator(".bad")).first().waitFor();
  if (!(await result.isVisible())) throw new Error(await dialog.innerText());
} finally {
  await browser.close();
}
