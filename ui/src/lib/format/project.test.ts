import { expect, test } from "vitest";

import type { Project, ProjectService } from "$lib/ipc/bindings";

import { accessOf, localVolumes } from "./project";

const privileges = {
  privileged: false,
  host_pid: false,
  gpus: null,
  devices: [],
  cap_add: [],
  security_opt: ["no-new-privileges:true"],
};
const service = (values: object) =>
  ({
    privileges,
    network: "project",
    volumes: [],
    ...values,
  }) as unknown as ProjectService;

test("named volumes move, and folders and external volumes stay", () => {
  const project: Project = {
    services: {
      db: service({ volumes: ["db:/db", "/srv/photos:/photos:ro"] }),
      web: service({ volumes: ["shared:/shared", "/srv/photos:/www"] }),
    },
    external_volumes: ["shared"],
  };

  expect(localVolumes(project)).toEqual(["/srv/photos", "shared"]);
});

test("access to the computer is named, and restrictions are not", () => {
  const devices = { ...privileges, devices: ["/dev/dri:/dev/dri"] };

  expect(accessOf(service({ volumes: ["db:/db"] }))).toEqual([]);
  expect(accessOf(service({ network: "host", privileges: devices }))).toEqual([
    "its network",
    "/dev/dri",
  ]);
});
