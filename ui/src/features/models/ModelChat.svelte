<!-- @component Chat with a model. The conversation continues when another model is chosen. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import Markdown from "$design/Markdown.svelte";
  import Speech from "$design/Speech.svelte";
  import type { ChatModel } from "$lib/format/model";
  import { period } from "$lib/format/time";
  import { chat } from "$lib/state/chat.svelte";

  type Props = {
    /** Models that can be reached. */
    models: readonly ChatModel[];
    /** Name of the model to use until the user chooses. */
    preset: string | undefined;
    /** Reason why models cannot be used. */
    reason: string | null;
    nodeName: (id: string) => string;
  };
  const { models, preset, reason, nodeName }: Props = $props();

  let log: HTMLElement;

  // A lost model is not replaced, since its successor would get the conversation unasked.
  const chosen = $derived(
    models.find(({ name }) => name === (chat.model === "" ? preset : chat.model)),
  );
  const model = $derived(chosen?.name);
  const hint = $derived(
    [
      chosen?.hosted === true ? "Messages go to a hosted API, which may charge for them." : "",
      chat.entries.some((entry) => entry.model !== undefined && entry.model !== model)
        ? "The chosen model also reads the earlier messages."
        : "",
    ]
      .join(" ")
      .trim(),
  );
  const busyReason = $derived(chat.awaited === null ? null : "The model is answering.");
  const sendReason = $derived.by(() => {
    if (model === undefined)
      return models.length > 0 ? "Choose a model." : "No model is reachable.";
    return reason ?? busyReason ?? (chat.draft.trim() === "" ? "Enter a message." : null);
  });

  $effect(() => {
    void [chat.entries, chat.fault];
    log.scrollTop = log.scrollHeight;
  });

  function send(event: Event) {
    event.preventDefault();
    if (sendReason === null && model !== undefined) void chat.send(model);
  }
</script>

<section aria-label="Chat">
  <header>
    <Field label="Model" hint={hint === "" ? undefined : hint}>
      {#snippet children({ id, describedby })}
        <select
          {id}
          aria-describedby={describedby}
          value={model ?? ""}
          onchange={(event) => (chat.model = event.currentTarget.value)}
        >
          {#if model === undefined}<option value="" disabled>Choose a model</option>{/if}
          {#each models as { name, hosted } (name)}
            <option value={name}>{hosted ? `${name} (hosted, may cost money)` : name}</option>
          {/each}
        </select>
      {/snippet}
    </Field>
    {#if chat.entries.length > 0}
      <Button reason={busyReason} onclick={() => chat.clear()}>New chat</Button>
    {/if}
  </header>
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div bind:this={log} class="log" role="log" aria-label="Conversation" tabindex="0">
    {#each chat.entries as entry, index (index)}
      <Speech
        speaker={entry.model ?? "You"}
        seat={entry.model === undefined ? 2 : 0}
        origin={entry.server && `${entry.server.agent} on ${nodeName(entry.server.node)}`}
        time={entry.tookMs === undefined ? undefined : period(entry.tookMs)}
      >
        <Markdown text={entry.text} />
      </Speech>
    {:else}
      <p class="quiet start">
        Ask {model ?? "a model"} anything. The conversation stays until you close this window.
      </p>
    {/each}
    {#if chat.awaited !== null}
      <Speech speaker={chat.awaited} seat={0} verdict={{ label: "Answering…", tone: "moving" }} />
    {/if}
    {#if chat.fault !== null}<p class="fault" role="alert">{chat.fault}</p>{/if}
  </div>
  <form onsubmit={send}>
    <textarea
      aria-label="Message"
      placeholder="Write a message. Enter sends it; Shift+Enter begins a new line."
      rows="3"
      bind:value={chat.draft}
      onkeydown={(event) => {
        if (event.key === "Enter" && !event.shiftKey && !event.isComposing) send(event);
      }}></textarea>
    <Button type="submit" look="primary" reason={sendReason}>Send</Button>
  </form>
</section>

<style>
  section {
    display: grid;
    grid-template: auto minmax(0, 1fr) auto / minmax(0, 1fr);
    height: max(var(--size-tall), 68dvh);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  header,
  form {
    display: flex;
    align-items: end;
    justify-content: space-between;
    gap: var(--space-2);
    padding: var(--space-3) var(--space-4);
  }

  .log {
    display: flex;
    flex-direction: column;
    gap: var(--space-3);
    padding: var(--space-4);
    overflow: hidden auto;
    border-block: var(--border-thin) solid var(--color-line);
    background: var(--color-sunken);
  }

  .start {
    margin: auto;
    text-align: center;
  }

  .fault {
    color: var(--color-text-bad);
  }

  textarea {
    flex: 1;
    min-width: 0;
    padding: var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-surface);
    resize: none;
  }

  textarea::placeholder {
    color: var(--color-text-quiet);
  }
</style>
