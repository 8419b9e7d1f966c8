<!-- @component A guide over the current page. Its links lead to the other guides. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Markdown from "$design/Markdown.svelte";
  import Modal from "$design/Modal.svelte";
  import type { DocumentLinks } from "$design/sanitize";
  import { resolveLink, splitGuide, splitTitle } from "$lib/format/guide";
  import { ALL_GUIDES, guideHref, loadGuides, openGuide } from "$lib/state/guides";

  type Props = { guide: string; onclose: () => void };
  const { guide, onclose }: Props = $props();

  let files = $state.raw<Awaited<ReturnType<typeof loadGuides>>>();
  let isLoading = $state(true);
  /** Guides that led here. The desktop window has no button Back of its own. */
  let trail = $state.raw<readonly string[]>([]);

  const path = $derived(splitGuide(guide).path);
  const markdown = $derived(files?.GUIDES.get(path));
  const article = $derived(markdown === undefined ? undefined : splitTitle(markdown));

  const links: DocumentLinks = {
    page(href) {
      const target = resolveLink(path, href);
      if (target === undefined || !files?.GUIDES.has(splitGuide(target).path)) return undefined;
      return untrack(() => guideHref(target));
    },
    picture: (href) => files?.PICTURES.get(resolveLink(path, href) ?? ""),
  };

  $effect(() => {
    void loadGuides().then((loaded) => {
      [files, isLoading] = [loaded, false];
    });
  });
  $effect(() => {
    const earlier = untrack(() => trail);
    trail = earlier.at(-2) === guide ? earlier.slice(0, -1) : [...earlier, guide];
  });

  /** Scrolls to the section, and again whenever a picture above it has loaded and moved it. */
  function showSection(box: HTMLElement) {
    void article;
    const heading = box.querySelector<HTMLElement>(
      `[data-anchor="${CSS.escape(splitGuide(guide).anchor)}"]`,
    );
    const scroll = () => (heading ?? box).scrollIntoView();

    scroll();
    (heading ?? box).focus({ preventScroll: true });
    if (heading === null) return;

    const pictures = [...box.querySelectorAll("img")].filter(
      (picture) => picture.compareDocumentPosition(heading) & Node.DOCUMENT_POSITION_FOLLOWING,
    );
    for (const picture of pictures) picture.addEventListener("load", scroll);
    return () => {
      for (const picture of pictures) picture.removeEventListener("load", scroll);
    };
  }
</script>

<Modal title={article?.title ?? "Guide"} wide {onclose}>
  {#if article}
    <article tabindex="-1" {@attach showSection}><Markdown text={article.body} {links} /></article>
  {:else if isLoading}
    <p class="quiet" role="status">Loading…</p>
  {:else if files === undefined}
    <p role="alert">Covey doesn't respond. When it is back, reload this page to read the guide.</p>
  {:else}
    <p role="alert">This version of Covey has no such guide.</p>
  {/if}
  {#snippet footer()}
    {#if trail.length > 1}<Button onclick={() => history.back()}>Back</Button>{/if}
    {#if path !== ALL_GUIDES}<Button onclick={() => openGuide(ALL_GUIDES)}>All guides</Button>{/if}
    <Button onclick={onclose}>Done</Button>
  {/snippet}
</Modal>

<style>
  article,
  article :global([data-anchor]) {
    outline: none;
    scroll-margin-top: var(--space-4);
  }
</style>
