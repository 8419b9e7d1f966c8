import { expect, test } from "vitest";

import { domainLine } from "$lib/format/shell";
import type { DnsProviderView } from "$lib/ipc/bindings";

import { domainDraft, domainRequest, draftReason, providerOptions } from "./domain";

const OVH: DnsProviderView = {
  id: "ovh",
  name: "OVHcloud",
  is_tested: false,
  fields: [
    { key: "endpoint", label: "Endpoint", is_secret: false, default: "ovh-eu" },
    { key: "key", label: "Application key", is_secret: true, default: null },
  ],
};
const DRAFT = { ...domainDraft(null), domain: " example.org ", provider: "ovh" };

test("secret is neither an option nor on the command line", () => {
  const values = { endpoint: "ovh-ca", key: " hunter2 ", token: "of another provider" };

  const request = domainRequest({ ...DRAFT, values }, OVH);

  expect(request.options).toEqual({ endpoint: "ovh-ca" });
  expect(request.secrets).toEqual({ key: "hunter2" });
  expect(domainLine(request)).toBe(
    "covey address domain example.org --provider ovh --option endpoint=ovh-ca",
  );
});

test("only fields without a default are required", () => {
  expect(draftReason(DRAFT)).toContain("provider");
  expect(draftReason(DRAFT, OVH)).toContain("Application key");
  expect(draftReason({ ...DRAFT, values: { key: "k" } }, OVH)).toBeNull();
});

test("root certificate is sent only with its authority", () => {
  const draft = { ...DRAFT, acmeRoot: "PEM" };

  expect(domainRequest(draft, OVH)).toMatchObject({ acme_url: null, acme_root: null });
  expect(domainRequest({ ...draft, acmeUrl: "https://ca/dir" }, OVH).acme_root).toBe("PEM");
});

test("untested provider is marked", () => {
  expect(providerOptions([OVH])["ovh"]?.label).toBe("OVHcloud (untested)");
  expect(providerOptions([{ ...OVH, is_tested: true }])["ovh"]).toEqual({ label: "OVHcloud" });
});
