// Validation of the agent form.

import { confinementFault } from "$features/files/confinement";
import { UNLIMITED_MIB } from "$lib/format/agent";
import { nameFault, secretNameFault } from "$lib/format/id";
import { count } from "$lib/format/number";
import { standaloneService } from "$lib/format/project";

import { hostsFault, publishedFault } from "./addresses";
import { type Draft, filled, keepsState, MAX_STOP_MS, toUnlinkedSpec, splitList } from "./spec";

/** Validation errors of the fields other than the name. */
export type Faults = Partial<
  Record<
    | "command"
    | "image"
    | "volumes"
    | "folder"
    | "confinement"
    | "port"
    | "origins"
    | "hosts"
    | "published"
    | "healthPath"
    | "healthTimeout"
    | "address"
    | "replicas"
    | "memory"
    | "cpu"
    | "start"
    | "stop"
    | "variables"
    | "secrets"
    | "morePorts"
    | "near"
    | "apart"
    | "class"
    | "group"
    | "order"
    | "dependsOn"
    | "name",
    string
  >
>;

const MAX_RELATIONS = 32;
const IMAGE = /^[A-Za-z0-9][\w.\-/:@]*$/;
/** `NAME:/PATH` or `/FOLDER:/PATH`, with options such as `ro`. */
const VOLUME = /^(?:[A-Za-z0-9][\w.-]*|\/[^:]*):\/[^:]*(?::[a-zA-Z,]+)?$/;
/** Maximum length of a name. */
const MAX_NAME = 64;

/** Name of an agent, or an origin. */
const PAGE = /^(?:[\w.-]+|[a-z][a-z\d+.-]*:\/\/[\w.:[\]-]+|(?!https?:)[a-z][a-z\d+.-]*:\/\/\*)$/;

/**
 * Returns the errors for which the node would reject `draft` or never run it, as far as the panel
 * can tell.
 */
export function faultsOf(draft: Draft): Faults {
  // The specification omits the fields that the template hides.
  const spec = toUnlinkedSpec(draft);
  const { runtime } = spec;
  const port = spec.ports?.[0];
  const folder = runtime.kind === "program" ? (runtime.folder ?? "") : "";
  const container = standaloneService(runtime);
  const volumes = container?.volumes ?? [];
  const near = splitList(draft.near);
  const apart = splitList(draft.apart);
  const conflictingName = near.find((name) => apart.includes(name));
  // Replicas are named `NAME.N`, which adds a dot and the digits of the number.
  const suffixLength = draft.replicas > 1 ? String(draft.replicas).length + 1 : 0;
  const group = draft.group.trim();
  const hasCommand = runtime.kind !== "program" || runtime.command.length > 0;
  const isImage = draft.template !== "container" || IMAGE.test(draft.image.trim());
  const invalidVolume = volumes.find((volume) => !VOLUME.test(volume));
  const secrets = spec.secrets ?? [];
  const variables =
    "env" in (container ?? runtime) ? filled(draft.variables).map(({ key }) => key) : [];
  const hasFiles = draft.files.length + draft.paths.length > 0 || draft.tree !== "";
  const hasSlash = draft.protocol === "http" && spec.name.includes("/");
  const faults: Record<keyof Faults, string | undefined> = {
    command: hasCommand ? undefined : "Enter the command of the program",
    image: isImage ? undefined : "Enter the name of an image, for example nginx:1",
    volumes:
      invalidVolume &&
      `${invalidVolume}: enter a name or a full path, and a full path in the container`,
    folder: folderFault(folder, hasFiles),
    confinement: runtime.kind === "program" ? confinementFault(draft.confinement) : undefined,
    port: port?.number == null ? undefined : outOfBounds(port.number, 1, 65_535),
    origins: (port?.origins ?? []).every((origin) => PAGE.test(origin))
      ? undefined
      : "Names of agents, or addresses without a path",
    hosts: hostsFault(port),
    published: publishedFault(port),
    healthPath: isRelative(port?.health.path ?? "") ? "A path, for example /health" : undefined,
    healthTimeout: outOfBounds(port?.health.timeout_ms ?? 100, 100, 86_400_000),
    address: hasSlash ? "Leave out the /, because the name is part of the address" : undefined,
    replicas: outOfBounds(draft.replicas, 1, 256),
    memory: draft.memoryMib === null ? undefined : outOfBounds(draft.memoryMib, 1, UNLIMITED_MIB),
    cpu: outOfBounds(draft.cpuPercent ?? 1, 1, 102_400),
    start: outOfBounds(draft.startMs, 1, 3_600_000),
    stop: outOfBounds(draft.stopMs ?? 0, 0, MAX_STOP_MS),
    variables: variables.some((name) => name === "" || name.includes("="))
      ? "Each variable needs a name without =."
      : repetitionFault([...variables, ...new Set(secrets)]),
    secrets: secrets.map(secretNameFault).find(Boolean) ?? repetitionFault(secrets),
    morePorts: draft.morePorts
      .map(({ number }) => (number === null ? undefined : outOfBounds(number, 1, 65_535)))
      .find(Boolean),
    class: draft.class === "exclusive" ? exclusiveFault(draft) : undefined,
    group: group === "" ? undefined : nameFault(group),
    order: outOfBounds(draft.groupOrder, 0, 4_294_967_295),
    near:
      relationFault(near, spec.name) ??
      (conflictingName === undefined
        ? undefined
        : `${conflictingName} cannot be on the same and on a different computer`),
    apart: relationFault(apart),
    dependsOn: relationFault(splitList(draft.dependsOn), spec.name),
    name:
      spec.name.length <= MAX_NAME && spec.name.length + suffixLength > MAX_NAME
        ? `At most ${MAX_NAME} characters, including the copy number`
        : undefined,
  };
  return Object.fromEntries(
    Object.entries(faults).filter((pair): pair is [string, string] => pair[1] !== undefined),
  );
}

function folderFault(folder: string, hasFiles: boolean): string | undefined {
  const hasDrive = /^[a-z]:[\\/]/i.test(folder.trim());
  if (isRelative(folder) && !hasDrive) return "An absolute path, for example /srv/photos";
  return folder !== "" && hasFiles
    ? "You can't use both a folder and files. Clear this field, or remove the files"
    : undefined;
}

function repetitionFault(names: readonly string[]): string | undefined {
  const repeated = names.find((name, index) => names.indexOf(name) !== index);
  return repeated === undefined ? undefined : `${repeated} is listed twice.`;
}

function exclusiveFault(draft: Draft): string | undefined {
  if (draft.template === "container") return "A container cannot be exclusive";
  return keepsState(draft) ? "An exclusive agent cannot keep its state when moved" : undefined;
}

/** Returns `true` for a path without a leading slash. */
function isRelative(path: string): boolean {
  return path.trim() !== "" && !path.trim().startsWith("/");
}

/** Validates the names of related agents. If `ownName` is given, the list must not contain it. */
function relationFault(names: readonly string[], ownName?: string): string | undefined {
  const invalidName = names.find((name) => nameFault(name) !== undefined);
  if (invalidName !== undefined) return `${invalidName}: ${nameFault(invalidName) ?? ""}`;
  if (ownName !== undefined && names.includes(ownName)) {
    return `${ownName} cannot wait for itself`;
  }
  return names.length > MAX_RELATIONS ? `At most ${MAX_RELATIONS} agents` : undefined;
}

function outOfBounds(value: number, min: number, max: number): string | undefined {
  if (Number.isInteger(value) && value >= min && value <= max) return undefined;
  return `A whole number from ${count(min)} to ${count(max)}`;
}
