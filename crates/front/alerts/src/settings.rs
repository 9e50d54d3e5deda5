//! The instance attributes that configure an alert.

use std::collections::BTreeMap;

/// The instance attributes of an alert, by name.
pub type Settings = BTreeMap<String, String>;

/// The names of the instance attributes. Those of secrets, including a webhook's URL, begin with
/// `passw`, because the tools of all releases hide the values of such attributes.
pub mod key {
    pub const NAME: &str = "name";
    pub const LEVEL: &str = "level";
    pub const LINK: &str = "link";
    pub const URL: &str = "password_url";
    pub const PASSWORD: &str = "password";
    pub const AUTHORIZATION: &str = "password_authorization";
    pub const PROXY: &str = "password_proxy";
    pub const FORMAT: &str = "format";
    pub const CA_FILE: &str = "ca-file";
    pub const TIMEOUT: &str = "timeout";
    pub const HELO: &str = "helo";
    /// `no` turns the messages about incidents off.
    pub const INCIDENTS: &str = "incidents";
    /// When the alert was added. Earlier incidents are not sent.
    pub const SINCE: &str = "since";
    pub const TO: &str = "to";
    pub const FROM: &str = "from";
    pub const VIA: &str = "via";
    pub const TLS: &str = "tls";
    pub const USER: &str = "user";
}
