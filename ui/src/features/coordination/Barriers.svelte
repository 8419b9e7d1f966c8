<!-- @component Barriers with their participants, and the action to break a barrier. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import type { BarrierView } from "$lib/ipc/bindings";
  import { barrierRow } from "$lib/format/coordination";
  import { pluralize } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";

  import Rows from "./Rows.svelte";

  type Props = {
    barriers: readonly BarrierView[];
    nodeName: (id: string) => string;
    /** True if the user may break a barrier. */
    permitted: boolean;
    onbreak: (barrier: BarrierView) => unknown;
  };
  const { barriers, nodeName, permitted, onbreak }: Props = $props();
</script>

<Rows
  columns={[
    { title: "Barrier" },
    { title: "Arrived", number: true },
    { title: "Last result", wide: true },
  ]}
  rows={barriers.map((barrier) => barrierRow(barrier, nodeName))}
  what="No barriers in use. A barrier opens once all parties have arrived:"
  hint="covey coordination barrier wait NAME PARTIES"
  actions={permitted && barriers.some((barrier) => barrier.arrived.length > 0)
    ? actions
    : undefined}
/>

{#snippet actions(row: number)}
  {const barrier = $derived(barriers[row])}
  {#if barrier && barrier.arrived.length > 0}
    <Confirm
      action="Break {barrier.name}"
      line={commandLineOf("barrier.break", barrier.name)}
      sentence="{pluralize(
        barrier.arrived.length,
        'party waits',
        'parties wait',
      )} for {barrier.parties -
        barrier.arrived.length} more. Waiting calls fail; the barrier can be used again."
      onconfirm={() => onbreak(barrier)}
    >
      Break…
    </Confirm>
  {/if}
{/snippet}
