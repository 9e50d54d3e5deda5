//! Validates the tools' XML output against the RELAX NG files of `quorate schemas`, using `xmllint`
//! (libxml2-utils). Covers the expected output of the conformance cases and actual output for a
//! sample CIB. Output with an extra attribute or element must be rejected.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use xml::{Element, Node};

/// Creates a fresh temporary folder and writes the schemas into it.
fn folder(name: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(&folder).expect("a folder can be made");
    let schemas = Command::new(env!("CARGO_BIN_EXE_quorate")).arg("schemas").arg(&folder).status();
    assert!(schemas.expect("the executable runs").success());
    folder
}

/// Validates each output against a schema. Returns, in order, whether it is valid and the errors.
fn validate(folder: &Path, schema: &str, answers: &[&str]) -> Vec<(bool, String)> {
    let mut names = Vec::new();
    for (number, answer) in answers.iter().enumerate() {
        let name = format!("{schema}-{number}.xml");
        fs::write(folder.join(&name), answer).expect("a file can be written");
        names.push(name);
    }
    let mut verdicts = BTreeMap::new();
    for names in names.chunks(200) {
        let run = Command::new("xmllint")
            .args(["--noout", "--nonet", "--relaxng"])
            .arg(folder.join(format!("api/{schema}.rng")))
            .args(names)
            .current_dir(folder)
            .output()
            .expect("xmllint (libxml2-utils) runs");
        let mut errors = String::new();
        for line in String::from_utf8_lossy(&run.stderr).lines() {
            if let Some(name) = line.strip_suffix(" validates") {
                verdicts.insert(name.to_owned(), (true, std::mem::take(&mut errors)));
            } else if let Some(name) = line.strip_suffix(" fails to validate") {
                verdicts.insert(name.to_owned(), (false, std::mem::take(&mut errors)));
            } else {
                errors.push_str(line);
                errors.push('\n');
            }
        }
        assert!(errors.is_empty(), "{schema}: {errors}");
    }
    let verdict = |name: &String| verdicts.remove(name).expect("xmllint judges every file");
    names.iter().map(verdict).collect()
}

/// The tool that produced an output: the first word of its `request`.
fn tool(answer: &Element) -> String {
    let request = answer.get("request").unwrap_or("");
    let path = request.split_whitespace().next().unwrap_or("");
    path.rsplit('/').next().unwrap_or(path).to_owned()
}

/// Validates outputs against their tool's schema and the combined schema. Returns the failures.
fn validation_errors(folder: &Path, answers: &[Element]) -> Vec<String> {
    let mut by_tool: BTreeMap<String, Vec<&Element>> = BTreeMap::new();
    for answer in answers {
        by_tool.entry(tool(answer)).or_default().push(answer);
    }
    let mut wrong = Vec::new();
    for (tool, answers) in by_tool {
        let texts: Vec<String> = answers.iter().map(|answer| answer.to_text()).collect();
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        for schema in [tool.as_str(), "api-result"] {
            for (answer, (fits, errors)) in answers.iter().zip(validate(folder, schema, &texts)) {
                if !fits {
                    let request = answer.get("request").unwrap_or("");
                    wrong.push(format!("{schema}: {request}: {errors}"));
                }
            }
        }
    }
    wrong
}

fn assert_valid(wrong: &[String]) {
    let shown = wrong.iter().take(10).map(String::as_str).collect::<Vec<_>>().join("\n");
    assert!(wrong.is_empty(), "{} do not fit:\n{shown}", wrong.len());
}

/// The XML outputs that the conformance cases expect.
fn expected(cases: &Path) -> Vec<Element> {
    let mut found = Vec::new();
    for entry in fs::read_dir(cases).expect("the cases can be read") {
        let path = entry.expect("a name can be read").path();
        if path.extension().is_some_and(|extension| extension == "json") {
            let text = fs::read_to_string(&path).expect("a case can be read");
            let outputs = text.split("\"expected_output\": [").skip(1).map(strings);
            found.extend(outputs.filter_map(|lines| answer(&lines.join("\n"))));
        }
    }
    found
}

/// Parses a JSON array of strings, starting after the opening bracket.
fn strings(json: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut rest = json.trim_start();
    while let Some(text) = rest.strip_prefix('"') {
        let mut string = String::new();
        let mut chars = text.char_indices();
        loop {
            match chars.next().expect("a string ends").1 {
                '"' => break,
                '\\' => match chars.next().expect("an escape is two characters").1 {
                    'n' => string.push('\n'),
                    't' => string.push('\t'),
                    'u' => {
                        let digits: String = chars.by_ref().take(4).map(|(_, c)| c).collect();
                        let code = u32::from_str_radix(&digits, 16).expect("four digits");
                        string.push(char::from_u32(code).unwrap_or('?'));
                    }
                    other => string.push(other),
                },
                other => string.push(other),
            }
        }
        found.push(string);
        let end = chars.next().map_or(text.len(), |(at, _)| at);
        rest = text[end..].trim_start().trim_start_matches(',').trim_start();
    }
    found
}

