import { expect, test } from "vitest";

import { publicPart, withoutPrivate } from "./report";

test("report has no environment, files or messages of agents", () => {
  const agents = [
    {
      id: "site",
      runtime: { kind: "program", command: ["serve", "--token=1"], env: { KEY: "2" }, files: [] },
      last_exit: { reason: { kind: "exited", code: 1 }, tail: ["password 3"] },
    },
  ];
  expect(withoutPrivate(agents)).toEqual([
    {
      id: "site",
      runtime: { kind: "program", command: "removed", env: "removed", files: "removed" },
      last_exit: { reason: { kind: "exited", code: 1 }, tail: "removed" },
    },
  ]);

  const stamp = { wall: 1, counter: 0, node: "a" };
  const payload = { kind: "reported", type: "shop.paid", body: { card: "4" } } as const;
  expect(publicPart({ origin: "a", seq: 1, stamp, actor: null, payload })).toEqual({
    ...{ origin: "a", seq: 1, stamp },
    payload: { kind: "reported" },
  });
});

test("report has the host of a webhook, and not its password", () => {
  const value = "https://bot:pass@a.example/T0/B1 ntfy:http://b.example/topic mailto:c@d.example";
  expect(withoutPrivate({ key: "alerts.notify", value })).toEqual({
    key: "alerts.notify",
    value: "https://a.example/… ntfy:http://b.example/… mailto:c@d.example",
  });
});

test("report omits the login of the mail server", () => {
  expect(withoutPrivate("smtps://ann@a.example:p/ss@mail.example")).toBe("smtps://…");
});
