<!-- @component Circuit breakers and rate limits of calls from this node. A part of the page Settings. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Gates from "$features/guard/Gates.svelte";
  import Rates from "$features/guard/Rates.svelte";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { guard } from "$lib/state/guard.svelte";

  $effect(() => guard.start());
</script>

<Section title="Circuit breakers" card>
  {#if guard.view}
    <Gates
      gates={guard.view.gates}
      atOnce={guard.view.concurrency}
      nodeName={(id) => cluster.nodeName(id)}
      reason={adminReason()}
      onreset={(name) => void guard.reset(name)}
    />
  {:else}
    <p class="quiet" role="status">{guard.fault ?? "Loading…"}</p>
  {/if}
</Section>
{#if guard.view}
  <Section title="Rate limits" card>
    <Rates
      rates={guard.view.rates}
      reason={adminReason()}
      onreset={(operation, actor) => void guard.resetRate(operation, actor)}
    />
  </Section>
{/if}
