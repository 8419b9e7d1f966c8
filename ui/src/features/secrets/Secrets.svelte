<!-- @component Secrets with the agents that use them. No value is ever shown. -->
<script lang="ts">
  import KeyRound from "@lucide/svelte/icons/key-round";
  import Plus from "@lucide/svelte/icons/plus";

  import Button from "$design/Button.svelte";
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import { commandLineOf } from "$lib/format/shell";
  import { joinList } from "$lib/format/text";
  import { ago } from "$lib/format/time";
  import type { SecretView } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { now } from "$lib/state/clock.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { agentHref, route, setQuery } from "$lib/state/route.svelte";
  import { secrets } from "$lib/state/secrets.svelte";

  import RegistryLogin from "./RegistryLogin.svelte";
  import SetSecret from "./SetSecret.svelte";
  import ShareSecret from "./ShareSecret.svelte";

  let isAdding = $state(false);
  let shared = $state.raw<SecretView>();
  const chosen = $derived(route().query["secret"]);

  $effect(() => secrets.start());

  function readersOf({ audience, readers }: SecretView): string {
    if (audience === "admins") return "all admin computers";
    return joinList(readers.map((id) => cluster.nodeName(id))).join("") || "no computer";
  }

  const isForNotifications = (name: string) => /^alerts\.(?:notify|smtp)\//u.test(name);
  const isLogin = (name: string) => name.startsWith("registry/LOGIN_");

  function effectOfRemoval(name: string, agents: readonly string[]): string {
    if (isForNotifications(name)) return "Notifications that still use it will fail.";
    if (isLogin(name)) return "Covey can no longer update private images from this registry.";
    if (agents.length === 0) return "No agent uses it.";
    return `${joinList(agents).join("")} cannot start again without it.`;
  }
</script>

<Section title="Secrets" card>
  {#snippet tools()}
    <Button small reason={adminReason()} onclick={() => setQuery({ do: "login" })}>
      Add a registry login
    </Button>
    <Button small reason={adminReason()} onclick={() => (isAdding = true)}>
      <Plus aria-hidden="true" />Add a secret
    </Button>
  {/snippet}
  <p class="quiet">
    Passwords and tokens that programs get as environment variables, on the computers that you
    choose. Covey stores them encrypted, and doesn't show them here again.
  </p>
  {#if secrets.fault}<p class="bad" role="alert">{secrets.fault}</p>{/if}
  <ul>
    {#each secrets.list ?? [] as secret (secret.name)}
      {const { name, at, agents, exposed_to } = $derived(secret)}
      <li aria-label={name}>
        <KeyRound aria-hidden="true" />
        <div class="text">
          <code>{name}</code>
          <p class="quiet">
            {#if isForNotifications(name)}
              Made for notifications
            {:else if isLogin(name)}
              Login for private images
            {:else if agents.length === 0}
              No agent uses it
            {:else}
              Used by
              {#each agents as agent, index (agent)}
                {index > 0 ? ", " : ""}<a href={agentHref(agent)}>{agent}</a>
              {/each}
            {/if}
            · set {ago(at, now())} · available to {readersOf(secret)}
          </p>
          {#if exposed_to.length > 0}
            <p class="bad">
              Change it: {joinList(exposed_to).join("")} may no longer read it, but could have kept it.
            </p>
          {/if}
        </div>
        <div class="actions">
          <Button small reason={adminReason()} onclick={() => (shared = secret)}>Readers</Button>
          <Button
            small
            reason={adminReason()}
            onclick={() => setQuery(isLogin(name) ? { do: "login" } : { secret: name })}
          >
            Change
          </Button>
          {#if secret.can_revert}
            <Confirm
              action="Revert {name}"
              sentence="Brings back the previous value. Agents get it the next time they start."
              reason={adminReason()}
              line={commandLineOf("secret.revert", name)}
              onconfirm={() => secrets.revert(name)}
            >
              Revert
            </Confirm>
          {/if}
          <Confirm
            action="Remove {name}"
            sentence="The value is deleted on all computers. {effectOfRemoval(name, agents)}"
            reason={adminReason()}
            line={commandLineOf("secret.remove", name)}
            onconfirm={() => secrets.remove(name)}
          >
            Remove
          </Confirm>
        </div>
      </li>
    {:else}
      {#if secrets.list}<li>No secrets yet.</li>{/if}
    {/each}
  </ul>
</Section>

{#if chosen !== undefined}
  {#key chosen}<SetSecret name={chosen} onclose={() => setQuery({ secret: null })} />{/key}
{:else if route().query["do"] === "login"}
  <RegistryLogin onclose={() => setQuery({ do: null })} />
{:else if shared}
  <ShareSecret secret={shared} onclose={() => (shared = undefined)} />
{:else if isAdding}
  <SetSecret onclose={() => (isAdding = false)} />
{/if}

<style>
  ul {
    margin-top: var(--space-3);
  }

  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2) var(--space-3);
    padding: var(--space-2) 0;
    border-top: var(--border-thin) solid var(--color-line);
  }

  li > :global(svg) {
    width: var(--size-icon);
    color: var(--color-text-quiet);
  }

  .text {
    flex: 1 1 var(--size-card);
    min-width: 0;
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  code {
    font-weight: var(--weight-strong);
  }

  a {
    text-decoration: underline;
  }

  .actions {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
