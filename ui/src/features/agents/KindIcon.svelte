<!-- @component Icon of an agent's kind. The text beside it carries the meaning. -->
<script lang="ts">
  import Bot from "@lucide/svelte/icons/bot";
  import Box from "@lucide/svelte/icons/box";
  import Brain from "@lucide/svelte/icons/brain";
  import Cable from "@lucide/svelte/icons/cable";
  import Globe from "@lucide/svelte/icons/globe";
  import Layers from "@lucide/svelte/icons/layers";
  import SquareTerminal from "@lucide/svelte/icons/square-terminal";
  import Wrench from "@lucide/svelte/icons/wrench";

  import type { ShownKind } from "$lib/format/agent";

  type Props = { kind: ShownKind; size?: number };
  const { kind, size = 16 }: Props = $props();

  const ICONS = {
    stack: Layers,
    web: Globe,
    tcp: Cable,
    model: Brain,
    mcp: Wrench,
    container: Box,
    program: SquareTerminal,
    builtin: Bot,
  } satisfies Record<ShownKind, unknown>;
  const Icon = $derived(ICONS[kind]);
</script>

<Icon {size} aria-hidden="true" />
