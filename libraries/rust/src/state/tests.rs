//! Tests of what an update saves, undoes and refuses.

use std::{collections::BTreeMap, mem};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use super::diff::diff;
use crate::{Agent, Error, State, testing::Cluster};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Bank {
    accounts: BTreeMap<String, u32>,
    rate: Option<f64>,
    notes: Value,
    /// Can be written with any number, and read only without one.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "refuse")]
    unreadable: Option<u8>,
}

#[tokio::test(start_paused = true)]
async fn update_that_fails_or_cannot_be_saved_changes_nothing() {
    let state = State::new(Bank::default());
    let change = move |_, step: Step| async move {
        if step.name == "error" {
            return state.try_update(|bank| {
                bank.accounts.clear();
                Err(Error::new("no funds"))
            });
        }
        state.update(|bank| {
            *bank.accounts.entry("a".to_owned()).or_default() += 100;
            match step.name.as_str() {
                "panic" => panic!("no such account"),
                "nan" => bank.rate = Some(f64::NAN),
                "deep" => bank.notes = (0..100).fold(json!(1), |inner, _| json!([inner])),
                "unreadable" => bank.unreadable = Some(1),
                _ => {}
            }
        });
        Ok(())
    };
    let cluster = Cluster::new();
    let agent = Agent::new().keep(state).method("change", "", change);
    cluster.start("a", &[], agent).await.unwrap();
    let covey = cluster.client();
    let call = |name: &str| covey.call::<()>("a", "change", json!({ "name": name }));
    call("fine").await.unwrap();
    let before = state.read(Bank::clone);

    for (name, reason) in [
        ("error", "no funds"),
        ("panic", "no such account"),
        ("nan", "NaN"),
        ("deep", "nesting"),
        ("unreadable", "refused"),
    ] {
        let error = call(name).await.unwrap_err();

        assert!(error.to_string().contains(reason), "{error}");
        assert_eq!(state.read(Bank::clone), before);
        assert_eq!(cluster.state("a"), Some(json!(before)));
    }
}

#[test]
fn error_undoes_an_update_of_a_state_that_is_not_kept() {
    let state = State::new(vec![1]);

    let outcome = state.try_update(|items| {
        items.push(2);
        Err::<(), _>(Error::new("no room"))
    });

    assert!(outcome.is_err());
    assert_eq!(state.read(Vec::clone), [1]);
}

#[tokio::test(start_paused = true)]
async fn unknown_fields_stay_with_their_records() {
    #[derive(Default, Serialize, Deserialize)]
    struct Shop {
        orders: Vec<Order>,
        #[serde(alias = "takings")]
        revenue: f64,
        #[serde(default)]
        added: u32,
    }
    #[derive(Serialize, Deserialize)]
    struct Order {
        number: u32,
    }
    let orders: Vec<_> = (1..=4)
        .map(|number| json!({ "number": number, "tip": number }))
        .collect();
    let cluster = Cluster::new();
    let newer = start(&cluster, Value::Null).await;
    newer.update(|state| *state = json!({ "orders": orders, "takings": 5, "extra": [1] }));

    let shop = start(&cluster, Shop::default()).await;
    shop.update(|shop| {
        shop.orders.remove(0);
        shop.orders.push(Order { number: 5 });
    });
    shop.update(|shop| shop.orders.swap(0, 2));
    shop.update(|shop| shop.orders[1].number = 30);

    let orders = json!([
        { "number": 4, "tip": 4 },
        { "number": 30, "tip": 3 },
        { "number": 2, "tip": 2 },
        { "number": 5 },
    ]);
    assert_eq!(
        start(&cluster, Value::Null).await.read(Value::clone),
        json!({ "orders": orders, "revenue": 5.0, "added": 0, "extra": [1] })
    );
}

#[test]
fn patch_names_only_what_has_changed() {
    let numbers = |range: std::ops::Range<u32>| json!({ "a/b": range.collect::<Vec<_>>() });
    let paths = |new: Value| -> Vec<String> {
        let patch = diff(&numbers(1..1_000), &new);
        patch
            .iter()
            .map(|one| format!("{} {}", one["op"], one["path"]).replace('"', ""))
            .collect()
    };

    assert_eq!(paths(numbers(1..1_001)), ["add /a~1b/999"]);
    assert_eq!(paths(numbers(2..1_000)), ["remove /a~1b/0"]);
    assert_eq!(paths(numbers(2..1_001)), ["remove /a~1b/0", "add /a~1b/998"]);
    assert_eq!(paths(numbers(0..999)), ["add /a~1b/0", "remove /a~1b/999"]);
    assert_eq!(paths(numbers(500..1_000)), ["replace /a~1b"]);
}

#[tokio::test(start_paused = true)]
async fn patches_of_random_changes_add_up_to_the_state() {
    for seed in 1..=20 {
        let cluster = Cluster::new();
        let state = start(&cluster, json!([])).await;
        let mut dice = Dice(seed);

        for _ in 0..200 {
            state.update(|value| (0..=dice.below(3)).for_each(|_| dice.change(value)));
        }

        let restored = start(&cluster, json!([])).await;
        assert_eq!(restored.read(Value::clone), state.read(Value::clone), "seed {seed}");
    }
}

#[derive(Deserialize)]
struct Step {
    name: String,
}

fn refuse<'de, D: serde::Deserializer<'de>>(_: D) -> Result<Option<u8>, D::Error> {
    Err(serde::de::Error::custom("refused"))
}

/// Starts or replaces an agent that has nothing but a state.
async fn start<T: Serialize + DeserializeOwned + Send + 'static>(
    cluster: &Cluster,
    initial: T,
) -> State<T> {
    let state = State::new(initial);
    cluster.start("a", &[], Agent::new().keep(state)).await.unwrap();
    state
}

/// A linear congruential generator.
struct Dice(u32);

impl Dice {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (self.0 >> 16) as usize % limit
    }

    fn value(&mut self) -> Value {
        match self.below(6) {
            0 => json!([0, 1, 0, 1, 2]),
            1 => json!({}),
            2 => Value::Null,
            _ => json!(self.below(3)),
        }
    }

    fn change(&mut self, value: &mut Value) {
        match value {
            Value::Array(items) if items.is_empty() => items.push(self.value()),
            Value::Array(items) => {
                let at = self.below(items.len());
                match self.below(9) {
                    0 | 1 => items.insert(at, self.value()),
                    2 => drop(items.remove(at)),
                    3 => items.rotate_left(at),
                    4 => drop(mem::replace(&mut items[at], self.value())),
                    _ => self.change(&mut items[at]),
                }
            }
            Value::Object(members) => {
                let name = ["", "a", "~1", "/", "0"][self.below(5)];
                if self.below(4) == 0 {
                    members.remove(name);
                } else {
                    self.change(members.entry(name).or_insert(Value::Null));
                }
            }
            _ => *value = self.value(),
        }
    }
}
