//! Parses `alert ID PATH …`: an alert agent with its event filter and recipients.

use xml::Element;

use super::attrs::{attr_list, description};
use super::{Cursor, Definition, SyntaxError, object};

pub(super) fn alert(cursor: &mut Cursor<'_>) -> Result<Definition, SyntaxError> {
    cursor.require_args(2)?;
    let id = cursor.expect_new_id()?;
    let mut element = Element::new("alert").with("id", id);
    element.set("path", cursor.expect("the program's path")?);
    let mut select = Element::new("select");
    let mut lists = Vec::new();
    let mut recipients = Vec::new();
    while cursor.peek().is_some() {
        description(cursor, &mut element);
        if cursor.eat("select") {
            events(cursor, id, &mut select)?;
        } else if cursor.eat("to") {
            let number = recipients.len() + 1;
            recipients.push(recipient(cursor, format!("{id}-recipient-{number}"))?);
        } else if let Some(list) = attributes(cursor)? {
            lists.push(list);
        } else {
            cursor.finish()?;
        }
    }
    lists.into_iter().for_each(|list| element.push(list));
    if !select.is_leaf() {
        element.push(select);
    }
    recipients.into_iter().for_each(|recipient| element.push(recipient));
    object(element)
}

fn attributes(cursor: &mut Cursor<'_>) -> Result<Option<Element>, SyntaxError> {
    Ok(if cursor.eat("attributes") {
        Some(attr_list(cursor, "instance_attributes")?)
    } else if cursor.eat("meta") {
        Some(attr_list(cursor, "meta_attributes")?)
    } else {
        None
    })
}

/// Parses the arguments of `select`: event types, and attribute names in braces.
fn events(cursor: &mut Cursor<'_>, id: &str, select: &mut Element) -> Result<(), SyntaxError> {
    let mut any = false;
    loop {
        if let Some(kind) =
            ["nodes", "fencing", "resources"].into_iter().find(|kind| cursor.eat(kind))
        {
            select.push(Element::new(format!("select_{kind}")));
        } else if cursor.peek_at(1) == Some("{") && cursor.eat("attributes") {
            cursor.take();
            let mut names = Element::new("select_attributes");
            while !cursor.eat("}") {
                let name = cursor.expect("`}` after the attribute names")?;
                let id = format!("{id}-{}", names.children().count());
                names.push(Element::new("attribute").with("name", name).with("id", id));
            }
            select.push(names);
        } else if any {
            return Ok(());
        } else {
            return Err(cursor.fail(
                "Expected nodes, fencing, resources or attributes { NAME… } after `select`",
            ));
        }
        any = true;
    }
}

/// Parses a recipient, optionally enclosed in braces.
fn recipient(cursor: &mut Cursor<'_>, id: String) -> Result<Element, SyntaxError> {
    let in_braces = cursor.eat("{");
    let value = cursor.expect("a recipient after `to`")?;
    let mut element = Element::new("recipient").with("id", id).with("value", value);
    description(cursor, &mut element);
    while let Some(list) = attributes(cursor)? {
        element.push(list);
    }
    if in_braces && !cursor.eat("}") {
        return Err(cursor.fail("Expected `}` after the recipient"));
    }
    Ok(element)
}
