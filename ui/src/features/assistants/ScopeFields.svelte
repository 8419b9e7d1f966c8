<!-- @component Choice of the servers and tools that an assistant gets. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import Folded from "$design/Folded.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { servesMcp } from "$lib/format/agent";
  import { ACCESS_OPTIONS, ADVISERS, hasTool, withTools } from "$lib/format/assistant";
  import { pluralize } from "$lib/format/number";
  import type { McpAdviser, McpScope } from "$lib/ipc/bindings";
  import { cluster } from "$lib/state/cluster.svelte";
  import { models } from "$lib/state/models.svelte";

  type Props = { scope: McpScope };
  let { scope = $bindable() }: Props = $props();

  const ADVISER_ORDER: readonly McpAdviser[] = ["person", "models"];

  const servers = $derived([
    ...new Set(cluster.agents.filter(servesMcp).map(({ id, replica_of }) => replica_of ?? id)),
  ]);
  const tools = $derived(models.tools?.ok ? models.tools.value : []);
  const toolsOf = (server: string) => tools.filter(({ agent }) => agent === server);
  const grantsOf = (server: string) => scope.grants.filter(({ agent }) => agent === server);

  function summaryOf(server: string): string {
    const grants = grantsOf(server);
    if (grants.length === 0) return pluralize(toolsOf(server).length, "tool");
    return grants.some(({ tool }) => tool === null)
      ? "All its tools, including any that it adds later."
      : `${pluralize(grants.length, "tool")} of ${toolsOf(server).length}`;
  }

  function chooseServer(server: string, isChosen: boolean) {
    scope = { ...scope, grants: withTools(scope.grants, server, isChosen ? [null] : []) };
  }

  function chooseTool(server: string, tool: string, isChosen: boolean) {
    const chosen = toolsOf(server)
      .map(({ name }) => name)
      .filter((name) => (name === tool ? isChosen : hasTool(scope.grants, server, name)));
    scope = { ...scope, grants: withTools(scope.grants, server, chosen) };
  }

  function chooseAdviser(adviser: McpAdviser, isChosen: boolean) {
    const rest = scope.ask.filter((chosen) => chosen !== adviser);
    scope = { ...scope, ask: isChosen ? [...rest, adviser] : rest };
  }

  $effect(() => models.followTools());
</script>

{#if !scope.all_servers}
  {#each servers as server (server)}
    <div>
      <CheckField
        label={server}
        hint={summaryOf(server)}
        bind:checked={() => grantsOf(server).length > 0, (on) => chooseServer(server, on)}
      />
      {#if toolsOf(server).length > 1}
        <div class="tools">
          <Folded label="Choose tools of {server}">
            {#each toolsOf(server) as { name, title, description }, index (index)}
              <CheckField
                label={title ?? name}
                hint={description?.split("\n")[0] ?? ""}
                bind:checked={
                  () => hasTool(scope.grants, server, name), (on) => chooseTool(server, name, on)
                }
              />
            {/each}
          </Folded>
        </div>
      {/if}
    </div>
  {/each}
{/if}
<CheckField
  label="All servers"
  hint="Includes every server that is started later, from any computer."
  bind:checked={
    () => scope.all_servers, (all_servers) => (scope = { ...scope, all_servers, grants: [] })
  }
/>
{#each ADVISER_ORDER as adviser (adviser)}
  <CheckField
    {...ADVISERS[adviser]}
    bind:checked={() => scope.ask.includes(adviser), (on) => chooseAdviser(adviser, on)}
  />
{/each}
<SelectField
  label="Covey itself"
  options={ACCESS_OPTIONS}
  bind:value={() => scope.covey, (covey) => (scope = { ...scope, covey })}
/>
<CheckField
  label="Let the assistant search for tools"
  hint="For assistants that slow down with many tools. One approval then covers all chosen tools."
  bind:checked={() => scope.search, (search) => (scope = { ...scope, search })}
/>

<style>
  .tools {
    padding: var(--space-1) 0 0 var(--space-5);
  }
</style>
