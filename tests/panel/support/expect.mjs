// Provides assertions that retry until a deadline.

import { expect as baseExpect } from "playwright/test";

import { TIMEOUT_MS } from "./seed.mjs";

/** Retries assertions about a locator or a page, and those of `expect.poll`. */
export const expect = baseExpect.configure({ timeout: TIMEOUT_MS });

/** Repeats `check`, which reads the page and asserts, until it passes. Returns its result. */
export async function eventually(check) {
  let result;
  await expect(async () => {
    result = await check();
  }).toPass({ timeout: TIMEOUT_MS });
  return result;
}
