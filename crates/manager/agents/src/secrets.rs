//! Parameters kept out of the CIB: a value of `lrm://` stands for the content of a file that only
//! root can read. The executor replaces them for resource agents, the fencer for fence agents.
//!
//! Source: `spec/pacemaker-cluster.md` §16.6.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use base::secrets::is_secret;
use md5::{Digest, Md5};

use crate::exit_status::error_text;

/// Has one directory per resource, with a value file and an MD5 file for each parameter.
pub use base::paths::SECRETS as SECRETS_DIR;

const PLACEHOLDER: &str = "lrm://";

/// The maximum length of a secret, in bytes.
const SECRET_MAX: usize = 255;

/// Why a secret cannot be used, and how to fix it. Never contains the secret's value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "secret '{name}' of {resource}: {}: {why}; set it with `crm resource secret {resource} set \
     {name} VALUE`, or run `cibsecret sync` on a node that has it",
    file.display()
)]
pub struct SecretError {
    resource: String,
    name: String,
    pub file: PathBuf,
    why: String,
}

/// Replaces each placeholder with its secret.
pub fn substitute(
    dir: &Path,
    resource: &str,
    params: &mut BTreeMap<String, String>,
) -> Result<(), SecretError> {
    for (name, value) in params.iter_mut().filter(|(_, value)| *value == PLACEHOLDER) {
        let file = dir.join(resource).join(name);
        *value = read(&file, resource, name).map_err(|why| {
            let (resource, name) = (resource.to_owned(), name.clone());
            SecretError { resource, name, file, why }
        })?;
    }
    Ok(())
}

/// The names of the parameters whose values must not be recorded. Call before [`substitute`].
pub fn names(params: &BTreeMap<String, String>) -> Vec<String> {
    let secret = params.iter().filter(|(name, value)| *value == PLACEHOLDER || is_secret(name));
    secret.map(|(name, _)| name.clone()).collect()
}

fn read(file: &Path, resource: &str, name: &str) -> Result<String, String> {
    // Ids come from the configuration, so guard against path traversal.
    let escapes_dir = |part: &&str| part.contains('/') || matches!(*part, "" | "." | "..");
    if [resource, name].iter().any(escapes_dir) {
        return Err("not a valid file name".into());
    }
    let secret = first_line(file)?;
    let sign = file.with_file_name(format!("{name}.sign"));
    let signed = first_line(&sign).map_err(|why| format!("{}: {why}", sign.display()))?;
    let digest = Md5::digest(secret.as_bytes());
    let digest = hex::encode(digest);
    if digest == signed {
        Ok(secret)
    } else {
        Err(format!("does not match its signature {}", sign.display()))
    }
}

fn first_line(file: &Path) -> Result<String, String> {
    let text = fs::read_to_string(file)
        .map_err(|error| error.raw_os_error().map_or_else(|| error.to_string(), error_text))?;
    let line = text.lines().next().unwrap_or_default().trim_end();
    if line.len() <= SECRET_MAX {
        Ok(line.to_owned())
    } else {
        Err(format!("longer than {SECRET_MAX} bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_are_replaced_only_with_a_matching_signature() {
        let temporary = tempfile::tempdir().unwrap();
        let dir = temporary.path().join("dir");
        fs::create_dir_all(dir.join("R")).unwrap();
        fs::write(dir.join("R/passwd"), "hello \n").unwrap();
        fs::write(dir.join("R/passwd.sign"), "5d41402abc4b2a76b9719d911017c592\n").unwrap();
        let params = |name: &str| -> BTreeMap<String, String> {
            [(name.to_owned(), "lrm://".to_owned()), ("a".to_owned(), "b".to_owned())].into()
        };
        let mut good = params("passwd");
        assert_eq!(substitute(&dir, "R", &mut good), Ok(()));
        assert_eq!(good["passwd"], "hello");
        let missing = substitute(&dir, "R", &mut params("other")).unwrap_err().to_string();
        let file = dir.join("R/other");
        for part in [
            format!("{}: No such file or directory", file.display()),
            "crm resource secret R set other".into(),
        ] {
            assert!(missing.contains(&part), "{missing}");
        }
        assert!(substitute(&dir, "..", &mut params("passwd")).is_err());
        fs::write(dir.join("R/passwd"), "changed\n").unwrap();
        assert!(substitute(&dir, "R", &mut params("passwd")).is_err());
    }
}