/// Extracts the XML result from an output, if there is one.
fn answer(output: &str) -> Option<Element> {
    let start = output.find("<pacemaker-result")?;
    let end = output.rfind("</pacemaker-result>")? + "</pacemaker-result>".len();
    xml::parse(&output[start..end]).ok()
}

/// Returns invalid variants of an output by adding an attribute or a child to each kind of element.
/// Skips elements that allow any content, and the pairs of tool and element that are in `seen`.
fn invalid_variants(answer: &Element, seen: &mut BTreeSet<String>) -> Vec<Element> {
    const OPEN: [&str; 3] = ["utilization", "capacity", "resource_set"];
    let mut all = Vec::new();
    let mut names: Vec<String> = answer.descendants().map(|e| e.name().to_owned()).collect();
    names.insert(0, answer.name().to_owned());
    names.retain(|name| !OPEN.contains(&name.as_str()));
    let of_tool = tool(answer);
    names.retain(|name| seen.insert(format!("{of_tool} {name}")));
    for name in names {
        let edits: [fn(&mut Element); 2] = [
            |element| element.set("too-much", "1"),
            |element| element.push(Element::new("too-much")),
        ];
        for (kind, edit) in edits.iter().enumerate() {
            // These elements may have any attribute: the ticket's own, or resource parameters.
            let is_open = matches!(name.as_str(), "ticket" | "parameters");
            if kind == 0
                && is_open
                && of_tool != "crm_mon"
                && !(name == "parameters" && answer.child("resource-agent").is_some())
            {
                continue;
            }
            let mut done = false;
            let mut copy = answer.clone();
            copy.for_each_mut(&mut |element| {
                if !done && element.name() == name {
                    edit(element);
                    done = true;
                }
            });
            all.push(copy);
        }
    }
    all
}

#[test]
fn expected_outputs_validate_and_extras_do_not() {
    let Some(cases) = needs::cases("cli") else { return };
    if !needs::program("xmllint") {
        return;
    }
    let folder = folder("api-cases");
    let answers = expected(&cases);
    assert!(answers.len() > 200, "only {} answers", answers.len());
    assert_valid(&validation_errors(&folder, &answers));

    let mut seen = BTreeSet::new();
    let invalid: Vec<Element> =
        answers.iter().flat_map(|answer| invalid_variants(answer, &mut seen)).collect();
    assert!(invalid.len() > 200, "only {} spoilt answers", invalid.len());
    // Both the tool's schema and the combined schema must reject each variant.
    let wrong = validation_errors(&folder, &invalid);
    assert_eq!(wrong.len(), 2 * invalid.len(), "some invalid outputs were accepted");
}

