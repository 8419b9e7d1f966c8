// Downloads of generated files.

import { insideDesktop, saveInDialog } from "$lib/ipc/tauri";

import { notify } from "./notices.svelte";

/** Saves `content` as a file: through the system's dialog in the app, as a download in a browser. */
export function saveFile(name: string, content: string | Blob, type: string): void {
  const blob = new Blob([content], { type });
  if (insideDesktop()) void saveInApp(name, blob);
  else download(name, blob);
}

async function saveInApp(name: string, blob: Blob): Promise<void> {
  try {
    const path = await saveInDialog(name, new Uint8Array(await blob.arrayBuffer()));
    if (path !== null) notify("ok", `Saved as ${path}`);
  } catch (error) {
    notify("bad", String(error));
  }
}

function download(name: string, blob: Blob): void {
  const url = URL.createObjectURL(blob);
  const link = document.createElement("a");
  link.href = url;
  link.download = name;
  link.click();
  URL.revokeObjectURL(url);
}
