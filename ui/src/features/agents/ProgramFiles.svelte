<!-- @component Files and folders that are sent with a program to each computer that runs it. -->
<script lang="ts">
  import FileIcon from "@lucide/svelte/icons/file";
  import Folder from "@lucide/svelte/icons/folder";
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { bytes } from "$lib/format/number";
  import { choosePaths, type Dropped } from "$lib/state/files.svelte";
  import { fileName } from "$lib/state/import";

  import { decodedSize, type Draft } from "./spec";

  type Props = { draft: Draft; onadd: (items: Dropped[]) => void };
  let { draft = $bindable(), onadd }: Props = $props();

  let typedPath = $state("");

  function addTypedPath() {
    if (typedPath.trim() !== "") onadd([{ path: typedPath.trim() }]);
    typedPath = "";
  }

  function onkeydown(event: KeyboardEvent) {
    if (event.key !== "Enter") return;
    event.preventDefault();
    addTypedPath();
  }

  async function choose(kind: "file" | "folder") {
    const title = kind === "file" ? "Choose files" : "Choose a folder";
    const paths = await choosePaths({ title, kind, multiple: kind === "file" });
    onadd(paths.map((path) => ({ path })));
  }
</script>

{#snippet remove(name: string, onclick: () => void)}
  <Button look="icon" small aria-label="Remove {name}" {onclick}><X /></Button>
{/snippet}

<section aria-label="Files">
  <Field label="Files" hint="Drop them here. A copy goes to each computer that runs the agent.">
    {#snippet children({ id, describedby })}
      <div class="ways">
        <input
          {id}
          bind:value={typedPath}
          placeholder="Type a path"
          aria-describedby={describedby}
          autocomplete="off"
          spellcheck="false"
          onblur={addTypedPath}
          {onkeydown}
        />
        <Button onclick={() => choose("file")}>Choose files…</Button>
        <Button onclick={() => choose("folder")}>Choose a folder…</Button>
      </div>
    {/snippet}
  </Field>
  {#if draft.files.length + draft.paths.length > 0 || draft.tree !== ""}
    <ul>
      {#each draft.paths as entry (entry.path)}
        <li>
          {#if entry.isFolder}<Folder aria-hidden="true" />{:else}<FileIcon
              aria-hidden="true"
            />{/if}
          <code>{entry.path}</code>
          {#if entry.isFolder}
            <label><input type="checkbox" bind:checked={entry.unpacks} /> only its contents</label>
          {/if}
          {@render remove(fileName(entry.path), () => {
            draft.paths = draft.paths.filter((other) => other !== entry);
          })}
        </li>
      {/each}
      {#if draft.tree !== ""}
        <li>
          <Folder aria-hidden="true" />
          <span class="stored">
            These are the current files. If you add a file with the same name, it replaces the old
            one.
          </span>
          {@render remove("the present files", () => (draft.tree = ""))}
        </li>
      {/if}
      {#each draft.files as file (file.path)}
        <li>
          <FileIcon aria-hidden="true" />
          <code>{file.path}</code>
          <span class="quiet number">{bytes(decodedSize(file.contents))}</span>
          <label><input type="checkbox" bind:checked={file.executable} /> executable</label>
          {@render remove(file.path, () => {
            draft.files = draft.files.filter((other) => other !== file);
          })}
        </li>
      {/each}
    </ul>
  {/if}
</section>

<style>
  section {
    display: grid;
    gap: var(--space-2);
    padding: var(--space-3);
    border: var(--border-thin) dashed var(--color-line-control);
    border-radius: var(--radius-card);
  }

  .ways,
  li,
  label {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  .ways {
    flex-wrap: wrap;
  }

  .ways input {
    flex: 1 1 var(--size-card);
  }

  li {
    font-size: var(--text-small);
  }

  ul {
    max-height: var(--size-card);
    overflow: auto;
  }

  li > :global(svg) {
    flex: none;
    width: var(--size-icon);
    color: var(--color-text-quiet);
  }

  code,
  .stored {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
</style>
