<!-- @component Command of a job for many files, with buttons that insert the files. -->
<script lang="ts">
  import { tick } from "svelte";

  import Button from "$design/Button.svelte";
  import TextField from "$design/TextField.svelte";

  type Props = { value: string };
  let { value = $bindable() }: Props = $props();

  let box = $state<HTMLDivElement>();

  /** Inserts a word at the cursor, and selects its `ending` so that typing replaces it. */
  async function insert(placeholder: string, ending = "") {
    const input = box?.querySelector("input");
    if (!input) return;
    const before = value.slice(0, input.selectionStart ?? value.length);
    const after = value.slice(input.selectionEnd ?? value.length);
    const head = before + (/[^\s=]$/u.test(before) ? " " : "") + placeholder;
    value = head + ending + (/^\S/u.test(after) ? " " : "") + after;
    await tick();
    input.focus();
    input.setSelectionRange(head.length, head.length + ending.length);
  }
</script>

<div class="command" bind:this={box}>
  <TextField
    label="Command"
    code
    placeholder={"ffmpeg -i {input} {output}.mp3"}
    hint={"Runs once for each file. For song.wav, {input} is song.wav, and {output}.mp3 is song.mp3, which is saved in the folder for the results."}
    bind:value
  />
  <div class="buttons">
    <Button small onclick={() => insert("{input}")}>Insert input file</Button>
    <Button small onclick={() => insert("{output}.", "out")}>Insert output file</Button>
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
