<!-- @component Short list of agents: name, kind, address or details, and computer. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { AgentView } from "$lib/ipc/bindings";
  import { agentHref } from "$lib/state/route.svelte";

  import AgentAddress from "./AgentAddress.svelte";
  import { agentRows, describeLocation } from "./rows";

  type Props = { agents: readonly AgentView[]; nodeName: (id: string) => string };
  const { agents, nodeName }: Props = $props();

  /** Rows that fit on Home without scrolling. */
  const MAX_SHOWN = 10;

  const rows = $derived(agentRows(agents, MAX_SHOWN));
</script>

<Table dense label="Agents">
  <thead>
    <tr>
      <th scope="col">Name</th>
      <th scope="col" class="kind roomy">Kind</th>
      <th scope="col" class="details">Details</th>
      <th scope="col" class="place">Computer</th>
    </tr>
  </thead>
  <tbody>
    {#each rows as { name, tone, label, kind, address, details, nodes } (name)}
      <tr>
        <th scope="row" title={name}>
          <span class="name">
            <StatusMark {tone} {label} bare />
            <a class="clip" href={agentHref(name)}>{name}</a>
          </span>
        </th>
        <td class="roomy">{kind}</td>
        <td title={address?.host ?? details}>
          {#if address}<AgentAddress {address} />{:else}{details}{/if}
        </td>
        <td title={describeLocation(nodes, nodeName)}>{describeLocation(nodes, nodeName)}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .kind {
    width: 14%;
  }

  .details {
    width: 36%;
  }

  .place {
    width: 22%;
  }

  .name {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }
</style>
