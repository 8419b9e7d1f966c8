<!-- @component Several files and folders of this computer: chosen in a dialog, or dropped. -->
<script lang="ts">
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import { count } from "$lib/format/number";
  import { choosePaths, onDrop } from "$lib/state/files.svelte";

  type Props = { label: string; paths: string[] };
  let { label, paths = $bindable() }: Props = $props();
  const id = $props.id();

  /** True after a drop in a browser, which does not reveal the paths of files. */
  let lacksPaths = $state(false);

  function add(more: string[]) {
    paths = [...new Set([...paths, ...more])];
    lacksPaths = false;
  }

  async function choose(kind: "file" | "folder") {
    add(await choosePaths({ title: `Choose ${kind}s`, kind, multiple: true }));
  }

  $effect(() =>
    onDrop((items) => {
      add(items.flatMap((item) => ("path" in item ? [item.path] : [])));
      lacksPaths = items.some((item) => "file" in item);
    }),
  );
</script>

<div class="list" role="group" aria-labelledby={id}>
  <p class="label">
    <span {id}>{label}</span>
    {#if paths.length > 1}<span class="quiet number">{count(paths.length)}</span>{/if}
  </p>
  {#if paths.length > 0}
    <ul>
      {#each paths as path (path)}
        <li>
          <span>{path}</span>
          <Button
            look="icon"
            small
            aria-label="Remove {path}"
            onclick={() => (paths = paths.filter((kept) => kept !== path))}
          >
            <X />
          </Button>
        </li>
      {/each}
    </ul>
  {/if}
  <div class="buttons">
    <Button small aria-haspopup="dialog" onclick={() => choose("file")}>Add files…</Button>
    <Button small aria-haspopup="dialog" onclick={() => choose("folder")}>Add a folder…</Button>
    {#if paths.length > 1}
      <Button small look="ghost" onclick={() => (paths = [])}>Remove all</Button>
    {/if}
  </div>
  {#if lacksPaths}
    <p class="quiet" role="status">
      A browser does not reveal where dropped files are. Choose them with Add files.
    </p>
  {/if}
</div>

<style>
  .list {
    display: grid;
    gap: var(--space-1);
    min-width: 0;
  }

  .label {
    font-weight: var(--weight-medium);
  }

  ul {
    max-height: var(--size-pane);
    overflow: auto;
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    padding: var(--space-half) var(--space-half) var(--space-half) var(--space-2);
    overflow-wrap: anywhere;
  }

  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }
</style>
