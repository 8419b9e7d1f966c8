// Command that runs in an agent, with a terminal.

import type { ExecInput, OpenExec } from "$lib/ipc/bindings";

import { tryCommand } from "./commands";

/** Maximum bytes of input in one request; a longer paste takes several. */
const MAX_INPUT_LENGTH = 32_768;

/** Session of one command. Input is sent in order, one request at a time. */
export class ExecSession {
  #id: string | undefined;
  #isClosed = false;
  #fault: string | undefined;
  #writes = Promise.resolve();
  /** Typed bytes that no request has taken yet, as a binary string. */
  #unsent = "";

  /**
   * Runs the command, and passes its output to `show`. Returns a sentence on its end; undefined
   * after {@link close}.
   */
  async run(
    request: OpenExec,
    show: (bytes: Uint8Array) => Promise<void>,
  ): Promise<string | undefined> {
    const opening = tryCommand("exec.open", request);
    this.#writes = opening.then((result) => {
      if (result.ok) this.#id = result.value.id;
    });
    const opened = await opening;
    if (!opened.ok) return opened.text;
    const end = await this.#follow(opened.value.id, show);
    const wasClosed = this.#isClosed;
    this.close();
    return this.#fault ?? (wasClosed ? undefined : end);
  }

  /** Sends bytes, given as a string with one character for each. */
  type(binary: string): void {
    const isScheduled = this.#unsent !== "";
    this.#unsent += binary;
    if (isScheduled) return;
    this.#writes = this.#writes.then(async () => {
      const bytes = this.#unsent;
      this.#unsent = "";
      for (let start = 0; start < bytes.length; start += MAX_INPUT_LENGTH) {
        await this.#write({
          stdin: { base64: btoa(bytes.slice(start, start + MAX_INPUT_LENGTH)) },
        });
      }
    });
  }

  resize(columns: number, rows: number): void {
    this.#writes = this.#writes.then(() => this.#write({ resize: { columns, rows } }));
  }

  /** Ends the command. */
  close(): void {
    this.#isClosed = true;
    const id = this.#id;
    this.#id = undefined;
    if (id !== undefined) void tryCommand("exec.close", { id });
  }

  async #follow(id: string, show: (bytes: Uint8Array) => Promise<void>) {
    while (!this.#isClosed) {
      const result = await tryCommand("exec.read", { id });
      if (!result.ok) return result.text;
      for (const piece of result.value) {
        if ("exit" in piece) return exitSentence(piece.exit.status);
        if ("aborted" in piece) return `Ended: ${piece.aborted.reason}.`;
        const { base64 } = "stdout" in piece ? piece.stdout : piece.stderr;
        await show(Uint8Array.from(atob(base64), (character) => character.charCodeAt(0)));
      }
    }
    return undefined;
  }

  async #write(input: ExecInput): Promise<void> {
    while (this.#id !== undefined) {
      const result = await tryCommand("exec.write", { id: this.#id, input });
      if (result.ok && result.value === "full") continue;
      // After a gap in the input, the rest could mean a different command.
      if (!result.ok) {
        this.#fault = result.text;
        this.close();
      }
      return;
    }
  }
}

/** Returns the UTF-8 of `text` as a string with one character for each byte. */
export const toBinary = (text: string): string =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join("");

const exitSentence = (status: number): string =>
  status === 0 ? "The command has ended." : `The command has ended with exit code ${status}.`;
