// Files and folders of a computer: chosen in a dialog, or dropped on the window.

import { chooseInDialog, DROP_EVENT, insideDesktop, type PathRequest } from "$lib/ipc/tauri";

import { isOtherComputer, tryCommandOn } from "./commands";

/** Dropped file or folder. The desktop window passes paths, and a browser only contents. */
export type Dropped = { path: string } | { file: File };
/** Request that the chooser in the page shows. */
export type PathPrompt = PathRequest & {
  node: string | undefined;
  answer: (paths: string[]) => void;
};

type DropHandler = (items: Dropped[]) => void;

let prompt = $state.raw<PathPrompt>();
const dropHandlers: DropHandler[] = [];

export const pathPrompt = (): PathPrompt | undefined => prompt;

export const listFolder = (node: string | undefined, folder: string) =>
  tryCommandOn(node, "folder.list", { folder });

/** Asks for files or folders of `node`, or else of this computer. Returns none if the user cancels. */
export function choosePaths(request: PathRequest, node?: string): Promise<string[]> {
  // The dialog of the system can show only this computer's files.
  if (insideDesktop() && !isOtherComputer(node)) return chooseInDialog(request);
  return new Promise((resolve) => {
    prompt?.answer([]);
    const answer = (paths: string[]) => {
      prompt = undefined;
      resolve(paths);
    };
    prompt = { ...request, node, answer };
  });
}

/** Passes drops to `handler` until the returned function is called. The latest handler wins. */
export function onDrop(handler: DropHandler): () => void {
  // A listener that is added twice is still called once.
  addEventListener(DROP_EVENT, onPathDrop);
  addEventListener("dragover", allowFileDrop);
  addEventListener("drop", onFileDrop);
  const entry: DropHandler = (items) => handler(items);
  dropHandlers.push(entry);
  return () => {
    if (dropHandlers.includes(entry)) dropHandlers.splice(dropHandlers.indexOf(entry), 1);
  };
}

function deliver(items: Dropped[]): void {
  if (items.length > 0) dropHandlers.at(-1)?.(items);
}

function onPathDrop(event: Event): void {
  deliver((event as CustomEvent<string[]>).detail.map((path) => ({ path })));
}

/** Keeps the browser from opening a dropped file in place of the panel. */
function allowFileDrop(event: DragEvent): void {
  if (event.dataTransfer?.types.includes("Files")) event.preventDefault();
}

function onFileDrop(event: DragEvent): void {
  allowFileDrop(event);
  if (!insideDesktop()) deliver([...(event.dataTransfer?.files ?? [])].map((file) => ({ file })));
}
