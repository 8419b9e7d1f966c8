<!-- @component Way back for a cluster whose admins are lost. Hidden while there is nothing to do. -->
<script lang="ts">
  import Danger from "$design/Danger.svelte";
  import Section from "$design/Section.svelte";
  import type { SuccessionView } from "$lib/ipc/bindings";
  import { fingerprint } from "$lib/format/id";
  import { cluster } from "$lib/state/cluster.svelte";
  import { acceptSuccessor, readSuccession } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  const POLL_MS = 2_000;

  let view = $state.raw<SuccessionView>();

  const self = $derived(cluster.self);
  const hasAdmin = $derived(
    cluster.nodes.some(({ role, state }) => role === "admin" && state === "alive"),
  );
  const isSuccessor = $derived(self !== undefined && self.certified_by === self.id);
  const hasClaim = $derived(
    cluster.status?.problems.some(({ kind }) => kind === "admin_claimed") ?? false,
  );
  const isRelevant = $derived(self !== undefined && (!hasAdmin || isSuccessor || hasClaim));
  const names = (ids: readonly string[]) => ids.map((id) => cluster.nodeName(id)).join(", ");

  $effect(() => {
    if (!isRelevant) return;
    return repeat(POLL_MS, readSuccession, (result) => {
      if (result.ok) view = result.value;
    });
  });
</script>

{#if isRelevant && self && view}
  {#if view.claimants.length > 0 || view.is_possible}
    <Section title={view.is_possible ? "No admin is reachable" : "Unconfirmed admin"} card>
      <div class="body">
        {#each view.claimants as id (id)}
          {const name = $derived(cluster.nodeName(id))}
          <p>{name} has made itself an admin. Its key is <code>{fingerprint(id)}</code>.</p>
          {#if view.is_possible}
            <Danger
              action="Accept {name} as admin"
              {name}
              small={false}
              effects={[
                `${name} can then admit and remove computers, and run programs on ${self.name}.`,
                `Continue only if all admins are lost for good, and ${name} shows this key: ${fingerprint(id)}.`,
                "Agents, data, secrets, schedules and settings stay as they are.",
              ]}
              onconfirm={() => acceptSuccessor(id, name)}
            >
              Accept {name} as admin…
            </Danger>
          {:else}
            <p class="quiet">
              This computer doesn't accept that. On an admin computer, change the role of {name}, or
              remove it.
            </p>
          {/if}
        {/each}
        {#if view.is_possible}
          <p class="quiet">
            Without an admin, no computer can join or be removed. If an admin is only off or asleep,
            switch it on. If all admins are lost for good, one computer takes their place.
          </p>
          <Danger
            action="Make {self.name} an admin"
            name={self.name}
            small={false}
            effects={[
              "You then need to open this page on each other computer, and accept the new admin there.",
              "Agents, data, secrets, schedules and settings stay as they are.",
              "The lost admins keep their rights until you remove them.",
            ]}
            onconfirm={() => acceptSuccessor(self.id, self.name)}
          >
            Make this computer an admin…
          </Danger>
        {/if}
      </div>
    </Section>
  {/if}
  {#if view.unconfirmed.length > 0}
    <Section title="Confirm the new admin" card>
      <p role="status">
        Open this page on {names(view.unconfirmed)}, and accept {self.name} there. Its key is
        <code>{fingerprint(self.id)}</code>. Then remove the lost admins below.
      </p>
    </Section>
  {/if}
{/if}

<style>
  .body {
    display: grid;
    justify-items: start;
    gap: var(--space-3);
  }
</style>
