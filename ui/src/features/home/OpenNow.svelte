<!-- @component Line that counts the open sessions and auctions, and says whether one needs the user. -->
<script lang="ts">
  import { pluralize } from "$lib/format/number";
  import { cluster } from "$lib/state/cluster.svelte";
  import { overview } from "$lib/state/overview.svelte";
  import { pageHref } from "$lib/state/route.svelte";

  const sessions = $derived(overview.sessions.length);
  const auctions = $derived(overview.auctions.length);
  const isAsked = $derived(cluster.status?.questions?.some(({ session }) => session !== undefined));
</script>

{#if sessions + auctions > 0}
  <p class="quiet">
    Open now:
    {#if sessions > 0}<a href={pageHref("sessions")}>{pluralize(sessions, "session")}</a>{/if}
    {#if sessions > 0 && auctions > 0}and{/if}
    {#if auctions > 0}<a href={pageHref("auctions")}>{pluralize(auctions, "auction")}</a>{/if}
    {isAsked ? "(a session waits for your answer)" : "(no answer needed)"}
  </p>
{/if}

<style>
  a {
    text-decoration: underline;
  }
</style>
