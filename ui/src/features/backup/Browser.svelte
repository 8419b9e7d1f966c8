<!-- @component Contents of an opened backup by date, and the ways to get them back. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Danger from "$design/Danger.svelte";
  import Modal from "$design/Modal.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { bytes, count } from "$lib/format/number";
  import { formatDateMinute } from "$lib/format/time";
  import type { OpenedBackup, StoredAgent, StoredRun } from "$lib/ipc/bindings";
  import { forgetBackups } from "$lib/state/backup.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { tryCommandOn } from "$lib/state/commands";

  import Buttons from "./Buttons.svelte";
  import FilesDialog from "./FilesDialog.svelte";
  import Notes from "./Notes.svelte";
  import PlanDialog from "./PlanDialog.svelte";

  type Props = {
    opened: OpenedBackup;
    /** True for the backup that this cluster writes. Nothing is deleted from any other. */
    isOwn: boolean;
    /** Computer that has opened the backup; undefined stands for this one. */
    node: string | undefined;
    onclose: () => void;
  };
  const { opened, isOwn, node, onclose }: Props = $props();

  type Step =
    { kind: "files"; agent: StoredAgent; snapshot: string } | { kind: "plan"; name?: string };

  /** Number of rows that are drawn at first. A cluster may have thousands of agents. */
  const FIRST_ROWS = 100;

  const { backup, location, runs } = untrack(() => opened);
  const options = Object.fromEntries(runs.map((run) => [run.id, { label: labelOf(run) }]));

  let run = $state(runs[0]?.id ?? "");
  let step = $state.raw<Step>();
  let maxRows = $state(FIRST_ROWS);

  const listing = $derived(tryCommandOn(node, "backup.agents", { backup, run }));

  function labelOf({ time, is_complete, is_damaged, writer }: StoredRun): string {
    const origin = writer === runs[0]?.writer ? "" : ", from an earlier or other installation";
    const flaws = `${is_damaged ? ", damaged" : ""}${is_complete ? "" : ", incomplete"}`;
    return `${formatDateMinute(time)}${flaws}${origin}`;
  }

  function forget(name: string) {
    void forgetBackups(name);
    onclose();
  }
</script>

{#snippet row(agent: StoredAgent)}
  {const { name, snapshot } = $derived(agent)}
  <li aria-label={name}>
    <div class="what">
      <strong>{name}</strong>
      <p class="quiet">
        {agent.is_removed ? "Removed. " : ""}
        {snapshot === null
          ? "Settings only"
          : `${bytes(agent.size)} from ${formatDateMinute(agent.time)}`}
      </p>
      <Notes tone="warn" notes={[agent.warning]} />
    </div>
    <Buttons>
      {#if snapshot !== null}
        <Button small onclick={() => (step = { kind: "files", agent, snapshot })}>Files…</Button>
      {/if}
      {#if cluster.agent(name) === undefined}
        <Button small aria-label="Restore {name}…" onclick={() => (step = { kind: "plan", name })}>
          Restore…
        </Button>
        {#if isOwn && snapshot !== null}
          <Danger
            action="Delete the backups of {name}"
            {name}
            effects={[`Deletes this cluster's backups of ${name}.`, "This can't be undone."]}
            onconfirm={() => forget(name)}
          >
            Delete its backups…
          </Danger>
        {/if}
      {/if}
    </Buttons>
  </li>
{/snippet}

{#if step?.kind === "files"}
  <FilesDialog
    {node}
    {backup}
    agent={step.agent}
    snapshot={step.snapshot}
    onback={() => (step = undefined)}
    {onclose}
  />
{:else if step?.kind === "plan"}
  <PlanDialog
    {node}
    {isOwn}
    request={{ backup, run, ...(step.name === undefined ? {} : { names: [step.name] }) }}
    onback={() => (step = undefined)}
    {onclose}
  />
{:else}
  <Modal title="Browse and restore" wide {onclose}>
    {#if runs.length === 0}
      <p>There is no backup in {location} yet.</p>
    {:else}
      <div class="parts">
        <SelectField label="Backup of" hint="In {location}" {options} bind:value={run} />
        {#await listing}
          <p class="quiet" role="status">Loading…</p>
        {:then result}
          {#if !result.ok}
            <div role="alert"><Notes tone="bad" notes={[result.text]} /></div>
          {:else if result.value.length === 0}
            <p class="quiet">This backup has no agents.</p>
          {:else}
            <ul aria-label="Agents">
              {#each result.value.slice(0, maxRows) as agent (agent)}{@render row(agent)}{/each}
            </ul>
            {#if result.value.length > maxRows}
              <Button small onclick={() => (maxRows = Infinity)}>
                Show all {count(result.value.length)}
              </Button>
            {/if}
          {/if}
        {/await}
      </div>
    {/if}
    {#snippet footer()}
      <Button onclick={onclose}>Cancel</Button>
      <Button
        look={isOwn ? "plain" : "primary"}
        reason={runs.length === 0 ? "There is no backup yet." : null}
        onclick={() => (step = { kind: "plan" })}
      >
        Restore everything…
      </Button>
    {/snippet}
  </Modal>
{/if}

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-3);
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  .what {
    flex: 1 1 var(--size-card);
    overflow-wrap: anywhere;
  }
</style>
