//! XPath 1.0: all axes, predicates, unions and the core function library, over [`Element`] trees.
//!
//! Users write expressions in `cibadmin --xpath`, ACLs and scripts, so the full language is
//! supported. Expressions may be hostile, so nesting and evaluation cost are limited. Results are
//! [`NodePath`]s, which allow matches to be edited or removed. The daemons' common queries, such as
//! `//name[@id='x']/child`, take a fast path (`walk`).
//!
//! Unsupported: variables, namespaces (a prefix is part of the name, as everywhere in [`crate`]),
//! the namespace axis (always empty).

mod eval;
mod functions;
mod index;
mod lex;
mod parse;
mod walk;

use ecow::EcoString;

use crate::element::Element;
use crate::path::NodePath;

use eval::{Context, Eval};
use index::Index;
use parse::{Expr, Start};
use walk::Walk;

/// Why an expression cannot be evaluated.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("XPath{}: {what}", position.map(|at| format!(", column {}", at + 1)).unwrap_or_default())]
pub struct XPathError {
    /// Byte position in the expression. `None` for an error that only the evaluation finds.
    pub position: Option<usize>,
    /// What is wrong.
    pub what: String,
}

impl XPathError {
    fn at(position: usize, what: impl Into<String>) -> XPathError {
        XPathError { position: Some(position), what: what.into() }
    }

    fn in_evaluation(what: &str) -> XPathError {
        XPathError { position: None, what: what.to_owned() }
    }
}

/// One node of a result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Match {
    /// Address of the element, text or comment; of the owner for an attribute.
    pub path: NodePath,
    /// What was matched there.
    pub kind: Kind,
}

/// What kind of node a [`Match`] is.
#[derive(Debug, Clone, PartialEq, Eq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Kind {
    /// The document above the root element.
    Document,
    Element,
    Text,
    Comment,
    Attribute(EcoString),
}

/// What an expression evaluates to.
#[derive(Debug, Clone, PartialEq)]
#[allow(missing_docs, reason = "some names need no comment")]
pub enum Value {
    /// Nodes in document order.
    Nodes(Vec<Match>),
    Number(f64),
    Text(String),
    Bool(bool),
}

/// A compiled expression.
#[derive(Debug, Clone)]
pub struct XPath {
    expr: Expr,
}

impl XPath {
    /// Compiles an expression.
    ///
    /// # Errors
    /// Invalid syntax, an unknown function or axis, a variable, or excessive nesting.
    pub fn parse(text: &str) -> Result<XPath, XPathError> {
        parse::parse(text).map(|expr| XPath { expr })
    }

    /// Evaluates the expression with the document as context.
    ///
    /// # Errors
    /// Wrong argument types, or an evaluation that costs too much.
    pub fn evaluate(&self, root: &Element) -> Result<Value, XPathError> {
        let mut eval = Eval::new(Index::new(root));
        let context = Context { node: (0, 0), position: 1, size: 1 };
        let item = eval.expr(&self.expr, context)?;
        Ok(eval.value(item))
    }

    /// Addresses of the elements that match, in document order. Matched attributes and texts are
    /// left out. An expression that does not yield a node-set has no matches.
    ///
    /// # Errors
    /// As [`evaluate`](Self::evaluate).
    pub fn paths(&self, root: &Element) -> Result<Vec<NodePath>, XPathError> {
        if let Some(walk) = Walk::of(&self.expr) {
            return Ok(walk.paths(root));
        }
        let Value::Nodes(nodes) = self.evaluate(root)? else { return Ok(Vec::new()) };
        let elements = nodes.into_iter().filter(|found| found.kind == Kind::Element);
        Ok(elements.map(|found| found.path).collect())
    }

    /// The matches as Pacemaker interprets them. An attribute, text or comment selects its
    /// containing element, which can therefore appear more than once. The document selects the root
    /// element. A relative path matches nothing.
    ///
    /// # Errors
    /// As [`evaluate`](Self::evaluate).
    pub fn targets(&self, root: &Element) -> Result<Vec<NodePath>, XPathError> {
        if let Some(walk) = Walk::of(&self.expr) {
            return Ok(walk.paths(root));
        }
        let Some(expr) = anchored(&self.expr) else { return Ok(Vec::new()) };
        let Value::Nodes(nodes) = (XPath { expr }).evaluate(root)? else { return Ok(Vec::new()) };
        let holder = |found: Match| match found.kind {
            Kind::Element | Kind::Attribute(_) => Some(found.path),
            Kind::Text | Kind::Comment => found.path.parent(),
            Kind::Document => Some(NodePath::root()),
        };
        Ok(nodes.into_iter().filter_map(holder).collect())
    }

    /// The elements that match, in document order.
    ///
    /// # Errors
    /// As [`evaluate`](Self::evaluate).
    pub fn elements<'a>(&self, root: &'a Element) -> Result<Vec<&'a Element>, XPathError> {
        let paths = self.paths(root)?;
        Ok(paths.iter().filter_map(|path| root.element_at(path)).collect())
    }
}

/// Removes relative paths from the expression; `None` if nothing is left.
fn anchored(expr: &Expr) -> Option<Expr> {
    match expr {
        Expr::Path { start: Start::Context, .. } => None,
        Expr::Path { start: Start::Expr(inner), predicates, steps } => {
            let start = Start::Expr(Box::new(anchored(inner)?));
            Some(Expr::Path { start, predicates: predicates.clone(), steps: steps.clone() })
        }
        Expr::Union(left, right) => match (anchored(left), anchored(right)) {
            (Some(left), Some(right)) => Some(Expr::Union(Box::new(left), Box::new(right))),
            (left, right) => left.or(right),
        },
        _ => Some(expr.clone()),
    }
}

impl Element {
    /// The elements an XPath matches, this element being the document element.
    ///
    /// # Errors
    /// As [`XPath::parse`] and [`XPath::evaluate`].
    pub fn xpath(&self, expr: &str) -> Result<Vec<&Element>, XPathError> {
        XPath::parse(expr)?.elements(self)
    }

    /// The first element an XPath matches.
    ///
    /// # Errors
    /// As [`xpath`](Self::xpath).
    pub fn xpath_first(&self, expr: &str) -> Result<Option<&Element>, XPathError> {
        Ok(self.xpath(expr)?.into_iter().next())
    }
}

#[cfg(test)]
mod tests;
