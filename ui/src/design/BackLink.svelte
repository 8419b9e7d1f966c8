<!-- @component Link from the page of one object back to its list. -->
<script lang="ts">
  import ArrowLeft from "@lucide/svelte/icons/arrow-left";

  type Props = {
    /** Title of the list: `Agents`. */
    label: string;
    href: string;
  };
  const { label, href }: Props = $props();
</script>

<a {href}><ArrowLeft aria-hidden="true" />All {label.toLowerCase()}</a>

<style>
  a {
    display: inline-flex;
    align-items: center;
    gap: var(--space-1);
    min-height: var(--size-control-small);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  a > :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
  }
</style>
