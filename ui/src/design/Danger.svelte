<!-- @component Button of an irreversible action, which a dialog confirms. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "./Button.svelte";
  import DangerDialog from "./DangerDialog.svelte";

  type Props = {
    action: string;
    name: string;
    effects: string[];
    small?: boolean;
    reason?: string | null | undefined;
    alternative?: Snippet<[() => void]>;
    onconfirm: () => unknown;
    children: Snippet;
  };
  const {
    action,
    name,
    effects,
    small = true,
    reason,
    alternative,
    onconfirm,
    children,
  }: Props = $props();

  let opened = $state(false);
</script>

<Button {small} look="danger" {reason} aria-haspopup="dialog" onclick={() => (opened = true)}>
  {@render children()}
</Button>

{#if opened}
  <DangerDialog
    {action}
    {name}
    {effects}
    {alternative}
    {onconfirm}
    onclose={() => (opened = false)}
  />
{/if}
