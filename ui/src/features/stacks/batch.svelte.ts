// State of the adoption of several stacks: the answers of the user, the plan for them, and the start.

import type { AdoptionsPreview, FoundStack, MountClass, StackOutcome } from "$lib/ipc/bindings";
import { adoptStacks, previewAdoptions } from "$lib/state/adoption";

/** Debounce delay. It is long, because each plan measures the folders of all stacks. */
const DEBOUNCE_MS = 800;

export class AdoptionBatch {
  /** True for the stacks that the user wants to adopt, by name. */
  selected = $state<Record<string, boolean>>({});
  /** Entries by name. A field stays although its value removes the need for it. */
  variables = $state<Record<string, string>>({});
  /** Classes that the user has chosen, by source. A choice holds for every stack. */
  mounts = $state.raw<Record<string, MountClass>>({});

  preview = $state.raw<AdoptionsPreview>();
  /** Reason why there is no plan, or why the start was refused. */
  error = $state<string>();
  hasStarted = $state(false);
  /** Undefined until the last stack has had its turn. */
  outcomes = $state.raw<readonly StackOutcome[]>();

  /** Request for which `preview` or `error` holds. */
  #plannedRequest = $state<string>();

  /** Plans without an obstacle, in the order of adoption. */
  plans = $derived(
    (this.preview?.stacks ?? []).flatMap(({ plan, obstacles }) =>
      plan && obstacles.length === 0 ? [plan] : [],
    ),
  );
  /** Names that the stacks of `plans` get in Covey. */
  names = $derived(
    this.plans.flatMap(({ agents }) => agents.find(({ adoption }) => adoption)?.spec.name ?? []),
  );

  /** Computer that has the stacks. */
  readonly #node: string;

  constructor(node: string, stacks: readonly FoundStack[]) {
    this.#node = node;
    // An adoption would start a stack that the user has stopped.
    for (const { name, running } of stacks) this.selected[name] = running > 0;
  }

  get #request() {
    const variables = Object.entries(this.variables).filter(([, value]) => value !== "");
    return {
      stacks: Object.keys(this.selected).filter((name) => this.selected[name]),
      variables: Object.fromEntries(variables),
      mounts: this.mounts,
    };
  }

  /** True if the plan holds for the current answers. */
  get isCurrent(): boolean {
    return this.#plannedRequest === JSON.stringify(this.#request);
  }

  chooseMount(source: string, choice: MountClass): void {
    this.mounts = { ...this.mounts, [source]: choice };
  }

  /** Reads the plan for the current answers. Returns a function that cancels the read. */
  refresh(): () => void {
    if (this.isCurrent) return () => undefined;
    const request = this.#request;
    let isWanted = true;

    const read = async () => {
      const result = await previewAdoptions(this.#node, request);
      if (!isWanted) return;

      this.preview = result.ok ? result.value : undefined;
      this.error = result.ok ? undefined : result.text;
      for (const name of this.preview?.stacks.flatMap(({ variables }) => variables) ?? []) {
        this.variables[name] ??= "";
      }
      this.#plannedRequest = JSON.stringify(request);
    };

    const delayMs = this.#plannedRequest === undefined ? 0 : DEBOUNCE_MS;
    const timer = setTimeout(() => void read(), delayMs);
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }

  /** Adopts the stacks. The node continues if the dialog is closed. */
  async start(): Promise<void> {
    this.hasStarted = true;
    this.error = undefined;

    const result = await adoptStacks(this.#node, this.plans);
    if (result.ok) {
      this.outcomes = result.value;
    } else {
      this.error = result.text;
      this.hasStarted = false;
    }
  }
}
