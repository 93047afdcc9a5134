//! YAML with line numbers, anchors, merge keys and tags, which a cluster file cannot have.

use std::{
    collections::{BTreeMap, btree_map},
    rc::Rc,
};

use saphyr_parser::{Event, Parser, ScalarStyle};

use super::{
    Place, Remark,
    groups::{Value, too_large},
};

/// Limits with all aliases expanded: nodes and bytes of text, and levels.
const LARGEST: usize = 8 << 20;
const DEEPEST: usize = 100;

pub(super) struct Tree {
    pub line: usize,
    pub last_line: usize,
    kind: Kind,
    /// In a mapping, keys and values in turn.
    items: Vec<Rc<Tree>>,
    size: usize,
    height: usize,
}

#[derive(Clone)]
enum Kind {
    Null,
    Scalar(Value),
    List,
    Mapping,
}

pub(super) struct Pair<'t> {
    pub key: &'t str,
    pub line: usize,
    pub value: &'t Tree,
}

impl Tree {
    fn new(kind: Kind, line: usize) -> Self {
        // The parser puts an empty value at the start of the next one.
        let last_line = if matches!(kind, Kind::Null) { 0 } else { line };
        Self { line, last_line, kind, items: Vec::new(), size: 1, height: 0 }
    }

    /// Reads the first document.
    pub fn read(text: &str, file: &Place) -> Result<Rc<Self>, Remark> {
        let mut anchors: BTreeMap<usize, Rc<Self>> = BTreeMap::new();
        let mut open: Vec<(Self, usize)> = Vec::new();
        let mut parser = Parser::new_from_str(text);
        let invalid = |line: usize| {
            let fix = trs!("check this line and the one above for a missing quote, bracket, or space after a colon");
            file.at(line).remark(trs!("this is not valid YAML"), fix)
        };
        let mut expanded = 0;
        while let Some(next) = parser.next_event() {
            let (event, span) = next.map_err(|error| invalid(error.marker().line()))?;
            let line = span.start.line();
            let (tree, anchor) = match event {
                Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                    let kind = if matches!(event, Event::MappingStart(..)) { Kind::Mapping } else { Kind::List };
                    open.push((Self::new(kind, line), anchor));
                    continue;
                }
                Event::SequenceEnd | Event::MappingEnd => open.pop().ok_or_else(|| invalid(line))?,
                Event::Scalar(text, style, anchor, tag) => {
                    let is_encrypted = tag.is_some_and(|tag| tag.suffix.starts_with("vault"));
                    let mut tree = Self::scalar(&text, style, is_encrypted, line);
                    if span.end.line() > line && !matches!(tree.kind, Kind::Null) {
                        let is_block = matches!(style, ScalarStyle::Literal | ScalarStyle::Folded);
                        tree.last_line = span.end.line() - usize::from(is_block);
                    }
                    (tree, anchor)
                }
                Event::Alias(anchor) => {
                    let Self { kind, items, size, height, .. } =
                        &**anchors.get(&anchor).ok_or_else(|| invalid(line))?;
                    expanded += size;
                    (Self { items: items.clone(), size: *size, height: *height, ..Self::new(kind.clone(), line) }, 0)
                }
                _ => continue,
            };
            if expanded > LARGEST || tree.height + open.len() > DEEPEST {
                return Err(too_large(&file.at(line)));
            }
            let tree = Rc::new(tree);
            anchors.insert(anchor, tree.clone());
            let Some((parent, _)) = open.last_mut() else { return Ok(tree) };
            parent.push(tree);
        }
        Ok(Rc::new(Self::new(Kind::Null, 1)))
    }

    fn scalar(text: &str, style: ScalarStyle, is_encrypted: bool, line: usize) -> Self {
        let kind = match text {
            _ if is_encrypted => Kind::Scalar(Value::Encrypted),
            "" | "~" | "null" | "Null" | "NULL" if style == ScalarStyle::Plain => Kind::Null,
            _ => Kind::Scalar(Value::Text(text.into())),
        };
        Self { size: 1 + text.len(), ..Self::new(kind, line) }
    }

    fn push(&mut self, item: Rc<Self>) {
        self.size += item.size;
        self.height = self.height.max(item.height + 1);
        self.last_line = self.last_line.max(item.last_line);
        self.items.push(item);
    }

    pub fn text(&self) -> Option<&str> {
        if let Kind::Scalar(Value::Text(text)) = &self.kind { Some(text) } else { None }
    }

    pub fn value(&self) -> Value {
        match &self.kind {
            Kind::Null => Value::Text("".into()),
            Kind::Scalar(value) => value.clone(),
            Kind::List | Kind::Mapping => Value::Collection,
        }
    }

    /// The entries of a mapping, with those of `<<`. Of two with the same key, the later one counts. `None` for other values.
    pub fn pairs(&self) -> Option<Vec<Pair<'_>>> {
        if !matches!(self.kind, Kind::Mapping | Kind::Null) {
            return None;
        }
        let mut merged = Vec::new();
        let mut own = Vec::new();
        for [key, value] in self.items.as_chunks().0 {
            match (key.text()?, &value.kind) {
                ("<<", Kind::List) => {
                    for item in value.items.iter().rev() {
                        merged.extend(item.pairs()?);
                    }
                }
                ("<<", _) => merged.extend(value.pairs()?),
                (text, _) => own.push(Pair { key: text, line: key.line, value }),
            }
        }
        let mut positions = BTreeMap::new();
        let mut pairs = Vec::new();
        for pair in merged.into_iter().chain(own) {
            match positions.entry(pair.key) {
                btree_map::Entry::Occupied(position) => pairs[*position.get()] = pair,
                btree_map::Entry::Vacant(position) => {
                    position.insert(pairs.len());
                    pairs.push(pair);
                }
            }
        }
        Some(pairs)
    }
}
