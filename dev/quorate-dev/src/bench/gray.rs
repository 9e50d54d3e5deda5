//! `quorate bench gray`: what one sick node or link costs a healthy node, with each stack and in
//! mixed clusters. Prints a Markdown table.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use lab::Lab;

use super::chosen;
use crate::gray::{self, Cluster, Effects, Fault, HungDisk, SICK};

const FAULT_TIME: Duration = Duration::from_secs(30);

/// The name, the fault and the number of links. Without a fault, the DC's disk hangs.
const ROWS: [(&str, Option<Fault>, usize); 12] = [
    ("none", Some(Fault::None), 1),
    ("loss1", Some(Fault::Loss(10)), 1),
    ("loss5", Some(Fault::Loss(50)), 1),
    ("flap-short", Some(Fault::Flap(0.6)), 1),
    ("pause-short", Some(Fault::Pause(0.8)), 1),
    ("link0-loss20", Some(Fault::Loss(200)), 2),
    ("link0-mtu", Some(Fault::Mtu), 2),
    ("mtu-after", Some(Fault::Mtu), 1),
    ("loss20", Some(Fault::Loss(200)), 1),
    ("flap-long", Some(Fault::Flap(1.2)), 1),
    ("pause-long", Some(Fault::Pause(1.3)), 1),
    ("disk-hang", None, 1),
];

/// The name, and whether the healthy hosts and the sick one run our stack.
const COLUMNS: [(&str, bool, bool); 4] = [
    ("ours", true, true),
    ("debian", false, false),
    ("sick-debian", true, false),
    ("sick-ours", false, true),
];

pub(crate) fn is_known(word: &str) -> bool {
    ROWS.iter().any(|row| row.0 == word) || COLUMNS.iter().any(|column| column.0 == word)
}

pub(crate) fn run(tree: &Path, args: &[String]) -> io::Result<bool> {
    let mut lab = Lab::new(3, tree, "")?;
    let bare = super::bare_tree(&lab, tree)?;
    let columns = chosen(&COLUMNS, |it| it.0, args);
    println!("A cell has: new rings; writes over 1 s and their seconds; the longest write.\n");
    println!("| fault | {} |", Vec::from_iter(columns.iter().map(|it| it.0)).join(" | "));
    println!("|---|{}", "---|".repeat(columns.len()));
    let mut is_complete = true;
    for (name, fault, links) in chosen(&ROWS, |it| it.0, args) {
        let cells = columns.iter().map(|&(_, healthy, sick)| {
            for n in 1..=3 {
                let is_ours = if n == SICK { sick } else { healthy };
                lab.set_tree(n, if is_ours { tree } else { &bare }, is_ours);
            }
            let cell = Cluster::boot(&mut lab, links).and_then(|cluster| match fault {
                Some(fault) => measure(&mut lab, cluster, fault),
                None => hang_disk(&mut lab, cluster),
            });
            is_complete &= cell.is_ok();
            cell.unwrap_or_else(|error| format!("not measured: {error}"))
        });
        println!("| `{name}` | {} |", Vec::from_iter(cells).join(" | "));
    }
    Ok(is_complete)
}

fn measure(lab: &mut Lab, mut cluster: Cluster, fault: Fault) -> io::Result<String> {
    cluster.start(lab)?;
    let Effects { writes, rings, named } =
        cluster.suffer(lab, (fault, FAULT_TIME), 1, |_| false)?;
    let stalls: Vec<Duration> = writes.iter().copied().filter(|took| took.as_secs() >= 1).collect();
    let (sum, longest) =
        (stalls.iter().sum::<Duration>(), writes.iter().max().copied().unwrap_or_default());
    let mut cell =
        format!("{rings}; {}, {} s; {:.1} s", stalls.len(), sum.as_secs(), longest.as_secs_f64());
    cell.extend(named.map(|after| format!("; named at {} s", after.as_secs())));
    let which = |n: &usize| if *n == SICK { "; fenced" } else { "; **healthy node fenced**" };
    cell.extend(cluster.fenced.iter().map(which));
    Ok(cell)
}

fn hang_disk(lab: &mut Lab, mut cluster: Cluster) -> io::Result<String> {
    (1..=3).try_for_each(|n| gray::own_disk(lab, n))?;
    cluster.start(lab)?;
    let (dc, other) = gray::dc_and_other(lab)?;
    let _hung = HungDisk::new(lab, dc)?;
    let (begin, has_recovered) = (Instant::now(), gray::break_resource(lab, other)?);
    let mut recovered = None;
    let effects = cluster.suffer(lab, (Fault::None, FAULT_TIME), other, |lab| {
        recovered = recovered.or_else(|| has_recovered(lab).then(|| begin.elapsed()));
        false
    })?;
    let mut cell =
        recovered.map_or("not recovered".into(), |it| format!("recovered in {} s", it.as_secs()));
    cell.extend(effects.named.map(|after| format!("; named at {} s", after.as_secs())));
    let stack = if lab.tree(dc).join("usr/sbin/corosync").exists() { "ours" } else { "Debian's" };
    Ok(format!("{cell}; the DC is {stack}"))
}
