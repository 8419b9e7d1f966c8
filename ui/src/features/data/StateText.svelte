<!-- @component State of an agent as JSON: the current one, or that of a snapshot. -->
<script lang="ts">
  import { onMount, type Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import { bytes } from "$lib/format/number";
  import type { AgentStateText } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";
  import { readState } from "$lib/state/data";

  type Props = {
    name: string;
    /** Id of the snapshot; default: the current state. */
    snapshot?: string;
    /** Reads the state only when a button is pressed. */
    onRequest?: boolean;
    /** Further buttons. */
    children?: Snippet;
  };
  const { name, snapshot, onRequest = false, children }: Props = $props();

  let result = $state.raw<Result<AgentStateText>>();
  let busy = $state(false);

  const shown = $derived(result?.ok ? result.value : undefined);

  async function read() {
    busy = true;
    result = await readState(name, snapshot);
    busy = false;
  }

  onMount(() => {
    if (!onRequest) void read();
  });
</script>

<div>
  <div class="row">
    {#if snapshot === undefined}
      <Button small reason={busy ? "Reading…" : null} onclick={read}>
        {result === undefined ? "Read state" : "Read again"}
      </Button>
    {/if}
    {@render children?.()}
    <span class="quiet" role="status">
      {#if shown}
        {bytes(shown.size)}{shown.is_cut ? ", of which this is the beginning" : ""}. Passwords and
        keys are hidden here, but not in an export. {shown.warning ?? ""}
      {:else if result?.ok === false}
        {result.text}
      {:else if busy}
        Loading…
      {/if}
    </span>
    {#if shown}<Copy text={shown.text} what="the state" />{/if}
  </div>
  {#if shown}
    <!-- A region that scrolls must be reachable by keyboard. -->
    <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
    <pre tabindex="0" role="group" aria-label="State of {name}">{shown.text}</pre>
  {/if}
</div>

<style>
  .row {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
  }

  pre {
    max-height: var(--size-pane);
    margin-top: var(--space-2);
    padding: var(--space-2) var(--space-3);
    overflow: auto;
    border-radius: var(--radius-small);
    background: var(--color-sunken);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
