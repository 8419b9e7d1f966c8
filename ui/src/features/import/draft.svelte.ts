// State of an import: the entries of the user, the plan for them, and the start.

import { nameFault } from "$lib/format/id";
import type {
  MountClass,
  ImportComparison,
  ImportOutcome,
  ImportPlan,
  ImportStep,
} from "$lib/ipc/bindings";
import { cluster } from "$lib/state/cluster.svelte";
import { type ImportFile, planImport, startImport } from "$lib/state/import";
import { notify } from "$lib/state/notices.svelte";
import { secrets } from "$lib/state/secrets.svelte";
import { applyStack, planStack } from "$lib/state/stackText";

import { needsOf, isCancelled } from "./plan";

/** Debounce delay: longer than most pauses between letters. */
const DEBOUNCE_MS = 300;

export class ImportDraft {
  /** Entries by name. A field stays although its value removes its note from the plan. */
  variables = $state<Record<string, string>>({});
  /** Contents of the files that the node cannot read, by path. */
  files = $state<Record<string, string>>({});
  profiles = $state<Record<string, boolean>>({});
  secretValues = $state<Record<string, string>>({});
  /** Classes that the user has chosen for mounts, by source. */
  mounts = $state.raw<Record<string, MountClass>>({});
  prefix = $state("");
  replace = $state(false);
  /** True removes the agents and schedules that the file no longer has. */
  prune = $state(false);

  plan = $state.raw<ImportPlan | null>(null);
  comparison = $state.raw<ImportComparison | null>(null);
  /** Reason why there is no plan, or why the start was refused. */
  error = $state<string>();
  /** Start time of each agent before the import; undefined until the start. */
  before = $state.raw<ReadonlyMap<string, number | null>>();
  /** Undefined until the start has ended. */
  outcomes = $state.raw<readonly ImportOutcome[]>();

  /** Computer that makes and applies the plan; undefined stands for this one. */
  readonly node: string | undefined;
  readonly #file: Omit<ImportFile, "node">;
  /** Request for which `plan` or `error` holds. */
  #plannedRequest = $state<string>();

  prefixFault = $derived(this.prefix.trim() === "" ? undefined : nameFault(this.prefix.trim()));
  missingSecrets = $derived(
    (this.comparison?.missing_secrets ?? []).filter((name) => !secrets.find(name)),
  );
  /** Steps that the start takes. */
  changes = $derived(
    (this.comparison?.steps ?? []).filter(
      ({ action }) => action !== "keep" && (action !== "remove" || this.prune),
    ),
  );

  constructor({ node, ...file }: ImportFile) {
    this.node = node;
    this.#file = file;
  }

  chooseMount(source: string, choice: MountClass): void {
    this.mounts = { ...this.mounts, [source]: choice };
  }

  /** Returns the names in the steps with this action. */
  namesOf(action: ImportStep["action"]): string[] {
    const steps = this.comparison?.steps ?? [];
    return steps.filter((step) => step.action === action).map(({ name }) => name);
  }

  /** Name of the file's folder, if it is known and valid as a prefix. */
  get suggestedPrefix(): string | undefined {
    const folder = this.#file.path.split(/[/\\]/).at(-2)?.toLowerCase();
    return folder && nameFault(folder) === undefined ? folder : undefined;
  }

  get #request() {
    const prefix = this.prefix.trim();
    const variables = Object.entries(this.variables).filter(([, value]) => value !== "");
    return {
      ...this.#file,
      variables: Object.fromEntries(variables),
      profiles: Object.keys(this.profiles).filter((name) => this.profiles[name]),
      files: Object.fromEntries(Object.entries(this.files).filter(([, text]) => text !== "")),
      mounts: this.mounts,
      ...(prefix === "" || this.prefixFault !== undefined ? {} : { prefix }),
    };
  }

  /** Request for a pasted or edited stack, with the current entries; undefined for a file. */
  get #stackRequest() {
    const { edit, files, variables, profiles, mounts } = this.#request;
    if (edit === undefined) return undefined;

    const { name, draft } = edit;
    const texts = Object.entries(files).map(([name, text]) => ({ name, text }));
    const values = Object.entries(variables).map(([name, value]) => ({ file: "", name, value }));
    const entries = {
      files: [...(draft.files ?? []), ...texts],
      variables: [...(draft.variables ?? []), ...values],
    };
    return { name, draft: { ...draft, ...entries, profiles, mounts } };
  }

  /** True if the user has named the stack, which then takes no prefix. */
  get isNamed(): boolean {
    return this.#file.edit !== undefined;
  }

  /** True if the plan holds for the current entries. */
  get isCurrent(): boolean {
    return this.#plannedRequest === JSON.stringify(this.#request);
  }

  /** Reads the plan for the current entries. Returns a function that cancels the read. */
  refresh(): () => void {
    if (this.isCurrent) return () => undefined;
    const request = this.#request;
    const stack = this.#stackRequest;
    let isWanted = true;
    const read = async () => {
      const result = await (stack ? planStack(this.node, stack) : planImport(this.node, request));
      if (!isWanted) return;
      const { plan, comparison, error } = result.ok
        ? result.value
        : {
            plan: null,
            comparison: null,
            error: { message: result.text, variables: [], unreadable: null },
          };
      const unset = error?.variables ?? needsOf(plan, "variable").map(({ name }) => name);
      for (const name of unset) this.variables[name] ??= "";
      if (error?.unreadable) this.files[error.unreadable] ??= "";
      for (const { name } of needsOf(plan, "profile")) this.profiles[name] ??= false;
      for (const name of comparison?.missing_secrets ?? []) this.secretValues[name] ??= "";
      this.plan = plan;
      this.comparison = comparison;
      this.error = error?.message.replaceAll("`", "");
      this.#plannedRequest = JSON.stringify(request);
    };
    const timer = setTimeout(
      () => void read(),
      this.#plannedRequest === undefined ? 0 : DEBOUNCE_MS,
    );
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }

  /** Sets the missing secrets, and applies the plan. The node continues if the dialog is closed. */
  async start(): Promise<void> {
    const { plan, replace } = this;
    const remove = this.prune ? this.namesOf("remove") : [];
    if (plan === null || this.before !== undefined) return;
    this.before = new Map(cluster.agents.map(({ id, since }) => [id, since]));
    const added = this.missingSecrets;
    this.error = await secrets.set(
      added.map((name) => ({ name, value: this.secretValues[name] ?? "" })),
    );
    if (this.error === undefined) {
      const stack = this.#stackRequest;
      const result = await (stack
        ? applyStack(this.node, { ...stack, replace, remove })
        : startImport(this.node, { plan, replace, remove }));
      if (result.ok) this.outcomes = result.value;
      else this.error = result.text;
      // Without an answer, the agents may have started, and then need their secrets.
      if (!result.ok && result.fault.code !== "no_answer") await secrets.withdraw(added);
    }
    if (this.error !== undefined) this.before = undefined;
    const failure = this.outcomes?.find(({ error }) => error !== null);
    if (failure && !isCancelled(failure))
      notify(
        "bad",
        `Covey could not apply ${failure.name}. ${failure.error?.replaceAll("`", "") ?? ""}`,
      );
  }
}
