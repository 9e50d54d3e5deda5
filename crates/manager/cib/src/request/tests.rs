//! Tests of whole CIB requests: version counters, results, transactions and ACLs.

use super::*;

/// The expected versions were recorded with `cibadmin` 2.1.5 on a file with this document.
const DOC: &str = r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="5" num_updates="3" admin_epoch="0"><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources><primitive id="A" class="ocf" provider="heartbeat" type="Dummy"/></resources><constraints/></configuration><status/></cib>"#;

/// A patch as `crm_diff --no-version` creates it and crmsh sends it.
const PATCH: &str = "<diff format='2'><change operation='create' path='/cib/configuration/nodes' position='0'><node id='7' uname='n7'/></change></diff>";

fn doc() -> Arc<Element> {
    Arc::new(xml::parse(DOC).unwrap())
}

fn run(op: Op, section: &str, options: u32, input: Option<&str>) -> Outcome {
    run_as(FeatureSet::new(3, 16, 1), op, section, options, input)
}

fn run_as(set: FeatureSet, op: Op, section: &str, options: u32, input: Option<&str>) -> Outcome {
    let input = input.map(|text| xml::parse(text).unwrap());
    let request = Request {
        section,
        input: input.as_ref(),
        options,
        now: "Thu Feb 29 12:00:00 2024",
        feature_set: Some(set),
        ..Request::default()
    };
    perform(&doc(), op, &request)
}

/// The new version as `admin_epoch.epoch.num_updates`, or the result code if nothing changed.
fn version(outcome: &Outcome) -> String {
    match &outcome.document {
        Some(document) => CibVersion::of(document).to_string(),
        None => format!("{:?}", outcome.rc),
    }
}

#[test]
fn counters_rise_as_in_2_1_5() {
    let whole = DOC.replace("n1", "n7");
    let newer = DOC.replace("epoch=\"5\"", "epoch=\"7\"");
    let older = DOC.replace("num_updates=\"3\"", "num_updates=\"2\"");
    let same = "OK (0)";
    let root = |epoch: u32| {
        format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='{epoch}' num_updates='3' admin_epoch='0'/>"
        )
    };
    let patch_to_nine = PATCH.replace(
        "<change ",
        &format!(
            "<version><source admin_epoch='0' epoch='5' num_updates='3'/><target admin_epoch='0' \
             epoch='9' num_updates='3'/></version><change operation='modify' path='/cib'>\
             <change-result>{}</change-result></change><change ",
            root(9)
        ),
    );
    for (op, section, options, input, expected) in [
        (Op::Modify, "", 0, Some("<node id='1' uname='n1'/>"), same),
        (Op::Modify, "", 0, Some("<node id='1' uname='n9'/>"), "0.6.0"),
        (Op::Modify, "nodes", call::CAN_CREATE, Some("<node id='3' uname='n3'/>"), "0.5.4"),
        (Op::Create, "nodes", 0, Some("<node id='3' uname='n3'/>"), "0.6.0"),
        (Op::Replace, "nodes", 0, Some("<node id='2' uname='n2'/>"), same),
        (Op::Replace, "nodes", 0, Some("<node id='2' uname='n3'/>"), "0.6.0"),
        (Op::Replace, "nodes", 0, Some("<node uname='n2' id='2'/>"), "0.6.0"),
        (
            Op::Replace,
            "//nodes/node[@id='2']",
            call::XPATH,
            Some("<node id='2' uname='n2'/>"),
            "0.6.0",
        ),
        (Op::Replace, "", 0, Some(DOC), same),
        (Op::Replace, "", 0, Some(whole.as_str()), "0.6.0"),
        (Op::Replace, "", 0, Some(newer.as_str()), "0.7.4"),
        (Op::Replace, "", 0, Some(older.as_str()), "pcmk_err_old_data (-205)"),
        (Op::Delete, "", 0, Some("<node id='2'/>"), "0.6.0"),
        (Op::Delete, "", 0, Some("<node id='9'/>"), same),
        (Op::Delete, "//node", call::XPATH, None, "0.6.0"),
        (Op::Bump, "", 0, None, "0.6.4"),
        (Op::Erase, "", 0, None, "1.6.0"),
        (Op::Modify, "status", call::CAN_CREATE, Some("<node_state id='1' x='y'/>"), "0.5.4"),
        (Op::Create, "status", 0, Some("<node_state id='1' x='y'/>"), "0.5.4"),
        (Op::Modify, "", 0, Some("<cib have-quorum='1'/>"), "0.5.4"),
        (Op::Modify, "", 0, Some("<cib foo='bar'/>"), "pcmk_err_schema_validation (-203)"),
        (Op::Modify, "", 0, Some("<cib admin_epoch='admin_epoch++'/>"), "1.5.4"),
        (Op::Modify, "", 0, Some("<cib epoch='3'/>"), "pcmk_err_old_data (-205)"),
        (
            Op::Modify,
            "rsc_defaults",
            0,
            Some("<rsc_defaults><meta_attributes id='x'/></rsc_defaults>"),
            "0.6.0",
        ),
        (Op::Upgrade, "", 0, None, "pcmk_err_schema_unchanged (-211)"),
        (Op::Patch, "", 0, Some(PATCH), "0.6.0"),
        (Op::Patch, "", 0, Some(patch_to_nine.as_str()), "0.10.0"),
    ] {
        let outcome = run(op, section, options, input);
        assert_eq!(version(&outcome), expected, "{op:?} {section} {input:?}");
    }
}

