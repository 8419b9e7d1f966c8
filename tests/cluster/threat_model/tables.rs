//! Reads the tables of rights in `docs/reference/permissions.md`.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/permissions.md");
/// First heading of the tables whose columns are parties.
const RIGHTS: &str = "right";
/// First heading of the table whose columns are places.
const WITHOUT_KEY: &str = "without a key";
/// Parties that have only the rights of their place.
const OUTSIDERS: [&str; 5] =
    ["stranger", "removed member", "page of another site", "page of an agent", "other user"];

/// Rights that the page states.
#[derive(Default)]
pub(super) struct Tables {
    rows: BTreeSet<String>,
    /// Permitted rows of each party that has a column.
    parties: BTreeMap<String, BTreeSet<String>>,
    /// Permitted rows of each place.
    places: BTreeMap<String, BTreeSet<String>>,
    ports: BTreeSet<String>,
}

impl Tables {
    pub(super) fn read() -> Self {
        let page = fs::read_to_string(PAGE).unwrap();
        let split = |line: &str| -> Vec<String> {
            let cells = line.trim_matches('|').split('|');
            cells.map(|cell| cell.trim().replace('`', "")).collect()
        };

        let mut tables = Self::default();
        for block in page.split("\n\n").filter(|block| block.starts_with('|')) {
            let lines: Vec<Vec<String>> = block.lines().map(split).collect();
            let headings: Vec<String> = lines[0].iter().map(|it| it.to_lowercase()).collect();
            if [RIGHTS, WITHOUT_KEY].contains(&headings[0].as_str()) {
                lines[2..].iter().for_each(|cells| tables.add_row(&headings, cells));
            }
        }
        tables
    }

    fn add_row(&mut self, headings: &[String], cells: &[String]) {
        assert_eq!(cells.len(), headings.len(), "{cells:?}");
        self.rows.insert(cells[0].clone());

        for (heading, cell) in headings.iter().zip(cells).skip(1) {
            if heading == "ports" {
                self.ports.extend(cell.split(", ").map(str::to_owned));
                continue;
            }

            let columns = if headings[0] == RIGHTS {
                &mut self.parties
            } else {
                &mut self.places
            };
            let permitted = columns.entry(heading.clone()).or_default();
            if cell != "–" {
                assert!(cell == "Yes" || cell == "Its own", "{cells:?}");
                permitted.insert(cells[0].clone());
            }
        }
    }

    pub(super) fn rows(&self) -> &BTreeSet<String> {
        &self.rows
    }

    pub(super) fn ports(&self) -> BTreeSet<String> {
        self.ports.clone()
    }

    pub(super) fn parties(&self) -> Vec<&str> {
        self.parties.keys().map(String::as_str).chain(OUTSIDERS).collect()
    }

    /// Returns the rows of the column of `party`, and those of the place from which it acts.
    pub(super) fn permitted(&self, party: &str) -> BTreeSet<String> {
        let place = match party {
            "page of another site" | "page of an agent" => "web page",
            // An observer passes no client on to an agent, so it is no better than the network.
            "stranger" | "removed member" | "observer" | "observer device" | "responder device" => {
                "any device in your network"
            }
            _ => "any account on a worker or admin",
        };

        let own_rows = self.parties.get(party).into_iter().flatten();
        own_rows.chain(&self.places[place]).cloned().collect()
    }
}
