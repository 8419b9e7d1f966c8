<!-- @component Icon of an agent's kind. The text beside it carries the meaning. -->
<script lang="ts">
  import Bot from "@lucide/svelte/icons/bot";
  import Box from "@lucide/svelte/icons/box";
  import Brain from "@lucide/svelte/icons/brain";
  import Cable from "@lucide/svelte/icons/cable";
  import Globe from "@lucide/svelte/icons/globe";
  import SquareTerminal from "@lucide/svelte/icons/square-terminal";
  import Wrench from "@lucide/svelte/icons/wrench";

  import type { AgentKind } from "$lib/ipc/bindings";

  type Props = { kind: AgentKind; size?: number };
  const { kind, size = 16 }: Props = $props();

  const ICONS = {
    web: Globe,
    tcp: Cable,
    model: Brain,
    mcp: Wrench,
    container: Box,
    program: SquareTerminal,
    builtin: Bot,
  } satisfies Record<AgentKind, unknown>;
  const Icon = $derived(ICONS[kind]);
</script>

<Icon {size} aria-hidden="true" />
