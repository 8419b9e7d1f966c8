<!-- @component Form for the server through which notifications are sent as email. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Columns from "$design/Columns.svelte";
  import Field from "$design/Field.svelte";
  import SelectField from "$design/SelectField.svelte";
  import TextField from "$design/TextField.svelte";
  import { mailServerText, parseMailServer } from "$lib/format/notification";
  import { settings } from "$lib/state/settings.svelte";

  /** `saved` is the value of the setting `alerts.smtp`. */
  type Props = { saved: string; reason: string | null };
  const { saved, reason }: Props = $props();

  const SCHEMES = {
    smtps: { label: "SSL/TLS (port 465)" },
    smtp: { label: "STARTTLS (port 587)" },
  };

  const server = $state(parseMailServer(untrack(() => saved)));
  let fault = $state<string>();

  const saveReason = $derived(reason ?? (server.host.trim() === "" ? "Enter the server." : null));

  async function save(value: string | null) {
    const result = await settings.set("alerts.smtp", "cluster", value, false);
    fault = result.ok ? undefined : result.text;
  }
</script>

<form
  onsubmit={(event) => {
    event.preventDefault();
    if (saveReason === null) void save(mailServerText(server));
  }}
>
  <Columns>
    <TextField label="Server" placeholder="smtp.example.org" bind:value={server.host} />
    <SelectField label="Encryption" options={SCHEMES} bind:value={server.scheme} />
    <TextField label="User name" bind:value={server.user} />
    <Field label="Password" hint="Stored as a secret, which admin computers can use.">
      {#snippet children({ id, describedby })}
        <input
          {id}
          type="password"
          autocomplete="new-password"
          aria-describedby={describedby}
          bind:value={server.password}
        />
      {/snippet}
    </Field>
    <TextField
      label="Sender"
      hint="Optional email address. Mails have the name Covey."
      bind:value={server.from}
    />
  </Columns>
  {#if fault}<p role="alert">{fault}</p>{/if}
  <div>
    <Button type="submit" reason={saveReason}>Save mail server</Button>
    {#if saved !== ""}
      <Button look="ghost" {reason} onclick={() => save(null)}>Remove mail server</Button>
    {/if}
  </div>
</form>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }

  div {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }

  p {
    color: var(--color-text-bad);
  }
</style>
