<!-- @component Editor for YAML, with line numbers and colours. -->
<script lang="ts">
  import type { Editor } from "./codemirror";

  type Props = { label: string; value: string; example?: string };
  let { label, value = $bindable(), example = "" }: Props = $props();

  let parent: HTMLElement;
  let editor = $state.raw<Editor>();
  let hasFailed = $state(false);

  $effect(() => {
    let isMounted = true;
    const onchange = (text: string) => (value = text);
    import("./codemirror")
      .then(({ createEditor }) => {
        if (isMounted) editor = createEditor(parent, { label, text: value, example, onchange });
      })
      .catch(() => (hasFailed = true));

    return () => {
      isMounted = false;
      editor?.destroy();
    };
  });
  $effect(() => editor?.setText(value));
</script>

{#if hasFailed}<p role="alert">The editor could not be loaded. Reload the page.</p>{/if}
<div data-editor bind:this={parent}></div>

<style>
  div {
    min-width: 0;
    min-height: var(--size-editor);
    overflow: hidden;
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  div:focus-within {
    outline: var(--border-focus) solid var(--color-focus);
  }
</style>
