<!-- @component Guided retirement of a computer: the steps, their obstacles, and the progress. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import TextField from "$design/TextField.svelte";
  import type { RetirementObstacle, RetirementView } from "$lib/ipc/bindings";
  import { canWake } from "$lib/format/node";
  import { leftVolumes, type LeftVolumes } from "$lib/format/volumes";
  import { adminReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { readRetirement, type Result, retireNode, setRole, wakeNode } from "$lib/state/commands";
  import { notify } from "$lib/state/notices.svelte";
  import { repeat } from "$lib/state/repeat";
  import { agentHref, pageHref } from "$lib/state/route.svelte";

  import { retirementSteps, STEP_STATES } from "./retirement";

  type Props = { node: { id: string; name: string; this: boolean }; onclose: () => void };
  const { node, onclose }: Props = $props();

  const POLL_MS = 1_000;

  let report = $state.raw<Result<RetirementView>>();
  /** Latest successful report. The reports fail in the moment of the removal. */
  let view = $state.raw<RetirementView>();
  let phase = $state<"planning" | "running" | "done">("planning");
  let fault = $state<string>();
  let typedName = $state("");
  let isOpen = true;
  /** Volumes at the start of the retirement. A retired computer no longer knows the agents. */
  let volumesAtStart = $state.raw<LeftVolumes[]>([]);

  const left = $derived(
    phase === "planning" ? leftVolumes(cluster.agents, cluster.arrived, node.id) : volumesAtStart,
  );
  const absence = $derived(view?.obstacles.find(({ kind }) => kind === "computer"));
  const nodeState = $derived(cluster.nodeById.get(node.id)?.state);
  const others = $derived(
    cluster.nodes.filter(({ id, state }) => id !== node.id && state === "alive"),
  );
  const reason = $derived.by(() => {
    if (phase === "running") return "In progress.";
    if (!report?.ok) return "The check has not finished.";
    if (report.value.obstacles.length > 0) return "Resolve the marked steps first.";
    if (typedName.trim() !== node.name) return `Type ${node.name} first.`;
    return adminReason();
  });
  const isDone = $derived(phase === "done");

  $effect(() => () => (isOpen = false));
  $effect(() => {
    if (isDone) return;
    return repeat(
      POLL_MS,
      () => readRetirement(node.id),
      (result) => {
        report = result;
        if (result.ok && !(phase === "running" && cluster.alone)) view = result.value;
      },
    );
  });

  async function retire() {
    const { id, name } = node;
    volumesAtStart = left;
    [phase, fault] = ["running", undefined];
    const result = await retireNode(id);
    phase = result.ok ? "done" : "planning";
    // The dialog may be hidden by now.
    if (result.ok) notify("ok", `${name} is retired`);
    else if (!isOpen) notify("bad", `${name} was not retired. ${result.text}`);
    if (result.ok) return;
    // The node's remedy for data at risk is to force the command, which a retirement never does.
    fault = result.fault.code === "data_at_risk" ? String(result.fault.fields["why"]) : result.text;
  }
</script>

{#snippet remedy({ kind, name }: RetirementObstacle)}
  {#if kind === "admin"}
    {#each others.slice(0, 3) as other (other.id)}
      <Button small reason={adminReason()} onclick={() => setRole(other.id, "admin", other.name)}>
        Make {other.name} an admin
      </Button>
    {/each}
  {:else if name !== null && kind === "schedule"}
    <a href={pageHref("jobs", { schedule: name })}>Change or remove {name}</a>
  {:else if name !== null}
    {#if kind === "agent" && cluster.agent(name)?.pin === node.id}
      It is set to run on {node.name}. Open it, and click Move to choose another computer.
    {:else if kind === "agent"}
      Open its page to see why each computer can't run it.
    {/if}
    <a href={agentHref(name)}>Open {name}</a>
  {/if}
{/snippet}

{#snippet volumeWarning()}
  {#if left.length > 0}
    <div>
      <p class="fault">
        <strong>Covey does not copy mounted folders and external volumes.</strong> Their data stays
        on
        {node.name}, and the agents run without it elsewhere. Save it yourself:
      </p>
      {#each left as { agent, volumes, isCertain } (agent)}
        <p>
          <strong>{agent}</strong>{isCertain ? "" : `, if it ever ran on ${node.name}`}: {volumes}
        </p>
      {/each}
    </div>
  {/if}
{/snippet}

<Modal title={isDone ? `${node.name} is retired` : `Retire ${node.name}`} {onclose}>
  <div class="body">
    {#if isDone}
      <p role="status">
        {node.name} is no longer in the cluster. Your other computers have its agents and all its snapshots.
        You can switch it off.
      </p>
      {@render volumeWarning()}
      <p>
        <strong>Save your own files first:</strong> job results and external volumes, including those
        from removed containers, are only on its disk. The disk also has copies of your data and secrets,
        so before you give it away, erase it with the reset function of its operating system.
      </p>
    {:else if absence}
      <p role="status">{absence.text}.</p>
      {#if nodeState !== undefined && canWake(nodeState)}
        <p>
          <Button small reason={adminReason()} onclick={() => wakeNode(node.id, node.name)}>
            Wake {node.name}
          </Button>
        </p>
      {/if}
      {#if !node.this}
        <p class="quiet">
          Switch it on, and the steps appear here. If it is gone for good,
          <a href={pageHref("computers", { view: "membership" })}>remove it from the members</a>.
        </p>
      {/if}
    {:else if view}
      <p>
        Covey first moves the agents and their snapshots off {node.name}, and then removes it from
        the cluster. Files in its own folders, such as job results, stay on its disk.
      </p>
      {@render volumeWarning()}
      <ol aria-label="Steps" aria-live="polite">
        {#each retirementSteps(view, phase === "running") as step (step.title)}
          <li>
            <h3>{step.title}</h3>
            <StatusMark {...STEP_STATES[step.state]} />
            {#if step.detail}<p class="quiet">{step.detail}</p>{/if}
            {#each step.obstacles as obstacle (obstacle.text)}
              <p class="obstacle">{obstacle.text}. {@render remedy(obstacle)}</p>
            {/each}
          </li>
        {/each}
      </ol>
      {#if phase === "running"}
        <p class="quiet">Keep this window open. Large data can take a while.</p>
      {:else}
        <TextField label="Type {node.name} to confirm" bind:value={typedName} />
      {/if}
    {:else if report === undefined}
      <p class="quiet" role="status">Checking what depends on {node.name}…</p>
    {/if}
    {#if fault}
      <p class="fault" role="alert">Stopped: {node.name} is still in the cluster. {fault}</p>
      {#if cluster.nodeById.get(node.id)?.scheduling}
        <p>{node.name} takes no new agents now. Try again, or allow them again on its page.</p>
      {/if}
    {:else if phase === "planning" && report?.ok === false}
      <p class="fault" role="alert">{report.text}</p>
    {/if}
  </div>
  {#snippet footer()}
    <Button onclick={onclose}>{phase === "planning" ? "Cancel" : isDone ? "Done" : "Hide"}</Button>
    {#if !isDone}
      <Button look="danger" {reason} onclick={retire}>
        {phase === "running" ? "Retiring…" : `Retire ${node.name}`}
      </Button>
    {/if}
  {/snippet}
</Modal>

<style>
  .body {
    display: grid;
    gap: var(--space-3);
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: var(--space-half) var(--space-3);
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  li p {
    grid-column: 1 / -1;
    overflow-wrap: anywhere;
  }

  .obstacle {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-1) var(--space-2);
  }

  a {
    text-decoration: underline;
  }

  .fault {
    color: var(--color-text-bad);
  }
</style>
