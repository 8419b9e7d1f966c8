<!-- @component Summary of an agent's specification: program, ports, rules and origin. -->
<script lang="ts">
  import Properties from "$design/Properties.svelte";
  import { restartSentence, runtimeLabel } from "$lib/format/agent";
  import { count } from "$lib/format/number";
  import { accessOf, standaloneService } from "$lib/format/project";
  import { span } from "$lib/format/time";
  import type { AgentSpec, AgentView } from "$lib/ipc/bindings";
  import { privateSentence } from "$lib/state/privacy";
  import { nodeHref, pageHref } from "$lib/state/route.svelte";

  import { listeningPorts } from "./container";
  import { draftOf } from "./edit";
  import ServiceProperties from "./ServiceProperties.svelte";
  import { describePlacement } from "./spec";

  type Props = {
    agent: AgentView;
    spec: AgentSpec | undefined;
    nodeName: (id: string) => string;
  };
  const { agent, spec, nodeName }: Props = $props();

  const runtime = $derived(agent.runtime);
  const container = $derived(standaloneService(runtime));
  const access = $derived(container ? accessOf(container) : []);
  /** A redacted specification keeps fragments for placement, which would read as the whole. */
  const isRedacted = $derived(agent.redacted === true);
  const variables = $derived(spec && !isRedacted ? draftOf(spec).variables : []);
</script>

<Properties>
  {#if container}
    <dt>Image</dt>
    <dd><code>{container.image}</code></dd>
    {#if !isRedacted}
      <dt>Command</dt>
      <dd>
        {#if container.command.length > 0}
          <code>{container.command.join(" ")}</code>
        {:else}
          The image's default
        {/if}
      </dd>
    {/if}
  {:else if runtime.kind === "project"}
    <ServiceProperties project={runtime} />
  {:else if !isRedacted}
    <dt>Command</dt>
    <dd>
      {#if runtime.kind === "builtin"}
        {runtimeLabel(runtime)} (built in)
      {:else if runtime.kind === "endpoint"}
        None: the server at {runtime.url ?? `port ${runtime.port}`} runs by itself
      {:else}
        <code>{runtime.command.join(" ")}</code>
      {/if}
    </dd>
  {/if}
  {#if isRedacted}
    <dt>Started with</dt>
    <dd class="quiet">{privateSentence("its command, variables and health checks")}</dd>
  {/if}
  {#if container && container.volumes.length > 0}
    <dt>Volumes</dt>
    <dd>{@render lines(container.volumes)}</dd>
  {/if}
  {#if access.length > 0}
    <dt>Gets from its computer</dt>
    <dd>{access.join(", ")}</dd>
  {/if}
  {#if runtime.kind === "program" && runtime.folder !== undefined}
    <dt>Working folder</dt>
    <dd><code>{runtime.folder}</code></dd>
  {/if}
  {#if runtime.kind === "program"}
    <dt>Rights</dt>
    <dd>{runtime.confinement ? "Confined" : "Those of the user of its computer"}</dd>
    {#if runtime.confinement?.read.length}
      <dt>May read</dt>
      <dd>{@render lines(runtime.confinement.read)}</dd>
    {/if}
    {#if runtime.confinement?.write.length}
      <dt>May change</dt>
      <dd>{@render lines(runtime.confinement.write)}</dd>
    {/if}
  {/if}
  {#each listeningPorts(agent) as { name, number, protocol, health } (name)}
    {const path = $derived(isRedacted ? null : health.path)}
    <dt>{protocol === "tcp" ? "TCP port" : "HTTP port"}</dt>
    <dd>
      {number ?? "Automatic"}{path === null ? "" : `, health check at ${path}`}
    </dd>
  {/each}
  {#if runtime.kind === "program" && runtime.files.length > 0 && !isRedacted}
    <dt>Files</dt>
    <dd>{@render lines(runtime.files.map(({ path }) => path))}</dd>
  {/if}
  {#if variables.length > 0}
    <dt>Variables</dt>
    <dd>{@render lines(variables.map(({ key, value }) => `${key}=${value}`))}</dd>
  {/if}
  {#if spec && spec.secrets.length > 0}
    <dt>Secrets</dt>
    <dd>
      {#each spec.secrets as secret (secret)}
        <span class="line">
          <code>{secret}</code>
          <a href={pageHref("settings", { tab: "secrets", secret })}>Change</a>
        </span>
      {/each}
    </dd>
  {/if}
  {#if agent.capabilities.length > 0}
    <dt>Skills</dt>
    <dd>{agent.capabilities.join(", ")}</dd>
  {/if}
  {#if spec}
    <dt>Placement</dt>
    <dd>{describePlacement(draftOf(spec))}</dd>
  {/if}
  <dt>Preferred computer</dt>
  <dd>
    {#if agent.pin === null}None{:else}<a href={nodeHref(agent.pin)}>{nodeName(agent.pin)}</a>{/if}
  </dd>
  <dt>Restarts</dt>
  <dd>
    <span class="number">{count(agent.restarts)}</span><br />
    <span class="quiet">{restartSentence(agent)}</span>
  </dd>
  {#if spec?.limits.cpu_percent}
    <dt>CPU limit</dt>
    <dd>{spec.limits.cpu_percent} % of one CPU</dd>
  {/if}
  {#if agent.stop_ms !== undefined}
    <dt>Stop timeout</dt>
    <dd>{span(agent.stop_ms)}</dd>
  {/if}
  <dt>Started by</dt>
  <dd><a href={nodeHref(agent.owner)}>{nodeName(agent.owner)}</a></dd>
</Properties>

{#snippet lines(texts: readonly string[])}
  {#each texts as text (text)}<code class="line">{text}</code>{/each}
{/snippet}

<style>
  .line {
    display: block;
  }

  .line a {
    text-decoration: underline;
  }
</style>
