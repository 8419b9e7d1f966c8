<!-- @component Versions of an agent's specification, with their differences and the way back. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import VersionDiff from "$features/stacks/VersionDiff.svelte";
  import { describeChange } from "$lib/format/change";
  import { commandLineOf } from "$lib/format/shell";
  import { ago } from "$lib/format/time";
  import { repeat } from "$lib/state/repeat";
  import { readVersions, rollBack, rollBackWithData } from "$lib/state/versions";

  import { dataRollbackSentence, describeVersion, rollbackSentence } from "./versions";

  type Props = {
    name: string;
    hasData: boolean;
    now: number;
    nodeName: (id: string) => string;
    /** Reason why this user cannot change the agent. */
    reason: string | null | undefined;
  };
  const { name, hasData, now, nodeName, reason }: Props = $props();

  /** Interval of the reads, which shows each copy pass its trial of five seconds. */
  const POLL_INTERVAL_MS = 1_000;

  let result = $state.raw<Awaited<ReturnType<typeof readVersions>>>();

  const versions = $derived(result?.ok ? result.value : []);
  const latest = $derived(versions[0]);

  $effect(() => {
    const agent = name;
    return repeat(
      POLL_INTERVAL_MS,
      () => readVersions(agent),
      (response) => (result = response),
    );
  });
</script>

<Section title="Versions" card>
  {#if result === undefined}
    <p class="quiet" role="status">Loading…</p>
  {:else if !result.ok}
    <p role="alert">{result.text}</p>
  {/if}
  <ol>
    {#each versions as version, index (index)}
      {const { number, state, changes } = $derived(version)}
      {const { mark, note } = $derived(describeVersion(version))}
      <li aria-label="Version {number}">
        <div class="head">
          <strong>Version {number}</strong>
          {#if mark}<StatusMark tone={mark.tone} label={mark.label} />{/if}
          <span class="quiet origin">{ago(version.at, now)}, from {nodeName(version.author)}</span>
          {#if version !== latest && latest !== undefined && ["current", "earlier"].includes(state.kind)}
            {const isKept = $derived(state.kind === "current")}
            <Confirm
              action={isKept ? "Keep" : "Roll back"}
              sentence={rollbackSentence(name, version, latest, hasData)}
              {reason}
              line={commandLineOf("agent.rollback", name, String(number))}
              onconfirm={() => rollBack(name, number)}
            >
              {isKept ? "Keep…" : "Roll back…"}
            </Confirm>
            {#if hasData && state.kind === "earlier"}
              <Confirm
                action="Roll back with data"
                sentence={dataRollbackSentence(name, version)}
                {reason}
                line="{commandLineOf('agent.rollback', name, String(number))} --with-data"
                onconfirm={() => rollBackWithData(name, number)}
              >
                Roll back with data…
              </Confirm>
            {/if}
          {/if}
        </div>
        {#if note}<p>{note}</p>{/if}
        {#snippet fields()}
          <ul>
            {#each changes as { field, before, after } (field)}
              {const { path, from, to } = $derived(
                describeChange({
                  path: field,
                  from: before ?? "–",
                  to: after ?? "–",
                }),
              )}
              <li>
                {path}: <span class="quiet">{from}</span> → {to}
              </li>
            {/each}
          </ul>
        {/snippet}
        {#if version.previous !== null && changes.some(({ field }) => field === "compose text")}
          <VersionDiff {name} from={version.previous} to={number} fallback={fields} />
        {:else}
          {@render fields()}
        {/if}
      </li>
    {/each}
  </ol>
</Section>

<style>
  ol {
    display: grid;
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  .head {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  .origin {
    flex: 1;
    white-space: nowrap;
  }

  ul {
    display: grid;
    gap: var(--space-1);
    font-size: var(--text-small);
  }
</style>
