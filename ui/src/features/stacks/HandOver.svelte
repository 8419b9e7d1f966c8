<!-- @component Step of the adoption or release of a stack; empty while there is none. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Meter from "$design/Meter.svelte";
  import { bytes } from "$lib/format/number";
  import type { StackProgress } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { cancelCopy, readStackProgress } from "$lib/state/adoption";
  import { repeat } from "$lib/state/repeat";

  type Props = {
    /** Name of the stack; without it, all stacks of the computers that this window manages. */
    name?: string;
    /** Called after each poll, with the stacks that are being handed over. */
    onprogress?: (names: readonly string[]) => void;
  };
  const { name, onprogress }: Props = $props();

  /** Polling interval; most steps take about a second. */
  const POLL_MS = 1_000;

  let all = $state.raw<readonly StackProgress[]>([]);
  const shown = $derived(all.filter((progress) => name === undefined || progress.name === name));

  $effect(() =>
    repeat(POLL_MS, readStackProgress, (result) => {
      all = result.ok ? result.value : [];
      onprogress?.(all.map((progress) => progress.name));
    }),
  );
</script>

{#each shown as progress (progress.name)}
  <p role="status">{name === undefined ? `${progress.name}: ` : ""}{progress.text}…</p>
  {#if progress.bytes}
    {const [done, total] = $derived(progress.bytes)}
    <Meter label="Copied" share={done / total} text="{bytes(done)} of {bytes(total)}" />
  {/if}
  {#if progress.step === "copying"}
    <div>
      <Button small reason={adminReason()} onclick={() => cancelCopy(progress.name)}>
        Cancel the copy
      </Button>
    </div>
  {/if}
{/each}
