//! `quorate docs DIR`: generates manual pages and bash, zsh and fish completions from the tools'
//! option tables, so they always match the parsers.
//!
//! `DIR` corresponds to `/usr/share`. Pages go to `man/man7` and `man/man8`, and completions to
//! each shell's standard directory.

mod completion;
mod page;

pub use page::Manual;

use std::path::Path;

use base::CrmExit;

use base::options::Table;

pub fn tables() -> [&'static Table; 21] {
    [
        &crate::attrd_updater::TABLE,
        &crate::cibadmin::TABLE,
        &crate::cibsecret::TABLE,
        &crate::crm_attribute::TABLE,
        &crate::crm_diff::TABLE,
        &crate::crm_error::TABLE,
        &crate::wrappers::FAILCOUNT,
        &crate::wrappers::MASTER,
        &crate::crm_mon::TABLE,
        &crate::crm_node::TABLE,
        &crate::crm_report::TABLE,
        &crate::crm_resource::TABLE,
        &crate::crm_rule::TABLE,
        &crate::crm_shadow::TABLE,
        &crate::crm_simulate::TABLE,
        &crate::wrappers::STANDBY,
        &crate::crm_ticket::TABLE,
        &crate::crm_verify::TABLE,
        &crate::crmadmin::TABLE,
        &crate::iso8601::TABLE,
        &crate::stonith_admin::TABLE,
    ]
}

/// The path below `/usr/share` and the content of each page and completion script.
pub fn files() -> Vec<(String, String)> {
    let mut files = vec![("man/man7/pacemaker-options.7".into(), page::options_page())];
    let agents =
        agents::builtin::METADATA.iter().filter_map(|text| agents::Metadata::parse(text).ok());
    for agent in agents {
        let name = format!("ocf_quorate_{}", agent.name);
        files.push((format!("man/man7/{name}.7"), page::agent_page(&name, &agent)));
    }
    for table in tables() {
        let tool = table.tool;
        files.extend([
            (format!("man/man8/{tool}.8"), page::page(table)),
            (format!("bash-completion/completions/{tool}"), completion::bash(table)),
            (format!("zsh/site-functions/_{tool}"), completion::zsh(table)),
            (format!("fish/vendor_completions.d/{tool}.fish"), completion::fish(table)),
        ]);
    }
    files
}

fn write_all(dir: &Path) -> std::io::Result<()> {
    for (place, text) in files() {
        let path = dir.join(place);
        if let Some(parent) = path.parent() {
            std::fs::create_dir_all(parent)?;
        }
        std::fs::write(path, text)?;
    }
    Ok(())
}

pub fn command() -> cli::Command {
    cli::command("docs", "write the manual pages and completions of Pacemaker's tools")
        .before_help("`quorate install` also writes them.")
        .arg(cli::operand("DIRECTORY", "usually /usr/share").required(true))
}

pub fn main(args: &[String]) -> i32 {
    cli::run(command(), args, |parsed| {
        let dir = parsed.rest.concat();
        let Err(error) = write_all(Path::new(&dir)) else { return CrmExit::Ok.code() };
        eprintln!(
            "quorate docs: cannot write below {dir}: {error}; give a writable directory with \
             free space"
        );
        CrmExit::Cantcreat.code()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_tool_has_a_page_and_completions_with_all_its_options() {
        for table in tables() {
            let (page, bash) = (page::page(table), completion::bash(table));
            let (zsh, fish) = (completion::zsh(table), completion::fish(table));
            assert!(page.starts_with(".TH"), "{}", table.tool);
            for option in table.listed() {
                let long = option.long;
                assert!(page.contains(&long.replace('-', "\\-")), "{}: {long}", table.tool);
                for text in [&bash, &zsh] {
                    assert!(text.contains(&format!("--{long}")), "{}: {long}", table.tool);
                }
                assert!(fish.contains(&format!(" -l {long} ")), "{}: {long}", table.tool);
            }
        }
        assert!(page::options_page().contains("no\\-quorum\\-policy"));
        let files = files();
        let check = files.iter().find(|(path, _)| path == "man/man7/ocf_quorate_Check.7");
        assert!(
            check.is_some_and(|(_, page)| page.contains("init_fail") && page.contains("command=…"))
        );
    }
}
