//! Checks how work grows with the input. Valgrind counts the instructions, so the verdict depends
//! neither on the machine's speed nor on its load.

use std::process::Command;

/// Set in the process that valgrind runs.
const SIZE: &str = "QUORATE_GROWTH_SIZE";

/// Linear work has a [`factor`] of 2, sorting about 2.2, and quadratic work 4.
const FACTOR_MAX: f64 = 2.3;

/// Checks that `work` is about linear in its argument, between `size` and four times that. It runs
/// the calling test again for each size, so a test can call it only once.
///
/// # Panics
/// The work grows faster, or fails.
pub fn assert_linear(size: usize, work: impl FnOnce(usize)) {
    if let Some(factor) = factor(size, work) {
        assert!(factor < FACTOR_MAX, "twice the input takes {factor:.2} times the instructions");
    }
}

/// How much more work twice the input takes. `None` without valgrind, and inside it.
fn factor(size: usize, work: impl FnOnce(usize)) -> Option<f64> {
    if let Ok(size) = std::env::var(SIZE) {
        work(size.parse().expect("the size is a number"));
        return None;
    }
    needs::program("valgrind").then(|| {
        let [small, middle, large] = [size, 2 * size, 4 * size].map(instructions);
        assert!(middle > small * 1.05, "the size {size} is too small to measure");
        // The differences leave out the fixed cost.
        (large - middle) / (middle - small)
    })
}

fn instructions(size: usize) -> f64 {
    let output = Command::new("valgrind")
        .args([
            "--tool=cachegrind",
            "--cache-sim=no",
            "--cachegrind-out-file=/dev/null",
            "--vgdb=no",
        ])
        .arg(std::env::current_exe().expect("the test has an executable"))
        .args(["--exact", std::thread::current().name().expect("a test names its thread")])
        .env(SIZE, size.to_string())
        .output()
        .expect("valgrind starts");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success() && text.contains(" 1 passed"), "{text}");
    let count = text.lines().find_map(|line| line.split_once("refs:"));
    let count = count.and_then(|(_, count)| count.trim().replace(',', "").parse().ok());
    count.expect("valgrind prints the count")
}

#[cfg(test)]
mod tests {
    #[test]
    fn quadratic_work_is_found() {
        let work = |size| (0..size * size).for_each(|n| _ = std::hint::black_box(n));
        if let Some(factor) = super::factor(200, work) {
            assert!((3.9..4.1).contains(&factor), "{factor}");
        }
    }
}
