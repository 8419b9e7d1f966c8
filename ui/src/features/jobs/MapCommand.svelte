<!-- @component Command of a job for many files, with buttons that insert the files. -->
<script lang="ts">
  import { tick } from "svelte";

  import Button from "$design/Button.svelte";
  import TextField from "$design/TextField.svelte";

  type Props = { value: string };
  let { value = $bindable() }: Props = $props();

  let box = $state<HTMLDivElement>();

  /** Inserts a word at the cursor. */
  async function insert(placeholder: string) {
    const input = box?.querySelector("input");
    if (!input) return;
    const before = value.slice(0, input.selectionStart ?? value.length);
    const after = value.slice(input.selectionEnd ?? value.length);
    const head = before + (/[^\s=]$/u.test(before) ? " " : "") + placeholder;
    value = head + (/^\S/u.test(after) ? " " : "") + after;
    await tick();
    input.focus();
    input.setSelectionRange(head.length, head.length);
  }
</script>

<div class="command" bind:this={box}>
  <TextField
    label="Command"
    code
    placeholder={"ffmpeg -i {input} {output}.mp3"}
    hint={"Runs once for each file. For song.wav, {input} is song.wav, {output} is out-song.wav, and {output}.mp3 is out-song.mp3. The new file is saved with the results."}
    bind:value
  />
  <div class="buttons">
    <Button small onclick={() => insert("{input}")}>Insert input file</Button>
    <Button small onclick={() => insert("{output}")}>Insert output file</Button>
  </div>
</div>

<style>
  .command {
    display: grid;
    gap: var(--space-2);
  }

  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }
</style>
