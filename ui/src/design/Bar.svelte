<!-- @component Bar that shows a share, with an optional threshold line. -->
<script lang="ts">
  type Props = {
    /** In percent. */
    share: number;
    /** Position of the threshold line, in percent. */
    mark?: number | null;
    tone?: "active" | "ok" | "quiet";
  };
  const { share, mark = null, tone = "active" }: Props = $props();
</script>

<svg viewBox="0 0 100 10" preserveAspectRatio="none" aria-hidden="true">
  <rect class="ground" width="100" height="10" />
  <rect class={tone} width={share} height="10" />
  {#if mark !== null}<line x1={mark} x2={mark} y1="0" y2="10" />{/if}
</svg>

<style>
  svg {
    display: block;
    width: 100%;
    height: var(--space-3);
    overflow: visible;
  }

  .ground {
    fill: var(--color-hover);
  }

  .active {
    fill: var(--color-status-active);
  }

  .ok {
    fill: var(--color-status-ok);
  }

  .quiet {
    fill: var(--color-text-quiet);
  }

  line {
    stroke: var(--color-text);
    stroke-width: 2;
    vector-effect: non-scaling-stroke;
  }
</style>
