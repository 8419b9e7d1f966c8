<!-- @component Files that are sent with a program to each node that runs it. -->
<script lang="ts">
  import X from "@lucide/svelte/icons/x";

  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { bytes } from "$lib/format/number";

  import { base64, decodedSize, type Draft, MAX_FILES_SIZE } from "./spec";

  type Props = {
    files: Draft["files"];
    /** Receives the name of the first file each time the user picks files. */
    onpick: (file: string) => void;
  };
  let { files = $bindable(), onpick }: Props = $props();

  const size = $derived(files.reduce((sum, file) => sum + decodedSize(file.contents), 0));
  const fault = $derived(
    size > MAX_FILES_SIZE
      ? `${bytes(size)} in total; the limit is ${bytes(MAX_FILES_SIZE)}.`
      : undefined,
  );

  async function pick(list: FileList | null) {
    const newFiles = await Promise.all(
      [...(list ?? [])].map(async (file) => {
        const contents = new Uint8Array(await file.arrayBuffer());
        // Scripts start with `#` (0x23), and ELF binaries with 0x7f.
        const executable = contents[0] === 0x23 || contents[0] === 0x7f;
        return { path: file.name, contents: base64(contents), executable };
      }),
    );
    const newPaths = new Set(newFiles.map((file) => file.path));
    files = [...files.filter((file) => !newPaths.has(file.path)), ...newFiles];
    const first = newFiles[0];
    if (first !== undefined) onpick(first.path);
  }
</script>

<Field label="Files" hint="Copied to each node that runs the agent. Up to 1 MiB in total." {fault}>
  {#snippet children({ id, describedby, invalid })}
    <input
      {id}
      type="file"
      multiple
      aria-describedby={describedby}
      aria-invalid={invalid}
      onchange={(event) => void pick(event.currentTarget.files)}
    />
  {/snippet}
</Field>
{#if files.length > 0}
  <ul>
    {#each files as file (file.path)}
      <li>
        <code class="clip">{file.path}</code>
        <span class="quiet number">{bytes(decodedSize(file.contents))}</span>
        <label>
          <input
            type="checkbox"
            checked={file.executable}
            onchange={(event) => {
              const executable = event.currentTarget.checked;
              files = files.map((entry) => (entry === file ? { ...entry, executable } : entry));
            }}
          />
          executable
        </label>
        <Button
          look="icon"
          small
          aria-label="Remove {file.path}"
          onclick={() => (files = files.filter((entry) => entry !== file))}><X /></Button
        >
      </li>
    {/each}
  </ul>
{/if}

<style>
  ul {
    display: grid;
    gap: var(--space-1);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto auto auto;
    align-items: center;
    gap: var(--space-3);
  }

  label {
    display: inline-flex;
    align-items: center;
    gap: var(--space-1);
    font-size: var(--text-small);
  }
</style>
