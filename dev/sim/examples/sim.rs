//! Runs `quorate sim` without building the rest of the executable:
//! `cargo run -p sim --example sim -- --stack --fencing --seed 7 --verbose`.

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let applet = sim::applets().into_iter().find(|applet| applet.name == "sim");
    std::process::exit(applet.map_or(1, |applet| (applet.run)(&args)));
}
