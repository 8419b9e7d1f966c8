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

  let picked = $state("");
  let text = $state("");
  let messages = $state.raw<readonly ChatMessage[]>([]);
  let fault = $state<string | null>(null);
  let waiting = $state(false);

  const model = $derived(models.includes(picked) ? picked : (models[0] ?? ""));
  const missing = $derived(text.trim() === "" ? "Enter a message." : null);

  async function send(event: SubmitEvent) {
    event.preventDefault();
    if (waiting || reason !== null || missing !== null) return;
    const sent = text;
    const asked = [...messages, { role: "user", content: sent }];
    waiting = true;
    const answer = await onsend(model, asked);
    waiting = false;
    fault = answer.ok ? null : answer.text;
    if (!answer.ok) return;
    messages = [...asked, { role: "assistant", content: answer.value }];
    if (text === sent) text = "";
  }
</script>

<div class="chat" role="log" aria-label="Chat">
  {#each messages as { role, content }, place (place)}
    <p class={role}>{content}</p>
  {/each}
  {#if fault !== null}<p role="alert">{fault}</p>{/if}
</div>
<form onsubmit={send}>
  <Field label="Model">
    {#snippet children({ id })}
      <select {id} value={model} onchange={(event) => (picked = event.currentTarget.value)}>
        {#each models as name (name)}<option>{name}</option>{/each}
      </select>
    {/snippet}
  </Field>
  <Field label="Message">
    {#snippet children({ id })}
      <input {id} bind:value={text} autocomplete="off" />
    {/snippet}
  </Field>
  <Button type="submit" reason={reason ?? missing}>{waiting ? "Answering…" : "Send"}</Button>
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
