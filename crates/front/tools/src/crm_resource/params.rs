//! Gets, sets and deletes resource parameters, and deletes resources.

use admin::error::AdminError;
use admin::params::{self, Kind, Parameter};
use admin::progress::{Progress, Setting};
use admin::source::Call;
use base::CrmExit;
use cib::ResultCode;
use xml::Element;

use super::{Job, print_progress};
use crate::output::{Fail, text_element};

fn parameter<'a>(job: &Job<'a>, name: &'a str) -> Result<Parameter<'a>, Fail> {
    let kind = job.parsed.items.iter().rev().find_map(|item| match item.name {
        "meta" => Some(Kind::Meta),
        "utilization" => Some(Kind::Utilization),
        "element" => Some(Kind::Element),
        _ => None,
    });
    Ok(Parameter {
        resource: job.required_name()?,
        kind: kind.unwrap_or_default(),
        name,
        set: job.parsed.value("set-name"),
        pair: job.parsed.value("nvpair"),
        recursive: job.parsed.has("recursive"),
        force: job.parsed.has("force"),
    })
}

/// `-g`: prints the value of a parameter.
pub(super) fn get<'a>(job: &mut Job<'a>, name: &'a str) -> Result<CrmExit, Fail> {
    let parameter = parameter(job, name)?;
    let Some(value) = params::get(&job.cluster, &parameter)? else {
        job.out.err(&format!("Attribute '{name}' not found for '{}'", parameter.resource));
        return Ok(CrmExit::Ok);
    };
    print_value(job, "attributes", name, &value);
    Ok(CrmExit::Ok)
}

fn print_value(job: &mut Job<'_>, list: &str, name: &str, value: &str) {
    job.out.value(value);
    job.out.xml(|| {
        let item = text_element("item", value).with("name", name);
        Element::new("list").with("name", list).with("count", "1").with_child(item)
    });
}

/// `-G`: Pacemaker 2's form of `--element -g`. It prints nothing for a missing attribute.
pub(super) fn get_property<'a>(job: &mut Job<'a>, name: &'a str) -> Result<CrmExit, Fail> {
    let property = Parameter { kind: Kind::Element, ..parameter(job, name)? };
    if let Some(value) = params::get(&job.cluster, &property)? {
        print_value(job, "properties", name, &value);
    }
    Ok(CrmExit::Ok)
}

/// `-S`: Pacemaker 2's form of `--element -p`. It prints nothing. `-t` is not needed.
pub(super) fn set_property<'a>(job: &mut Job<'a>, name: &'a str) -> Result<CrmExit, Fail> {
    let property = Parameter { kind: Kind::Element, ..parameter(job, name)? };
    let Some(value) = job.parsed.value("parameter-value") else {
        return Err(super::failure_with_reason(CrmExit::Nosuch, "Must supply -v with new value"));
    };
    params::set(&mut job.cluster, &property, value, &mut |_| {})?;
    Ok(CrmExit::Ok)
}

/// `-p`: sets a parameter.
pub(super) fn set<'a>(job: &mut Job<'a>, name: &'a str) -> Result<CrmExit, Fail> {
    let parameter = parameter(job, name)?;
    job.cluster.configured_as(parameter.resource)?;
    let Some(value) = job.parsed.value("parameter-value") else {
        return Err(Fail::usage("You need to supply a value with the -v option"));
    };
    let mut settings = Element::new("resource-settings");
    let out = &mut *job.out;
    params::set(&mut job.cluster, &parameter, value, &mut |progress| {
        if let Progress::Set(setting) = &progress {
            settings.push(element(setting));
        }
        print_progress(out, &progress);
    })?;
    if parameter.kind != Kind::Element {
        job.out.xml(|| settings);
    }
    Ok(CrmExit::Ok)
}

/// The XML output for a changed setting: the resource with its attribute set and nvpair.
fn element(setting: &Setting) -> Element {
    let nvpair = Element::new("nvpair")
        .with("id", setting.pair.as_str())
        .with("value", setting.value.as_str())
        .with("name", setting.name.as_str());
    let set = Element::new(setting.kind).with("id", setting.set.as_str()).with_child(nvpair);
    Element::new(setting.element.as_str()).with("id", setting.resource.as_str()).with_child(set)
}

/// `-d`: deletes a parameter. Succeeds if it is not set.
pub(super) fn delete<'a>(job: &mut Job<'a>, name: &'a str) -> Result<CrmExit, Fail> {
    let parameter = parameter(job, name)?;
    job.act(|cluster, on_progress| params::delete(cluster, &parameter, on_progress))
}

/// `-D`: removes a resource from the configuration.
pub(super) fn remove(job: &mut Job<'_>) -> Result<CrmExit, Fail> {
    let Some(kind) = job.parsed.value("resource-type") else {
        return Err(Fail::usage("You need to specify a resource type with -t"));
    };
    let rsc = job.cluster.configured_as(job.required_name()?)?;
    let data = Element::new(kind).with("id", job.cluster.config_id(rsc));
    let call =
        Call { op: "cib_delete", section: Some("resources"), data: Some(&data), ..Call::default() };
    match job.cluster.change(&call) {
        Ok(()) | Err(AdminError::Refused(ResultCode::ENXIO)) => Ok(CrmExit::Ok),
        Err(error) => Err(error.into()),
    }
}
