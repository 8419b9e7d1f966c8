<!-- @component Counters with their values, and the actions to add and remove. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import type { CounterView } from "$lib/ipc/bindings";
  import { commandLineOf } from "$lib/format/shell";
  import { counterRow } from "$lib/format/variable";

  import AddTo from "./AddTo.svelte";
  import Rows from "./Rows.svelte";

  type Props = {
    counters: readonly CounterView[];
    /** True if the user may change a counter. */
    permitted: boolean;
    onadd: (counter: CounterView, by: number) => unknown;
    onremove: (counter: CounterView) => unknown;
  };
  const { counters, permitted, onadd, onremove }: Props = $props();
</script>

<Rows
  columns={[
    { title: "Counter" },
    { title: "Scope" },
    { title: "Value", number: true, wide: true },
    { title: "Version", number: true },
  ]}
  rows={counters.map(counterRow)}
  what="No counters yet. Concurrent changes are never lost:"
  hint="covey coordination counter add NAME"
  actions={permitted && counters.length > 0 ? actions : undefined}
/>

{#snippet actions(row: number)}
  {const counter = $derived(counters[row])}
  {#if counter}
    <AddTo name={counter.name} onadd={(by) => onadd(counter, by)} />
    {#if counter.scope === "cluster"}
      <Confirm
        action="Remove {counter.name}"
        line={commandLineOf("counter.remove", counter.name)}
        sentence="Deletes its value, {counter.value}, on every computer. The next change starts at 0."
        onconfirm={() => onremove(counter)}
      >
        Remove…
      </Confirm>
    {:else}
      <Button small reason="Merged counters cannot be removed.">Remove…</Button>
    {/if}
  {/if}
{/snippet}
