<!-- @component Age of each agent's last verified backup, and what the backup leaves out. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { agentStanding } from "$lib/format/backup";
  import { bytes } from "$lib/format/number";
  import type { BackupView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { agentHref } from "$lib/state/route.svelte";

  import Gaps from "./Gaps.svelte";

  type Props = { view: BackupView; reason: string | null; onedit: () => void };
  const { view, reason, onedit }: Props = $props();
</script>

<Section title="What is backed up" card>
  {#snippet tools()}
    {#if view.mount_choices.length > 0}
      <Button small {reason} onclick={onedit}>Choose folders…</Button>
    {/if}
  {/snippet}
  <ul>
    {#each view.agents as agent (agent.name)}
      <li aria-label={agent.name}>
        <div>
          <a href={agentHref(agent.name)}>{agent.name}</a>
          <span class="quiet number">{agent.bytes === null ? "" : bytes(agent.bytes)}</span>
          <StatusMark {...agentStanding(agent, now())} />
        </div>
        <Gaps {agent} />
      </li>
    {/each}
    <li class="quiet">
      Every backup also has your settings, schedules and secrets, and the agents without files.
    </li>
  </ul>
</Section>

<style>
  li {
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  li:last-child {
    padding-bottom: 0;
  }

  div {
    display: flex;
    flex-wrap: wrap;
    column-gap: var(--space-3);
  }

  a {
    font-weight: var(--weight-medium);
    overflow-wrap: anywhere;
  }

  span {
    flex: 1;
    white-space: nowrap;
  }
</style>