/// Command lines to run on the CIB in `debian/cluster.xml`.
const LINES: &[&str] = &[
    "crm_mon",
    "crm_mon -n",
    "crm_mon -R -r -A -f -o -t -c -L -m3",
    "crm_mon -b",
    "crm_mon --include=all",
    "crm_mon --include=none,nodes,tickets",
    "crm_mon --exclude=resources",
    "crm_mon --node=alpha -n",
    "crm_mon --resource=db-clone",
    "crm_mon --resource=nope",
    "crm_mon --node=nope",
    "crm_mon --show-description",
    "crm_resource",
    "crm_resource -L",
    "crm_resource -l",
    "crm_resource -O",
    "crm_resource -o",
    "crm_resource -r vip -W",
    "crm_resource -r db-clone -W",
    "crm_resource -r nope -W",
    "crm_resource -r web -q",
    "crm_resource -r made -q",
    "crm_resource -r made -w",
    "crm_resource -r box -q",
    "crm_resource -r ping-clone -q",
    "crm_resource -r vip -g ip",
    "crm_resource -r vip -g nope",
    "crm_resource -r vip -a",
    "crm_resource -r db-clone -A",
    "crm_resource -Y",
    "crm_resource -Y -N alpha",
    "crm_resource -Y -r off",
    "crm_resource -Y -r free",
    "crm_resource -Y -r vip -N alpha",
    "crm_resource -r vip -N alpha --digests",
    "crm_resource -r vip -p ip -v x",
    "crm_resource -r web -p target-role -v Stopped -m",
    "crm_resource -r box -p target-role -v Stopped -m",
    "crm_resource -r db-clone -p target-role -v Stopped -m",
    "crm_resource -r httpd -p cpu -v 3 -z",
    "crm_resource -r vip -d ip",
    "crm_resource -r vip -M -N beta",
    "crm_resource -r vip -B -N beta",
    "crm_resource -r vip -U",
    "crm_resource -r nope -U",
    "crm_resource --list-standards",
    "crm_resource --list-ocf-providers",
    "crm_resource --list-ocf-alternatives Dummy",
    "crm_resource --list-agents ocf:quorate",
    "crm_resource --list-agents nope",
    "crm_resource --show-metadata nope",
    "crm_resource --list-options=primitive",
    "crm_resource --list-options=fencing",
    "crm_resource -r vip -C",
    "crm_attribute -n stonith-enabled -G",
    "crm_attribute -n cluster-delay -G",
    "crm_attribute -n nope -G",
    "crm_attribute -N alpha -n rack -G",
    "crm_attribute -t status -N alpha -P . -G",
    "crm_attribute --list-options=cluster",
    "crm_attribute -n x -v y",
    "crm_ticket -l",
    "crm_ticket -L",
    "crm_ticket -w",
    "crm_ticket -q",
    "crm_ticket -c",
    "crm_ticket -t tA -l",
    "crm_ticket -t tA -q",
    "crm_ticket -t tA -c",
    "crm_ticket -t tA -G owner",
    "crm_ticket -t nope -G owner",
    "crm_ticket -t tA -s",
    "crm_ticket -t tA -r",
    "crm_ticket -t tA -C -f",
    "crm_rule -c -r by-rule-rule",
    "crm_rule -c -r by-rule-rule -r nope",
    "crm_error 0 105 201",
    "crm_error -l",
    "crm_error -X -n -l",
    "crm_error -r -n -l",
    "crm_error 105 --explain",
    "crm_error nope",
    "crm_diff -o cib.work -n cib.work",
    "crm_diff -o cib.work -N <cib/>",
    "crm_verify -x cib.work",
    "crm_verify -X <cib/>",
    "crm_shadow -w",
    "crm_shadow -c one -b",
    "crm_shadow -e two -b",
    "crm_simulate -x cib.work",
    "crm_simulate -x cib.work -S",
    "crm_simulate -x cib.work -s -U",
    "crm_simulate -x cib.work -s",
    "crm_simulate -x cib.work -U",
    "crm_simulate -x cib.work -S -d alpha -u gamma -q 0 -g tB -s",
    "crm_simulate -x cib.work -S -i vip_monitor_10000@alpha=7 -f beta -b tA",
    "crm_simulate -x cib.work -S -w 1 -e tA -A -c",
    "crm_simulate -x nope",
    "cibadmin -Q",
    "cibadmin -Q -A //primitive",
    "cibadmin -Q -A //primitive -e",
    "cibadmin -Q -A //nope",
    "cibadmin -C -o resources -X <primitive/>",
    "cibadmin -5 -X <a/>",
    "cibadmin -6 -X <a/>",
    "cibadmin -a",
    "crmadmin -N",
    "crmadmin -N nope",
    "crmadmin -D",
    "crmadmin -P",
    "crm_node -l",
    "attrd_updater -n x -Q",
    "stonith_admin -L",
    "stonith_admin -I",
    "stonith_admin -M -a nope",
    "iso8601 -n",
    "iso8601 -d 2029-12-31 -D PT1H",
    "iso8601 -p 2029-12-31/P1D",
    "iso8601 -D P1Y",
    "iso8601 -d nope",
    "pacemakerd -F",
];

#[test]
fn tool_output_validates() {
    if !needs::program("xmllint") {
        return;
    }
    let folder = folder("api-answers");
    let (mut answers, mut silent) = (Vec::new(), Vec::new());
    for line in LINES {
        fs::write(folder.join("cib.work"), include_str!("../debian/cluster.xml")).expect("written");
        let run = Command::new(env!("CARGO_BIN_EXE_quorate"))
            .args(line.split(' '))
            .arg("--output-as=xml")
            .current_dir(&folder)
            .env("CIB_file", "cib.work")
            .env("CIB_shadow_dir", &folder)
            .env_remove("CIB_shadow")
            .stdin(Stdio::null())
            .output()
            .expect("the executable runs");
        let output = String::from_utf8_lossy(&run.stdout).into_owned();
        let Some(answer) = answer(&output) else {
            silent.push(format!("{line}: {output}"));
            continue;
        };
        answers.push(answer);
    }
    assert!(silent.is_empty(), "no answer:\n{}", silent.join("\n"));
    assert_valid(&validation_errors(&folder, &answers));
}

#[test]
fn escapes_of_json_are_read() {
    assert_eq!(strings(r#" "a\"b", "\t\\", "\u0041" ], "x""#), ["a\"b", "\t\\", "A"]);
    assert!(
        matches!(answer("x<pacemaker-result>t</pacemaker-result>y"), Some(e) if matches!(Vec::from_iter(e.nodes())[..], [Node::Text(_)]))
    );
}
