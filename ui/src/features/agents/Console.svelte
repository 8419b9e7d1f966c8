<!--
  @component
  Console that calls an agent: method, JSON parameters, and the response with its node and latency.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import type { Runtime } from "$lib/ipc/bindings";
  import { jsonFault } from "$lib/format/fault";
  import { callAgent } from "$lib/state/commands";

  import Answer from "./Answer.svelte";
  import { knownMethods } from "./methods";

  type Props = {
    name: string;
    runtime: Runtime;
    running: boolean;
    nodeName: (id: string) => string;
  };
  const { name, runtime, running, nodeName }: Props = $props();

  const suggestions = $derived(knownMethods(runtime));
  /** Call that the user entered or chose; until then, the first suggestion is shown. */
  let userInput = $state<{ method: string; params: string }>();
  let waiting = $state(false);
  let response = $state.raw<{ call: string; result: Awaited<ReturnType<typeof callAgent>> }>();

  const method = $derived(userInput?.method ?? suggestions[0]?.method ?? "");
  const params = $derived(userInput?.params ?? suggestions[0]?.params ?? "{}");
  const fault = $derived.by(() => {
    try {
      JSON.parse(params);
      return undefined;
    } catch (error) {
      return jsonFault(params, error);
    }
  });

  async function send(event: SubmitEvent) {
    event.preventDefault();
    if (waiting || fault !== undefined || method === "") return;

    // The user may enter another method before the reply arrives.
    const call = method;
    waiting = true;
    const result = await callAgent(name, call, JSON.parse(params));
    response = { call, result };
    waiting = false;
  }
</script>

<form onsubmit={send}>
  <div class="ask">
    <Field label="Method">
      {#snippet children({ id })}
        <input
          {id}
          list="{id}-known"
          value={method}
          oninput={(event) => (userInput = { method: event.currentTarget.value, params })}
          autocomplete="off"
          spellcheck="false"
        />
        <datalist id="{id}-known">
          {#each suggestions as { method } (method)}<option value={method}></option>{/each}
        </datalist>
      {/snippet}
    </Field>
    <Field label="Parameters (JSON)" {fault}>
      {#snippet children({ id, describedby, invalid })}
        <textarea
          {id}
          rows="1"
          aria-describedby={describedby}
          aria-invalid={invalid}
          value={params}
          oninput={(event) => (userInput = { method, params: event.currentTarget.value })}
          onkeydown={(event) => {
            if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) {
              event.currentTarget.form?.requestSubmit();
            }
          }}
          spellcheck="false"></textarea>
      {/snippet}
    </Field>
    <Button
      type="submit"
      reason={method === "" ? "Enter a method." : running ? null : "The agent is not running."}
      >{waiting ? "Sending…" : "Send"}</Button
    >
  </div>
  {#if suggestions.length > 1}
    <p class="known">
      Methods:
      {#each suggestions as suggestion (suggestion.method)}
        <button type="button" onclick={() => (userInput = suggestion)}
          ><code>{suggestion.method}</code></button
        >
      {/each}
    </p>
  {/if}
</form>

<div aria-live="polite">
  {#if response}<Answer {...response} {nodeName} />{/if}
</div>

<style>
  .ask {
    display: grid;
    grid-template-columns: minmax(0, 2fr) minmax(0, 3fr) auto;
    align-items: start;
    gap: var(--space-2);
  }

  .ask > :global(.button) {
    margin-top: calc(var(--line-body) + var(--space-1));
  }

  .known {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: var(--space-1) var(--space-2);
    margin-top: var(--space-2);
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }

  .known button {
    padding: var(--space-half) var(--space-1);
    border-radius: var(--radius-small);
    color: var(--color-link);
  }

  .known button:hover {
    background: var(--color-hover);
  }
</style>
