//! Parses the commands of `corosync-vqsim`.

/// Nodes and their target partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Placement {
    pub(super) partition: u32,
    pub(super) nodes: Vec<u32>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Command {
    /// Start nodes.
    Up(Vec<Placement>),
    Down(Vec<u32>),
    /// Move nodes to other partitions.
    Split(Vec<Placement>),
    /// Merges the listed partitions into the first.
    Join(Vec<u32>),
    /// Turn the quorum device's vote for these nodes on or off.
    Device(bool, Vec<u32>),
    /// Whether nodes without quorum are shut down after a split.
    Autofence(bool),
    /// `sync`, `assert` or `timeout`: accepted for compatibility with scripts, and ignored. Our
    /// commands always complete synchronously.
    Ignored,
    Show,
    Exit,
    /// An empty line or a comment.
    Nothing,
}

/// Reads a line.
///
/// # Errors
/// A description of the expected input; empty for an unknown command.
pub(super) fn read(line: &str) -> Result<Command, String> {
    let mut words = line.split_whitespace();
    let Some(first) = words.next().filter(|word| !word.starts_with('#')) else {
        return Ok(Command::Nothing);
    };
    let rest: Vec<&str> = words.collect();
    Ok(match first {
        "up" => Command::Up(places(&rest)?),
        "down" => Command::Down(nodes(&rest)?),
        "move" | "split" => Command::Split(places(&rest)?),
        "join" if rest.len() < 2 => return Err("join: expected two or more partitions".into()),
        "join" => Command::Join(rest.iter().map(|word| number(word)).collect::<Result<_, _>>()?),
        "qdevice" => {
            let is_on = switch(first, rest.first().copied())?;
            Command::Device(is_on, nodes(&rest[1..])?)
        }
        "autofence" => Command::Autofence(switch(first, rest.first().copied())?),
        "sync" | "assert" => switch(first, rest.first().copied()).map(|_| Command::Ignored)?,
        "timeout" => number(rest.first().copied().unwrap_or("")).map(|_| Command::Ignored)?,
        "show" => Command::Show,
        "exit" | "quit" => Command::Exit,
        _ => return Err(String::new()),
    })
}

fn number(word: &str) -> Result<u32, String> {
    word.parse().map_err(|_| format!("expected a number, found `{word}`"))
}

fn switch(command: &str, word: Option<&str>) -> Result<bool, String> {
    match word {
        Some("on") => Ok(true),
        Some("off") => Ok(false),
        other => Err(format!("{command}: expected on or off, found `{}`", other.unwrap_or(""))),
    }
}

/// Parses words of the form `PARTITION:NODE,NODE`. The default partition is 0.
fn places(words: &[&str]) -> Result<Vec<Placement>, String> {
    let place = |word: &&str| {
        let (partition, list) = word.split_once(':').unwrap_or(("0", word));
        let nodes = list.split(',').map(node).collect::<Result<_, _>>()?;
        Ok(Placement { partition: number(partition)?, nodes })
    };
    if words.is_empty() {
        return Err("expected node ids as [PARTITION:]ID[,ID...], such as 1,2 or 1:3".into());
    }
    words.iter().map(place).collect()
}

fn nodes(words: &[&str]) -> Result<Vec<u32>, String> {
    Ok(places(words)?.into_iter().flat_map(|place| place.nodes).collect())
}

fn node(word: &str) -> Result<u32, String> {
    match number(word)? {
        0 => Err("0 is not a valid node id: expected 1 or more".into()),
        id => Ok(id),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(partition: u32, nodes: &[u32]) -> Placement {
        Placement { partition, nodes: nodes.to_vec() }
    }

    #[test]
    fn commands_are_read() {
        let cases = [
            ("", Command::Nothing),
            ("# up 1", Command::Nothing),
            ("up 1,2 3:4", Command::Up(vec![place(0, &[1, 2]), place(3, &[4])])),
            ("down 1,2 3", Command::Down(vec![1, 2, 3])),
            ("move 1:2", Command::Split(vec![place(1, &[2])])),
            ("join 0 1", Command::Join(vec![0, 1])),
            ("qdevice on 1", Command::Device(true, vec![1])),
            ("autofence off", Command::Autofence(false)),
            ("timeout 250", Command::Ignored),
        ];
        for (line, wanted) in cases {
            assert_eq!(read(line), Ok(wanted), "{line}");
        }
        for line in ["up", "up x", "up 0", "down 1:", "join 1", "qdevice", "sync maybe", "timeout"]
        {
            assert!(!read(line).unwrap_err().is_empty(), "{line}");
        }
        assert_eq!(read("foo"), Err(String::new()));
    }
}
