<!-- @component Load: the computers side by side, and traces, each on its own tab. -->
<script lang="ts">
  import Segments from "$design/Segments.svelte";
  import Trace from "$features/traces/Trace.svelte";
  import { route, setQuery } from "$lib/state/route.svelte";

  import Charts from "./Charts.svelte";

  const TABS = [
    { value: "charts", label: "Computers" },
    { value: "traces", label: "Traces" },
  ] as const;

  const tab = $derived(TABS.find(({ value }) => value === route().query["tab"])?.value ?? "charts");
</script>

<div class="page">
  <header>
    <h1>Load</h1>
    <Segments label="Part" options={TABS} value={tab} onchange={(tab) => setQuery({ tab })} />
  </header>

  {#if tab === "charts"}
    <Charts />
  {:else}
    <p class="quiet">
      A trace follows one request through the agents that handle it, and shows where the time went.
    </p>
    <Trace />
  {/if}
</div>

<style>
  .page {
    display: grid;
    gap: var(--space-3);
    padding: var(--space-3) var(--space-page) var(--space-6);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-4);
  }
</style>
