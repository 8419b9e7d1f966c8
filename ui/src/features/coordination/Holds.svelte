<!-- @component Holders of locks, elections or semaphores, and the action to revoke a lease. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import type { LockKey, LockView } from "$lib/ipc/bindings";
  import {
    type RevocableLockKind,
    formatHolder,
    leaseRow,
    LOCK_TEXTS,
    revokeSentence,
  } from "$lib/format/coordination";

  import Rows from "./Rows.svelte";

  type Props = {
    kind: RevocableLockKind;
    locks: readonly LockView[];
    nodeName: (id: string) => string;
    /** True if the user may revoke a lease. */
    permitted: boolean;
    onrevoke: (lock: LockKey, token: number, holderName: string) => unknown;
  };
  const { kind, locks, nodeName, permitted, onrevoke }: Props = $props();

  const texts = $derived(LOCK_TEXTS[kind]);
  /** One entry for each lease; `index` is the position of the lease within its lock. */
  const leases = $derived(
    locks
      .filter(({ lock }) => lock.kind === kind)
      .flatMap((view) => view.leases.map((hold, index) => ({ view, hold, index }))),
  );
</script>

<Rows
  columns={[
    { title: texts.title },
    { title: texts.holder, wide: true },
    { title: "Queue", number: true },
    { title: texts.token, number: true },
  ]}
  rows={leases.map(({ view, hold, index }) => leaseRow(view, hold, index, nodeName))}
  what={texts.none}
  hint={texts.hint}
  actions={permitted && leases.length > 0 ? actions : undefined}
/>

{#snippet actions(row: number)}
  {const lease = $derived(leases[row])}
  {#if lease}
    <Confirm
      action={texts.action}
      sentence={revokeSentence(lease.view, lease.hold, nodeName)}
      onconfirm={() =>
        onrevoke(lease.view.lock, lease.hold.token, formatHolder(lease.hold.holder, nodeName))}
    >
      {texts.action}…
    </Confirm>
  {/if}
{/snippet}
