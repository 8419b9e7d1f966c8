import { readFileSync } from "node:fs";

import { expect, test } from "vitest";

import { stepsOf } from "./sheet";
import { CREDENTIALS, draftFault, draftOf, targetOf } from "./target";

test.each([
  "/mnt/usb/covey",
  "D:\\covey",
  "sftp:ada@example.org@nas:/backup:1",
  "sftp://ada@nas:23/relative",
  "sftp://ada@[::1]:22//absolute",
  "s3:http://nas:9000/bucket/folder",
  "rclone:drive:covey",
])("form keeps the address %s", (repository) => {
  expect(draftFault(draftOf(repository))).toBeNull();
  expect(targetOf(draftOf(repository))).toEqual({ repository });
});

test.each(["folder", "sftp", "s3", "rclone"] as const)("empty %s form is refused", (kind) => {
  expect(draftFault({ ...draftOf(""), kind })).not.toBeNull();
});

test.each(["nas:2222", "sftp://nas", "ada@nas"])("server %s is refused", (host) => {
  expect(draftFault({ ...draftOf("sftp:ada@nas:covey"), host })).toContain("server's name");
});

test.each(["s3://photos", "My Photos"])("bucket %s is refused", (bucket) => {
  expect(draftFault({ ...draftOf("s3:https://nas/photos"), bucket })).toContain("bucket's name");
});

test("credentials in fields that are no longer shown are not sent", () => {
  const repository = "sftp:ada@nas:covey";
  const draft = draftOf(repository);
  Object.assign(draft.credentials, { ssh_password: "pass ", ssh_key: "own\n", region: "eu" });
  draft.newKey = { private_key: "new", public_key: "public" };

  expect(targetOf(draft)).toEqual({ repository, ssh_password: "pass " });
  expect(targetOf({ ...draft, login: "own_key" })).toEqual({ repository, ssh_key: "own" });
  expect(targetOf({ ...draft, login: "new_key" })).toEqual({ repository, ssh_key: "new" });
});

test("fields for typing from paper have the labels that the node puts on the sheet", () => {
  const source = new URL("../../../../node-core/types/src/backup/target.rs", import.meta.url);
  const matches = readFileSync(source, "utf8").matchAll(/Credential::\w+\("(.+?)", self\.(\w+)/gu);

  const onSheet = [...matches].map(([, label, key]) => ({ key, label }));
  expect(Object.values(CREDENTIALS).flat()).toEqual(onSheet);
});

test("sheet for rclone says how to sign in again", () => {
  expect(stepsOf({ repository: "rclone:drive:covey" }).join(" ")).toContain("rclone config");
  expect(stepsOf({ repository: "/mnt/usb" }).join(" ")).not.toContain("rclone");
});
