<!-- @component Dialog that browses the folders of a computer, where the system's dialog can't. -->
<script lang="ts" module>
  /** Folder in which the next dialog opens, by the id of its computer. */
  const lastFolders: Record<string, string> = {};
</script>

<script lang="ts">
  import { tick, untrack } from "svelte";
  import ArrowUp from "@lucide/svelte/icons/arrow-up";
  import Folder from "@lucide/svelte/icons/folder";
  import House from "@lucide/svelte/icons/house";

  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Modal from "$design/Modal.svelte";
  import type { FolderListing } from "$lib/ipc/bindings";
  import { pluralize } from "$lib/format/number";
  import { cluster } from "$lib/state/cluster.svelte";
  import { isOtherComputer } from "$lib/state/commands";
  import { listFolder, type PathPrompt } from "$lib/state/files.svelte";
  import { Place } from "$lib/state/place";

  type Props = { prompt: PathPrompt };
  const { prompt }: Props = $props();
  const group = $props.id();

  const node = untrack(() => prompt.node ?? cluster.status?.node ?? "");
  const firstFolder = lastFolders[node] ?? "~";

  let listing = $state.raw<FolderListing>();
  let typed = $state(firstFolder);
  let fault = $state<string>();
  let selected = $state.raw<string[]>([]);
  let showsHidden = $state(false);
  let list = $state<HTMLElement>();
  let latestRequest = 0;

  const entries = $derived(
    (listing?.entries ?? []).filter(({ name }) => showsHidden || !name.startsWith(".")),
  );
  const files = $derived(entries.filter((entry) => !entry.is_folder).map(({ path }) => path));
  const chosen = $derived(prompt.kind === "file" ? selected : listing ? [listing.folder] : []);

  async function open(folder: string) {
    const request = ++latestRequest;

    const place = new Place(() => typed);
    const result = await listFolder(prompt.node, folder);
    if (request !== latestRequest) return;
    fault = result.ok ? undefined : result.text;
    if (!result.ok) return;
    const hadFocus = list?.contains(document.activeElement);
    listing = result.value;
    lastFolders[node] = listing.folder;
    if (place.hasSameInput()) typed = listing.folder;
    selected = [];
    await tick();
    list?.scrollTo(0, 0);
    if (hadFocus) list?.focus();
  }

  function select(path: string, checked: boolean) {
    const others = prompt.multiple ? selected.filter((kept) => kept !== path) : [];
    selected = checked ? [...others, path] : others;
  }

  void open(firstFolder);
</script>

<Modal
  title={isOtherComputer(prompt.node)
    ? `${prompt.title} on ${cluster.nodeName(node)}`
    : prompt.title}
  onclose={() => prompt.answer([])}
>
  <form
    onsubmit={(event) => {
      event.preventDefault();
      void open(typed.trim());
    }}
  >
    <Field label="Look in" {fault}>
      {#snippet children({ id, describedby, invalid })}
        <div class="place">
          <input
            {id}
            bind:value={typed}
            aria-describedby={describedby}
            aria-invalid={invalid}
            autocomplete="off"
            spellcheck="false"
          />
          <Button type="submit">Go</Button>
          <Button
            look="icon"
            aria-label="Folder above"
            reason={listing?.parent ? null : "This is the top folder."}
            onclick={() => open(listing?.parent ?? "~")}
          >
            <ArrowUp />
          </Button>
          <Button look="icon" aria-label="Home folder" onclick={() => open("~")}><House /></Button>
        </div>
      {/snippet}
    </Field>
  </form>
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="entries" role="group" aria-label="Contents" tabindex="0" bind:this={list}>
    {#each entries as { name, path, is_folder } (path)}
      {#if is_folder}
        <button type="button" class="entry" onclick={() => open(path)}>
          <Folder aria-hidden="true" size={16} />{name}
        </button>
      {:else if prompt.kind === "file"}
        <label class="entry">
          <input
            type={prompt.multiple ? "checkbox" : "radio"}
            name={group}
            checked={selected.includes(path)}
            onchange={(event) => select(path, event.currentTarget.checked)}
          />{name}
        </label>
      {:else}
        <p class="entry quiet"><span></span>{name}</p>
      {/if}
    {:else}
      {#if listing}<p class="note quiet">This folder is empty.</p>{/if}
    {/each}
    {#if listing?.incomplete}
      <p class="note quiet">Not all entries are listed. To open another folder, type its path.</p>
    {/if}
  </div>
  {#snippet footer()}
    <label class="hidden"><input type="checkbox" bind:checked={showsHidden} /> Hidden files</label>
    {#if prompt.kind === "file" && prompt.multiple && files.length > 1}
      <Button look="ghost" onclick={() => (selected = files)}>Select all</Button>
    {/if}
    <Button onclick={() => prompt.answer([])}>Cancel</Button>
    <Button
      look="primary"
      reason={chosen.length === 0 ? `Select a ${prompt.kind} first.` : null}
      onclick={() => prompt.answer(chosen)}
    >
      {#if prompt.kind === "folder"}
        Choose this folder
      {:else}
        Choose {chosen.length > 1 ? pluralize(chosen.length, "file") : "file"}
      {/if}
    </Button>
  {/snippet}
</Modal>

<style>
  .place {
    display: flex;
    align-items: center;
    gap: var(--space-1);
  }

  .entries {
    height: var(--size-chart);
    margin-top: var(--space-3);
    overflow: auto;
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
  }

  .entry {
    display: grid;
    grid-template-columns: var(--size-icon) minmax(0, 1fr);
    align-items: center;
    gap: var(--space-2);
    width: 100%;
    min-height: var(--size-control);
    padding: 0 var(--space-3);
    outline-offset: calc(-1 * var(--border-focus));
    text-align: left;
    overflow-wrap: anywhere;
  }

  .entry:not(p):hover {
    background: var(--color-hover);
  }

  .note {
    padding: var(--space-3);
  }

  .hidden {
    display: flex;
    align-items: center;
    gap: var(--space-1);
    margin-right: auto;
  }
</style>
