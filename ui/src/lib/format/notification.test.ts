import { expect, test } from "vitest";

import { mailServerText, parseMailServer, parseTarget, targetText } from "./notification";

test("typed address becomes a word of the setting, or is refused", () => {
  expect(targetText("ntfy", " my-topic ")).toBe("ntfy:https://ntfy.sh/my-topic");
  expect(targetText("mail", "ann@example.org")).toBe("mailto:ann@example.org");
  expect(targetText("webhook", "https://example.org/a b")).toBeUndefined();
  expect(parseTarget("mailto:a@b")).toEqual({ kind: "mail", address: "a@b" });
});

test("mail server keeps a password with any characters", () => {
  const server = {
    ...{ scheme: "smtp" as const, host: "mail.example.org:587", from: "covey@example.org" },
    ...{ user: "ann@example.org", password: "p@ss: wörd%?from=" },
  } as const;

  expect(parseMailServer(mailServerText(server))).toEqual(server);
  expect(parseMailServer("smtps://ann@example.org:pw@host").user).toBe("ann@example.org");
});

test("reference to a secret is not shown in an address, and survives the form", () => {
  const server = "smtps://ann:${alerts.smtp/CREDENTIAL_1a}@mail.example.org";

  expect(parseTarget("ntfy:https://ntfy.sh/${alerts.notify/CREDENTIAL_1a}").address).toBe(
    "https://ntfy.sh/… (1a)",
  );
  expect(mailServerText(parseMailServer(server))).toBe(server);
});
