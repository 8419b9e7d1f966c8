<!-- @component Mounts of a planned stack: the class of each, with its reason and its space. -->
<script lang="ts">
  import Segments from "$design/Segments.svelte";
  import { MOUNT_CLASSES, systemLast } from "$lib/format/mounts";
  import { bytes } from "$lib/format/number";
  import type { MountClass, PlannedMount } from "$lib/ipc/bindings";

  type Props = {
    mounts: readonly PlannedMount[];
    /** Choices of the user, including those that the plan refuses. */
    chosen: Readonly<Record<string, MountClass>>;
    onchoose: (source: string, choice: MountClass) => void;
  };
  const { mounts, chosen, onchoose }: Props = $props();

  function describe({ reason, bytes: size, needed_bytes: needed }: PlannedMount): string {
    const sentence = `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`;
    if (!size) return sentence;
    const space = needed === null ? "" : `; with a snapshot, it needs ${bytes(needed)}`;
    return `${sentence} ${bytes(size)}${space}.`;
  }
</script>

{#if mounts.length > 0}
  <ul aria-label="Mounts">
    {#each systemLast(mounts) as mount (mount.source)}
      {const { label, hint } = $derived(MOUNT_CLASSES[mount.class])}
      <li>
        <div>
          <code>{mount.source}</code>
          <p>{describe(mount)} {mount.class === "system" ? "" : hint}</p>
        </div>
        {#if mount.choices.length > 1}
          <Segments
            label="Class of {mount.source}"
            options={mount.choices.map((value) => ({ value, ...MOUNT_CLASSES[value] }))}
            value={chosen[mount.source] ?? mount.class}
            onchange={(choice) => onchoose(mount.source, choice)}
          />
        {:else}
          <span class="quiet">{label}</span>
        {/if}
      </li>
    {/each}
  </ul>
{/if}

<style>
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-3);
    margin-top: var(--space-2);
    padding-top: var(--space-2);
    border-top: var(--border-thin) solid var(--color-line);
  }

  div {
    flex: 1 1 var(--size-label);
    min-width: 0;
  }

  p {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }
</style>
