<!--
  @component
  Hatching for a period in which a node was cordoned or unreachable. Fills its parent, unless `left`
  and `width` are set.
-->
<script lang="ts">
  type Props = { away?: boolean; left?: number; width?: number; title?: string };
  const { away = false, left, width, title }: Props = $props();
</script>

<i
  class={["shade", { away }]}
  style:left={left === undefined ? undefined : `${left}px`}
  style:width={width === undefined ? undefined : `${width}px`}
  {title}
></i>

<style>
  .shade {
    position: absolute;
    inset: 0;
    background: repeating-linear-gradient(
      135deg,
      var(--color-line-strong) 0 var(--border-thin),
      transparent var(--border-thin) var(--space-2)
    );
  }

  .away {
    background: repeating-linear-gradient(
      45deg,
      var(--color-status-bad) 0 var(--border-thin),
      transparent var(--border-thin) var(--space-1)
    );
  }
</style>