/// Recorded with Pacemaker 3.0.0, both on a file and on a live CIB.
#[test]
fn counters_rise_as_in_3_0_0() {
    let attempt = |op, section: &str, options, input: &str| {
        let outcome = run_as(FeatureSet::new(3, 20, 0), op, section, options, Some(input));
        version(&outcome)
    };
    let whole = DOC.replace("n1", "n7");
    let part = |text: &str| {
        let configuration = xml::parse(text).unwrap();
        configuration.child("configuration").unwrap().to_text()
    };
    let xpath = call::XPATH;
    for (op, section, options, input, expected) in [
        (Op::Modify, "", 0, "<node id='1' uname='n1'/>", "OK (0)"),
        (Op::Modify, "nodes", call::CAN_CREATE, "<node id='3' uname='n3'/>", "0.6.0"),
        (Op::Create, "nodes", 0, "<node id='3' uname='n3'/>", "0.6.0"),
        (Op::Replace, "nodes", 0, "<node id='2' uname='n2'/>", "0.6.0"),
        (Op::Replace, "", 0, "<node id='2' uname='n2'/>", "0.6.0"),
        (Op::Replace, "//node[@id='2']", xpath, "<node id='2' uname='n2'/>", "0.6.0"),
        (Op::Replace, "status", 0, "<status/>", "0.5.4"),
        (Op::Replace, "configuration", 0, &part(DOC), "0.5.4"),
        (Op::Replace, "configuration", 0, &part(&whole), "0.6.0"),
        (Op::Replace, "", 0, DOC, "OK (0)"),
        (Op::Replace, "", 0, &whole, "0.6.0"),
        (
            Op::Create,
            "//nodes",
            xpath,
            "<node id='3' uname='n3'/>",
            "pcmk_err_schema_validation (-203)",
        ),
        (Op::Modify, "//node", xpath, "<node id='2' uname='n9'/>", "ENXIO (-6)"),
        (
            Op::Modify,
            "//nodes",
            xpath | call::CAN_CREATE,
            "<node id='3' uname='n3'/>",
            "ENXIO (-6)",
        ),
    ] {
        assert_eq!(attempt(op, section, options, input), expected, "{op:?} {section} {input}");
    }
    // Since 3.0.3, an identical replacement counts as a change, unless it is a peer's full copy.
    let outcome = run_as(FeatureSet::MAX, Op::Replace, "", 0, Some(DOC));
    assert_eq!(version(&outcome), "0.5.4");
    let (input, as_in) = (xml::parse(DOC).unwrap(), Some(FeatureSet::MAX));
    let copy = Request {
        input: Some(&input),
        counters_given: true,
        feature_set: as_in,
        ..Request::default()
    };
    assert_eq!(version(&perform(&doc(), Op::Replace, &copy)), "OK (0)");
    let new = "<node id='3' uname='n3' description='description++'/>";
    let outcome = run_as(FeatureSet::new(3, 20, 0), Op::Create, "nodes", 0, Some(new));
    let document = outcome.document.unwrap();
    assert_eq!(document.find_id("3").unwrap().get("description"), Some("description++"));
}

