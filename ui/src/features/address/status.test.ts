import { expect, test } from "vitest";

import type { AddressView, DomainView } from "$lib/ipc/bindings";

import { describeAddress, describeCertificate, describeComputer, holderReason } from "./status";

const READY = { node: "1", name: "pi", obstacle: null, command: null, caveat: null };
const UNPREPARED = {
  ...READY,
  node: "2",
  name: "nas",
  obstacle: "needs your permission",
  command: "sudo",
};
const DOWN: AddressView = {
  ip: "192.168.1.250",
  stack: null,
  state: "down",
  holder: null,
  text: "pi sees an unknown router",
  note: null,
  computers: [READY, UNPREPARED],
};
const DOMAIN: DomainView = {
  name: "new.org",
  provider: "desec",
  options: {},
  acme_url: "",
  state: "failed",
  certificate: { domain: "old.org", issued: 0, renews: 60, expires: 90 },
  error: "Wrong token.",
  next_attempt: 80,
  issuers: ["1"],
};

test("missing permission is a step to do, but hides no fault", () => {
  expect(describeAddress({ ...DOWN, computers: [UNPREPARED] }).tone).toBe("active");
  expect(describeAddress(DOWN)).toEqual({ tone: "bad", text: `doesn't work: ${DOWN.text}.` });
});

test("takeover is promised only for the cluster's address", () => {
  const held = { ...DOWN, holder: "3" };

  expect(describeComputer(READY, held).text).toBe("can take over.");
  expect(describeComputer(READY, { ...held, stack: "dns" }).text).toContain("when it runs dns");
});

test("failed request shows the old certificate until it expires", () => {
  const [failure, certificate] = describeCertificate(DOMAIN, 70);

  expect(failure?.text).toContain("Wrong token. Next attempt");
  expect(certificate?.text).toMatch(/\*\.old\.org is valid .* stays in use/u);
  expect(describeCertificate(DOMAIN, 90).at(-1)?.text).toContain("expired");
});

test("request without an issuer is not shown as under way", () => {
  const view: DomainView = { ...DOMAIN, state: "requesting", error: null, certificate: null };

  expect(describeCertificate(view, 0)).toMatchObject([{ tone: "moving" }]);
  expect(describeCertificate({ ...view, issuers: [] }, 0)).toMatchObject([{ tone: "warn" }]);
});

test("cluster needs a stationary admin that runs Linux", () => {
  const mac = { os: "macos", role: "admin" } as const;

  expect(holderReason([mac])).toContain("Raspberry Pi");
  expect(holderReason([mac, { os: "linux", role: "worker" }])).toContain("admin");
  expect(holderReason([{ os: "linux", role: "admin", portable: true }])).toContain("portable");
  expect(holderReason([mac, { os: "linux", role: "admin" }])).toBeNull();
});

test("taken port is mentioned", () => {
  expect(describeComputer({ ...READY, caveat: "443 is taken" }, DOWN).text).toContain("but 443");
});
