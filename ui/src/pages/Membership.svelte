<!-- @component Members with their roles, invites and archives. A part of the page Computers. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import Invites from "$features/pairing/Invites.svelte";
  import ClusterArchives from "$features/pairing/ClusterArchives.svelte";
  import LostComputer from "$features/pairing/LostComputer.svelte";
  import Members from "$features/pairing/Members.svelte";
  import Succession from "$features/pairing/Succession.svelte";
  import SetSecret from "$features/secrets/SetSecret.svelte";
  import { adminReason } from "$lib/state/actions";
  import { archives } from "$lib/state/archives.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import * as commands from "$lib/state/commands";
  import { joining } from "$lib/state/joining.svelte";
  import { route, setQuery } from "$lib/state/route.svelte";

  /** Secret of a lost computer whose new value is being entered. */
  let secret = $state<string>();

  const clusterId = $derived(cluster.status?.cluster);
  const lost = $derived(route().query["lost"]);
  const nodeName = (id: string) => cluster.nodeName(id);

  // Joining or leaving a cluster adds an archive, so reload the list when `clusterId` changes.
  $effect(() => {
    if (clusterId !== undefined) void archives.load();
  });
</script>

<Succession />
<Section title="Members" card>
  <Members
    nodes={cluster.nodes}
    now={now()}
    {nodeName}
    reason={adminReason()}
    onrole={commands.setRole}
    onrevoke={commands.revokeMember}
  />
</Section>
<div data-do="invite">
  <Section title="Invites" card>
    <Invites
      invites={cluster.pairing.invites}
      now={now()}
      reason={adminReason()}
      oncreate={commands.createInvite}
      onrevoke={commands.revokeInvite}
      onrevokeall={commands.revokeAllInvites}
    />
  </Section>
</div>
{#if !cluster.alone}
  <Section title="Leave cluster" card>
    <p class="quiet">
      This computer becomes a separate cluster. You first see what it takes along and what stays. To
      remove this computer but keep its agents in the cluster, open its page and retire it instead.
    </p>
    <Button onclick={() => joining.begin(commands.leaveCluster)}>Leave cluster…</Button>
  </Section>
{/if}
{#if archives.rows.length > 0}
  <Section title="Archives" card>
    <ClusterArchives
      archives={archives.rows}
      now={now()}
      reason={adminReason()}
      onread={commands.readArchive}
      onreplay={commands.replayArchive}
    />
  </Section>
{/if}

{#if lost !== undefined}
  {#key lost}<LostComputer
      node={lost}
      onsecret={(name) => (secret = name)}
      onclose={() => setQuery({ lost: null })}
    />{/key}
{/if}
{#if secret !== undefined}<SetSecret name={secret} onclose={() => (secret = undefined)} />{/if}

<style>
  p {
    margin-bottom: var(--space-3);
  }
</style>