/// A file from Pacemaker 2 must stay readable by it. New documents may use the newest schema.
#[test]
fn upgrade_respects_the_feature_set_of_the_file() {
    for (feature_set, reached) in [
        ("crm_feature_set='3.0.14'", "pacemaker-3.9"),
        ("crm_feature_set='3.16.1'", "pacemaker-3.9"),
        ("crm_feature_set='3.19.0'", "pacemaker-3.9"),
        ("crm_feature_set='3.19.6'", "pacemaker-3.10"),
        ("crm_feature_set='3.20.0'", "pacemaker-4.0"),
        ("", "pacemaker-4.0"),
    ] {
        let text = DOC
            .replace("crm_feature_set=\"3.16.1\"", feature_set)
            .replace("pacemaker-3.9", "pacemaker-3.0");
        let document = Arc::new(xml::parse(&text).unwrap());
        let outcome =
            perform(&document, Op::Upgrade, &Request { now: "now", ..Request::default() });
        let document = outcome.document.expect("upgraded");
        assert_eq!(document.get("validate-with"), Some(reached), "{feature_set}");
    }
}

#[test]
fn an_upgrade_resets_the_epoch() {
    let mut old = Element::clone(&doc());
    old.set("validate-with", "pacemaker-2.10");
    let outcome = perform(&Arc::new(old), Op::Upgrade, &Request::default());
    assert_eq!(version(&outcome), "1.1.2");
    assert!(outcome.diff.is_some());
}

#[test]
fn a_change_is_stamped_and_its_patch_applies() {
    let input = xml::parse("<node id='1' uname='n9'/>").unwrap();
    let request = Request {
        input: Some(&input),
        origin: Some("alpha"),
        client: Some("cibadmin"),
        user: "root",
        now: "then",
        want_digest: true,
        ..Request::default()
    };
    let outcome = perform(&doc(), Op::Modify, &request);
    let new = outcome.document.unwrap();
    let stamps = ["cib-last-written", "update-origin", "update-client", "update-user"];
    assert_eq!(stamps.map(|name| new.get(name).unwrap()), ["then", "alpha", "cibadmin", "root"]);
    let patched = patch::apply(&doc(), &outcome.diff.unwrap()).unwrap();
    assert_eq!(digest::v2(&patched), digest::v2(&new));
    assert!(patched.get("update-origin").is_none() && outcome.persist);
}

#[test]
fn rejected_change_only_returns_its_diff() {
    let outcome = run(Op::Create, "resources", 0, Some("<primitive id='B' colour='red'/>"));
    assert_eq!(outcome.rc, ResultCode::SCHEMA_VALIDATION);
    assert!(outcome.document.is_none() && !outcome.persist);
    assert!(outcome.output.unwrap().find_id("B").is_some());
    let outcome = run(Op::Modify, "", 0, Some("<cib crm_feature_set='9.0.0'/>"));
    assert_eq!(outcome.rc, ResultCode::EPROTONOSUPPORT);
}

#[test]
fn queries_answer_with_elements_or_addresses() {
    let answer = |section: &str, options| {
        let outcome = run(Op::Query, section, options, None);
        outcome.output.map_or_else(|| format!("{:?}", outcome.rc), |output| output.to_text())
    };
    assert_eq!(answer("nodes", call::NO_CHILDREN), "<nodes/>");
    assert_eq!(answer("tags", 0), "ENXIO (-6)");
    assert_eq!(answer("//node[@id='2']", call::XPATH), "<node id=\"2\" uname=\"n2\"/>");
    assert!(answer("//node", call::XPATH).starts_with("<xpath-query><node id=\"1\""));
    assert_eq!(
        answer("//node[@id='1']", call::XPATH | call::XPATH_ADDRESS),
        "<xpath-query><xpath-query-path id=\"/cib/configuration/nodes/node[@id=&apos;1&apos;]\"/>\
         </xpath-query>"
            .replace("&apos;", "'")
    );
    assert_eq!(answer("//nothing", call::XPATH), "ENXIO (-6)");
}

