//! Writes synthetic CIBs to files, for comparison with Debian's `crm_simulate`:
//! `generate_cibs DIRECTORY FIRST LAST [realistic|healthy|wild]`.

use std::path::Path;

use generate::{Dice, healthy, realistic, wild};

fn main() -> std::io::Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let number = |at: usize| arguments.get(at).and_then(|text| text.parse::<u64>().ok());
    let (Some(directory), Some(first), Some(last)) = (arguments.first(), number(1), number(2))
    else {
        eprintln!("usage: generate_cibs DIRECTORY FIRST LAST [realistic|healthy|wild]");
        std::process::exit(64);
    };
    let make = match arguments.get(3).map(String::as_str) {
        Some("wild") => wild,
        Some("healthy") => healthy,
        _ => realistic,
    };
    std::fs::create_dir_all(directory)?;
    for seed in first..=last {
        let cib = make(&mut Dice::new(seed));
        std::fs::write(Path::new(directory).join(format!("{seed}.xml")), cib.to_pretty())?;
    }
    Ok(())
}
