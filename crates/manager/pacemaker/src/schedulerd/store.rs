//! Saves scheduler inputs in series of numbered files, so that they can be replayed.
//! Source: `spec/pacemaker-ipc.md` §7.4, side effect 3.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use xml::Element;

use super::Series;
use super::compress::Compressor;

/// Where inputs are kept.
pub(super) use base::paths::SCHEDULER_INPUTS as DIR;

pub(super) fn next_number(dir: &Path, series: Series) -> i64 {
    fs::read_to_string(dir.join(format!("{}.last", series.name())))
        .ok()
        .and_then(|text| text.trim().parse().ok())
        .filter(|number| *number >= 0)
        .unwrap_or(0)
}

pub(super) fn file(dir: &Path, series: Series, number: i64) -> PathBuf {
    dir.join(format!("{}-{number}.bz2", series.name()))
}

/// If `wrap` is positive, the file numbers restart from 0 when they reach it.
pub(super) fn number_after(number: i64, wrap: i64) -> i64 {
    let next = number.saturating_add(1);
    if wrap > 0 && next >= wrap { 0 } else { next }
}

/// Writes an input as `number`, and records `next` as the number to continue with.
pub(super) fn save(
    compressor: &mut Compressor,
    dir: &Path,
    series: Series,
    (number, next): (i64, i64),
    mut input: Element,
    now: i64,
) -> io::Result<()> {
    input.set("execution-date", now.to_string());
    // Write and rename, so that readers never see a partial file.
    let temporary = dir.join(format!(".{}-{number}.new", series.name()));
    fs::write(&temporary, compressor.compress(&input.to_pretty())?)?;
    fs::rename(&temporary, file(dir, series, number))?;
    fs::write(dir.join(format!("{}.last", series.name())), next.to_string())
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn series_numbers_wrap() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().to_owned();
        let cib = Element::new("cib");
        let names: Vec<String> = (0..3)
            .map(|n| {
                let number = next_number(&dir, Series::Warn);
                save(
                    &mut Compressor::default(),
                    &dir,
                    Series::Warn,
                    (number, number_after(number, 2)),
                    cib.clone(),
                    n,
                )
                .unwrap();
                let file = file(&dir, Series::Warn, number);
                file.file_name().unwrap().to_str().unwrap().to_owned()
            })
            .collect();
        assert_eq!(names, ["pe-warn-0.bz2", "pe-warn-1.bz2", "pe-warn-0.bz2"]);
        let mut text = String::new();
        bzip2::read::BzDecoder::new(fs::File::open(dir.join("pe-warn-0.bz2")).unwrap())
            .read_to_string(&mut text)
            .unwrap();
        assert_eq!(text, "<cib execution-date=\"2\"/>\n");
        assert_eq!(fs::read_to_string(dir.join("pe-warn.last")).unwrap(), "1");
    }
}
