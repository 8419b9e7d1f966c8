<!-- @component Release of a stack: its effects, its progress, and the command that starts it again. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import CheckField from "$design/CheckField.svelte";
  import Copy from "$design/Copy.svelte";
  import Diff from "$design/Diff.svelte";
  import Modal from "$design/Modal.svelte";
  import type { ReleasePreview } from "$lib/ipc/bindings";
  import { previewRelease, releaseStack } from "$lib/state/adoption";
  import { notify } from "$lib/state/notices.svelte";
  import { go } from "$lib/state/route.svelte";

  import HandOver from "./HandOver.svelte";

  type Props = { name: string; onclose: () => void };
  const { name, onclose }: Props = $props();

  let preview = $state.raw<ReleasePreview>();
  let error = $state<string | null>(null);
  let writesFiles = $state(true);
  let stage = $state<"asking" | "working" | "done">("asking");

  $effect(() => {
    void previewRelease(name).then((result) => {
      if (result.ok) preview = result.value;
      else error = result.text;
    });
  });

  async function release() {
    const stack = name;
    stage = "working";
    const result = await releaseStack(stack, writesFiles && Boolean(preview?.diffs.length));
    error = result.ok ? result.value.error : result.text;
    stage = error === null ? "done" : "asking";
    if (error === null) notify("ok", `Released ${stack}. Start it with docker compose up.`);
  }

  function close() {
    if (stage === "done") go({ page: "home" });
    onclose();
  }
</script>

<Modal title="Release {name}" wide onclose={close}>
  <div class="parts">
    {#if preview}
      <p role="status">
        {stage === "done"
          ? `${name} is released, and stopped. Start it with:`
          : `Covey stops ${name}, and leaves its data and images ready for Compose. You then start it with:`}
      </p>
      <p><code>{preview.command}</code> <Copy text={preview.command} what="command" /></p>
      {#if stage === "asking"}
        {#each preview.notes as note, index (index)}<p>{note.replaceAll("`", "")}</p>{/each}
        {#if preview.diffs.length > 0}
          <CheckField
            label="Write these changes to your files"
            hint="The stack last ran with these changes. Without them, Compose may run old software on newer data. Each old file is kept as NAME.before-release-TIME, with any passwords in it."
            bind:checked={writesFiles}
          />
          <Diff files={preview.diffs} />
        {/if}
        {#each preview.obstacles as obstacle, index (index)}
          <p class="bad" role="alert">{name} can't be released: {obstacle.replaceAll("`", "")}.</p>
        {/each}
      {:else if stage === "done"}
        <p class="quiet">
          You may remove any stopped containers with <code>before-covey</code> in their names.
        </p>
      {/if}
    {:else if error === null}
      <p class="quiet">Comparing the stack with its files…</p>
    {/if}
    {#if stage === "working"}
      <HandOver {name} />
    {:else if error !== null}
      <p class="bad" role="alert">{error}</p>
    {/if}
  </div>
  {#snippet footer()}
    {#if stage === "asking"}
      <Button onclick={close}>Cancel</Button>
      <Button
        look="primary"
        reason={preview ? preview.obstacles[0] : (error ?? "The plan is being read.")}
        onclick={release}>Release {name}</Button
      >
    {:else}
      <Button onclick={close}>{stage === "done" ? "Done" : "Continue in the background"}</Button>
    {/if}
  {/snippet}
</Modal>

<style>
  .parts {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
    overflow-wrap: anywhere;
  }

  .bad {
    color: var(--color-text-bad);
  }
</style>
