import { expect, test } from "vitest";

import { agentNameFor, commandFor, entryFile, FILE_SERVER } from "./program";

test("file gives the name and the command", () => {
  expect([agentNameFor("My Bot.py"), commandFor("My Bot.py")]).toEqual([
    "my-bot",
    "python3 'My Bot.py'",
  ]);
  expect([commandFor("serve"), commandFor("index.html")]).toEqual(["./serve", FILE_SERVER]);
});

test("folder starts with its usual file, its page, or its only script", () => {
  expect(entryFile(["db.py", "main.py"])).toBe("main.py");
  expect(entryFile(["app.js", "index.html"])).toBe("index.html");
  expect(entryFile(["index.html", "server.js"])).toBe("server.js");
  expect(entryFile(["README.md", "weather.py"])).toBe("weather.py");
  expect(entryFile(["a.py", "b.py"])).toBeUndefined();
});
