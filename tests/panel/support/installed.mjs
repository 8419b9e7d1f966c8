// `node installed.mjs DRIVER PROGRAM LINK STACK…` opens an installed app through the WebKitWebDriver
// at the URL DRIVER, joins with the invite LINK, and adopts each STACK from Home.

import { writeFileSync } from "node:fs";

import { App, until } from "./webdriver.mjs";

/** This timeout leaves room for a copy and a restart on a busy machine. */
const TIMEOUT_MS = 180_000;

const [driver, program, link, ...stacks] = process.argv.slice(2);
const app = await App.openThrough(driver, program, []);
const shows = (text) =>
  until(text, async () => (await app.text()).includes(text), TIMEOUT_MS);

/** Waits for a button within `scope` whose label is `name`, and presses it once it is enabled. */
const press = (scope, name) =>
  until(
    `the button ${name}`,
    () =>
      app.run(
        `const [scope, name] = arguments;
        const button = [...document.querySelectorAll(scope + " button")].find(
          (one) => (one.getAttribute("aria-label") ?? one.textContent).trim() === name,
        );
        if (!button || button.disabled || button.ariaDisabled === "true") return false;
        button.click();
        return true;`,
        scope,
        name,
      ),
    TIMEOUT_MS,
  );

try {
  await app.switchToWindow("");
  await shows("Computers");
  await app.clickButton("Computers", "a");
  await shows("Invite link or address");
  await app.run(
    `const field = document.querySelector("[data-do=join] form input");
    field.value = arguments[0];
    field.dispatchEvent(new Event("input", { bubbles: true }));`,
    link,
  );
  await press("[data-do=join] form", "Join");

  await app.clickButton("Home", "a");
  for (const stack of stacks) {
    await press("main", `Adopt ${stack}`);
    await press("dialog", `Adopt ${stack}`);
    await shows(`${stack} is adopted`);
    await press("dialog", "Done");
  }
  await until(
    "no stack is left to adopt",
    async () => !(await app.text()).includes("Stacks in Docker Compose"),
    TIMEOUT_MS,
  );
} finally {
  writeFileSync("window.png", await app.screenshot(), "base64");
}
