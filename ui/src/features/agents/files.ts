// Files of a program: added to the form, and packed by the node before the start.

import { agentNameFor, commandFor, entryFile } from "$lib/format/program";
import type { SpecDraft } from "$lib/ipc/protocol";
import { packAgentFiles, type Result } from "$lib/state/commands";
import type { Dropped } from "$lib/state/files.svelte";
import { fileName, identifyFile, UNREADABLE_DROP } from "$lib/state/import";

import { base64, decodedSize, type Draft, MAX_FILES_SIZE, type PickedPath } from "./spec";

/** Adds files and folders to the form, and fills its empty fields. Returns the first error. */
export async function addFiles(
  draft: Draft,
  items: readonly Dropped[],
): Promise<string | undefined> {
  for (const item of items) {
    const fault = await ("path" in item
      ? addPath(draft, item.path)
      : addContents(draft, item.file));
    if (fault !== undefined) return fault;
  }
  return undefined;
}

async function addPath(draft: Draft, path: string): Promise<string | undefined> {
  const identity = await identifyFile({ path });
  if (!identity.ok) return identity.text;
  const { names } = identity.value;
  const others = draft.paths.filter((other) => other.path !== path);
  // A first folder is the program, and so is a newer version of it. Any other becomes a subfolder.
  const isProgram =
    draft.files.length === 0 || draft.files.some((file) => names?.includes(file.path));
  const unpacks = names !== null && others.length === 0 && isProgram;
  draft.paths = [...others, { path, isFolder: names !== null, unpacks }];
  if (names === null) suggest(draft, fileName(path), fileName(path));
  else if (unpacks) suggest(draft, fileName(path), entryFile(names));
  return undefined;
}

async function addContents(draft: Draft, file: File): Promise<string | undefined> {
  const others = draft.files.filter(({ path }) => path !== file.name);
  const size = others.reduce((sum, other) => sum + decodedSize(other.contents), file.size);
  if (size > MAX_FILES_SIZE) {
    return `${file.name} is too large to drop in a browser. Choose it with the button instead.`;
  }
  const buffer = await file.arrayBuffer().catch(() => undefined);
  if (buffer === undefined) return UNREADABLE_DROP;
  const contents = new Uint8Array(buffer);
  // Scripts start with `#` (0x23), and ELF binaries with 0x7f.
  const executable = contents[0] === 0x23 || contents[0] === 0x7f;
  draft.files = [...others, { path: file.name, contents: base64(contents), executable }];
  draft.paths = draft.paths.filter(({ path }) => fileName(path) !== file.name);
  suggest(draft, file.name, file.name);
  return undefined;
}

function suggest(draft: Draft, name: string, program: string | undefined): void {
  if (draft.name === "") draft.name = agentNameFor(name);
  if (draft.command === "" && program !== undefined) draft.command = commandFor(program);
}

/** Returns `spec` with the files of `paths`: in the specification if small, and stored otherwise. */
export async function withFiles(
  spec: SpecDraft,
  paths: readonly PickedPath[],
): Promise<Result<SpecDraft>> {
  if (spec.runtime.kind !== "program") return { ok: true, value: spec };
  const { tree, ...runtime } = spec.runtime;
  const isMixed = tree !== undefined && runtime.files.length > 0;
  if (paths.length === 0 && !isMixed) return { ok: true, value: spec };
  const result = await packAgentFiles({
    ...(tree === undefined ? {} : { tree }),
    files: runtime.files,
    paths: paths.map(({ path, unpacks }) => ({ path, name: unpacks ? "" : fileName(path) })),
  });
  if (!result.ok) return result;
  const { files, tree: newTree } = result.value;
  const packed = { ...runtime, files, ...(newTree === null ? {} : { tree: newTree }) };
  return { ok: true, value: { ...spec, runtime: packed } };
}
