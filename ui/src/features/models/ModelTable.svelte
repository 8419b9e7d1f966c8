<!-- @component Models with their computers, states and speeds. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { conflictTexts, modelMark } from "$lib/format/model";
  import { count } from "$lib/format/number";
  import type { ModelRow } from "$lib/ipc/bindings";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = {
    models: readonly ModelRow[];
    nodeName: (id: string) => string;
  };
  const { models, nodeName }: Props = $props();

  function placeOf(row: ModelRow): string {
    if (row.is_hosted) return "Hosted API";
    return row.node === null ? "–" : nodeName(row.node);
  }
</script>

<Table dense label="Models">
  <thead>
    <tr>
      <th scope="col" class="wide">Model</th>
      <th scope="col">Runs on</th>
      <th scope="col">State</th>
      <th scope="col" class="roomy">Server</th>
      <th scope="col" class="number roomy">Context</th>
      <th scope="col" class="number">Tokens/s</th>
    </tr>
  </thead>
  <tbody>
    {#each models as row (`${row.agent} ${row.model}`)}
      <tr data-model={row.model}>
        <th scope="row" title={row.model}>{row.model}</th>
        <td>{placeOf(row)}</td>
        <td><StatusMark {...modelMark(row)} /></td>
        <td class="roomy"><a href={agentHref(row.agent)}>{row.agent}</a></td>
        <td class="number roomy">
          {row.context_tokens === null ? "–" : count(row.context_tokens)}
        </td>
        <td class="number">{row.tokens_per_s === null ? "–" : count(row.tokens_per_s)}</td>
      </tr>
    {/each}
  </tbody>
</Table>
{#each conflictTexts(models) as text (text)}<p class="quiet">{text}</p>{/each}

<style>
  p {
    margin-top: var(--space-2);
    overflow-wrap: anywhere;
  }

  .wide {
    width: 32%;
  }
</style>
