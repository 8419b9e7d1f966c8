<!--
  @component
  Discovered computers that are not members, with their clusters and the action to join.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import type { NearbyView } from "$lib/ipc/bindings";
  import { FOUND_BY, osLabel } from "$lib/format/node";
  import { pluralize } from "$lib/format/number";
  import { ago } from "$lib/format/time";

  type Props = {
    nearby: readonly NearbyView[];
    now: number;
    /** True if this computer is alone. Only then can it join a cluster. */
    alone: boolean;
    /** Node to which this computer has already sent a join request. */
    asked: string | undefined;
    /** Computers whose requests to join this one are open. */
    asking: readonly string[];
    /** Reason why this computer cannot add others. */
    reason: string | null;
    onask: (node: string, name: string) => unknown;
    /** Offers membership to a lone computer. Returns `true` if the offer was sent. */
    onadd: (node: string, name: string) => Promise<boolean>;
  };
  const { nearby, now, alone, asked, asking, reason, onask, onadd }: Props = $props();

  /** Computers that were sent an offer. */
  let invitedNodes = $state.raw<readonly string[]>([]);

  /**
   * One row per cluster. The row's `host` is the member that invites this computer, or else a
   * member that can admit computers, or else the first member.
   */
  const clusters = $derived(
    nearby
      .filter(({ node, cluster }) => {
        const members = nearby.filter((peer) => peer.cluster === cluster);
        const host = members.find(({ offers }) => offers) ?? members.find(({ admits }) => admits);
        return node === (host ?? members[0])?.node;
      })
      .map((host) => ({
        host,
        asked: nearby.some(({ node, cluster }) => node === asked && cluster === host.cluster),
      })),
  );
  /** First computer without a cluster or an offer. Only its row advises on which side to ask. */
  const firstSingle = $derived(
    clusters.find(({ host }) => host.members === 1 && !host.offers)?.host,
  );
  const nameOf = (host: NearbyView) => (host.members > 1 ? host.cluster_name : host.name);

  async function add({ node, name }: NearbyView) {
    if (await onadd(node, name)) invitedNodes = [...invitedNodes, node];
  }
</script>

{#if nearby.length === 0}
  <p class="none">
    <span class="pulse" aria-hidden="true"></span>
    Searching for other computers. Open Covey on another computer on this network, and it appears here.
  </p>
{:else}
  <ul>
    {#each clusters as { host, asked } (host.cluster)}
      <li>
        <div class="who">
          <strong class="clip">{nameOf(host)}</strong>
          <span class="note">
            {host.members > 1
              ? `Cluster of ${pluralize(host.members, "computer")}`
              : `${osLabel(host.os)} · not paired yet`} · {FOUND_BY[host.discovered_by]} ·
            <span class="whole">{ago(host.seen, now)}</span>
          </span>
          {#if host.incompatible}
            <span class="advice">
              Its version of Covey, {host.version}, is too far from this one. Update the older
              computer to pair them.
            </span>
          {:else if asking.includes(host.node)}
            <span class="advice">It waits for your answer.</span>
          {:else if alone && host.offers}
            <strong>{host.name} invites this computer</strong>
          {:else if alone && host === firstSingle}
            <span class="advice">
              Press Ask to join on the computer that you're adding. Then accept on the one that
              usually stays on.
            </span>
          {:else if !alone && host.members > 1}
            <span class="note">To join it, leave this cluster first.</span>
          {:else if invitedNodes.includes(host.node)}
            <span class="note">Press Ask to join on {host.name}, and compare the codes.</span>
          {/if}
        </div>
        {#if alone && !asking.includes(host.node)}
          <Button
            small
            look={host.offers ? "primary" : "plain"}
            aria-label="{asked ? 'Requested' : 'Ask to join'} {nameOf(host)}"
            reason={asked ? "Request already sent." : null}
            onclick={() => onask(host.node, nameOf(host))}
          >
            {asked ? "Requested" : "Ask to join"}
          </Button>
        {:else if host.members === 1 && !asking.includes(host.node)}
          <Button small aria-label="Add {host.name}" {reason} onclick={() => add(host)}>Add</Button>
        {/if}
      </li>
    {/each}
  </ul>
{/if}

<style>
  .whole {
    white-space: nowrap;
  }

  ul {
    display: grid;
    gap: var(--space-3);
  }

  li {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: var(--space-3);
  }

  .who {
    display: grid;
    min-width: 0;
  }

  .note {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  .advice {
    margin-top: var(--space-1);
    font-size: var(--text-small);
  }

  .none {
    display: flex;
    gap: var(--space-3);
    max-width: var(--size-measure);
    color: var(--color-text-quiet);
  }

  .pulse {
    flex: none;
    width: var(--size-dot);
    height: var(--size-dot);
    margin-top: var(--space-1);
    border-radius: var(--radius-round);
    background: var(--color-status-active);
  }
</style>
