<!-- @component Exit reason and last output of an agent's previous instance. -->
<script lang="ts">
  import { untrack } from "svelte";

  import { plainText } from "$design/ansi";
  import AnsiText from "$design/AnsiText.svelte";
  import Copy from "$design/Copy.svelte";
  import type { AgentExit } from "$lib/ipc/bindings";
  import { exitSentence } from "$lib/format/agent";
  import { ago, formatDateTime } from "$lib/format/time";
  import { now } from "$lib/state/clock.svelte";
  import { readLastOutput } from "$lib/state/lastOutput";

  type Props = { name: string; exit: AgentExit; at: number | undefined };
  const { name, exit, at }: Props = $props();

  let text = $state("");
  /** Name and time of the exit, so that other changes of the agent don't read the log again. */
  const key = $derived(
    exit.reason.kind === "stopped" || exit.reason.kind === "stop_timeout" ? null : `${name} ${at}`,
  );

  $effect(() => {
    let isCurrent = true;
    text = "";
    if (key !== null) {
      void readLastOutput(untrack(() => name)).then((lines) => {
        if (isCurrent) text = lines.join("\n");
      });
    }
    return () => (isCurrent = false);
  });

  const sentence = $derived(plainText(exitSentence(exit.reason)));
</script>

<div class="exit">
  <p>
    {sentence.charAt(0).toUpperCase()}{sentence.slice(1)}.
    {#if at !== undefined}<time class="quiet">{formatDateTime(at)}, {ago(at, now())}</time>{/if}
  </p>
  {#if text !== ""}
    <div class="output">
      <div class="copy"><Copy text={plainText(text)} what="the last output" /></div>
      <!-- A region that scrolls must be reachable by keyboard. -->
      <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
      <pre tabindex="0" aria-label="Last output" role="group"><AnsiText {text} /></pre>
    </div>
  {/if}
</div>

<style>
  .exit {
    overflow-wrap: anywhere;
  }

  .output {
    position: relative;
  }

  pre {
    max-height: var(--size-pane);
    margin-top: var(--space-2);
    padding: var(--space-2) var(--space-8) var(--space-2) var(--space-3);
    overflow: auto;
    border-left: var(--size-stripe) solid var(--color-status-bad);
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    line-height: var(--line-tight);
    white-space: pre-wrap;
  }

  .copy {
    position: absolute;
    top: var(--space-1);
    right: var(--space-1);
  }
</style>
