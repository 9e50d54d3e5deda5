//! The number of a recorded configuration change.

use std::fmt;
use std::str::FromStr;

use cib::CibVersion;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::openapi::RefOr;
use utoipa::openapi::schema::Schema;
use utoipa::{PartialSchema, ToSchema};

/// The number that `quorate changes` shows: the CIB version as `[ADMIN_EPOCH.]EPOCH[+NUM_UPDATES]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChangeNumber(pub CibVersion);

/// An integer. Numbers such as `1.7` and `43+1` are text.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(untagged, expecting = "invalid change number: expected one such as 43")]
enum Written {
    Integer(i64),
    Text(String),
}

impl fmt::Display for ChangeNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&admin::undo::number(self.0))
    }
}

impl FromStr for ChangeNumber {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<ChangeNumber, Self::Err> {
        admin::undo::version_of(text)
            .map(ChangeNumber)
            .ok_or("invalid change number: `quorate changes` lists the numbers")
    }
}

impl Serialize for ChangeNumber {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text = self.to_string();
        text.parse().map_or(Written::Text(text), Written::Integer).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for ChangeNumber {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ChangeNumber, D::Error> {
        let text = match Written::deserialize(deserializer)? {
            Written::Integer(number) => number.to_string(),
            Written::Text(text) => text,
        };
        text.parse().map_err(serde::de::Error::custom)
    }
}

impl PartialSchema for ChangeNumber {
    fn schema() -> RefOr<Schema> {
        Written::schema()
    }
}

impl ToSchema for ChangeNumber {}
