<!-- @component Address and new key of an assistant that connects by HTTP. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import { mcpUrl } from "$lib/format/assistant";

  type Props = { name: string; secret: string };
  const { name, secret }: Props = $props();
</script>

<div>
  <p role="status">Copy the key of {name} now: Covey does not show it again.</p>
  <p><code>{mcpUrl()}</code><Copy text={mcpUrl()} what="the address" /></p>
  <p><code>{secret}</code><Copy text={secret} what="the key" /></p>
  <p class="quiet">
    The assistant sends the key as a bearer token. It works only on this computer.
  </p>
</div>

<style>
  div {
    display: grid;
    gap: var(--space-2);
  }

  p {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }

  code {
    overflow-wrap: anywhere;
  }
</style>
