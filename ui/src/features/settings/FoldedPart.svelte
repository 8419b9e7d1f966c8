<!-- @component Part of a tab of Settings that few people need. A link to `?tab=NAME` unfolds it. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Folded from "$design/Folded.svelte";
  import { route } from "$lib/state/route.svelte";

  type Props = { name: string; label: string; children: Snippet };
  const { name, label, children }: Props = $props();

  const isRequested = $derived(route().query["tab"] === name);
  let open = $derived(isRequested);

  function reveal(part: HTMLElement) {
    if (isRequested) part.scrollIntoView({ block: "nearest" });
  }
</script>

<div {@attach reveal}>
  <!-- Some parts poll the node, so they exist only while they are unfolded. -->
  <Folded {label} bind:open>
    {#if open}{@render children()}{/if}
  </Folded>
</div>
