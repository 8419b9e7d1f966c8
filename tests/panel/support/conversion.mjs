// Provides forty files and a command that converts any ten of them, and the rest after a release.

import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const NUMBERS = Array.from({ length: 40 }, (_, index) => index + 10);

/** Lets the first ten jobs pass, whichever they are. Only one job can create a ticket's folder. */
const GATE = `cd "$(dirname "$0")"
for ticket in 0 1 2 3 4 5 6 7 8 9; do
  mkdir tickets/$ticket 2>/dev/null && echo "$1" >> early && exit
done
until [ -e released ]; do sleep 0.2; done
`;

export class Conversion {
  #home;

  constructor(home) {
    this.#home = home;
    for (const folder of ["in", "out", "tickets"])
      mkdirSync(join(home, folder), { recursive: true });
    for (const number of NUMBERS)
      writeFileSync(join(home, "in", `${number}.txt`), `text ${number}`);
    writeFileSync(join(home, "out", "10.loud"), "mine");
    writeFileSync(join(home, "gate.sh"), GATE);
  }

  /** Returns the labels of the form's fields, with their values. */
  get fields() {
    return [
      ["Folder with the files", join(this.#home, "in")],
      [
        "Command",
        `sh ${this.#home}/gate.sh {} && echo {} >> ${this.#home}/log; tr a-z A-Z < {} > {.}.loud`,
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
    const early = read("early").trim().split("\n");
    const runs = read("log").split("\n");
    assert.equal(early.length, 10);
    assert.deepEqual(
      runs.filter((file) => early.includes(file)).toSorted(),
      early.toSorted(),
    );
  }
}
