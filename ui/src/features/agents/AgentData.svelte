<!-- @component Newest snapshot of an agent's folder or state: its age, and the computers that have it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Properties from "$design/Properties.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { bytes, formatMicros } from "$lib/format/number";
  import { ago, span } from "$lib/format/time";
  import type { DataView, ProblemView, SyncReplicationView } from "$lib/ipc/bindings";
  import { nodeHref, setQuery } from "$lib/state/route.svelte";

  type Props = {
    copy: DataView;
    isState: boolean;
    replication: SyncReplicationView | undefined;
    problems: readonly ProblemView[];
    now: number;
    nodeName: (id: string) => string;
  };
  const { copy, isState, replication, problems, now, nodeName }: Props = $props();

  /** Shortest pause that is mentioned. A shorter one does not disturb the users of a program. */
  const NOTICEABLE_PAUSE_US = 1_000_000;

  const doubts = $derived(
    problems.filter(({ kind }) => kind === "data_damaged" || kind === "data_unconfirmed"),
  );
</script>

<Section title={isState ? "State" : "Data"} card>
  {#snippet tools()}
    <Button small onclick={() => setQuery({ tab: "data" })}>
      {isState ? "Show or restore…" : "Get back a file…"}
    </Button>
  {/snippet}
  <Properties>
    <dt>Newest snapshot</dt>
    <dd>
      {ago(copy.taken, now)}{#if copy.pause_us !== null && copy.pause_us >= NOTICEABLE_PAUSE_US}<br
        />
        <span class="quiet">
          Taking the snapshot paused the program for {formatMicros(copy.pause_us)}.
        </span>{/if}
    </dd>
    {#if copy.slowdown}
      {const maxLoss = $derived(span(copy.slowdown.max_loss_s * 1_000))}
      <dt>Snapshots</dt>
      <dd>
        every {span(copy.slowdown.interval_s * 1_000)}, because a large file keeps changing<br />
        <span class="quiet">A failover can lose up to {maxLoss} of changes.</span>
      </dd>
    {/if}
    {#if replication}
      <dt>Replication</dt>
      <dd>{replication.text}</dd>
    {/if}
    <dt>Copied to</dt>
    <dd>
      {#each copy.nodes as node (node)}
        <a href={nodeHref(node)}>{nodeName(node)}</a>
      {:else}
        no other computer
      {/each}
    </dd>
    {#each doubts as { text } (text)}
      <dt><StatusMark tone="warn" label="At risk" /></dt>
      <dd>{text}.</dd>
    {/each}
    <dt>Size</dt>
    <dd class="number">{bytes(copy.size)}</dd>
  </Properties>
</Section>
