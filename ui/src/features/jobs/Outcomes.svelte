<!--
  @component
  Files of a map, runs of a schedule or steps of a workflow, with the output of one. The output of
  the first failure is shown until the user chooses another.
-->
<script lang="ts" module>
  import type { Tone } from "$design/tone";

  export type Outcome = {
    key: string;
    label: string;
    mark: { tone: Tone; label: string };
    /** Computer, or the steps before. */
    detail?: string | undefined;
    note: string | null;
    /** Job with the output. */
    job: number | null;
  };
</script>

<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";

  import JobOutput from "./JobOutput.svelte";

  type Props = {
    label: string;
    outcomes: readonly Outcome[];
    /** Key of the outcome whose output is shown at first. */
    first: string | undefined;
  };
  const { label, outcomes, first }: Props = $props();

  let choice = $state<string | null>();
  const shown = $derived(choice === undefined ? first : choice);
</script>

<!-- A region that scrolls must be reachable by keyboard. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<ul tabindex="0" aria-label={label}>
  {#each outcomes as { key, label, mark, detail, note, job } (key)}
    <li aria-label={label}>
      <div>
        <span class="label">{label}</span>
        <StatusMark {...mark} />
        <span class="quiet detail">{detail}</span>
        {#if job !== null}
          {const action = $derived(key === shown ? "Hide output" : "Show output")}
          <Button
            small
            look="ghost"
            aria-label="{action} of {label}"
            onclick={() => (choice = key === shown ? null : key)}
          >
            {action}
          </Button>
        {/if}
      </div>
      {#if job !== null && key === shown}
        {#key job}<JobOutput {job} {label} isLive={mark.tone === "active"} />{/key}
      {/if}
      {#if note !== null}<p class="quiet">{note}</p>{/if}
    </li>
  {/each}
</ul>

<style>
  ul {
    position: relative;
    max-height: var(--size-tall);
    overflow: hidden auto;
  }

  li {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-1);
    padding: var(--space-half) var(--space-1) var(--space-half) 0;
  }

  div {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-3);
    min-height: var(--size-control-small);
  }

  .label {
    flex: 0 1 30%;
    font-weight: var(--weight-medium);
  }

  .detail {
    flex: 1;
    overflow-wrap: normal;
  }
</style>
