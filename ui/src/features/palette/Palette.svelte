<!--
  @component
  Command palette: finds actions, agents and nodes by name. Works while the node does not respond.
-->
<script lang="ts">
  import { untrack } from "svelte";

  import Keys from "$design/Keys.svelte";
  import type { PaletteEntry } from "$lib/state/palette";
  import type { Verb } from "$lib/state/verbs";

  import { search } from "./entries";

  type Props = {
    entries: readonly PaletteEntry[];
    /** Actions on single agents and nodes. */
    verbs: readonly Verb[];
    /** True while further entries are on their way. */
    loading: boolean;
    onclose: () => void;
  };
  const { entries, verbs, loading, onclose }: Props = $props();

  let dialog: HTMLDialogElement;
  let query = $state("");
  /** Id of the entry that the user has moved to. It stays selected when further entries arrive. */
  let selectedId = $state<string>();
  /** True if Enter was pressed before any result had arrived. */
  let isEnterPending = $state(false);
  /** Id of the entry that awaits confirmation. */
  let confirmingId = $state<string>();

  const results = $derived(search(query, entries, verbs));
  const selectedEntry = $derived(results.find(({ id }) => id === selectedId) ?? results[0]);

  $effect(() => {
    const opener = document.activeElement;
    dialog.showModal();
    return () => {
      dialog.close();
      if (opener instanceof HTMLElement && opener.isConnected) opener.focus();
    };
  });

  $effect(() => {
    void selectedEntry;
    dialog.querySelector('[aria-selected="true"]')?.scrollIntoView({ block: "nearest" });
  });

  $effect(() => {
    if (!isEnterPending || loading) return;
    isEnterPending = false;
    // An action needs an Enter that is pressed while the user can see it.
    if (selectedEntry?.kind !== "action") untrack(() => run(selectedEntry));
  });

  function resetQuery(text: string) {
    query = text;
    selectedId = undefined;
    isEnterPending = false;
    confirmingId = undefined;
  }

  function run(entry: PaletteEntry | undefined) {
    if (entry === undefined || entry.reason) return;
    if (entry.next !== undefined) {
      resetQuery(entry.next);
    } else if (entry.effect !== undefined && confirmingId !== entry.id) {
      confirmingId = entry.id;
      selectedId = entry.id;
    } else {
      onclose();
      entry.run();
    }
  }

  function onkeydown(event: KeyboardEvent) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined && selectedEntry !== undefined) {
      selectedId = results.at((results.indexOf(selectedEntry) + step) % results.length)?.id;
      isEnterPending = false;
    } else if (event.key === "Enter") {
      isEnterPending = loading && selectedEntry === undefined;
      // A held Enter key repeats, and must not count as the confirmation.
      if (!event.repeat) run(selectedEntry);
    } else return;
    event.preventDefault();
  }
</script>

<dialog
  bind:this={dialog}
  aria-label="Search or command"
  oncancel={(event) => {
    event.preventDefault();
    onclose();
  }}
  onclick={(event) => {
    if (event.target === dialog) onclose();
  }}
>
  <div class="sheet">
    <input
      value={query}
      oninput={(event) => resetQuery(event.currentTarget.value)}
      {onkeydown}
      role="combobox"
      aria-label="Search or command"
      aria-expanded="true"
      aria-controls="palette-list"
      aria-activedescendant={selectedEntry ? `palette-${selectedEntry.id}` : undefined}
      placeholder="Search   > actions   @ computers   # agents   % settings"
      autocomplete="off"
      spellcheck="false"
    />
    <div class="list" id="palette-list" role="listbox" aria-label="Results">
      {#each results as entry (entry.id)}
        <!-- The input keeps the focus and handles the keys. -->
        <div
          id="palette-{entry.id}"
          class={["entry", { off: entry.reason }]}
          role="option"
          tabindex="-1"
          aria-selected={entry === selectedEntry}
          aria-disabled={entry.reason ? "true" : undefined}
          onpointermove={() => (selectedId = entry.id)}
          onmousedown={(event) => event.preventDefault()}
          onclick={(event) => {
            // The second click of a double click must not count as the confirmation.
            if (event.detail < 2) run(entry);
          }}
          onkeydown={undefined}
        >
          <span class="clip title">{entry.title}</span>
          <span class="clip note">{entry.reason ?? entry.note}</span>
          {#if entry.keys}<Keys keys={entry.keys} />{/if}
        </div>
      {:else}
        <p class="none">
          {#if loading}
            Searching…
          {:else}
            No results for “{query}”. Try an agent, a computer, or an action such as “start”.
          {/if}
        </p>
      {/each}
    </div>
    <footer>
      {#if selectedEntry?.effect !== undefined}
        <p role="status">
          {selectedEntry.effect}
          {#if confirmingId === selectedEntry.id}<strong>Choose it again to confirm.</strong>{/if}
        </p>
      {/if}
      {#if selectedEntry?.line !== undefined}<code class="clip">{selectedEntry.line}</code>{/if}
    </footer>
  </div>
</dialog>

<style>
  dialog {
    width: min(var(--size-palette), calc(100vw - var(--space-4)));
    max-width: none;
    margin: 10dvh auto auto;
    padding: 0;
    overflow: hidden;
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-card);
    background: var(--color-raised);
    color: var(--color-text);
    box-shadow: var(--shadow-raised);
  }

  dialog::backdrop {
    background: var(--color-shade);
  }

  .sheet {
    display: flex;
    flex-direction: column;
    max-height: 70dvh;
  }

  input {
    flex: none;
    height: var(--size-top);
    padding: 0 var(--space-4);
    border: none;
    border-bottom: var(--border-thin) solid var(--color-line);
    background: transparent;
    font-size: var(--text-lead);
    outline: none;
  }

  input::placeholder {
    color: var(--color-text-quiet);
    font-size: var(--text-body);
  }

  .list {
    padding: var(--space-2);
    overflow: auto;
  }

  .entry {
    display: flex;
    align-items: center;
    gap: var(--space-3);
    min-height: var(--size-row);
    padding: 0 var(--space-2);
    border-radius: var(--radius-control);
    cursor: pointer;
  }

  .entry[aria-selected="true"] {
    background: var(--color-selected);
  }

  .title {
    flex: none;
    max-width: 60%;
  }

  .note {
    flex: 1;
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    text-align: right;
  }

  .off .title {
    color: var(--color-text-quiet);
  }

  footer {
    display: grid;
    flex: none;
    gap: var(--space-1);
    min-height: var(--size-control);
    padding: var(--space-2) var(--space-4);
    border-top: var(--border-thin) solid var(--color-line);
    font-size: var(--text-small);
  }

  .none {
    padding: var(--space-4);
    color: var(--color-text-quiet);
    text-align: center;
  }
</style>
