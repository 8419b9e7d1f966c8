<!-- @component Warning that no other account has credits to bid with, and a link to issue some. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { pageHref } from "$lib/state/route.svelte";
</script>

<p>
  <StatusMark tone="warn" label="No one else has credits to bid with." />
  <a href={pageHref("auctions", { view: "ledger" })}>Issue credits</a>
</p>

<style>
  p {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-1) var(--space-3);
  }
</style>
