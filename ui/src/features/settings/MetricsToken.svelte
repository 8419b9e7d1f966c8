<!-- @component Address and read-only token of the metrics for Prometheus. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Properties from "$design/Properties.svelte";
  import { readMetricsToken } from "$lib/state/commands";

  let result = $state.raw<Awaited<ReturnType<typeof readMetricsToken>>>();

  async function toggle() {
    result = result?.ok ? undefined : await readMetricsToken();
  }
</script>

<div>
  <p class="quiet">
    Give this token to Prometheus on this computer. It can only read your cluster's metrics.
    Replacing the access token replaces this token too.
  </p>
  <Button onclick={toggle}>{result?.ok ? "Hide" : "Show"} address and token</Button>
  {#if result?.ok}
    <Properties>
      <dt>Address</dt>
      <dd><code>{result.value.url}</code> <Copy text={result.value.url} what="the address" /></dd>
      <dt>Token</dt>
      <dd><code>{result.value.token}</code> <Copy text={result.value.token} what="the token" /></dd>
    </Properties>
  {:else if result}
    <p role="alert">{result.text}</p>
  {/if}
</div>

<style>
  div {
    display: grid;
    justify-items: start;
    gap: var(--space-3);
  }

  code {
    overflow-wrap: anywhere;
  }
</style>
