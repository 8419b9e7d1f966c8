import { execFileSync, spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { afterEach, beforeEach, expect, test, vi } from "vitest";

import script from "./backup.sh?raw";

// Each backup starts a dozen processes, which is slow on a busy machine.
vi.setConfig({ testTimeout: 120_000 });

let home: string;
let day: number;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "covey backup "));
  day = 10;
  for (const folder of ["photos", "disk", "bin"]) mkdirSync(join(home, folder));
  writeFileSync(join(home, "photos/cat.jpg"), randomBytes(10_000));
  replaceProgram("date", 'echo "2030-01-$DAY-020000"');
  replaceProgram("sync", "");
});

afterEach(() => {
  rmSync(home, { recursive: true });
});

function replaceProgram(name: string, text: string): void {
  writeFileSync(join(home, "bin", name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
}

/** Lets GNU tar write its archive, and then end with `code`. */
function endTarWith(code: number): void {
  const tar = execFileSync("sh", ["-c", "command -v tar"], { encoding: "utf8" }).trim();
  replaceProgram(
    "tar",
    `case $1 in --version) echo GNU;; -c*) ${tar} "$@"; exit ${code};; *) ${tar} "$@";; esac`,
  );
}

/** Runs the backups of the next nights, and expects each to end with `code`. */
function backUp(nights: number, code = 0, schedule = "nightly"): void {
  for (let night = 0; night < nights; night += 1) {
    day += 1;
    const env = {
      ...{ SOURCE: "~/photos", DESTINATION: join(home, "disk"), SCHEDULE: schedule },
      ...{ PATH: `${home}/bin:${process.env["PATH"] ?? ""}`, DAY: String(day), HOME: home },
    };
    const { status, stderr } = spawnSync("sh", ["-c", script], { env, encoding: "utf8" });
    expect(status, stderr).toBe(code);
  }
}

/** Returns the files on the disk; an archive as its day with its suffix. */
const archives = () =>
  readdirSync(join(home, "disk"))
    .map((name) => name.replace(/^photos-2030-01-(\d+)-020000-\d+(.*)\.tar\.gz$/u, "$1$2"))
    .toSorted()
    .join(" ");

test("newest seven archives stay, and those of another schedule", () => {
  backUp(1, 0, "weekly");
  backUp(9);

  expect(archives()).toBe("11 14 15 16 17 18 19 20");
});

test("archives of changing files never replace a complete one", () => {
  backUp(1);
  endTarWith(1);
  backUp(8);

  expect(archives()).toMatch(/^11 13-changed( \d+-changed){6}$/u);
});

test("failed backup and empty folder add nothing and delete nothing", () => {
  backUp(7);
  endTarWith(2);
  backUp(1, 1);
  endTarWith(0);
  rmSync(join(home, "photos/cat.jpg"));
  backUp(1, 1);

  expect(archives()).toBe("11 12 13 14 15 16 17");
});

test("last archive before the folder shrank stays", () => {
  backUp(1);
  writeFileSync(join(home, "photos/cat.jpg"), randomBytes(5_000));
  backUp(8);

  expect(archives()).toBe("11-kept 13 14 15 16 17 18 19");
});
