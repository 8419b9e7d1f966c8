<!-- @component Live log of any node, with a search and the log level. -->
<script lang="ts">
  import LogPane from "$design/LogPane.svelte";
  import Modal from "$design/Modal.svelte";
  import type { SettingView } from "$lib/ipc/bindings";
  import { readNodeLog, readSettings, type Result, setLogLevel } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  type Props = {
    node: { id: string; name: string };
    /** Reason why the level cannot be changed. */
    reason: string | null;
    onclose: () => void;
  };
  const { node, reason, onclose }: Props = $props();

  /** Polling interval: new lines appear soon, and the load on another node stays low. */
  const POLL_MS = 2_000;

  let searchInput = $state("");
  let search = $state("");
  let result = $state.raw<Result<readonly string[]>>();
  let setting = $state.raw<SettingView>();

  const lines = $derived(result?.ok ? result.value : []);
  const level = $derived(setting?.nodes.find((entry) => entry.node === node.id)?.value ?? "");
  const levels = $derived(setting?.kind.kind === "choice" ? setting.kind.choices : []);

  $effect(() => {
    const query = search;
    return repeat(
      POLL_MS,
      () => readNodeLog(node.id, query),
      (response) => (result = response),
    );
  });
  $effect(() => void readLevel());

  async function readLevel() {
    const response = await readSettings();
    if (response.ok) setting = response.value.settings.find(({ key }) => key === "log.level");
  }

  async function changeLevel(select: HTMLSelectElement) {
    const levelOrNull = (level: string) => (level === "" ? null : level);
    await setLogLevel(node, levelOrNull(select.value), levelOrNull(level));
    await readLevel();
    // The browser shows the new choice even if the node rejected the change, so reset the select to
    // the effective level.
    if (select.isConnected) select.value = level;
  }
</script>

<Modal title="Log of {node.name}" wide {onclose}>
  <form
    role="search"
    onsubmit={(event) => {
      event.preventDefault();
      search = searchInput;
    }}
  >
    <input
      type="search"
      aria-label="Search the log of {node.name}"
      placeholder="Search"
      bind:value={searchInput}
      autocomplete="off"
      spellcheck="false"
    />
    <select
      aria-label="Log level"
      title={reason ?? "Lines of this level and above are logged from now on"}
      disabled={reason !== null || levels.length === 0}
      value={level}
      onchange={(event) => changeLevel(event.currentTarget)}
    >
      <option value="">Level of all computers</option>
      {#each levels as level (level)}<option value={level}>{level}</option>{/each}
    </select>
  </form>
  {#if result && !result.ok}<p role="alert">{result.text}</p>{/if}
  {#if result?.ok && lines.length === 0}
    <p class="quiet">{search === "" ? "No lines yet." : "No line contains this text."}</p>
  {/if}
  <div class="log">
    <LogPane label="Log of {node.name}" {lines}>
      {#each lines as line, i (i)}<p class="line">{line}</p>{/each}
    </LogPane>
  </div>
</Modal>

<style>
  form {
    display: flex;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }

  input,
  select {
    height: var(--size-control);
    padding: 0 var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  input {
    flex: 1;
    min-width: 0;
  }

  .log {
    --size-pane: var(--size-tall);
  }

  .line {
    font: var(--weight-normal) var(--text-tiny) / var(--line-tight) var(--font-code);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
