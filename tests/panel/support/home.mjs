// Finds the parts of the picture on Home.

/** Returns the card or the tile of a computer. */
export function findCard(page, computer) {
  return page.getByRole("region", { name: computer, exact: true });
}

/** Returns the chip of an agent in the list `list` of a card or of the page. */
export function findChip(scope, agent, list = "Running") {
  return scope
    .getByRole("list", { name: list, exact: true })
    .getByRole("listitem")
    .filter({ hasText: new RegExp(`^\\s*${agent}\\s`) });
}
