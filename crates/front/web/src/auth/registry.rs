//! The list of API tokens, stored as a cluster property set in the CIB. It holds no secret.
//!
//! A token is valid only while it is listed, so losing or replacing the list cannot make a removed
//! token valid again. The exception is a new token on a node whose configuration is older: that node
//! cannot list it yet. A rebuilt cluster has an older configuration, too, so this lasts seconds.

use std::time::Duration;

use admin::source::{Call, CibLocation, OpenMode, Source};
use cib::ResultCode;
use jiff::Timestamp;
use plans::TOKEN_SET;
use xml::Element;

use super::error::AuthError;
use super::role::Role;
use super::token::{self, Claims, ConfigurationVersion, LIFETIME_MAX, TokenKey};

const NAME_PREFIX: &str = "token-";
/// For how many seconds a node may accept a token that its configuration does not list yet.
const UNLISTED_MAX_S: u64 = 5;
const TOKENS_MAX: usize = 200;

/// An entry of the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenInfo {
    pub name: String,
    pub role: Role,
    pub expires_at: Timestamp,
    /// The user or token that created it.
    pub by: String,
    id: String,
}

impl TokenInfo {
    fn parse(pair: &Element) -> Option<TokenInfo> {
        // `by` is last because user names may contain spaces.
        let mut words = pair.get("value")?.splitn(4, ' ');
        let mut field = |prefix: &str| words.next()?.strip_prefix(prefix);
        Some(TokenInfo {
            name: pair.get("name")?.strip_prefix(NAME_PREFIX)?.to_owned(),
            role: field("role=")?.parse().ok()?,
            expires_at: field("expires=")?.parse().ok()?,
            id: field("id=")?.to_owned(),
            by: field("by=")?.to_owned(),
        })
    }

    fn to_xml(&self) -> Element {
        let TokenInfo { name, role, expires_at, by, id } = self;
        let mut pair = Element::new("nvpair");
        pair.set("id", format!("{TOKEN_SET}-{NAME_PREFIX}{name}"));
        pair.set("name", format!("{NAME_PREFIX}{name}"));
        pair.set("value", format!("role={role} expires={expires_at} id={id} by={by}"));
        pair
    }
}

/// A request for a token.
#[derive(Clone, Debug)]
pub struct NewToken {
    pub name: String,
    pub role: Role,
    /// From 1 s to 366 days.
    pub lifetime: Duration,
}

/// A new token. Its text is stored nowhere.
pub struct IssuedToken {
    pub token: String,
    pub info: TokenInfo,
}

fn entries(cib: &Element) -> impl Iterator<Item = (&Element, TokenInfo)> {
    let options = cib.at(&["configuration", "crm_config"]);
    let set = options.and_then(|options| options.child_with_id("cluster_property_set", TOKEN_SET));
    let pairs = set.into_iter().flat_map(Element::children);
    pairs.filter_map(|pair| Some((pair, TokenInfo::parse(pair)?)))
}

/// The tokens by name, including expired ones.
pub fn list(cib: &Element) -> Vec<TokenInfo> {
    let mut tokens: Vec<TokenInfo> = entries(cib).map(|(_, info)| info).collect();
    tokens.sort_by(|a, b| a.name.cmp(&b.name));
    tokens
}

pub(super) fn version(cib: &Element) -> ConfigurationVersion {
    let number = |name| cib.get(name).and_then(|text| text.parse().ok()).unwrap_or(0);
    (number("admin_epoch"), number("epoch"))
}

/// Whether a token with a valid signature has neither expired nor been removed.
pub(super) fn accepts(cib: &Element, claims: &Claims, now: Timestamp) -> bool {
    let is_listed = || entries(cib).any(|(_, info)| info.id == claims.id);
    let is_new = now.as_second().abs_diff(claims.issued) <= UNLISTED_MAX_S;
    now.as_second() < claims.expires && (is_new && version(cib) < claims.listed_in || is_listed())
}

fn failed(rc: ResultCode) -> AuthError {
    match rc {
        ResultCode::EACCES => AuthError::Needs(Role::Administer),
        ResultCode::ENOTCONN => AuthError::Cluster("the CIB manager does not run".into()),
        rc => AuthError::Cluster(rc.to_string()),
    }
}

/// Reads the local cluster's complete CIB. Blocks.
///
/// # Errors
/// The cluster does not run on this node.
pub fn read_cib() -> Result<Element, AuthError> {
    let source = CibLocation::local().open("quorate-token", OpenMode::ReadOnly);
    source.and_then(|mut source| source.document()).map_err(failed)
}

fn open(user: Option<&str>) -> Result<Source, AuthError> {
    let location = CibLocation { user: user.map(str::to_owned), ..CibLocation::local() };
    location.open("quorate-token", OpenMode::ReadWrite).map_err(failed)
}

