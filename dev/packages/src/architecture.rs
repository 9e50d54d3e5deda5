//! The architectures for which packages can be built.

/// The names of one architecture.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Architecture {
    pub debian: &'static str,
    pub rpm: &'static str,
    /// As in the names of cross tools, such as `powerpc64le-linux-gnu-strip`.
    gnu: &'static str,
    /// `e_machine` of elf(5).
    machine: u16,
}

pub const X86_64: Architecture =
    Architecture { debian: "amd64", rpm: "x86_64", gnu: "x86_64", machine: 62 };

const ALL: [Architecture; 5] = [
    X86_64,
    Architecture { debian: "arm64", rpm: "aarch64", gnu: "aarch64", machine: 183 },
    Architecture { debian: "ppc64el", rpm: "ppc64le", gnu: "powerpc64le", machine: 21 },
    Architecture { debian: "riscv64", rpm: "riscv64", gnu: "riscv64", machine: 243 },
    Architecture { debian: "loong64", rpm: "loongarch64", gnu: "loongarch64", machine: 258 },
];

impl Architecture {
    /// Reads the header of an ELF file, which must be 64-bit and little-endian.
    pub fn of(elf: &[u8]) -> Option<Architecture> {
        let machine = elf.get(18..20).filter(|_| elf[4..6] == [2, 1])?;
        ALL.into_iter().find(|known| known.machine.to_le_bytes() == machine)
    }

    /// What precedes `strip` in the name of the tool for this architecture.
    pub fn tool_prefix(self) -> String {
        // Rust's name for POWER lacks the `le`.
        match self.gnu.starts_with(std::env::consts::ARCH) {
            true => String::new(),
            false => format!("{}-linux-gnu-", self.gnu),
        }
    }
}
