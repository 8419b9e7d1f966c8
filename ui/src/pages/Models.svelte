<!-- @component Models of all computers: their address, their states, a chat, and who uses them. -->
<script lang="ts">
  import Copy from "$design/Copy.svelte";
  import Section from "$design/Section.svelte";
  import ModelChat from "$features/models/ModelChat.svelte";
  import ModelTable from "$features/models/ModelTable.svelte";
  import ModelUses from "$features/models/ModelUses.svelte";
  import { modelsUrl } from "$lib/format/model";
  import { workerReason } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { models } from "$lib/state/models.svelte";

  import FoundModels from "./FoundModels.svelte";

  const modelRows = $derived(models.catalog?.models ?? []);
  const uses = $derived(models.catalog?.uses ?? []);
  const reachableModels = $derived([
    ...new Set(modelRows.filter(({ node }) => node !== null).map(({ model }) => model)),
  ]);
  const nodeName = (id: string) => cluster.nodeName(id);
</script>

<div class="page">
  <h1>Models</h1>
  {#if models.fault !== null}<p role="alert">{models.fault}</p>{/if}
  <FoundModels />

  <Section title="Address" card>
    <p class="address">
      <code>{modelsUrl()}</code>
      <Copy text={modelsUrl()} what="the address" />
    </p>
    <p class="quiet">
      Programs that speak to OpenAI reach the models of all computers here, such as Open WebUI. The
      address is the same on every computer, and any text will do as API key.
    </p>
  </Section>

  <Section title="Models" card>
    {#if modelRows.length > 0}
      <ModelTable models={modelRows} {nodeName} />
    {:else if models.catalog}
      <p class="quiet">
        No models yet. Start Ollama, LM Studio, llama.cpp or vLLM on a computer of this cluster, and
        share it there.
      </p>
    {:else}
      <p class="quiet" role="status">Loading…</p>
    {/if}
  </Section>

  {#if reachableModels.length > 0}
    <Section title="Try a model" card>
      <ModelChat
        models={reachableModels}
        reason={workerReason()}
        onsend={(model, messages) => models.chat(model, messages)}
      />
    </Section>
  {/if}
  {#if uses.length > 0}
    <Section title="Usage" card><ModelUses {uses} {nodeName} /></Section>
  {/if}
</div>

<style>
  .page {
    display: grid;
    gap: var(--space-3);
    padding: var(--space-3) var(--space-4) var(--space-6);
  }

  .address {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }

  @media (width < 480px) {
    .page {
      padding: var(--space-2);
    }
  }
</style>
