<!-- @component Figure with a bar that shows its share of the whole. -->
<script lang="ts">
  type Props = {
    label: string;
    value: string;
    /** Between 0 and 1; undefined for a figure that has no upper limit, and so no bar. */
    share?: number;
  };
  const { label, value, share }: Props = $props();

  /** Share from which the bar warns. */
  const NEARLY_FULL = 0.9;
</script>

<div>
  <p><span class="quiet">{label}</span> <span class="number">{value}</span></p>
  {#if share !== undefined}<div class="track">
      <div
        class={["fill", { high: share >= NEARLY_FULL }]}
        style:translate="{Math.round(100 * Math.min(1, share)) - 100}%"
      ></div>
    </div>{/if}
</div>

<style>
  p {
    display: flex;
    justify-content: space-between;
    gap: var(--space-1);
    white-space: nowrap;
  }

  .track {
    height: var(--space-1);
    margin-top: var(--space-1);
    overflow: hidden;
    border-radius: var(--radius-round);
    background: var(--color-grid);
    forced-color-adjust: none;
  }

  .fill {
    height: 100%;
    border-radius: inherit;
    background: var(--color-status-active);
  }

  .high {
    background: var(--color-status-warn);
  }
</style>
