<!--
  @component
  Incoming and outgoing join requests. A part of the pages Home and Computers.
-->
<script lang="ts">
  import OutgoingRequest from "$features/pairing/OutgoingRequest.svelte";
  import JoinRequest from "$features/pairing/JoinRequest.svelte";
  import { updateAdvice } from "$lib/format/node";
  import { pluralize } from "$lib/format/number";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import * as commands from "$lib/state/commands";
  import { postpone, withoutPostponed } from "$lib/state/requests.svelte";

  type Props = {
    /** Includes postponed requests. */
    all?: boolean;
  };
  const { all = false }: Props = $props();

  /**
   * Maximum number of requests with their own card. More share one card, so that requests cannot
   * flood the page.
   */
  const MAX_CARDS = 3;

  const requests = $derived(
    all ? cluster.pairing.requests : withoutPostponed(cluster.pairing.requests),
  );
  const ownRequest = $derived(cluster.pairing.own_request);
  const host = $derived(cluster.nearby.find(({ node }) => node === ownRequest?.node));
  const programs = $derived(cluster.self?.programs ?? "own");
</script>

{#snippet cards()}
  {#each requests as request (request.node)}
    <JoinRequest
      {request}
      now={now()}
      reason={adminReason()}
      {programs}
      onprograms={commands.setPrograms}
      onaccept={(role) => commands.accept(request.node, role, request.name)}
      onrefuse={() => commands.refuse(request.node, request.name)}
      onlater={all ? undefined : () => postpone(request)}
    />
  {/each}
{/snippet}

{#if requests.length > MAX_CARDS}
  <details>
    <summary>{pluralize(requests.length, "computer")} want to join</summary>
    <div>{@render cards()}</div>
  </details>
{:else}
  {@render cards()}
{/if}
{#if ownRequest}
  <OutgoingRequest
    {ownRequest}
    update={updateAdvice(cluster.status?.version ?? "", { name: ownRequest.name, ...host })}
    {programs}
    onprograms={commands.setPrograms}
    onconfirm={commands.confirmCode}
    onwithdraw={commands.withdraw}
    onagain={() => commands.askToJoin(ownRequest.node, ownRequest.name)}
  />
{/if}

<style>
  details {
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-accent);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  summary {
    font-weight: var(--weight-medium);
    cursor: pointer;
  }

  div {
    display: grid;
    gap: var(--space-3);
    margin-top: var(--space-3);
  }
</style>
