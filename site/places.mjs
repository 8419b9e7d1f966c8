// Names the folders and programs with which the site is built.

import { join, resolve } from "node:path";

export const ROOT = resolve(import.meta.dirname, "..");
const TARGET = resolve(ROOT, process.env.CARGO_TARGET_DIR ?? "target");

/** mdBook reads `src` in this folder, and writes `html`. */
export const BOOK = join(TARGET, "site");
export const HTML = join(BOOK, "html");
export const COVEY = process.env.COVEY_BIN ?? join(TARGET, "debug/covey");
export const MDBOOK = process.env.MDBOOK ?? "mdbook";
