// Finds the parts of the map of calls.

export const findMap = (page) =>
  page.getByRole("list", { name: "Map of calls" });

export const findMapCard = (page, title) =>
  findMap(page)
    .getByRole("button")
    .filter({ has: page.getByText(title, { exact: true }) });
