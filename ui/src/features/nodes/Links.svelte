<!-- @component Links from a computer to the other members, as it measures them, worst first. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { MemberLink } from "$lib/ipc/bindings";
  import { NODE_STATES } from "$lib/format/node";
  import { pluralize, percent, formatMicros } from "$lib/format/number";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { links: readonly MemberLink[]; nodeName: (id: string) => string };
  const { links, nodeName }: Props = $props();

  /** Maximum number of links shown. */
  const MAX_SHOWN = 12;

  /** A lost link is worse than any slow one. */
  const sortKey = ({ link }: MemberLink): number => link?.rtt_p95_us ?? Number.MAX_VALUE;
  const worstLinks = $derived(
    links.toSorted((a, b) => sortKey(b) - sortKey(a)).slice(0, MAX_SHOWN),
  );
</script>

<Table dense label="Links">
  <thead>
    <tr>
      <th scope="col">To</th>
      <th scope="col" class="number" title="Median of a minute">Delay</th>
      <th scope="col" class="number" title="Share of late replies within a minute">Late</th>
    </tr>
  </thead>
  <tbody>
    {#each worstLinks as { node, state, link } (node)}
      <tr>
        <th scope="row"><a class="clip" href={nodeHref(node)}>{nodeName(node)}</a></th>
        {#if link}
          <td class="number" title="95 % within {formatMicros(link.rtt_p95_us)}">
            {formatMicros(link.rtt_us)}
          </td>
          <td class="number">{percent(link.late_percent)}</td>
        {:else}
          <td colspan="2"><StatusMark {...NODE_STATES[state]} /></td>
        {/if}
      </tr>
    {/each}
  </tbody>
</Table>
{#if links.length > MAX_SHOWN}
  <p class="quiet">and {pluralize(links.length - MAX_SHOWN, "more", "more")}</p>
{/if}
