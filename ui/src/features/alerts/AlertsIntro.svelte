<!-- @component Purpose of alerts, with links to the related pages. -->
<script lang="ts">
  import { pageHref } from "$lib/state/route.svelte";

  /** True on the page Settings, which links to the current alerts instead of their limits. */
  type Props = { inSettings?: boolean };
  const { inSettings = false }: Props = $props();
</script>

<p class="quiet">
  An alert is raised when something goes wrong, such as a full disk. A notification carries it to
  your phone or inbox.
  {#if inSettings}
    <a href={pageHref("load", { tab: "alerts" })}>See what is raised now</a>
  {:else}
    <a href={pageHref("settings", { tab: "alerts" })}>Change the limits</a>
  {/if}
  or <a href={pageHref("settings", { tab: "notifications" })}>choose where you are told</a>.
</p>

<style>
  a {
    text-decoration: underline;
  }
</style>
