//! Compares `crm_simulate` with that of Debian unstable on generated clusters. The scheduler's
//! README describes the variables that select the inputs.

mod confirmed;
mod shrink;
mod simulators;

use std::fs;
use std::path::{Path, PathBuf};

use generate::{Dice, realistic};
use xml::Element;

use simulators::{Outputs, PARTS, Simulators, ours};

/// The share of clusters on which all outputs must agree. Some differences are intended.
const AGREEMENT_MIN_PERCENT: usize = 98;

/// The files in `QUORATE_INPUTS`, or else the clusters for `QUORATE_SEEDS`, each with a name.
fn inputs() -> Box<dyn Iterator<Item = (String, Element)>> {
    if let Ok(files) = std::env::var("QUORATE_INPUTS") {
        let files: Vec<PathBuf> = files.split_whitespace().map(PathBuf::from).collect();
        return Box::new(files.into_iter().map(|file| {
            let name = file.file_stem().unwrap().to_string_lossy().into_owned();
            (name, xml::parse(&fs::read_to_string(&file).unwrap()).unwrap())
        }));
    }
    let seeds = std::env::var("QUORATE_SEEDS").unwrap_or_else(|_| "0..100".into());
    let (first, end) = seeds.split_once("..").expect("QUORATE_SEEDS has the form FIRST..END");
    let seeds = first.parse::<u64>().unwrap()..end.parse().unwrap();
    Box::new(seeds.map(|seed| (seed.to_string(), realistic(&mut Dice::new(seed)))))
}

/// Stores an input and both results, for `diff`.
fn save(simulators: &Simulators, folder: &Path, name: &str, cib: &Element) {
    fs::write(folder.join(format!("{name}.xml")), cib.to_pretty()).unwrap();
    for (side, outputs) in
        [("pacemaker", simulators.pacemaker(cib)), ("ours", ours(&simulators.scratch, cib))]
    {
        fs::write(folder.join(format!("{name}.{side}")), outputs.text()).unwrap();
    }
}

#[test]
#[ignore = "needs Debian unstable; `make release` runs it"]
fn plans_agree_with_pacemaker() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("scheduler-reference");
    let Some(simulators) = Simulators::find(&folder) else { return };
    let (mut compared, mut rejected, mut different) = (0, 0, 0);
    let mut by_part = [0; PARTS.len()];
    for (name, cib) in inputs() {
        let wanted = simulators.pacemaker(&cib);
        if !wanted.has_plan {
            println!("{name}: Pacemaker computes no plan");
            save(&simulators, &folder, &name, &cib);
            rejected += 1;
            continue;
        }
        compared += 1;
        let parts = wanted.differences(&ours(&simulators.scratch, &cib));
        if parts.is_empty() {
            continue;
        }
        different += 1;
        parts.iter().for_each(|part| by_part[*part] += 1);
        println!("{name}: {}", parts.iter().map(|part| PARTS[*part]).collect::<Vec<_>>().join(" "));
        save(&simulators, &folder, &name, &cib);
        if std::env::var_os("QUORATE_SHRINK").is_some() {
            let small = shrink::shrink(cib, &|cib| {
                let wanted = simulators.pacemaker(cib);
                wanted.has_plan
                    && wanted.differences(&ours(&simulators.scratch, cib)).contains(&parts[0])
            });
            save(&simulators, &folder, &format!("{name}-small"), &small);
        }
    }
    let by_part: Vec<String> =
        PARTS.iter().zip(by_part).map(|(part, n)| format!("{part} {n}")).collect();
    let result = format!(
        "{different} of {compared} clusters differ ({}), {rejected} not compared; see {}",
        by_part.join(", "),
        folder.display()
    );
    println!("{result}");
    assert!(compared > 9 * rejected, "{result}");
    assert!(100 * (compared - different) >= AGREEMENT_MIN_PERCENT * compared, "{result}");
}

/// Each `.xml` file in `tests/plans/rules` is a CIB reduced by [`shrink::shrink`], named after the scheduling
/// rule that it tests. The `.pacemaker` file next to it has the outputs of Pacemaker 3.0.3.
#[test]
fn shrunk_clusters_give_the_recorded_outputs() {
    let scratch = Path::new(env!("CARGO_TARGET_TMPDIR")).join("scheduler-rules");
    fs::create_dir_all(&scratch).unwrap();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/plans/rules");
    let mut files: Vec<PathBuf> =
        fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "xml"));
    assert!(files.len() > 10, "only {} clusters", files.len());
    files.retain(|file| {
        let cib = xml::parse(&fs::read_to_string(file).unwrap()).unwrap();
        if std::env::var_os("QUORATE_RECORD").is_some()
            && !file.with_extension("pacemaker").exists()
        {
            let outputs = Simulators::find(&scratch).unwrap().pacemaker(&cib);
            fs::write(file.with_extension("pacemaker"), outputs.text()).unwrap();
        }
        let wanted = Outputs::parse(&fs::read_to_string(file.with_extension("pacemaker")).unwrap());
        !wanted.differences(&ours(&scratch, &cib)).is_empty()
    });
    assert!(files.is_empty(), "the outputs differ for {files:#?}");
}
