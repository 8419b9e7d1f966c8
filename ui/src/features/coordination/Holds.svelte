<!-- @component Holders of locks, elections or semaphores, and the action to revoke a lease. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import type { LockKey, LockView } from "$lib/ipc/bindings";
  import {
    type Held,
    formatHolder,
    holdRow,
    LOCK_TEXTS,
    revokeSentence,
  } from "$lib/format/coordination";

  import Rows from "./Rows.svelte";

  type Props = {
    kind: Held;
    locks: readonly LockView[];
    nodeName: (id: string) => string;
    /** True if the user may revoke a lease. */
    permitted: boolean;
    onrevoke: (lock: LockKey, token: number, who: string) => unknown;
  };
  const { kind, locks, nodeName, permitted, onrevoke }: Props = $props();

  const texts = $derived(LOCK_TEXTS[kind]);
  const held = $derived(
    locks
      .filter(({ lock }) => lock.kind === kind)
      .flatMap((view) => view.leases.map((hold, at) => ({ view, hold, at }))),
  );
</script>

<Rows
  columns={[
    { title: texts.title },
    { title: texts.holder, wide: true },
    { title: "Queue", number: true },
    { title: texts.token, number: true },
  ]}
  rows={held.map(({ view, hold, at }) => holdRow(view, hold, at, nodeName))}
  what={texts.none}
  hint={texts.hint}
  actions={permitted && held.length > 0 ? actions : undefined}
/>

{#snippet actions(row: number)}
  {@const found = held[row]}
  {#if found}
    <Confirm
      action={texts.action}
      sentence={revokeSentence(found.view, found.hold, nodeName)}
      onconfirm={() =>
        onrevoke(found.view.lock, found.hold.token, formatHolder(found.hold.holder, nodeName))}
      >{texts.action}…</Confirm
    >
  {/if}
{/snippet}
