<!-- @component Address of an agent with a port; a web service opens in a new tab. -->
<script lang="ts">
  import type { AgentAddress } from "$lib/format/agent";

  type Props = { address: AgentAddress; tabindex?: number };
  const { address, tabindex }: Props = $props();
</script>

{#if address.url.startsWith("http")}
  <a
    class="clip"
    href={address.url}
    target="_blank"
    rel="noopener"
    {tabindex}
    onclick={(event) => event.stopPropagation()}
  >
    {address.host} <span aria-hidden="true">↗</span>
  </a>
{:else}
  <span class="clip">{address.host}</span>
{/if}
