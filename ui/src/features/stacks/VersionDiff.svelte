<!-- @component Lines of the compose text that a version of a stack has changed. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Diff from "$design/Diff.svelte";
  import { compareStackVersions } from "$lib/state/stackText";

  type Props = {
    name: string;
    from: number;
    to: number;
    /** Shown if no line differs, or if this user may not read the text. */
    fallback: Snippet;
  };
  const { name, from, to, fallback }: Props = $props();

  // The list of versions is polled. Unlike its rows, these numbers stay the same.
  const first = $derived(from);
  const last = $derived(to);
  const comparison = $derived(compareStackVersions(name, first, last));
</script>

{#await comparison then result}
  {#if result.ok && result.value.length > 0}
    <Diff files={result.value} />
  {:else}
    {@render fallback()}
  {/if}
{/await}
