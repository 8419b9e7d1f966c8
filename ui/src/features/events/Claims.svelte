<!--
  @component
  Conflict over a name that two nodes claimed: the values of each claim, and how to get the other
  outcome.
-->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import Table from "$design/Table.svelte";
  import { type ClaimLost, compareClaims } from "$lib/format/conflict";
  import { commandLineOf } from "$lib/format/shell";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { moveAgent } from "$lib/state/commands";

  type Props = {
    payload: ClaimLost;
    /** Node that stopped its instance. */
    loser: string;
    nodeName: (id: string) => string;
  };
  const { payload, loser, nodeName }: Props = $props();

  const name = $derived(payload.name);
  const node = $derived(cluster.agent(name)?.node);

  const fields = $derived(compareClaims(payload.won, payload.lost));
</script>

{#if fields.length > 0 || node}
  <Section title="Claims">
    {#if fields.length > 0}
      <Table dense>
        <thead>
          <tr>
            <th scope="col"><span class="unseen">Field</span></th>
            <th scope="col">Kept</th>
            <th scope="col">Dropped</th>
          </tr>
        </thead>
        <tbody>
          {#each fields as { field, kept, dropped } (field)}
            <tr>
              <th scope="row" class="wrap">{field}</th>
              <td class="wrap">{kept}</td>
              <td class={["wrap", { same: kept === dropped }]}>{dropped}</td>
            </tr>
          {/each}
        </tbody>
      </Table>
    {/if}
    {#if node}
      <div class="place">
        {name} runs on {nodeName(node)}.
        {#if node !== loser}
          <Confirm
            action="Move to {nodeName(loser)}"
            sentence="{name} stops on {nodeName(node)} and continues on {nodeName(loser)}."
            keep="Keep it there"
            line={commandLineOf("agent.move", name, nodeName(loser))}
            reason={adminReason()}
            onconfirm={() => moveAgent(name, loser)}
          >
            Move to {nodeName(loser)}…
          </Confirm>
        {/if}
      </div>
    {/if}
  </Section>
{/if}

<style>
  .place {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    margin-top: var(--space-2);
  }

  th,
  .same {
    color: var(--color-text-quiet);
  }
</style>
