//! What the command asks of the node services before it stores the job. No request changes a file of
//! the service.

use std::collections::BTreeSet;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use plans::jobs::push::PushId;
use serde::{Deserialize, Serialize};

use crate::difference::{self, Difference};
use crate::store::{Item, Store};
use crate::{Manifest, Result, Sealer, verify};

/// With its two encodings, a message stays well below the engine's limit of 1 MB.
const PIECE_BYTES: usize = 128 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Upload {
    Manifest,
    Contents,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Request {
    /// The answer is the node's [serial number](Store::serial) for this service.
    Begin { service: String },
    /// `bytes` is in Base64.
    Piece { of: Upload, offset: u64, bytes: String },
    /// The answer is an [`Offer`].
    Compare,
    /// The files are equal already, so they count as those of the latest push.
    Confirm,
    /// There will be no job.
    Discard,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Reply {
    Done,
    Serial(u64),
    Offer(Offer),
}

/// What a node would change, and what it needs for that.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Offer {
    pub difference: Difference,
    /// The positions in the manifest of the files that it would write.
    pub needs: BTreeSet<usize>,
    /// The units that run there, and have no reload.
    pub cannot_reload: Vec<String>,
}

impl Request {
    /// The requests that send `bytes`. There is at least one.
    pub fn pieces(of: Upload, bytes: &[u8]) -> impl Iterator<Item = Request> {
        (0..bytes.len().max(1)).step_by(PIECE_BYTES).map(move |at| {
            let piece = &bytes[at..bytes.len().min(at + PIECE_BYTES)];
            Request::Piece { of, offset: at as u64, bytes: BASE64_STANDARD.encode(piece) }
        })
    }

    pub(crate) fn perform(&self, store: &Store, id: PushId) -> Result<Reply> {
        match self {
            _ if store.saved().is_some() => {
                Err("it has not finished an earlier push; see `journalctl -u pacemaker` there"
                    .into())
            }
            Request::Begin { service } => {
                store.create(id).map(|()| Reply::Serial(store.serial(service)))
            }
            Request::Confirm => {
                let Manifest { service, serial, .. } = store.read_json(id, Item::Manifest)?;
                store.set_serial(&service.name, serial.saturating_sub(1)).map(|()| Reply::Done)
            }
            Request::Piece { of, offset, bytes } => {
                let item = if *of == Upload::Manifest { Item::Manifest } else { Item::NewContents };
                let bytes = BASE64_STANDARD.decode(bytes).map_err(|it| it.to_string())?;
                store.write_at(id, item, *offset, &bytes).map(|()| Reply::Done)
            }
            Request::Compare => compare(store, id).map(Reply::Offer),
            Request::Discard => store.delete(id).map(|()| Reply::Done),
        }
    }
}

fn compare(store: &Store, id: PushId) -> Result<Offer> {
    let manifest: Manifest = store.read_json(id, Item::Manifest)?;
    let changes = difference::changes(&manifest.service.scope.scan()?, &manifest.tree)?;
    store.write_json(id, Item::Changes, &changes)?;
    let written = BTreeSet::from_iter(changes.iter().map(|it| &it.path));
    let paths = manifest.tree.entries.keys().enumerate();
    Ok(Offer {
        difference: Difference::of(&changes),
        needs: paths.filter(|it| written.contains(it.1)).map(|it| it.0).collect(),
        cannot_reload: verify::Units::running(&manifest.service)?.without_reload,
    })
}

/// Answers a sealed [`PushId`] and [`Request`] with a sealed result, whose value is a [`Reply`].
pub fn answer(sealed: &str) -> Result<String> {
    let sealer = Sealer::of_this_node()?;
    let (id, request): (PushId, Request) = sealer.open(sealed)?;
    sealer.seal(&request.perform(&Store::of_this_node(), id))
}
