<!-- @component Labelled amount, with a bar if the amount has a limit. -->
<script lang="ts">
  type Props = {
    label: string;
    amount: string;
    /** Filled part and threshold of the bar, in percent. */
    share?: number | null;
    mark?: number | null;
    tone?: "active" | "ok";
  };
  const { label, amount, share = null, mark = null, tone = "active" }: Props = $props();
</script>

<div class="gauge">
  <dt class="quiet clip" title={label}>{label}</dt>
  <dd class="number">
    {amount}
    {#if share !== null}
      <span class="bar">
        <span class="fill" style:width="{share}%" style:background="var(--color-status-{tone})"
        ></span>
        {#if mark !== null}<span class="mark" style:left="{mark}%"></span>{/if}
      </span>
    {/if}
  </dd>
</div>

<style>
  .gauge {
    position: relative;
    display: flex;
    justify-content: space-between;
    gap: var(--space-3);
    margin-top: var(--space-2);
  }

  .gauge:has(.bar) {
    padding-bottom: var(--space-3);
  }

  dd {
    flex: none;
  }

  .bar {
    position: absolute;
    inset: auto 0 var(--space-half);
    height: var(--size-meter);
    border-radius: var(--radius-round);
    background: var(--color-line);
  }

  .fill {
    display: block;
    height: 100%;
    border-radius: inherit;
  }

  .mark {
    position: absolute;
    inset-block: calc(-1 * var(--space-half));
    border-left: var(--border-focus) solid var(--color-text);
    translate: -50%;
  }
</style>
