<!-- @component Page layout with an inspector on the right while an object is open. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = { inspecting: boolean; main: Snippet; inspector: Snippet };
  const { inspecting, main, inspector }: Props = $props();
</script>

<div class="split">
  <div class="main">{@render main()}</div>
  {#if inspecting}{@render inspector()}{/if}
</div>

<style>
  .split {
    display: flex;
    height: 100%;
    min-height: 0;
  }

  .main {
    display: flex;
    flex: 1;
    flex-direction: column;
    min-width: 0;
    min-height: 0;
  }
</style>
