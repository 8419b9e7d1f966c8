<!-- @component Load: the computers side by side, alerts and traces, each on its own tab. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Segments from "$design/Segments.svelte";
  import Alerts from "$features/alerts/Alerts.svelte";
  import AlertsIntro from "$features/alerts/AlertsIntro.svelte";
  import OwnRules from "$features/alerts/OwnRules.svelte";
  import Sentence from "$features/events/Sentence.svelte";
  import Trace from "$features/traces/Trace.svelte";
  import { pluralize } from "$lib/format/number";
  import { operatorReason } from "$lib/state/actions";
  import { alerts } from "$lib/state/alerts.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { pageHref, route, setQuery } from "$lib/state/route.svelte";

  import Charts from "./Charts.svelte";

  const TABS = [
    { value: "charts", label: "Computers" },
    { value: "alerts", label: "Alerts" },
    { value: "traces", label: "Traces" },
  ] as const;

  const tab = $derived(TABS.find(({ value }) => value === route().query["tab"])?.value ?? "charts");

  /**
   * Names that an alert rule can refer to. A rule cannot contain a name with a space, so such a
   * node is listed by the prefix of its id.
   */
  const names = $derived({
    agent: cluster.agents.map(({ id }) => id),
    node: cluster.nodes.map(({ id, name }) => (/\s/.test(name) ? id.slice(0, 8) : name)),
  });

  $effect(() => void alerts.loadRules());
</script>

<div class="page">
  <header>
    <h1>Load</h1>
    <Segments label="Part" options={TABS} value={tab} onchange={(tab) => setQuery({ tab })} />
  </header>

  {#if tab === "charts"}
    {#if alerts.raised.length > 0}
      <p>
        <a href={pageHref("load", { tab: "alerts" })}
          >View {pluralize(alerts.raised.length, "active alert")}</a
        >
      </p>
    {/if}
    <Charts />
  {:else if tab === "traces"}
    <p class="quiet">
      A trace follows one request through the agents that handle it, and shows where the time went.
    </p>
    <Trace />
  {:else}
    <AlertsIntro />
    <Section title="Alerts" card>
      {#if alerts.loaded}
        <Alerts
          active={alerts.active}
          over={alerts.cleared}
          rules={alerts.rules}
          now={now()}
          nodeName={(id) => cluster.nodeName(id)}
          reason={operatorReason()}
          actions={{
            acknowledge: (alert) => void alerts.acknowledge(alert),
            mute: (alert, durationMs) => void alerts.mute(alert, durationMs),
            unmute: (alert) => void alerts.unmute(alert),
          }}
        >
          {#snippet sentence(parts)}
            <Sentence {parts} nodeName={(id) => cluster.nodeName(id)} />
          {/snippet}
        </Alerts>
      {:else}
        <p class="quiet" role="status">{alerts.fault ?? "Loading…"}</p>
      {/if}
    </Section>
    <Section title="Your own alert rules" card>
      <OwnRules
        rules={alerts.rules}
        {names}
        reason={operatorReason()}
        onchange={(edit) => alerts.change(edit)}
      />
    </Section>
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