fn write(source: &mut Source, op: &str, data: &Element) -> Result<(), AuthError> {
    let call = Call { op, section: Some("crm_config"), data: Some(data), ..Call::default() };
    match source.call(&call).map_err(failed)?.rc {
        ResultCode::OK => Ok(()),
        rc => Err(failed(rc)),
    }
}

/// Creates a token under the ACLs of `user`, and drops expired ones from the list. Blocks.
///
/// # Errors
/// The request is invalid, the name is taken, or the CIB cannot be changed.
pub fn add(
    key: &TokenKey,
    new: &NewToken,
    by: &str,
    user: Option<&str>,
) -> Result<IssuedToken, AuthError> {
    let (now, cib) = (Timestamp::now(), read_cib()?);
    let expires_at = check(new, &cib, now)?;
    let expired = entries(&cib).filter(|(_, info)| now >= info.expires_at);
    let mut source = open(user)?;
    for (pair, _) in expired {
        write(&mut source, "cib_delete", pair)?;
    }
    let (name, role, id) = (new.name.clone(), new.role, token::random::<9>()?);
    let info = TokenInfo { name: name.clone(), role, expires_at, by: by.into(), id: id.clone() };
    let mut set = Element::new("cluster_property_set");
    set.set("id", TOKEN_SET);
    set.push(info.to_xml());
    let mut options = Element::new("crm_config");
    options.push(set);
    write(&mut source, "cib_modify", &options)?;
    let listed_in = version(&read_cib()?);
    let (expires, user) = (expires_at.as_second(), user.map(str::to_owned));
    Ok(IssuedToken {
        token: key.sign(&Claims {
            name,
            id,
            role,
            expires,
            user,
            listed_in,
            // During a change of the membership, the write takes longer than `UNLISTED_MAX_S`.
            issued: Timestamp::now().as_second(),
        }),
        info,
    })
}

/// Removes a token under the ACLs of `user`. Blocks.
///
/// # Errors
/// There is no such token, or the CIB cannot be changed.
pub fn remove(name: &str, user: Option<&str>) -> Result<(), AuthError> {
    let cib = read_cib()?;
    let found = entries(&cib).find(|(_, info)| info.name == name);
    let (pair, _) = found.ok_or_else(|| AuthError::UnknownToken(name.to_owned()))?;
    write(&mut open(user)?, "cib_delete", pair)
}

/// Returns when the new token would expire, if it can be added.
pub fn check(new: &NewToken, cib: &Element, now: Timestamp) -> Result<Timestamp, AuthError> {
    token::check_name(&new.name)?;
    let expires_at = Some(new.lifetime)
        .filter(|lifetime| (Duration::from_secs(1)..=LIFETIME_MAX).contains(lifetime))
        .and_then(|lifetime| now.checked_add(lifetime).ok())
        .and_then(|end| Timestamp::from_second(end.as_second()).ok())
        .ok_or_else(|| AuthError::Invalid("Invalid lifetime: use 1 s to 366 days.".into()))?;
    let valid = Vec::from_iter(entries(cib).filter(|(_, info)| now < info.expires_at));
    if valid.iter().any(|(_, info)| info.name == new.name) {
        return Err(AuthError::TokenExists(new.name.clone()));
    }
    if valid.len() >= TOKENS_MAX {
        let text = format!("The cluster has the maximum of {TOKENS_MAX} tokens; remove one first.");
        return Err(AuthError::Invalid(text));
    }
    Ok(expires_at)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_must_be_listed_unless_the_configuration_is_older() {
        let cib = |epoch: u32, id: &str| {
            xml::parse(&format!(
                "<cib admin_epoch='0' epoch='{epoch}'><configuration><crm_config>\
                 <cluster_property_set id='quorate-tokens'><nvpair id='p' name='token-ci' \
                 value='role=read expires=2030-01-01T00:00:00Z id={id} by=Ann Lee'/>\
                 </cluster_property_set></crm_config></configuration></cib>"
            ))
            .unwrap()
        };
        let (name, id) = ("ci".into(), "new".into());
        let claims = Claims {
            name,
            id,
            role: Role::Read,
            expires: 100,
            user: None,
            listed_in: (0, 7),
            issued: 0,
        };
        let at = |second| Timestamp::from_second(second).unwrap();
        assert!(accepts(&cib(9, "new"), &claims, at(99)));
        assert!(!accepts(&cib(9, "new"), &claims, at(100)));
        assert!(!accepts(&cib(7, "other"), &claims, at(0)));
        assert!(accepts(&cib(6, "other"), &claims, at(0)));
        assert!(!accepts(&cib(6, "other"), &claims, at(11)), "the cluster was rebuilt");
        let listed = list(&cib(9, "new"));
        assert_eq!(listed[0].by, "Ann Lee");
        assert_eq!(TokenInfo::parse(&listed[0].to_xml()).as_ref(), Some(&listed[0]));
    }
}
