// Provides forty files and a command that converts ten of them, and the rest after a release.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const NUMBERS = Array.from({ length: 40 }, (_, index) => index + 10);

export class Conversion {
  #home;

  constructor(home) {
    this.#home = home;
    for (const folder of ["in", "out"])
      mkdirSync(join(home, folder), { recursive: true });
    for (const number of NUMBERS)
      writeFileSync(join(home, "in", `${number}.txt`), `text ${number}`);
    writeFileSync(join(home, "out", "10.loud"), "mine");
  }

  /** Returns the labels of the form's fields, with their values. */
  get fields() {
    const gate = `until [ {#} -le 10 ] || [ -e ${this.#home}/released ]; do sleep 0.2; done`;
    return [
      ["Folder with the files", join(this.#home, "in")],
      [
        "Command",
        `${gate}; echo {} >> ${this.#home}/log; tr a-z A-Z < {} > {.}.loud`,
      ],
      ["Folder for the results", join(this.#home, "out")],
      ["Name", "shout"],
    ];
  }

  release() {
    writeFileSync(join(this.#home, "released"), "");
  }

  /** Checks that all results have arrived, that no file was replaced, and that resuming repeated no work. */
  assertResults() {
    const read = (...path) => readFileSync(join(this.#home, ...path), "utf8");
    const texts = readdirSync(join(this.#home, "out")).map((name) =>
      read("out", name),
    );
    assert.deepEqual(texts.toSorted(), [
      ...NUMBERS.map((number) => `TEXT ${number}`),
      "mine",
    ]);
    assert.equal(read("out", "10.loud"), "mine");
    assert.equal(read("log").match(/^1\d\.txt$/gm).length, 10);
  }
}
