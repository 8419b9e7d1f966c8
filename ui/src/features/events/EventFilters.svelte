<!-- @component Event filters: type, node and severity. -->
<script lang="ts">
  import type { EventView, NodeView } from "$lib/ipc/bindings";
  import { typeLabel } from "$lib/format/event";
  import { EVENT_SEVERITIES, kindFacets, nodeCounts } from "$lib/format/facets";
  import { count } from "$lib/format/number";
  import type { Filter } from "$lib/state/history.svelte";
  import { setQuery } from "$lib/state/route.svelte";

  type Props = {
    /** Events to choose from. */
    events: readonly EventView[];
    nodes: readonly NodeView[];
    filter: Filter;
    severity: string;
  };
  const { events, nodes, filter, severity }: Props = $props();

  type Option = { value: string; label: string };

  const counts = $derived(nodeCounts(events));
  const kinds = $derived.by((): Option[] => {
    const facets = kindFacets(events);
    const { kind } = filter;
    const label = typeLabel(kind);
    const isKindAbsent = kind !== "" && !facets.some(({ key }) => key === kind);
    return [
      ...(isKindAbsent ? [{ value: kind, label: `${label} · 0` }] : []),
      ...facets.map(({ key, label, count: eventCount }) => ({
        value: key,
        label: `${label} · ${count(eventCount)}`,
      })),
    ];
  });
  const nodeOptions = $derived(
    nodes.map(({ id, name }) => ({ value: id, label: `${name} · ${count(counts.get(id) ?? 0)}` })),
  );
  const severities = Object.entries(EVENT_SEVERITIES).map(([value, label]) => ({ value, label }));
</script>

{#snippet choice(label: string, key: string, value: string, options: readonly Option[])}
  <select
    aria-label={label}
    {value}
    onchange={(event) => setQuery({ [key]: event.currentTarget.value })}
  >
    <option value="">Any {label.toLowerCase()}</option>
    {#each options as option (option.value)}
      <option value={option.value}>{option.label}</option>
    {/each}
  </select>
{/snippet}

{@render choice("Type", "kind", filter.kind, kinds)}
{@render choice("Computer", "node", filter.node, nodeOptions)}
{@render choice("Severity", "severity", severity, severities)}
