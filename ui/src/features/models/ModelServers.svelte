<!-- @component Shared model servers and hosted APIs, each with its state and its remedies. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import { exitCause, STATUSES, statusOf } from "$lib/format/agent";
  import { pluralize } from "$lib/format/number";
  import type { AgentView, ModelRow } from "$lib/ipc/bindings";
  import { notifyError, readAgentSpec, removeAgent } from "$lib/state/commands";
  import { Place } from "$lib/state/place";
  import { agentHref, go } from "$lib/state/route.svelte";

  import PrioritySelect from "./PrioritySelect.svelte";

  type Props = {
    servers: readonly AgentView[];
    models: readonly ModelRow[];
    nodeName: (id: string) => string;
    /** Reason why servers cannot be changed. */
    reason: string | null;
  };
  const { servers, models, nodeName, reason }: Props = $props();

  const urlOf = ({ runtime }: AgentView) => (runtime.kind === "endpoint" ? runtime.url : undefined);

  /** Returns a model that shows the priority of a server: a local model, if the server has any. */
  const rowOf = ({ id }: AgentView) =>
    models.find((row) => row.agent === id && !row.is_hosted) ??
    models.find((row) => row.agent === id);

  function describe(server: AgentView): string {
    const place =
      urlOf(server)?.split("/")[2] ?? (server.node === null ? "" : nodeName(server.node));
    const status = statusOf(server);
    const served = models.filter(({ agent }) => agent === server.id).length;
    if (status === "running")
      return served > 0 ? `${pluralize(served, "model")} on ${place}` : `No models yet on ${place}`;
    if (status === "starting") return `Waiting for an answer from ${place}`;
    return server.last_exit === null
      ? STATUSES[status].label
      : `${STATUSES[status].label}: ${exitCause(server.last_exit.reason)}`;
  }

  async function changeKey(name: string) {
    const place = new Place();
    const spec = await readAgentSpec(name);
    if (!spec.ok) return notifyError(spec);
    if (!place.isCurrent()) return;

    const [secret] = spec.value.secrets;
    go({
      page: "settings",
      query: { tab: "secrets", ...(secret === undefined ? {} : { secret }) },
    });
  }
</script>

<ul>
  {#each servers as server (server.id)}
    {const row = $derived(rowOf(server))}
    <li>
      <StatusMark {...STATUSES[statusOf(server)]} bare />
      <a class="clip" href={agentHref(server.id)}>{server.id}</a>
      {#if urlOf(server) !== undefined}
        <Button small {reason} onclick={() => changeKey(server.id)}>Key…</Button>
      {/if}
      {#if server.runtime.kind === "endpoint"}
        <Confirm
          action="Remove {server.id}"
          sentence={urlOf(server) === undefined
            ? "Your computers no longer offer its models. The server itself keeps running."
            : "Your computers no longer offer its models. Its key, if any, stays under Secrets in Settings."}
          {reason}
          onconfirm={() => removeAgent(server.id)}
        >
          Remove…
        </Confirm>
      {/if}
      <p class="quiet">{describe(server)}</p>
      {#if row !== undefined && servers.length > 1}
        <PrioritySelect
          server={server.id}
          priority={row.priority}
          hosted={row.is_hosted}
          {reason}
        />
      {/if}
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-2);
  }

  a {
    flex: 1;
    line-height: var(--size-control-small);
    font-weight: var(--weight-medium);
  }

  p {
    flex-basis: 100%;
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }
</style>
