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
  };
  const { name, snapshot, newest, now, nodeName, reason, onopen }: Props = $props();

  /** Number of differences shown on the card. The dialog lists all. */
  const MAX_SHOWN_CHANGES = 5;

  const { id, since, taken } = $derived(snapshot);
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
  const title = $derived.by(() => {
    if (isUnreplicated) return `Unreplicated changes on ${computer}`;
    return isMinor ? `Last seconds of ${computer}` : `Conflict: changes set aside on ${computer}`;
  });
</script>

<Section {title} card>
  <p class="line">
    <StatusMark tone={isMinor ? "idle" : "warn"} label={isMinor ? "Notice" : "Undecided"} bare />
    <span>
      {#if isUnreplicated}
        An automatic failover keeps every confirmed HTTP write. You need this snapshot only for
        other changes, such as those of a background job, or if you accepted a loss. It lacks
        everything that {name} has saved since the failover.
      {:else}
        {name} continues without the changes made on {computer}
        {span}. They are kept in this snapshot until you decide.
      {/if}
    </span>
  </p>
  {#if newest !== undefined && reason === null}
    <ChangeTable {name} from={id} to={newest} most={MAX_SHOWN_CHANGES} />
  {/if}
  <div class="actions">
    <Button small {reason} onclick={onopen}>Open…</Button>
    <Confirm
      action="Use these files"
      sentence="Stops {name}, and lets it continue with the files that {computer} had at {when}. That undoes every change made elsewhere in the meantime, even confirmed writes. The current files stay in the history."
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
