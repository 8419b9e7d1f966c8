<!--
  @component Conflict: a snapshot with changes that the running agent lacks, kept until the user
  decides.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { shortSnapshot, snapshotTime } from "$lib/format/data";
  import { commandLineOf } from "$lib/format/shell";
  import { formatTime } from "$lib/format/time";
  import type { SnapshotView } from "$lib/ipc/bindings";
  import { discard, restore } from "$lib/state/data";

  import ChangeTable from "./ChangeTable.svelte";

  type Props = {
    name: string;
    snapshot: SnapshotView;
    /** Id of the newest snapshot, if there is one. */
    newest: string | undefined;
    now: number;
    nodeName: (id: string) => string;
    reason: string | null;
    onopen: () => void;
    /** Exports the state of a snapshot, or else the current state. Undefined for a data folder. */
    onexport?: ((snapshot?: SnapshotView) => void) | undefined;
  };
  const { name, snapshot, newest, now, nodeName, reason, onopen, onexport }: Props = $props();

  /** Number of differences shown on the card. The dialog lists all. */
  const MAX_SHOWN_CHANGES = 5;

  const { id, since, taken } = $derived(snapshot);
  const isState = $derived(onexport !== undefined);
  const isUnreplicated = $derived(snapshot.standing === "unreplicated");
  const isMinor = $derived(isUnreplicated || snapshot.standing === "last_seconds");
  const computer = $derived(nodeName(snapshot.node));
  const when = $derived(snapshotTime(taken, now));
  const span = $derived.by(() => {
    if (isUnreplicated) return "that were not replicated";

    // A snapshot taken after a crash has the time at which the computer returned, so that time is
    // not shown.
    if (isMinor) return since === null ? "before it crashed" : `after ${formatTime(since, now)}`;
    const end = formatTime(taken, now);
    return since === null ? `until ${end}` : `between ${formatTime(since, now)} and ${end}`;
  });
  const useSentence = $derived(
    `Stops ${name}, and lets it continue with the ${isState ? "state" : "files"} that ${computer} ` +
      `had at ${when}. That undoes every change made elsewhere in the meantime, even confirmed ` +
      `writes. The current ${isState ? "state stays" : "files stay"} in the history.`,
  );
  const title = $derived.by(() => {
    if (isUnreplicated) return `Unreplicated changes on ${computer}`;
    return isMinor ? `Last seconds of ${computer}` : `Conflict: changes set aside on ${computer}`;
  });
</script>

<Section {title} card>
  <p class="line">
    <StatusMark tone={isMinor ? "idle" : "warn"} label={isMinor ? "Notice" : "Undecided"} bare />
    <span>
      {#if isUnreplicated && isState}
        An automatic failover keeps every change that {name} has confirmed. You need this snapshot only
        if you accepted a loss. It lacks everything that {name} has saved since the failover.
      {:else if isUnreplicated}
        An automatic failover keeps every confirmed HTTP write. You need this snapshot only for
        other changes, such as those of a background job, or if you accepted a loss. It lacks
        everything that {name} has saved since the failover.
      {:else}
        {name} continues without the changes made on {computer}
        {span}. They are kept in this snapshot until you decide.
      {/if}
      {#if isState}
        Covey can't merge two states. Choose one, or export both, combine them yourself, and import
        the result.
      {/if}
    </span>
  </p>
  {#if newest !== undefined && reason === null && !isState}
    <ChangeTable {name} from={id} to={newest} most={MAX_SHOWN_CHANGES} />
  {/if}
  <div class="actions">
    <Button small {reason} onclick={onopen}>Open…</Button>
    {#if onexport}
      <Button small {reason} onclick={() => onexport(snapshot)}>Export this state…</Button>
      <Button small {reason} onclick={() => onexport()}>Export the current state…</Button>
    {/if}
    <Confirm
      action={isState ? "Use this state" : "Use these files"}
      sentence={useSentence}
      {reason}
      line={commandLineOf("data.restore", name, shortSnapshot(id))}
      onconfirm={() => restore(name, id, when)}
    >
      {isUnreplicated ? "Go back to this one…" : "Use this one…"}
    </Confirm>
    <Confirm
      action="Discard for good"
      sentence="Deletes the changes made on {computer} {span}. This cannot be undone."
      keep="Keep"
      {reason}
      line={commandLineOf("data.discard", name, shortSnapshot(id))}
      onconfirm={() => discard(name, id)}
    >
      Discard…
    </Confirm>
  </div>
</Section>

<style>
  .line {
    display: grid;
    grid-template-columns: max-content minmax(0, 1fr);
    align-items: baseline;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }

  .actions {
    margin-top: var(--space-2);
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }
</style>
