<!-- @component Dialog that sends one command, and shows its command line. -->
<script lang="ts">
  import type { ComponentProps } from "svelte";

  import CommandLine from "$design/CommandLine.svelte";
  import FormDialog from "$features/jobs/FormDialog.svelte";
  import { asSentence } from "$lib/format/map";
  import type { Result } from "$lib/state/commands";

  type Props = Omit<ComponentProps<typeof FormDialog>, "onsubmit"> & {
    line: string;
    onsend: () => Promise<Result<unknown>>;
  };
  const { line, onsend, children, ...rest }: Props = $props();

  async function onsubmit(): Promise<string | null> {
    const result = await onsend();
    if (result.ok) return null;

    // The full text speaks of arguments or commands, which a form doesn't have.
    const { code, fields } = result.fault;
    const reason = (code === "bad_arguments" || code === "address_rejected") && fields["reason"];
    return typeof reason === "string" ? asSentence(reason) : result.text;
  }
</script>

<FormDialog {...rest} {onsubmit}>
  {@render children()}
  <CommandLine {line} />
</FormDialog>