#[test]
fn a_full_copy_keeps_its_counters() {
    let newer = DOC.replace("epoch=\"5\"", "epoch=\"9\"").replace("n1", "nX");
    let input = xml::parse(&newer).unwrap();
    let digest = digest::v2(&input);
    let mut request = Request {
        input: Some(&input),
        counters_given: true,
        digest: Some(&digest),
        options: call::NO_MTIME,
        ..Request::default()
    };
    let outcome = perform(&doc(), Op::Replace, &request);
    assert_eq!(outcome.document.unwrap().to_text(), input.to_text());
    request.digest = Some("0123");
    assert_eq!(perform(&doc(), Op::Replace, &request).rc, ResultCode::OLD_DATA);
}

#[test]
fn a_document_given_for_a_section_stands_for_that_section() {
    let cib = Arc::new(xml::parse(DOC).unwrap());
    let attempt = |op, section, text: &str| {
        let input = xml::parse(text).unwrap();
        let request = Request { section, input: Some(&input), now: "now", ..Request::default() };
        perform(&cib, op, &request)
    };
    let whole = DOC.replace("epoch=\"5\"", "epoch=\"99\"").replace("id=\"A\"", "id=\"Z\"");
    let outcome = attempt(Op::Replace, "resources", &whole);
    let new = outcome.document.unwrap();
    assert_eq!(new.get("epoch"), Some("6"));
    assert!(new.find_id("Z").is_some() && new.find_id("A").is_none());
    let new = attempt(Op::Modify, "resources", &whole).document.unwrap();
    assert!(new.find_id("Z").is_some() && new.find_id("A").is_some());
    for op in [Op::Replace, Op::Modify, Op::Create, Op::Delete] {
        let outcome = attempt(op, "resources", "<cib epoch='99'/>");
        assert_eq!((outcome.rc, outcome.document.is_none()), (ResultCode::EINVAL, true), "{op:?}");
    }
}

/// Commits `requests` as one transaction.
fn commit(cib: &Arc<Element>, user: &str, requests: &[&str]) -> Outcome {
    let text = format!("<cib_transaction>{}</cib_transaction>", requests.concat());
    let input = xml::parse(&text).unwrap();
    let request =
        Request { input: Some(&input), user, client: Some("attrd"), ..Request::default() };
    perform(cib, Op::Transaction, &request)
}

/// A transaction's request that changes the status. Option 1032 is `TRANSACTION | CAN_CREATE`.
fn status(value: &str) -> String {
    format!(
        "<cib_command t='cib' cib_op='cib_modify' cib_section='status' cib_callopt='1032'>\
         <cib_calldata><node_state id='1' x='{value}'/></cib_calldata></cib_command>"
    )
}

/// A transaction's request that changes the configuration. Option 1024 is `TRANSACTION`.
fn configuration(value: &str) -> String {
    format!(
        "<cib_command t='cib' cib_op='cib_modify' cib_section='nodes' cib_callopt='1024'>\
         <cib_calldata><node id='1' description='{value}'/></cib_calldata></cib_command>"
    )
}

/// The expected versions were observed with Pacemaker 3.0.0 and 3.0.3 (`spec/versions.md` §3.2).
#[test]
fn a_transaction_counts_each_change_and_itself() {
    let mut cib = doc();
    let mut document = Element::clone(&cib);
    document.set("num_updates", "4");
    cib = Arc::new(document);
    for (requests, expected) in [
        (vec![status("1")], "0.5.6"),
        (vec![status("2"), status("3")], "0.5.9"),
        (vec![status("3"), status("4"), status("4")], "0.5.11"),
        (vec![status("4")], "0.5.11"),
        (vec![configuration("1")], "0.7.0"),
        (vec![configuration("2"), status("5")], "0.9.0"),
        (vec![status("6"), configuration("3")], "0.11.0"),
        (vec![configuration("4"), configuration("5")], "0.14.0"),
    ] {
        let requests: Vec<&str> = requests.iter().map(String::as_str).collect();
        let outcome = commit(&cib, "", &requests);
        assert_eq!(outcome.rc, ResultCode::OK, "{requests:?}");
        assert_eq!(outcome.document.is_some(), outcome.diff.is_some(), "{requests:?}");
        if let (Some(new), Some(patch)) = (outcome.document, outcome.diff) {
            let patched = patch::apply(&cib, &patch).unwrap();
            assert_eq!(digest::v2(&patched), digest::v2(&new), "{requests:?}");
            cib = new;
        }
        assert_eq!(CibVersion::of(&cib).to_string(), expected, "{requests:?}");
    }
}

