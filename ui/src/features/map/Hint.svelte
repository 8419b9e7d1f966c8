<!-- @component Tooltip of the map. -->
<script lang="ts">
  type Props = { x: number; y: number; title: string; note: string };
  const { x, y, title, note }: Props = $props();
</script>

<div style:left="{x}px" style:top="{y}px">
  <strong>{title}</strong>
  <span class="quiet">{note}</span>
</div>

<style>
  div {
    position: absolute;
    display: grid;
    padding: var(--space-1) var(--space-2);
    border: var(--border-thin) solid var(--color-line-strong);
    border-radius: var(--radius-control);
    background: var(--color-raised);
    font-size: var(--text-small);
    white-space: nowrap;
    transform: translate(-50%, calc(-100% - var(--space-4)));
    pointer-events: none;
  }
</style>
