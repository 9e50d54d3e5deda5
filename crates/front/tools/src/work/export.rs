//! `quorate export`: prints the configuration as a file for `quorate apply`.

use admin::source::CibLocation;
use cli::{Command, flag};
use plans::declared::{self, Format};

pub fn command() -> Command {
    cli::command("export", "print the configuration as a file for `quorate apply`")
        .before_help(
            "The file has ${secret:NAME} instead of each secret. It omits what the cluster, its\n\
             agents and operators own, such as standby, API tokens and the constraints of moves.",
        )
        .arg(flag("xml", ' ', "print XML instead of the crm language"))
}

pub fn main(location: &CibLocation, args: &[String]) -> i32 {
    super::run(command(), args, |parsed| {
        let cib = super::read_cib(location)?;
        let format = if parsed.has("xml") { Format::Xml } else { Format::Text };
        let text = declared::export(&cib, format, &admin::secrets::of(&[&cib]));
        crate::output::print(&text)
            .map_err(|it| super::failed(format!("cannot write the file: {it}")))?;
        Ok(0)
    })
}