#[test]
fn a_transaction_is_applied_as_a_whole_or_not_at_all() {
    let delete = "<cib_command cib_op='cib_delete' cib_section=\"//nothing\" cib_callopt='1026'/>";
    assert!(commit(&doc(), "", &[delete]).document.is_none());
    assert!(commit(&doc(), "", &[]).rc.is_ok());
    let first = status("1");
    for (second, rc) in [
        ("<cib_command cib_op='cib_query'/>", ResultCode::EOPNOTSUPP),
        ("<cib_command cib_op='cib_commit_transact'/>", ResultCode::EOPNOTSUPP),
        ("<cib_command cib_op='cib_bump' cib_host='n1'/>", ResultCode::EOPNOTSUPP),
        ("<cib_command/>", ResultCode::EOPNOTSUPP),
        ("<cib_command cib_op='cib_modify' cib_section='nodes'/>", ResultCode::EINVAL),
        (
            "<cib_command cib_op='cib_create' cib_section='nodes'><cib_calldata>\
             <node id='1' uname='n1'/></cib_calldata></cib_command>",
            ResultCode::EEXIST,
        ),
        (
            "<cib_command cib_op='cib_create' cib_section='nodes'><cib_calldata>\
             <node id='9' colour='red'/></cib_calldata></cib_command>",
            ResultCode::SCHEMA_VALIDATION,
        ),
    ] {
        let outcome = commit(&doc(), "", &[&first, second]);
        assert_eq!((outcome.rc, outcome.document.is_none()), (rc, true), "{second}");
        assert!(outcome.diff.is_none(), "{second}");
    }
    let input = xml::parse("<cib/>").unwrap();
    let request = Request { input: Some(&input), ..Request::default() };
    assert_eq!(perform(&doc(), Op::Transaction, &request).rc, ResultCode::EINVAL);
}

#[test]
fn acls_apply_to_transactions() {
    let text = DOC.replace(
        "<crm_config/>",
        "<crm_config><cluster_property_set id='o'><nvpair id='e' name='enable-acl' value='true'/>\
         </cluster_property_set></crm_config>",
    );
    let text = text.replace(
        "<constraints/>",
        "<constraints/><acls><acl_target id='ann'><role id='r'/></acl_target><acl_role id='r'>\
         <acl_permission id='p' kind='write' xpath='//status'/></acl_role></acls>",
    );
    let cib = Arc::new(xml::parse(&text).unwrap());
    let of_ann = |request: &str| request.replace("<cib_command", "<cib_command cib_user='ann'");
    let (status, configuration) = (status("1"), configuration("1"));
    // The request comes from a daemon on the user's behalf, or directly from the user.
    for (user, request) in [("hacluster", of_ann(&status)), ("ann", status.clone())] {
        let outcome = commit(&cib, user, &[&request]);
        assert_eq!(version(&outcome), "0.5.5", "{user}");
    }
    // Naming another user in the request grants no extra rights.
    let of_root = configuration.replace("<cib_command", "<cib_command cib_user='root'");
    let epoch = "<cib_command cib_op='cib_modify'><cib_calldata><cib epoch='epoch++'/>\
                 </cib_calldata></cib_command>";
    for (user, request) in [
        ("hacluster", of_ann(&configuration).as_str()),
        ("ann", &configuration),
        ("ann", &of_root),
        ("ann", epoch),
        ("eve", &status),
    ] {
        assert_eq!(
            commit(&cib, user, &[&status, request]).rc,
            ResultCode::EACCES,
            "{user} {request}"
        );
    }
}
