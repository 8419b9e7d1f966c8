import { encode } from "uqr";
import { expect, test } from "vitest";

import { qrCode } from "./qr";

test("path has a square at the column and row of each dark module", () => {
  const link = "covey://agent/web";
  const { data } = encode(link, { ecc: "L", border: 0 });
  const { path } = qrCode(link)!;

  const drawnModules = data.map((row, y) => row.map((_, x) => path.includes(`M${x} ${y}h1v1h-1z`)));

  expect(drawnModules).toEqual(data);
});

test("longer link gets a larger code, and one beyond the largest gets none", () => {
  expect(qrCode("a".repeat(17))?.size).toBe(21);
  expect(qrCode("a".repeat(18))?.size).toBe(25);
  expect(qrCode("a".repeat(858))?.size).toBe(97);
  expect(qrCode("a".repeat(859))).toBeUndefined();
});
