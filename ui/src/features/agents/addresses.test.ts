import { expect, test } from "vitest";

import { addressDraft, addressFields, hostsFault, publishedFault } from "./addresses";

test("addresses of a port return from the form unchanged", () => {
  const fields = { hosts: ["shop.lan", "*.shop.lan"], published: 8_080, affinity: true };

  expect(addressFields(addressDraft(fields), "http")).toEqual(fields);
  expect(addressFields(addressDraft(fields), "tcp")).toEqual({ affinity: true });
  expect(addressFields(addressDraft(), "http")).toEqual({});
});

test("names and numbers of Covey itself are refused", () => {
  expect(hostsFault({ hosts: ["nas", "*.example.org"] })).toBeUndefined();
  for (const host of ["shop.local", "localhost", "10.0.0.1", "*.org", "shop.lan:80"])
    expect(hostsFault({ hosts: [host] })).toContain(host);
  expect(publishedFault({ published: 8_080 })).toBeUndefined();
  expect(publishedFault({ published: 4_702 })).toBeDefined();
});
