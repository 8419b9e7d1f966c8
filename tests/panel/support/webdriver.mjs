// Implements a WebDriver client for the real window. WebKitWebDriver starts and drives the app.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

/** Key of an element in WebDriver responses, from the specification. */
const ELEMENT = "element-6066-11e4-a52e-4f735466cecf";

/** Returns a port that is free at the moment. */
async function findFreePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  server.close();
  await once(server, "close");
  return port;
}

/** Polls until `check` returns a truthy value, for at most `timeoutMs`. */
export async function until(description, check, timeoutMs = 10_000) {
  const deadline = Date.now() + timeoutMs;
  let lastError;
  for (;;) {
    try {
      const result = await check();
      if (result) return result;
    } catch (error) {
      lastError = error;
    }
    if (Date.now() > deadline)
      throw new Error(`${description}: not within ${timeoutMs} ms`, {
        cause: lastError,
      });
    await pause(50);
  }
}

/** Drives the app under test, which starts with the given arguments and environment. */
export class App {
  #driver;
  #base;
  #session;

  static async open(binary, args, env) {
    const port = await findFreePort();
    const driver = spawn("WebKitWebDriver", [`--port=${port}`], {
      env: {
        ...process.env,
        TAURI_AUTOMATION: "true",
        TAURI_WEBVIEW_AUTOMATION: "true",
        ...env,
      },
      stdio: ["ignore", "ignore", "inherit"],
    });
    const app = await App.openThrough(`http://127.0.0.1:${port}`, binary, args);
    app.#driver = driver;
    return app;
  }

  /** Opens the app through a driver that something else has started, at the URL `base`. */
  static async openThrough(base, binary, args) {
    const app = new App();
    app.#base = base;
    await until("the driver listens", () => app.#request("GET", "/status"));
    const options = { "webkitgtk:browserOptions": { binary, args } };
    const session = await app.#request("POST", "/session", {
      capabilities: { alwaysMatch: options },
    });
    app.#session = `/session/${session.sessionId}`;
    return app;
  }

  async #request(method, path, body) {
    const response = await fetch(this.#base + path, {
      method,
      body: body === undefined ? undefined : JSON.stringify(body),
    });
    const { value } = await response.json();
    if (!response.ok)
      throw new Error(`${method} ${path}: ${value.error}: ${value.message}`);
    return value;
  }

  #requestInSession(method, path, body) {
    return this.#request(method, this.#session + path, body);
  }

  /** Runs a script in the page, and awaits its result. */
  async run(script, ...args) {
    const asyncScript = `const done = arguments[arguments.length - 1];
      const given = Array.prototype.slice.call(arguments, 0, -1);
      (async function () { ${script} }).apply(null, given)
        .then((value) => done({ value }), (error) => done({ error: String(error) }));`;
    const { value, error } = await this.#requestInSession(
      "POST",
      "/execute/async",
      {
        script: asyncScript,
        args,
      },
    );
    if (error !== undefined) throw new Error(error);
    return value;
  }

  /**
   * Waits for the element `tag` whose text or title is `text`, and clicks it once it is enabled.
   * The driver would also click a disabled button, which has no effect.
   */
  async clickButton(text, tag = "button") {
    const path = `//${tag}[normalize-space()="${text}" or @title="${text}"][not(@aria-disabled="true")]`;
    const element = await until(`an enabled ${tag} with the text ${text}`, () =>
      this.#requestInSession("POST", "/element", {
        using: "xpath",
        value: path,
      }),
    );
    await this.#requestInSession(
      "POST",
      `/element/${element[ELEMENT]}/click`,
      {},
    );
  }

  /** Clicks a link that closes its window, which leaves the driver without a window. */
  async clickAway(text) {
    try {
      await this.clickButton(text, "a");
    } catch (error) {
      if (!/no such window/.test(error.message)) throw error;
    }
  }

  /** Returns the text of the page. */
  text() {
    return this.run("return document.body.innerText");
  }

  /** Switches to the first window of the app whose title contains `part`. */
  async switchToWindow(part) {
    await until(`a window titled ${part}`, async () => {
      for (const handle of await this.#requestInSession(
        "GET",
        "/window/handles",
      )) {
        await this.#requestInSession("POST", "/window", { handle });
        if ((await this.#requestInSession("GET", "/title")).includes(part))
          return true;
      }
      return false;
    });
  }

  screenshot() {
    return this.#requestInSession("GET", "/screenshot");
  }

  /** Ends the app and its driver. */
  async end() {
    try {
      if (this.#session) await this.#requestInSession("DELETE", "");
    } catch {
      // The app may have ended by itself, as some tests expect.
    }
    this.#driver.kill();
    if (this.#driver.exitCode === null) await once(this.#driver, "exit");
  }
}
