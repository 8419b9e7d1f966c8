// QR codes as SVG paths.

import { encode } from "uqr";

export type QrCode = {
  /** Number of modules on a side. */
  size: number;
  /** Dark modules as the path of an SVG element. */
  path: string;
};

/** Capacity of version 20 at correction level L, in bytes. Denser codes are hard to scan. */
const MAX_BYTES = 858;

/** Returns the code of a text; undefined if the text is too long. */
export function qrCode(text: string): QrCode | undefined {
  if (new TextEncoder().encode(text).length > MAX_BYTES) return undefined;
  const { size, data } = encode(text, { ecc: "L", border: 0 });
  const modules = data.flatMap((row, y) =>
    row.map((isDark, x) => (isDark ? `M${x} ${y}h1v1h-1z` : "")),
  );
  return { size, path: modules.join("") };
}
