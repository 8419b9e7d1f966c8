// Route of the panel, encoded in the URL fragment: `#/agents/NAME?state=failed`.

export const PAGES = [
  "home",
  "agents",
  "jobs",
  "computers",
  "sessions",
  "models",
  "auctions",
  "backup",
  "load",
  "activity",
  "settings",
] as const;
export type Page = (typeof PAGES)[number];

export type Route = {
  page: Page;
  /** The object in the inspector. */
  id: string | null;
  query: Readonly<Record<string, string>>;
};

export function parseRoute(hash: string): Route {
  const [path = "", search = ""] = hash.replace(/^#?\/?/, "").split("?", 2);
  const [firstSegment = "", ...idSegments] = path.split("/");
  const page = PAGES.find((page) => page === firstSegment) ?? "home";
  const id = idSegments.map(decodeSegment).join("/");
  const query = Object.fromEntries(new URLSearchParams(search));
  return { page, id: id === "" || page !== firstSegment ? null : id, query };
}

export function formatRoute(route: Partial<Route> & { page: Page }): string {
  const path = route.page === "home" && !route.id ? "" : route.page;
  const id = route.id ? `/${route.id.split("/").map(encodeURIComponent).join("/")}` : "";
  const search = new URLSearchParams(route.query).toString();
  return `#/${path}${id}${search === "" ? "" : `?${search}`}`;
}

function decodeSegment(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}
