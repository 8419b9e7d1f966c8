// Protection from late replies. While a command is under way, the user may open another page,
// close the dialog or type on. The reply must not undo any of that.

import { untrack } from "svelte";

import { formatRoute } from "./address";
import { CANCELLED } from "./commands";
import { notify } from "./notices.svelte";
import { route } from "./route.svelte";

const findOpenDialogs = () => [...document.querySelectorAll<HTMLDialogElement>("dialog[open]")];

/**
 * Where the user was when an action began: the address, the open dialogs, and the input of a form.
 *
 * Create it before the first `await`. Afterwards, ask it before you navigate, open or close a
 * dialog, move the focus, or overwrite a field.
 */
export class Place {
  readonly #address = formatRoute(untrack(route));
  readonly #dialogs = findOpenDialogs();
  readonly #readInput: () => unknown;
  readonly #input: string;

  /** `readInput` returns the values of the fields that the reply would overwrite. */
  constructor(readInput: () => unknown = () => null) {
    this.#readInput = readInput;
    this.#input = untrack(() => JSON.stringify(readInput()));
  }

  /** Returns `true` if the user still sees the same page with the same dialogs. */
  isCurrent(): boolean {
    const hasNewDialog = findOpenDialogs().some((dialog) => !this.#dialogs.includes(dialog));
    return this.hasSameAddress() && this.isDialogOpen() && !hasNewDialog;
  }

  hasSameAddress(): boolean {
    return formatRoute(route()) === this.#address;
  }

  hasSameInput(): boolean {
    return JSON.stringify(this.#readInput()) === this.#input;
  }

  /** Returns `false` once the dialog of the action was closed, even if it was opened again. */
  isDialogOpen(): boolean {
    return this.#dialogs.every((dialog) => dialog.isConnected);
  }

  /**
   * Closes the dialog of the action, unless it has an `error` to show. If the user has closed the
   * dialog already, the error becomes a notice.
   */
  finishDialog(error: string | null | undefined, close: () => void): void {
    const hasFailed = typeof error === "string";

    if (this.isDialogOpen()) {
      if (!hasFailed) close();
    } else if (hasFailed && error !== CANCELLED) {
      notify("bad", error);
    }
  }
}
