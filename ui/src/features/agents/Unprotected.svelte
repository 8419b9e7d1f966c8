<!-- @component Warning about the places of an agent that no snapshot includes; empty without any. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { describePlaces } from "$lib/format/volumes";
  import type { UnprotectedLocation } from "$lib/ipc/bindings";

  type Props = { places: readonly UnprotectedLocation[] };
  const { places }: Props = $props();
</script>

{#if places.length > 0}
  <div>
    <StatusMark tone="warn" label="Not protected" bare />
    <p>
      No snapshots of {describePlaces(places)}. Covey doesn't copy these files to other computers,
      or roll them back.
    </p>
  </div>
{/if}

<style>
  div {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  p {
    min-width: 0;
    overflow-wrap: anywhere;
  }
</style>
