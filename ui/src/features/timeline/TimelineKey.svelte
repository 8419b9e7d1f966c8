<!-- @component Legend of the timeline. -->
<script lang="ts">
  import Hatching from "./Hatching.svelte";
</script>

<span class="key"><i class="bar"></i> Running</span>
<span class="key"><i class="bar lost"></i> Ended by a crash or a loss</span>
<span class="key"><i class="notch"></i> Restart</span>
<span class="key"><i class="diamond"></i> Move</span>
<span class="key"><i class="hatch"><Hatching /></i> Takes no new agents</span>
<span class="key"><i class="hatch"><Hatching away /></i> Offline or cut off</span>

<style>
  .key {
    display: inline-flex;
    align-items: center;
    gap: var(--space-2);
  }

  .bar,
  .hatch {
    position: relative;
    width: var(--space-4);
    height: var(--space-3);
    border: var(--border-thin) solid var(--color-line-strong);
  }

  .bar {
    border-color: var(--color-status-ok);
    border-radius: var(--radius-small);
  }

  .lost {
    border-right: var(--space-1) solid var(--color-status-bad);
  }

  .notch {
    width: var(--size-stripe);
    height: var(--space-3);
    background: var(--color-text);
  }

  .diamond {
    width: var(--size-dot);
    height: var(--size-dot);
    background: var(--color-status-moving);
    transform: rotate(45deg);
  }
</style>
