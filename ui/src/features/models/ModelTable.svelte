<!-- @component Models with their computers, states and speeds. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { isHosted, modelMark } from "$lib/format/model";
  import { count } from "$lib/format/number";
  import type { AgentView, ModelRow } from "$lib/ipc/bindings";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = {
    models: readonly ModelRow[];
    servers: readonly AgentView[];
    nodeName: (id: string) => string;
  };
  const { models, servers, nodeName }: Props = $props();

  function placeOf(row: ModelRow): string {
    if (isHosted(row, servers)) return "Hosted API";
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
        <td class="number">{row.tokens_per_s === null ? "–" : count(row.tokens_per_s)}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .wide {
    width: 32%;
  }
</style>
