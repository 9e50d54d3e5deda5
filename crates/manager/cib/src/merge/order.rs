//! Three-way merge of the order of child elements.

use std::collections::BTreeSet;

/// Merges two edited versions (`wanted` and `now`) of the list `read`. A member added by either
/// side stays after its predecessor. Returns `None` if the sides reordered the original members
/// differently.
pub(super) fn merge(read: &[&str], wanted: &[&str], now: &[&str]) -> Option<Vec<String>> {
    let (in_wanted, in_now): (BTreeSet<&str>, BTreeSet<&str>) =
        (wanted.iter().copied().collect(), now.iter().copied().collect());
    let common = |list: &[&str]| -> Vec<String> {
        list.iter()
            .filter(|key| in_wanted.contains(*key) && in_now.contains(*key))
            .map(|key| (*key).to_owned())
            .collect()
    };
    let (old, ours, theirs) = (common(read), common(wanted), common(now));
    // Compare original members only. The side that reordered them takes precedence.
    let of_old = |list: &[String]| -> Vec<String> {
        list.iter().filter(|key| old.contains(key)).cloned().collect()
    };
    if ours == theirs || of_old(&ours) == old {
        Some(insert(now, wanted, &in_now, &in_wanted))
    } else if of_old(&theirs) == old {
        Some(insert(wanted, now, &in_wanted, &in_now))
    } else {
        None
    }
}

/// Keeps the order of `now` and adds the members that only `wanted` has.
pub(super) fn append(now: &[&str], wanted: &[&str]) -> Vec<String> {
    insert(now, wanted, &now.iter().copied().collect(), &wanted.iter().copied().collect())
}

/// Adds the missing members of `more` to `base`. Each goes after its predecessor in `more`, and
/// after any members at that position that only `base` has.
fn insert(
    base: &[&str],
    more: &[&str],
    in_base: &BTreeSet<&str>,
    in_more: &BTreeSet<&str>,
) -> Vec<String> {
    let mut result: Vec<String> = base.iter().map(|key| (*key).to_owned()).collect();
    let mut before: Option<&str> = None;
    for key in more {
        if !in_base.contains(key) {
            let mut at = match before {
                Some(before) => result.iter().position(|k| k == before).map_or(0, |at| at + 1),
                None => 0,
            };
            while result.get(at).is_some_and(|next| !in_more.contains(next.as_str())) {
                at += 1;
            }
            result.insert(at, (*key).to_owned());
        }
        before = Some(key);
    }
    result
}

#[cfg(test)]
mod tests {
    use super::merge;

    #[test]
    fn new_members_follow_their_predecessors() {
        for (read, wanted, now, merged) in [
            ("a b", "a b x", "a b y", Some("a b y x")),
            ("a b", "a x b", "y a b", Some("y a x b")),
            ("a b c", "c b a", "a b c", Some("c b a")),
            ("a b c", "a b c", "c b a z", Some("c b a z")),
            ("a b c", "c b a", "c b a", Some("c b a")),
            ("a b c", "c b a", "b a c", None),
            ("", "x", "y", Some("y x")),
            ("", "x y", "y x", Some("y x")),
        ] {
            let list = |text: &'static str| text.split_whitespace().collect::<Vec<_>>();
            let result = merge(&list(read), &list(wanted), &list(now));
            assert_eq!(
                result.map(|keys| keys.join(" ")).as_deref(),
                merged,
                "{read}|{wanted}|{now}"
            );
        }
    }
}
