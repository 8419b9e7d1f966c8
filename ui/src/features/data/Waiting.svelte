<!--
  @component
  Agent that waits for the computer with its newest data, with an action to start without that data.
-->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import { snapshotTime } from "$lib/format/data";
  import { commandLineOf } from "$lib/format/shell";
  import type { DataWaitView } from "$lib/ipc/bindings";
  import { acceptLoss } from "$lib/state/data";

  type Props = {
    name: string;
    wait: DataWaitView;
    now: number;
    nodeName: (id: string) => string;
    reason: string | null;
  };
  const { name, wait, now, nodeName, reason }: Props = $props();

  const primary = $derived(nodeName(wait.primary));
  const { label, loss } = $derived.by(() => {
    if (wait.offer === null)
      return { label: "Start without any data", loss: "starts without its data" };
    const when = snapshotTime(wait.offer.taken, now);
    return {
      label: `Start on ${nodeName(wait.offer.node)} from the snapshot of ${when}`,
      loss: wait.offer.forecast,
    };
  });
</script>

<Section title="Waiting for {primary}" card>
  <p>
    The newest data of {name} may be on {primary} only. When that computer is back, {name} starts by itself,
    and nothing is lost.
  </p>
  {#if wait.needs_primary}
    <p>No reachable computer has a copy of its files, so {name} can't start without {primary}.</p>
  {:else}
    <Confirm
      action="Start without {primary}"
      sentence="{name} {loss}. If {primary} returns with other data, that is kept as a conflict."
      keep="Keep waiting"
      {reason}
      line={commandLineOf("data.accept_loss", name)}
      onconfirm={() => acceptLoss(name)}
    >
      {label}
    </Confirm>
  {/if}
</Section>

<style>
  p {
    margin-bottom: var(--space-2);
  }
</style>
