<!-- @component Agent of an import: its workload, addresses and data, and after the start its state. -->
<script lang="ts">
  import Diff from "$design/Diff.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { Tone } from "$design/tone";
  import AdoptionAdvice from "$features/stacks/AdoptionAdvice.svelte";
  import HandOver from "$features/stacks/HandOver.svelte";
  import PlannedAdoption from "$features/stacks/PlannedAdoption.svelte";
  import PlannedMounts from "$features/stacks/PlannedMounts.svelte";
  import { addressFromUrl, exitCause, STATUSES, statusOf } from "$lib/format/agent";
  import type { ImportedAgent } from "$lib/ipc/bindings";
  import { cluster, replicasOf } from "$lib/state/cluster.svelte";
  import { previewAgent } from "$lib/state/commands";
  import { readLastOutput } from "$lib/state/lastOutput";
  import { agentHref } from "$lib/state/route.svelte";

  import type { ImportDraft } from "./draft.svelte";
  import FieldChanges from "./FieldChanges.svelte";
  import { addressesOf, isCancelled, workloadOf } from "./plan";

  type Props = { agent: ImportedAgent; draft: ImportDraft; onclose: () => void };
  const { agent, draft, onclose }: Props = $props();

  type Progress = { tone: Tone; label: string; detail?: string | undefined };

  /** Reason why no computer can run the agent at present. */
  let obstacle = $state<string>();

  const spec = $derived(agent.spec);
  const step = $derived(
    draft.comparison?.steps.find(({ name, subject }) => subject === "agent" && name === spec.name),
  );
  const isNew = $derived(step === undefined || step.action === "add");
  const pin = $derived.by(() => {
    if (agent.on !== null) return cluster.nodes.find(({ name }) => name === agent.on)?.id ?? null;
    return spec.placement.strategy === "pinned" ? (draft.node ?? cluster.self?.id ?? null) : null;
  });
  /** Instance that the import has started; an earlier agent of the same name does not count. */
  const view = $derived(
    [cluster.agent(spec.name), ...replicasOf(cluster.agents, spec.name)].find(
      (row) => row !== undefined && draft.before?.get(row.id) !== row.since,
    ),
  );
  const addresses = $derived.by(() => {
    const best = (view ?? cluster.agent(spec.name))?.address;
    // Before a change is applied, the node still reports the address of the old version.
    const isCurrent = view !== undefined || step?.action === "keep";
    return best !== undefined && isCurrent ? [addressFromUrl(best)] : addressesOf(spec);
  });
  let lastLine = $state<string>();
  /** Instance that has exited, if the agent could not be applied. */
  const exited = $derived(
    view?.last_exit && draft.outcomes?.some(({ name, error }) => name === spec.name && error)
      ? view.id
      : undefined,
  );
  $effect(() => {
    lastLine = undefined;
    if (exited !== undefined)
      void readLastOutput(exited).then((lines) => (lastLine = lines.at(-1)));
  });
  const progress = $derived.by((): Progress | undefined => {
    if (step?.action === "keep") return { tone: "idle", label: "Unchanged" };
    if (draft.before === undefined) return undefined;
    const outcome = draft.outcomes?.find(
      ({ name, subject }) => subject === "agent" && name === spec.name,
    );
    if (outcome && isCancelled(outcome)) return { tone: "idle", label: "Cancelled" };
    if (outcome?.error) {
      const detail = [outcome.error.replaceAll("`", ""), lastLine].filter(Boolean).join(" ");
      return { tone: "bad", label: "Failed", detail };
    }
    if (draft.outcomes && outcome === undefined)
      return { tone: "idle", label: isNew ? "Not started" : "Not changed" };
    if (outcome && !isNew) return { tone: "ok", label: "Changed" };
    if (outcome && agent.is_stopped) return { tone: "idle", label: "Stopped" };
    if (agent.adoption && !outcome) return { tone: "active", label: "Adopting" };
    if (view === undefined) return { tone: "idle", label: "Waiting" };
    const status = statusOf(view);
    const { tone, label } = STATUSES[status];
    const exit = tone === "warn" || tone === "bad" ? view.last_exit : null;
    return {
      tone,
      label: view.node === null ? label : `${label} on ${cluster.nodeName(view.node)}`,
      detail: view.wait?.reason ?? view.waiting[0] ?? (exit ? exitCause(exit.reason) : undefined),
    };
  });

  $effect(() => {
    if (!isNew) return undefined;
    let isCurrent = true;
    void previewAgent(spec, pin).then((result) => {
      if (!isCurrent) return;
      const candidates = result.ok ? result.value.candidates : [];
      const isExcluded = candidates.length > 0 && candidates.every(({ score }) => score === null);
      const reasons = new Set(candidates.flatMap(({ excluded }) => excluded));
      obstacle = isExcluded ? [...reasons].join("; ") : undefined;
    });
    return () => (isCurrent = false);
  });
</script>

<li aria-label={spec.name}>
  <header>
    {#if progress && view}
      <a href={agentHref(spec.name)} onclick={onclose}>{spec.name}</a>
    {:else}
      <strong>{spec.name}</strong>
    {/if}
    <code class="quiet">{workloadOf(spec)}</code>
    {#if progress}<StatusMark tone={progress.tone} label={progress.label} />{/if}
  </header>
  <Diff files={step?.diffs ?? []} />
  {#if step?.diffs.length && step.changes.length > 0}<p>This also changes:</p>{/if}
  <FieldChanges changes={step?.changes ?? []} />
  {#if agent.on !== null}<p>Runs on {agent.on}.</p>{/if}
  {#if spec.replicas > 1}<p>Runs as {spec.replicas} copies.</p>{/if}
  {#if agent.ends_first}<p>Runs once, before the next one starts.</p>{/if}
  {#each progress === undefined || progress.tone === "ok" ? addresses : [] as { host, url } (host)}
    {#if progress && url.includes("://")}
      <p>Opens at <a href={url} target="_blank" rel="noopener">{host}</a> on every computer.</p>
    {:else}
      <p>Opens at <code>{host}</code> on every computer.</p>
    {/if}
  {/each}
  {#if progress === undefined}
    {#if agent.adoption}
      <AdoptionAdvice node={draft.node}>
        {agent.adoption.is_running
          ? "Covey takes a snapshot while the stack runs, and then restarts it once, on the same images and files."
          : "The stack doesn't run now. Covey starts it on its existing data."}
      </AdoptionAdvice>
      <PlannedAdoption adoption={agent.adoption} />
    {/if}
    <PlannedMounts
      mounts={agent.mounts}
      chosen={draft.mounts}
      onchoose={(source, choice) => draft.chooseMount(source, choice)}
    />
    {#if isNew && obstacle !== undefined}<p class="bad">
        No computer can run it yet: {obstacle}
      </p>{/if}
  {:else if progress.detail}
    <p class={{ bad: progress.tone === "bad" }}>{progress.detail}</p>
  {/if}
  {#if progress && agent.sources && !draft.outcomes}<HandOver name={spec.name} />{/if}
</li>

<style>
  li {
    padding: var(--space-2) var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
  }

  header {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 0 var(--space-3);
  }

  header code {
    flex: 1 1 var(--size-label);
  }

  a,
  strong {
    font-weight: var(--weight-strong);
  }

  p {
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  p a {
    text-decoration: underline;
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
