<!-- @component The last few events, newest first. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { type Fold, lineOf } from "$lib/format/fold";
  import { ago, formatDateTime } from "$lib/format/time";

  import Sentence from "./Sentence.svelte";

  type Props = {
    folds: readonly Fold[];
    now: number;
    nodeName: (id: string) => string;
    /** Text that is shown if there are no events. */
    none: string;
  };
  const { folds, now, nodeName, none }: Props = $props();
</script>

<ol>
  {#each folds as fold (fold.key)}
    {@const { tone, label, parts } = lineOf(fold)}
    {@const at = fold.events[0].stamp.wall}
    <li>
      <span class="mark"><StatusMark {tone} {label} bare /></span>
      <p><Sentence {parts} {nodeName} /></p>
      <time class="number quiet" title={formatDateTime(at)}>{ago(at, now)}</time>
    </li>
  {:else}
    <li class="quiet">{none}</li>
  {/each}
</ol>

<style>
  ol {
    display: grid;
    gap: var(--space-2);
  }

  li {
    display: flex;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  .mark {
    display: inline-flex;
    height: var(--line-body);
  }

  p {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }

  time {
    flex: none;
    white-space: nowrap;
  }
</style>
