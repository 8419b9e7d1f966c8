<!-- @component Plan of a restore, with the access that its agents get. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Folded from "$design/Folded.svelte";
  import Modal from "$design/Modal.svelte";
  import PathField from "$features/files/PathField.svelte";
  import ComputerChoice from "$features/nodes/ComputerChoice.svelte";
  import { bytes, pluralize } from "$lib/format/number";
  import { formatDateMinute } from "$lib/format/time";
  import type { PlanRestore, RestorePlan } from "$lib/ipc/bindings";
  import { backup } from "$lib/state/backup.svelte";
  import { type Result, isOtherComputer, tryCommandOn } from "$lib/state/commands";
  import { suggestedComputer } from "$lib/state/management";
  import { Place } from "$lib/state/place";

  import Notes from "./Notes.svelte";
  import PlannedAgent from "./PlannedAgent.svelte";

  type Props = {
    request: PlanRestore;
    /** Computer that has opened the backup; undefined stands for this one. */
    node: string | undefined;
    /** True for the cluster's own backup, which every admin can open. */
    isOwn: boolean;
    onback: () => void;
    onclose: () => void;
  };
  const { request, node: opener, isOwn, onback, onclose }: Props = $props();

  /** Computer that gets the agents. */
  let node = $state(untrack(() => (isOwn ? suggestedComputer() : opener)));
  let folder = $state("");
  /** Folder for which the shown plan was made. */
  let plannedFolder = $state("");
  let result = $state.raw<Result<RestorePlan>>();
  let fault = $state<string | null>(null);
  let isSending = $state(false);

  const plan = $derived(result?.ok ? result.value : undefined);
  const created = $derived(plan?.agents.filter(({ action }) => action.kind === "create") ?? []);
  const blocked = $derived(plan?.agents.filter(({ action }) => action.kind === "blocked") ?? []);
  const skipped = $derived(plan?.agents.filter(({ action }) => action.kind === "skip") ?? []);
  const reason = $derived.by(() => {
    if (plan === undefined) return "There is no plan yet.";
    if (request.names && created.length === 0) return "There is nothing to restore.";
    return isSending ? "The restore is starting." : null;
  });

  $effect(() => {
    let isCurrent = true;
    result = undefined;

    const args = plannedFolder === "" ? request : { ...request, folder: plannedFolder };
    void readPlan(node, args).then((reply) => {
      if (isCurrent) result = reply;
    });
    return () => (isCurrent = false);
  });

  async function readPlan(computer: string | undefined, args: PlanRestore) {
    if (!isOwn || !isOtherComputer(computer)) return tryCommandOn(computer, "backup.plan", args);

    // The id of an opened backup is valid only on the computer that has opened it.
    const opened = await tryCommandOn(computer, "backup.open", {});
    if (!opened.ok) return opened;
    return tryCommandOn(computer, "backup.plan", { ...args, backup: opened.value.backup });
  }

  async function restore() {
    if (plan === undefined) return;

    const place = new Place();
    const running = `Restoring the backup of ${formatDateMinute(plan.run.time)}`;
    isSending = true;
    const computer = node;
    const started = await tryCommandOn(computer, "backup.restore", { plan: plan.id });
    fault = backup.track(started, { running }, computer);
    isSending = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal title="Restore {request.names?.join(', ') ?? 'everything'}" wide {onclose}>
  <div class="parts">
    {#if isOwn}<ComputerChoice label="Restore on" bind:value={node} />{/if}
    {#if plan}
      <p>
        <strong>
          Covey restores {pluralize(created.length, "agent")} ({bytes(plan.size)}) from the backup
          of {formatDateMinute(plan.run.time)}.
        </strong>
        <br />Nothing is overwritten, and nothing starts until you confirm.
      </p>
      <ul aria-label="Agents">
        {#each [...blocked, ...created.toSorted((a, b) => b.size - a.size), ...skipped] as agent (agent)}<PlannedAgent
            {agent}
          />{/each}
      </ul>
      <div><Notes tone="idle" notes={plan.notes} /></div>
    {:else if result?.ok === false}
      <div role="alert"><Notes tone="bad" notes={[result.text]} /></div>
    {:else}
      <p class="quiet" role="status">Making the plan…</p>
    {/if}
    <Folded label="Restore to another disk">
      <PathField
        label="Folder for the files of your stacks"
        kind="folder"
        {node}
        hint="By default, their old places, or else covey-restored in your home folder."
        bind:value={folder}
      />
    </Folded>
  </div>
  {#snippet footer()}
    {#if fault !== null}<div class="fault" role="alert">
        <Notes tone="bad" notes={[fault]} />
      </div>{/if}
    <Button onclick={onback}>Back</Button>
    {#if folder.trim() === plannedFolder}
      <Button look="primary" {reason} onclick={restore}>Restore</Button>
    {:else}
      <Button look="primary" onclick={() => (plannedFolder = folder.trim())}>
        Update the plan
      </Button>
    {/if}
  {/snippet}
</Modal>

<style>
  .parts,
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .fault {
    flex-basis: 100%;
  }
</style>
