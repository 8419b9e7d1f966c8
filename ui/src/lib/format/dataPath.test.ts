// Tests the names that people see for paths in snapshots and backups.

import { expect, test } from "vitest";

import { describeFile, describePath, folderToEnter } from "./dataPath";

const CONFIG = { source: "/srv/wiki/.config", data_path: "mounts/config-beb75c91" };
const OTHER = { source: "/srv/db/.config", data_path: "mounts/config-00000000" };

test("path starts at the name of its mount", () => {
  expect(describePath("mounts/config-beb75c91/a.txt", [CONFIG])).toBe(".config/a.txt");
  expect(describePath("data/mounts/config-beb75c91/a.txt", [])).toBe("config/a.txt");
  expect(describeFile("mounts/config-beb75c91", [CONFIG])).toBe(".config");
});

test("mounts with equal names show their sources", () => {
  expect(describePath("mounts/config-beb75c91/a", [CONFIG, OTHER])).toBe("/srv/wiki/.config/a");
});

test("names of the user's own files stay as they are", () => {
  expect(describePath("photos/img-20260101", [])).toBe("photos/img-20260101");
  expect(describeFile("mounts/config-beb75c91/img-20260101", [])).toBe("img-20260101");
});

test("browser passes through single folders, down to a mount", () => {
  const enter = (path: string, ...names: string[]) =>
    folderToEnter(
      path,
      names.map((name) => ({ name, kind: "folder" })),
    );

  expect(enter("", "mounts")).toBe("mounts");
  expect(enter("data/mounts", "config-beb75c91")).toBe("config-beb75c91");
  expect(enter("", "mounts", "volumes")).toBeUndefined();
  expect(enter("mounts/config-beb75c91", "themes")).toBeUndefined();
});
