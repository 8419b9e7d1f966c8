<!-- @component All keyboard shortcuts, by group. -->
<script lang="ts">
  import Keys from "$design/Keys.svelte";
  import Modal from "$design/Modal.svelte";
  import Toggle from "$design/Toggle.svelte";
  import { appearance, setAppearance } from "$lib/state/appearance.svelte";

  import KeyList from "./KeyList.svelte";

  type Props = {
    actions: readonly { title: string; group: string; keys: string }[];
    onclose: () => void;
  };
  const { actions, onclose }: Props = $props();
</script>

<Modal title="Keyboard shortcuts" {onclose}>
  <KeyList {actions} />
  <p class="quiet">
    In a table: <Keys keys="j" />
    <Keys keys="k" /> or arrows to move, <Keys keys="enter" /> to open. Hold Alt to see the keys beside
    their buttons.
  </p>
  <Toggle
    label="Shortcuts without Ctrl or ⌘"
    on={appearance().singleKeys}
    hint="For example g a and /. Off while you type."
    onchange={(singleKeys) => setAppearance({ singleKeys })}
  />
</Modal>

<style>
  p {
    margin-block: var(--space-4);
  }
</style>
