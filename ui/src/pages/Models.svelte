<!-- @component Models and tools of all computers: a chat, the servers, and the usage. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Copy from "$design/Copy.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Empty from "$design/Empty.svelte";
  import Modal from "$design/Modal.svelte";
  import Section from "$design/Section.svelte";
  import AssistantKeys from "$features/assistants/AssistantKeys.svelte";
  import ConnectAssistant from "$features/assistants/ConnectAssistant.svelte";
  import RecentEvents from "$features/events/RecentEvents.svelte";
  import AddModelKey from "$features/models/AddModelKey.svelte";
  import HostedApi from "$features/models/HostedApi.svelte";
  import ModelAliases from "$features/models/ModelAliases.svelte";
  import ModelChat from "$features/models/ModelChat.svelte";
  import ModelKeys from "$features/models/ModelKeys.svelte";
  import ModelServers from "$features/models/ModelServers.svelte";
  import ModelTable from "$features/models/ModelTable.svelte";
  import ModelTools from "$features/models/ModelTools.svelte";
  import ModelUses from "$features/models/ModelUses.svelte";
  import ShareServer from "$features/models/ShareServer.svelte";
  import { servesMcp } from "$lib/format/agent";
  import { foldOf } from "$lib/format/fold";
  import { chatModels, modelsUrl, servesModels } from "$lib/format/model";
  import { adminReason, workerReason } from "$lib/state/actions";
  import { assistants } from "$lib/state/assistants.svelte";
  import { chat } from "$lib/state/chat.svelte";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { models } from "$lib/state/models.svelte";
  import { takeIntent } from "$lib/state/route.svelte";
  import { openSheet } from "$lib/state/ui.svelte";

  import FoundModels from "./FoundModels.svelte";

  let form = $state<"share" | "hosted" | "assistant" | "key" | null>(null);

  const modelRows = $derived(models.catalog?.models ?? []);
  const aliases = $derived(models.catalog?.aliases ?? []);
  const uses = $derived(models.catalog?.uses ?? []);
  const servers = $derived(cluster.agents.filter(servesModels).map((agent) => ({ ...agent })));
  const usable = $derived(chatModels(modelRows));
  const hasToolServers = $derived(cluster.agents.some(servesMcp));
  const calls = $derived(assistants.calls?.ok ? assistants.calls.value.events : []);
  const nodeName = (id: string) => cluster.nodeName(id);

  $effect(() => {
    if (takeIntent("share")) form = "share";
    else if (takeIntent("hosted")) form = "hosted";
  });
  $effect(() => (hasToolServers ? models.followTools() : undefined));
  $effect(() => assistants.followCalls());
</script>

<Dossier title="Models" lead="Language models and tools, shared by all your computers.">
  {#snippet actions()}
    <Button reason={adminReason()} aria-haspopup="dialog" onclick={() => (form = "share")}>
      Share a model server
    </Button>
    <Button reason={adminReason()} aria-haspopup="dialog" onclick={() => (form = "hosted")}>
      Add a hosted API
    </Button>
  {/snippet}

  {#if models.fault !== null}<p role="alert">{models.fault}</p>{/if}
  <FoundModels />
  {#if usable.choices.length > 0 || chat.entries.length > 0}
    <ModelChat models={usable.choices} preset={usable.preset} reason={workerReason()} {nodeName} />
  {:else if models.catalog}
    <Section title="Chat" card>
      <Empty
        title={servers.length > 0 ? "No model is reachable" : "No shared models yet"}
        text="Share Ollama, LM Studio, llama.cpp or vLLM from the computer that runs it, or add a hosted API such as OpenAI. Then chat here, from any computer."
      />
    </Section>
  {:else}
    <p class="quiet" role="status">Loading…</p>
  {/if}
  {#if modelRows.length > 0}
    <Section title="All models" card><ModelTable models={modelRows} {nodeName} /></Section>
  {/if}
  {#if uses.length > 0}
    <Section title="Usage" card><ModelUses {uses} {nodeName} /></Section>
  {/if}
  {#if assistants.calls?.ok === false}
    <Section title="Calls of assistants" card>
      <p class="quiet" role="status">{assistants.calls.text}</p>
    </Section>
  {:else if calls.length > 0}
    <Section title="Calls of assistants" card>
      <RecentEvents folds={calls.map(foldOf)} now={now()} {nodeName} none="No calls yet." />
    </Section>
  {/if}

  {#snippet side()}
    {#if servers.length > 0}
      <Section title="Servers and APIs" card>
        <ModelServers {servers} models={modelRows} {nodeName} reason={adminReason()} />
      </Section>
    {/if}
    {#if modelRows.length > 0 || aliases.length > 0}
      <ModelAliases {aliases} models={usable.choices} reason={adminReason()} />
    {/if}
    <Section title="Tools" card>
      {#snippet tools()}
        <Button small reason={adminReason()} onclick={() => openSheet("create")}>Add…</Button>
      {/snippet}
      {#if !hasToolServers}
        <p class="quiet">
          Tools let an assistant act, for instance read your files. They come from small programs
          called MCP servers.
        </p>
      {:else if models.tools === undefined}
        <p class="quiet" role="status">Loading…</p>
      {:else if !models.tools.ok}
        <p class="quiet" role="status">{models.tools.text}</p>
      {:else if models.tools.value.length === 0}
        <p class="quiet">No tools yet. They appear once an MCP server has started.</p>
      {:else}
        <ModelTools tools={models.tools.value} />
      {/if}
    </Section>
    <Section title="Assistants" card>
      {#snippet tools()}
        <Button small aria-haspopup="dialog" onclick={() => (form = "assistant")}>Connect…</Button>
      {/snippet}
      <p class="quiet">An assistant, such as Claude Code, gets only the tools that you choose.</p>
      <AssistantKeys />
    </Section>
    <Section title="Use in other programs" card>
      <p class="address">
        <code>{modelsUrl()}</code>
        <Copy text={modelsUrl()} what="the address" />
      </p>
      <p class="quiet">
        Enter this address in an OpenAI-compatible program on this computer, such as Open WebUI, to
        use all your models. Programs for Anthropic or Ollama take the address without /v1. Any text
        will do as API key.
      </p>
    </Section>
    <Section title="Keys for other devices" card>
      {#snippet tools()}
        <Button small reason={adminReason()} aria-haspopup="dialog" onclick={() => (form = "key")}>
          New key…
        </Button>
      {/snippet}
      <p class="quiet">
        Create a key to use your models from a phone, or any other device at home without Covey.
      </p>
      <ModelKeys />
    </Section>
  {/snippet}
</Dossier>

{#if form === "share"}
  <ShareServer onclose={() => (form = null)} />
{:else if form === "key"}
  <AddModelKey onclose={() => (form = null)} />
{:else if form === "hosted"}
  <HostedApi onclose={() => (form = null)} />
{:else if form === "assistant"}
  <Modal title="Connect an assistant" onclose={() => (form = null)}><ConnectAssistant /></Modal>
{/if}

<style>
  .address {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    margin-bottom: var(--space-2);
  }
</style>
