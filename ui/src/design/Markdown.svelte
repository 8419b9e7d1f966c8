<!--
  @component
  Sanitised Markdown. Without `links`, it loads no images, and opens all links outside the panel.
-->
<script lang="ts">
  import { type DocumentLinks, renderDocument, renderMarkdown } from "./sanitize";

  type Props = { text: string; links?: DocumentLinks };
  const { text, links }: Props = $props();

  /** Changes only with the text, so that polling does not clear the reader's selection. */
  const source = $derived(text);
  const render = () => (links ? renderDocument(source, links) : renderMarkdown(source));
</script>

<div class="markdown" {@attach (box) => box.replaceChildren(render())}></div>

<style>
  .markdown {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-2);
    line-height: var(--space-5);
    overflow-wrap: anywhere;
  }

  .markdown :global {
    .heading,
    strong,
    th {
      font-weight: var(--weight-strong);
    }

    h3,
    h4 {
      margin: var(--space-3) 0 0;
      font-weight: var(--weight-strong);
    }

    h3 {
      font-size: var(--text-lead);
    }

    img {
      max-width: 100%;
      border: var(--border-thin) solid var(--color-line);
      border-radius: var(--radius-control);
    }

    a {
      text-decoration: underline;
    }

    ul,
    ol {
      padding-left: var(--space-6);
      list-style: revert;
    }

    pre,
    :not(pre) > code {
      padding: 0 var(--space-1);
      border-radius: var(--radius-small);
      background: var(--color-sunken);
    }

    pre {
      padding: var(--space-2) var(--space-3);
      white-space: pre-wrap;
    }

    .added {
      color: var(--color-text-ok);
    }

    .removed {
      color: var(--color-text-bad);
    }

    blockquote {
      margin: 0;
      padding-left: var(--space-3);
      border-left: var(--size-stripe) solid var(--color-line-strong);
      color: var(--color-text-soft);
    }

    hr {
      width: 100%;
      border: none;
      border-top: var(--border-thin) solid var(--color-line);
    }

    table {
      justify-self: start;
      border-collapse: collapse;
    }

    th,
    td {
      padding: var(--space-1) var(--space-2);
      border: var(--border-thin) solid var(--color-line);
    }
  }
</style>
