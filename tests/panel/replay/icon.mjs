// Draws stand-ins for the icons of apps, whose real logos belong to their projects.

import { crc32, deflateSync } from "node:zlib";

const SIDE = 64;
const COLOURS = [
  [170, 92, 195],
  [0, 130, 201],
  [96, 153, 38],
  [240, 90, 40],
  [23, 93, 220],
  [229, 160, 13],
  [18, 140, 126],
  [200, 40, 70],
  [60, 70, 90],
];
/** Each shape returns the distance of a point from its edge, which is negative inside. */
const SHAPES = [
  (x, y) => Math.abs(Math.hypot(x, y) - 14) - 4,
  (x, y) => Math.max(-x - 10, Math.abs(y) * 0.87 + x * 0.5 - 9),
  (x, y) => (Math.abs(x) + Math.abs(y) - 20) * 0.7,
  (x, y) => Math.hypot(Math.abs(x) - 9, Math.abs(y) - 9) - 7,
  (x, y) => Math.max(Math.abs(x) - 16, Math.abs(Math.abs(y) - 8) - 4),
];

/** Returns a PNG file. Neighbouring numbers differ in colour and shape. */
export function drawIcon(number) {
  const colour = COLOURS[number % COLOURS.length];
  const shape = SHAPES[number % SHAPES.length];
  const coverage = (distance) => Math.max(0, Math.min(1, 0.5 - distance));

  const bytes = [];
  for (let y = -SIDE / 2 + 0.5; y < SIDE / 2; y += 1) {
    // Each row begins with the number of its filter.
    bytes.push(0);
    for (let x = -SIDE / 2 + 0.5; x < SIDE / 2; x += 1) {
      const white = coverage(shape(x, y));
      const alpha = number % 2 ? 1 : coverage(Math.hypot(x, y) - SIDE / 2);
      bytes.push(...colour.map((c) => c + (255 - c) * white), 255 * alpha);
    }
  }

  return Buffer.concat([
    Buffer.from("\x89PNG\r\n\x1a\n", "latin1"),
    chunk("IHDR", Buffer.from([0, 0, 0, SIDE, 0, 0, 0, SIDE, 8, 6, 0, 0, 0])),
    chunk("IDAT", deflateSync(Buffer.from(bytes))),
    chunk("IEND", Buffer.alloc(0)),
  ]);
}

function chunk(type, data) {
  const body = Buffer.concat([Buffer.from(type), data]);
  const file = Buffer.alloc(body.length + 8);
  file.writeUInt32BE(data.length);
  body.copy(file, 4);
  file.writeUInt32BE(crc32(body), body.length + 4);
  return file;
}
