// State of an import: the entries of the user, the plan for them, and the start.

import { nameFault } from "$lib/format/id";
import type { ImportComparison, ImportOutcome, ImportPlan, ImportStep } from "$lib/ipc/bindings";
import { cluster } from "$lib/state/cluster.svelte";
import { type ImportFile, planImport, startImport } from "$lib/state/import";
import { notify } from "$lib/state/notices.svelte";
import { secrets } from "$lib/state/secrets.svelte";

import { needsOf } from "./plan";

/** Debounce delay: longer than most pauses between letters. */
const DEBOUNCE_MS = 300;

export class ImportDraft {
  /** Entries by name. A field stays although its value removes its note from the plan. */
  variables = $state<Record<string, string>>({});
  profiles = $state<Record<string, boolean>>({});
  secretValues = $state<Record<string, string>>({});
  /** True for the variables that do not become secrets. */
  plain = $state<Record<string, boolean>>({});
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

  readonly #file: ImportFile;
  /** Request for which `plan` or `error` holds. */
  #plannedRequest = $state<string>();

  prefixFault = $derived(this.prefix.trim() === "" ? undefined : nameFault(this.prefix.trim()));
  folders = $derived(needsOf(this.plan, "folder").map(({ path }) => path));
  missingSecrets = $derived(
    (this.comparison?.missing_secrets ?? [])
      .filter((name) => !secrets.find(name))
      .map((name) => ({
        name,
        file: needsOf(this.plan, "secret").find((need) => need.name === name)?.file ?? null,
      })),
  );
  /** Steps that the start takes. */
  changes = $derived(
    (this.comparison?.steps ?? []).filter(
      ({ action }) => action !== "keep" && (action !== "remove" || this.prune),
    ),
  );

  constructor(file: ImportFile) {
    this.#file = file;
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
      plain: Object.keys(this.plain).filter((name) => this.plain[name]),
      ...(prefix === "" || this.prefixFault !== undefined ? {} : { prefix }),
    };
  }

  /** True if the plan holds for the current entries. */
  get isCurrent(): boolean {
    return this.#plannedRequest === JSON.stringify(this.#request);
  }

  /** Reads the plan for the current entries. Returns a function that cancels the read. */
  refresh(): () => void {
    if (this.isCurrent) return () => undefined;
    const request = this.#request;
    let isWanted = true;
    const read = async () => {
      const result = await planImport(request);
      if (!isWanted) return;
      const { plan, comparison, error } = result.ok
        ? result.value
        : { plan: null, comparison: null, error: { message: result.text, variables: [] } };
      const unset = error?.variables ?? needsOf(plan, "variable").map(({ name }) => name);
      for (const name of unset) this.variables[name] ??= "";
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
    this.error = await secrets.set(
      this.missingSecrets.map(({ name }) => ({ name, value: this.secretValues[name] ?? "" })),
    );
    if (this.error === undefined) {
      const result = await startImport({ plan, replace, remove });
      if (result.ok) this.outcomes = result.value;
      else this.error = result.text;
    }
    if (this.error !== undefined) this.before = undefined;
    const failure = this.outcomes?.find(({ error }) => error !== null);
    if (failure) notify("bad", `The import stopped at ${failure.name}. ${failure.error ?? ""}`);
  }
}
