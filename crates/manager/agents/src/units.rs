//! Asks systemd about its units, each only once.

pub(crate) mod links;

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use base::paths::{SYSTEMD, UNITS};
use dbus::CallError;

use crate::unit::{Definition, Definitions};
use links::Links;

pub struct Units {
    systemd: RefCell<Result<Definitions, String>>,
    known: RefCell<BTreeMap<String, Result<Rc<Definition>, String>>>,
    links: OnceCell<Result<Links, String>>,
}

impl Units {
    pub fn new(has_systemd: bool) -> Units {
        let systemd = match has_systemd {
            true => Definitions::connect().map_err(|it| it.to_string()),
            false => Err("systemd does not run".into()),
        };
        Units { systemd: systemd.into(), known: RefCell::default(), links: OnceCell::new() }
    }

    fn ask<T>(
        &self,
        call: impl FnOnce(&mut Definitions) -> Result<T, CallError>,
    ) -> Result<T, String> {
        match &mut *self.systemd.borrow_mut() {
            Ok(systemd) => call(systemd).map_err(|it| it.to_string()),
            Err(why) => Err(why.clone()),
        }
    }

    pub fn get(&self, name: &str) -> Result<Rc<Definition>, String> {
        let read = || self.ask(|it| it.read(name)).map(Rc::new);
        self.known.borrow_mut().entry(name.into()).or_insert_with(read).clone()
    }

    /// The names of the loaded mount units.
    pub fn mounts(&self) -> Result<Vec<String>, String> {
        self.ask(Definitions::mounts)
    }

    pub(crate) fn links(&self) -> Result<&Links, String> {
        let read =
            || Ok(Links::read(&self.ask(Definitions::search_path)?, UNITS.path(), SYSTEMD.path()));
        self.links.get_or_init(read).as_ref().map_err(String::clone)
    }
}
