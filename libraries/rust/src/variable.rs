//! Cluster variables that hold JSON text, in the same format as those of the Python library.

use std::{borrow::Cow, marker::PhantomData};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

use crate::{
    client::Client,
    error::{Error, Result},
};

/// Name and type of a value that all computers share.
#[derive(Clone, Debug)]
pub struct Variable<T> {
    name: Cow<'static, str>,
    value: PhantomData<fn() -> T>,
}

#[derive(Deserialize)]
struct Read {
    found: Option<Stored>,
}

#[derive(Deserialize)]
struct Stored {
    value: String,
    version: u64,
}

impl<T: Serialize + DeserializeOwned> Variable<T> {
    /// Refers to a variable, which need not exist yet.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Cow::Borrowed(name), value: PhantomData }
    }

    /// Refers to a variable whose name is computed.
    pub fn named(name: String) -> Self {
        Self { name: Cow::Owned(name), value: PhantomData }
    }

    /// Returns the latest value; `None` if the variable was never set.
    ///
    /// # Errors
    ///
    /// `no_quorum` without a majority, or `bad_value` if the value is not the JSON of a `T`.
    pub async fn get(&self, covey: &Client) -> Result<Option<T>> {
        let (value, _version) = self.read(covey).await?;
        Ok(value)
    }

    /// Stores a value. With the client of a lock, this succeeds only while that lock is held.
    ///
    /// # Errors
    ///
    /// After `lock_lost`, nothing has changed. After a timeout, the value may have been stored.
    pub async fn set(&self, covey: &Client, value: &T) -> Result<()> {
        self.write(covey, value, None).await
    }

    /// Stores and returns `change(value)`. This needs no lock, because `change` runs again if
    /// someone else has written in between (compare-and-set).
    ///
    /// # Errors
    ///
    /// Those of [`Self::get`] and [`Self::set`].
    pub async fn update(
        &self,
        covey: &Client,
        mut change: impl FnMut(Option<T>) -> T,
    ) -> Result<T> {
        loop {
            let (old, version) = self.read(covey).await?;
            let new = change(old);
            match self.write(covey, &new, Some(version)).await {
                Err(error) if error.is_rejection("version_conflict") => {}
                result => return result.map(|()| new),
            }
        }
    }

    /// Returns the value and its version.
    async fn read(&self, covey: &Client) -> Result<(Option<T>, u64)> {
        let Read { found } = covey
            .request("variable.get", json!({ "variable": self.name }))
            .await?;
        let Some(stored) = found else { return Ok((None, 0)) };

        let value = serde_json::from_str(&stored.value).map_err(|error| {
            let message = format!("cannot read the variable {}: {error}", self.name);
            Error::with_code("bad_value", message)
        })?;
        Ok((Some(value), stored.version))
    }

    async fn write(&self, covey: &Client, value: &T, expected_version: Option<u64>) -> Result<()> {
        let fence = covey.fences.last();
        let request = json!({
            "variable": self.name,
            "value": serde_json::to_string(value)?,
            "fence": fence,
            "expected": expected_version,
        });

        match (covey.request::<Value>("variable.set", request).await, fence) {
            (Err(error), Some(fence)) if error.is_rejection("fenced") => {
                Err(Error::lock_lost(&fence.lock.name))
            }
            (result, _) => result.map(drop),
        }
    }
}
