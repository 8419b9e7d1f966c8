import * as fc from "fast-check";
import { expect, test } from "vitest";

import { formatRoute, PAGES, parseRoute } from "./address";

test("route survives a round trip through the address", async () => {
  const query = fc.dictionary(fc.stringMatching(/^[a-z]{1,8}$/), fc.string({ minLength: 1 }));
  const id = fc.option(fc.stringMatching(/^[a-z0-9][a-z0-9 ._?#%&/-]{0,19}[a-z0-9]$/), {
    nil: null,
  });
  await fc.assert(
    fc.property(fc.constantFrom(...PAGES), id, query, (page, id, query) => {
      const route = { page, id: page === "home" ? null : id, query: { ...query } };

      expect(parseRoute(formatRoute(route))).toEqual(route);
    }),
  );
});

test("address with an unknown page resolves to the home page", () => {
  expect(parseRoute("#/nonsense/x")).toEqual({ page: "home", id: null, query: {} });
  expect(parseRoute("").page).toBe("home");
});

test("invalid percent escape is kept literally", () => {
  expect(parseRoute("#/agents/%E0%A4%A").id).toBe("%E0%A4%A");
});
