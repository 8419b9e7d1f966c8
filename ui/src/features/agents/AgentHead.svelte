<!-- @component Header of an agent's page: name, health, kind, computer, address and actions. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import {
    addressOf,
    isSingleStack,
    kindOf,
    KINDS,
    lanAddressOf,
    STATUSES,
    webPageOf,
  } from "$lib/format/agent";
  import { formatDateTime, span } from "$lib/format/time";
  import { agentHref, nodeHref, pageHref } from "$lib/state/route.svelte";

  import AgentAddress from "./AgentAddress.svelte";
  import AppIcon from "./AppIcon.svelte";
  import KindIcon from "./KindIcon.svelte";
  import NetworkAddress from "./NetworkAddress.svelte";
  import { type AgentGroup, isReplicaSet, formatRunning, worstStatus } from "./rows";

  type Props = {
    group: AgentGroup;
    now: number;
    nodeName: (id: string) => string;
    /** Shows the console; undefined for agents that accept no messages. */
    ontry: (() => void) | undefined;
    actions: Snippet;
  };
  const { group, now, nodeName, ontry, actions }: Props = $props();

  const agent = $derived(group.agents[0]);
  const address = $derived(addressOf(agent));
  /** True if the address works on all devices, so that no other is shown. */
  const isShared = $derived(agent.address !== undefined);
  const lanAddress = $derived(isShared ? address : lanAddressOf(agent));
  const furtherAddresses = $derived(
    agent.ports.flatMap(({ hosts = [], published }) =>
      published == null || agent.remote_ports?.includes(published)
        ? hosts
        : [...hosts, `localhost:${published}`],
    ),
  );
  const webPage = $derived(webPageOf(agent));
</script>

<header class="agent">
  <div class="line">
    <h1><AppIcon {agent} />{group.id}</h1>
    <div class="actions">
      {#if webPage !== undefined}
        <Button small look="primary" onclick={() => open(webPage, "_blank", "noopener")}>
          Open
        </Button>
      {:else if ontry}
        <Button small look="primary" onclick={ontry}>Try it</Button>
      {/if}
      {@render actions()}
    </div>
  </div>
  <p class="state">
    <StatusMark {...STATUSES[worstStatus(group)]} />
    {#if isReplicaSet(group)}
      <span>{formatRunning(group.agents)}</span>
    {:else}
      {#if agent.node !== null}
        <span class="clip">on <a href={nodeHref(agent.node)}>{nodeName(agent.node)}</a></span>
      {/if}
      {#if agent.moving_to !== undefined}
        <span class="clip">
          moving to <a href={nodeHref(agent.moving_to)}>{nodeName(agent.moving_to)}</a>
        </span>
      {/if}
      {#if agent.since !== null}
        <span class="quiet" title={formatDateTime(agent.since)}>for {span(now - agent.since)}</span>
      {/if}
    {/if}
    <span class="kind quiet">
      <KindIcon kind={kindOf(agent)} size={14} />{KINDS[kindOf(agent)]}
    </span>
    {#if agent.replica_of !== null && !isReplicaSet(group)}
      <span class="quiet">
        copy of <a href={agentHref(agent.replica_of)}>{agent.replica_of}</a>
      </span>
    {/if}
  </p>
  {#if address && !isShared}
    <p class="address">
      <AgentAddress {address} />
      <Copy text={address.url} what="the address" />
    </p>
  {/if}
  {#if lanAddress || isSingleStack(agent)}
    <div class="line">
      {#if lanAddress}
        <p class="address">
          <NetworkAddress name={agent.replica_of ?? agent.id} address={lanAddress} />
        </p>
      {/if}
      <a href={pageHref("settings", { tab: "address" })}>
        {isShared ? "Address and domain" : "Use a fixed IP address or your domain"}
      </a>
    </div>
  {/if}
  {#if furtherAddresses.length > 0 && !isShared}
    <p class="address quiet">Also at {furtherAddresses.join(", ")}</p>
  {/if}
</header>

<style>
  .agent {
    display: grid;
    gap: var(--space-2);
    min-width: 0;
  }

  h1 > :global(:first-child) {
    margin-right: var(--space-2);
    vertical-align: middle;
  }

  .line,
  .actions,
  .state {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-2);
    min-width: 0;
  }

  .actions {
    margin-left: auto;
  }

  h1 {
    min-width: 0;
    overflow-wrap: anywhere;
  }

  .address,
  .kind {
    display: flex;
    align-items: center;
    gap: var(--space-1);
    min-width: 0;
  }

  .address {
    flex-wrap: wrap;
  }
</style>
