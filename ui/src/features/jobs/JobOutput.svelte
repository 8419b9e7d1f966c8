<!-- @component End of the output of a job, with its colours. -->
<script lang="ts">
  import AnsiText from "$design/AnsiText.svelte";
  import Leftovers from "$features/data/Leftovers.svelte";
  import type { JobOutputView } from "$lib/ipc/bindings";
  import { POLL_MS } from "$lib/state/maps.svelte";
  import { type Result, tryCommand } from "$lib/state/commands";
  import { isRefusal, privateSentence } from "$lib/state/privacy";
  import { repeat } from "$lib/state/repeat";

  type Props = {
    job: number;
    /** Name of the job for screen readers. */
    label: string;
    /** True while the job may write more. */
    isLive?: boolean;
  };
  const { job, label, isLive = false }: Props = $props();

  let output = $state.raw<Result<JobOutputView>>();
  let pane = $state<HTMLElement>();
  let isAtEnd = true;
  // The props come from polled rows, so only a change of their values may restart the reading.
  const number = $derived(job);
  const follows = $derived(isLive);

  $effect(() => {
    const args = { job: number };
    const stop = repeat(
      POLL_MS,
      () => tryCommand("job.output", args),
      (result) => {
        output = result;
        if (!follows || (!result.ok && isRefusal(result.fault))) stop();
      },
    );
    void follows;
    return stop;
  });

  $effect(() => {
    void output;
    if (isAtEnd) pane?.scrollTo({ top: pane.scrollHeight });
  });

  function onscroll({ currentTarget: box }: { currentTarget: HTMLElement }) {
    isAtEnd = box.scrollHeight - box.scrollTop <= box.clientHeight + 1;
  }
</script>

{#if output === undefined}
  <p class="quiet" role="status">Loading…</p>
{:else if !output.ok && isRefusal(output.fault)}
  <p class="quiet">{privateSentence("its output")}</p>
{:else if !output.ok}
  <p class="quiet">The output is not available. {output.text}</p>
{:else if output.value.text === ""}
  <p class="quiet">{isLive ? "No output yet." : "No output."}</p>
{:else}
  {#if output.value.is_cut}<p class="quiet">
      The output is long, so only its last part is shown.
    </p>{/if}
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <pre
    bind:this={pane}
    tabindex="0"
    role="group"
    aria-label="Output of {label}"
    {onscroll}><AnsiText text={output.value.text} /></pre>
{/if}
{#if !follows}<Leftovers origin={number} />{/if}

<style>
  pre {
    max-height: var(--size-pane);
    padding: var(--space-2) var(--space-3);
    overflow: auto;
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    line-height: var(--line-tight);
    white-space: pre-wrap;
  }
</style>
