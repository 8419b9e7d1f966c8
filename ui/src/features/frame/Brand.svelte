<!-- @component Logo and name of the cluster, as a link to Home. -->
<script lang="ts">
  import { pageHref } from "$lib/state/route.svelte";

  import Mark from "./Mark.svelte";

  type Props = { name: string };
  const { name }: Props = $props();
</script>

<a class="brand" href={pageHref("home")} title={name}>
  <Mark />
  <strong class="clip">{name}</strong>
</a>

<style>
  a {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    min-width: 0;
    color: var(--color-text);
    font-size: var(--text-lead);
    line-height: var(--line-lead);
  }

  a:hover {
    text-decoration: none;
  }

  strong {
    font-weight: var(--weight-strong);
  }
</style>
