// @vitest-environment happy-dom
import { expect, test } from "vitest";

import { renderDocument } from "$design/sanitize";
import { resolveLink, splitGuide, splitTitle } from "$lib/format/guide";
import { parseRoute } from "$lib/state/address";
import { GUIDES, PICTURES } from "$lib/state/guideFiles";
import { ALL_GUIDES, guideOf, PAGE_GUIDES, PART_GUIDES, PROBLEM_GUIDES } from "$lib/state/guides";

const rendered = new Map([...GUIDES].map(([path, markdown]) => [path, render(path, markdown)]));

test("every guide and section that a page or a problem links to exists", () => {
  const linked = [PAGE_GUIDES, PART_GUIDES, PROBLEM_GUIDES].flatMap(Object.values) as string[];

  expect([ALL_GUIDES, ...linked].filter((guide) => !exists(guide))).toEqual([]);
});

test("every link between guides, and every picture, is built into the panel", () => {
  const isForContributors = (target: string) => /^(internals|decisions)\//u.test(target);
  const targets = [...rendered.values()].flatMap(({ targets }) => targets);

  const missing = targets.filter((target) => !exists(target) && !PICTURES.has(target));

  expect(targets.length).toBeGreaterThan(GUIDES.size);
  expect(missing.filter((target) => !isForContributors(target))).toEqual([]);
});

test("guide of a page follows its tab and its open object", () => {
  const guideAt = (hash: string) => guideOf(parseRoute(hash));

  expect(guideAt("#/settings?tab=unknown")).toBe(PAGE_GUIDES.settings);
  expect(guideAt("#/agents/wiki")).toBe("how-to/check-uptime.md");
  expect(guideAt("#/agents/wiki?tab=data")).toBe("how-to/restore-files.md");
});

/** Renders a guide as the panel does, and returns its anchors and its targets in `docs/`. */
function render(path: string, markdown: string) {
  const targets: string[] = [];
  const note = (href: string) => {
    const target = resolveLink(path, href);
    if (target !== undefined) targets.push(target);
    return undefined;
  };

  const fragment = renderDocument(splitTitle(markdown).body, { page: note, picture: note });
  const headings = [...fragment.querySelectorAll("[data-anchor]")];
  return { targets, anchors: headings.map((heading) => heading.getAttribute("data-anchor")) };
}

function exists(guide: string): boolean {
  const { path, anchor } = splitGuide(guide);
  const anchors = rendered.get(path)?.anchors;
  return anchors !== undefined && (anchor === "" || anchors.includes(anchor));
}
