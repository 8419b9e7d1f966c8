<!-- @component A short chat with a model, to try it. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import type { ChatMessage } from "$lib/ipc/bindings";
  import type { Result } from "$lib/state/commands";

  type Props = {
    /** Names of the models that can be reached. */
    models: readonly string[];
    /** Reason why models cannot be used. */
    reason: string | null;
    onsend: (model: string, messages: ChatMessage[]) => Promise<Result<string>>;
  };
  const { models, reason, onsend }: Props = $props();

  let chosenModel = $state("");
  let text = $state("");
  let messages = $state.raw<readonly ChatMessage[]>([]);
  let fault = $state<string | null>(null);
  let waiting = $state(false);

  const model = $derived(models.includes(chosenModel) ? chosenModel : (models[0] ?? ""));
  const emptyReason = $derived(text.trim() === "" ? "Enter a message." : null);

  async function send(event: SubmitEvent) {
    event.preventDefault();
    if (waiting || reason !== null || emptyReason !== null) return;
    const sentText = text;
    const conversation = [...messages, { role: "user", content: sentText }];
    waiting = true;
    const response = await onsend(model, conversation);
    waiting = false;
    fault = response.ok ? null : response.text;
    if (!response.ok) return;
    messages = [...conversation, { role: "assistant", content: response.value }];
    if (text === sentText) text = "";
  }
</script>

<div class="chat" role="log" aria-label="Chat">
  {#each messages as { role, content }, index (index)}
    <p class={role}>{content}</p>
  {/each}
  {#if fault !== null}<p role="alert">{fault}</p>{/if}
</div>
<form onsubmit={send}>
  <Field label="Model">
    {#snippet children({ id })}
      <select {id} value={model} onchange={(event) => (chosenModel = event.currentTarget.value)}>
        {#each models as name (name)}<option>{name}</option>{/each}
      </select>
    {/snippet}
  </Field>
  <Field label="Message">
    {#snippet children({ id })}
      <input {id} bind:value={text} autocomplete="off" />
    {/snippet}
  </Field>
  <Button type="submit" reason={reason ?? emptyReason}>{waiting ? "Answering…" : "Send"}</Button>
</form>

<style>
  .chat {
    display: grid;
    gap: var(--space-2);
    max-height: var(--size-tall);
    overflow: hidden auto;
  }

  .chat p {
    max-width: var(--size-measure);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }

  .user {
    color: var(--color-text-quiet);
  }

  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 3fr) auto;
    align-items: end;
    gap: var(--space-2);
  }
</style>
