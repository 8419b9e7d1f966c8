// Back end of the desktop app: commands and frames over the IPC of the shell.

import { Channel, invoke } from "@tauri-apps/api/core";

import { type Backend, CommandFault, type LinkState, SILENCE_MS } from "./backend";
import { insideDemo } from "./demo";
import type { Frame } from "./protocol";
import { batch } from "./batch";

export function insideDesktop(): boolean {
  // The window of the demo reaches its nodes as a browser does.
  return "__TAURI_INTERNALS__" in globalThis && !insideDemo();
}

/** Switch of the desktop app on this device; the caption identifies it. */
export type AppSwitch = { caption: string; on: boolean };

/** Reads all switches: the start at login, then the notifications. */
export const readSwitches = (): Promise<AppSwitch[]> => invoke("read_switches");

/** Sets a switch, and returns all. */
export const setSwitch = (caption: string, on: boolean): Promise<AppSwitch[]> =>
  invoke("set_switch", { caption, on });

/** Request for files or folders of this computer. */
export type PathRequest = { title: string; kind: "file" | "folder"; multiple?: boolean };

/** Shows the system's dialog for files or folders. Returns no path if it is cancelled. */
export const chooseInDialog = (request: PathRequest): Promise<string[]> =>
  invoke("choose_paths", { request });

/** Saves a file through the system's dialog. Returns its path; null if the dialog is cancelled. */
export const saveInDialog = (name: string, content: Uint8Array): Promise<string | null> =>
  invoke("save_file", { name, content: [...content] });

/** Event with the paths that were dropped on the window; `src-tauri/src/files.rs` dispatches it. */
export const DROP_EVENT = "covey-drop";

export function tauriBackend(): Backend {
  let setState: (state: LinkState) => void = () => undefined;
  let silenceTimer: ReturnType<typeof setTimeout> | undefined;
  let live = true;

  /** Restarts the silence timer. The link counts as lost after `SILENCE_MS` without a call. */
  const onHeartbeat = (): void => {
    clearTimeout(silenceTimer);
    silenceTimer = setTimeout(() => {
      live = false;
      setState({ kind: "lost", retry_at: Date.now(), attempt: 1 });
    }, SILENCE_MS);
    if (live) return;
    live = true;
    setState({ kind: "live" });
  };

  return {
    async call(command, args) {
      try {
        return await invoke("call", { command, args });
      } catch (fault) {
        throw CommandFault.from(fault);
      }
    },
    subscribe(topic, params, onFrame, onFault) {
      let isSubscribed = true;
      const channel = new Channel<Frame<never> | { kind: "error" }>((frame) => {
        onHeartbeat();
        batch(() => {
          if (!isSubscribed) return;
          if (frame.kind === "error") onFault?.(CommandFault.from(frame));
          else (onFrame as (frame: Frame<never>) => void)(frame);
        });
      });
      const id = invoke<number>("subscribe", { topic, params, channel });
      id.catch((fault: unknown) => onFault?.(CommandFault.from(fault)));
      return {
        end() {
          isSubscribed = false;
          id.then((id) => invoke("unsubscribe", { id })).catch(() => undefined);
        },
        see(rows) {
          id.then((id) => invoke("see", { id, rows })).catch(() => undefined);
        },
      };
    },
    onLink(listener) {
      setState = listener;
      listener({ kind: "live" });
      onHeartbeat();
    },
    retry() {
      location.reload();
    },
  };
}
