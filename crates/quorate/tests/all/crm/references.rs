//! Tests that the crm shell resolves references between CIB objects and keeps them up to date, and
//! that it enforces unique parameters.

use super::Fixture;

/// Creates a fixture with the agent `Address`, whose `ip` parameter is declared unique.
fn with_address(name: &str) -> Fixture {
    let fixture = Fixture::new(name);
    let agent = fixture.0.join("agents/test/Address");
    std::fs::write(
        &agent,
        "#!/bin/sh\ncat <<END\n<resource-agent name='Address'><version>1</version><longdesc>l\
         </longdesc><shortdesc>s</shortdesc><parameters><parameter name='ip' unique='1' \
         required='1'><longdesc>i</longdesc><shortdesc>i</shortdesc><content type='string'/>\
         </parameter><parameter name='nic'><longdesc>n</longdesc><shortdesc>n</shortdesc>\
         <content type='string'/></parameter></parameters><actions><action name='start' \
         timeout='5s'/></actions></resource-agent>\nEND\n",
    )
    .unwrap();
    let mode = std::os::unix::fs::PermissionsExt::from_mode(0o755);
    std::fs::set_permissions(&agent, mode).unwrap();
    fixture
}

#[test]
fn queried_values_respect_rules() {
    for (site, ip) in [("south", "198.51.100.10"), ("north", "192.0.2.10")] {
        let fixture = with_address(&format!("site-{site}"));
        let text = format!(
            "property cluster-name={site}\nprimitive ip ocf:test:Address \
             params 10: rule #cluster-name eq north ip=192.0.2.10 params ip=198.51.100.10\n"
        );
        let (status, _, errors) = fixture.crm(&["configure"], &text);
        assert_eq!(status, 0, "{errors}");
        assert_eq!(
            fixture.crm(&["resource", "param", "ip", "show", "ip"], "").1,
            format!("{ip}\n")
        );
    }
    let fixture = Fixture::new("site-option");
    let text = "property winter: rule date gt 2999-01-01 batch-limit=3\nproperty batch-limit=7\n";
    assert_eq!(fixture.crm(&["configure"], text).0, 0);
    assert_eq!(fixture.crm(&["configure", "get_property", "batch-limit"], "").1, "7\n");
}

#[test]
fn id_ref_accepts_a_resource_id() {
    let fixture = Fixture::new("by-name");
    let text = "primitive second ocf:test:Counted params $id-ref=first operations $id-ref=first\n\
                primitive first ocf:test:Counted params password=blue op monitor interval=15s\n";
    std::fs::write(fixture.0.join("f.crm"), text).unwrap();
    let check = |fixture: &Fixture| {
        let param = ["resource", "param", "second", "show", "password"];
        assert_eq!(fixture.crm(&param, "").1, "blue\n");
        let (_, xml, _) = fixture.crm(&["configure", "show", "xml"], "");
        let id = xml.split("<operations id=\"").nth(1).unwrap().split('"').next().unwrap();
        assert!(xml.contains(&format!("<operations id-ref=\"{id}\"/>")), "{xml}");
    };
    let (status, errors) = fixture.configure("load update f.crm");
    assert_eq!(status, 0, "{errors}");
    check(&fixture);
    let other = Fixture::new("by-name-pipe");
    let (status, _, errors) = other.crm(&["configure"], text);
    assert_eq!(status, 0, "{errors}");
    check(&other);
    for (id, reference) in [("third", "nosuch"), ("fourth", "third")] {
        let line = format!("primitive {id} ocf:test:Counted params $id-ref={reference}");
        let (status, errors) = fixture.configure(&line);
        assert!(status == 1 && errors.contains("Reference not found"), "{errors}");
    }
}

#[test]
fn duplicate_unique_parameter_is_rejected() {
    let fixture = with_address("unique");
    let (status, _, errors) = fixture.crm(
        &["configure"],
        "primitive shop ocf:test:Address params ip=192.0.2.50\n\
         primitive mail ocf:test:Address params ip=192.0.2.50 nic=eth0\n",
    );
    let warning = "Resources mail,shop violate uniqueness for parameter \"ip\": \"192.0.2.50\"";
    assert!(status == 1 && errors.contains(warning), "{errors}");
    let line = |id: &str, ip: &str| {
        fixture.configure(&format!("primitive {id} ocf:test:Address params ip={ip} nic=eth0"))
    };
    assert_eq!(line("shop", "192.0.2.50").0, 0);
    assert_eq!(line("mail", "192.0.2.51").0, 0);
    assert_eq!(line("news", "192.0.2.51").0, 1);
    let forced = ["-F", "configure", "primitive", "news", "ocf:test:Address", "ip=192.0.2.51"];
    assert_eq!(fixture.crm(&forced, "").0, 0);
    // The warning is not repeated for unchanged resources.
    let (status, errors) = fixture.configure("property batch-limit=3");
    assert!(status == 0 && !errors.contains("uniqueness"), "{errors}");
}

#[test]
fn constraints_follow_into_a_group_and_out_of_it() {
    let fixture = Fixture::new("into-group");
    let (status, _, errors) = fixture.crm(
        &["configure"],
        "primitive ip ocf:test:Counted\nprimitive www ocf:test:Counted\n\
         primitive db ocf:test:Counted\nlocation here { ip www } inf: n1\nlocation one ip 5: n1\n\
         order within ip www\ncolocation both inf: www ip\norder after db ( ip www )\n\
         commit\ngroup site ip www\n",
    );
    assert_eq!(status, 0, "{errors}");
    let shown = fixture.show(&[]);
    for part in ["location here { site } inf: n1\n", "location one site 5: n1\n"] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert!(!shown.contains("within") && !shown.contains("both"), "{shown}");
    assert!(fixture.show(&["after"]).matches("site").count() == 1, "{shown}");
    assert_eq!(fixture.configure("delete site").0, 0);
    let shown = fixture.show(&[]);
    for part in ["location here { ip www } inf: n1\n", "location one ip 5: n1\n", "( ip www )"] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
}

#[test]
fn failed_modgroup_keeps_other_changes() {
    let fixture = Fixture::new("twice");
    let text = "primitive a ocf:test:Counted\nprimitive b ocf:test:Counted\ngroup g a b\n";
    assert_eq!(fixture.crm(&["configure"], text).0, 0);
    let text = "primitive c ocf:test:Counted\nmodgroup g add a\nmodgroup g add b before a\n\
                modgroup g add nosuch\ncommit\n";
    let (status, _, errors) = fixture.crm(&["configure"], text);
    assert!(status == 1 && errors.contains("a is in group g already"), "{errors}");
    let shown = fixture.show(&[]);
    assert!(shown.contains("primitive c") && shown.contains("group g a b\n"), "{shown}");
}

#[test]
fn rename_changes_references_but_not_other_objects() {
    let fixture = Fixture::new("rename");
    let text = "primitive web ocf:test:Counted params password=a\n\
                primitive web-rules ocf:test:Counted params password=b op monitor interval=10s\n\
                location l web-rules 1: n1\n\
                primitive f stonith:fence_x\nprimitive f2 stonith:fence_x\n\
                fencing_topology n1: f2,f\n";
    let (status, _, errors) = fixture.crm(&["-F", "configure"], text);
    assert_eq!(status, 0, "{errors}");
    let other = fixture.show(&["xml", "web-rules", "l"]);
    for line in ["rename web www", "rename f power"] {
        let words: Vec<&str> = ["-F", "configure"].into_iter().chain(line.split(' ')).collect();
        let (status, _, errors) = fixture.crm(&words, "");
        assert_eq!(status, 0, "{errors}");
    }
    let objects = |text: &str| text.split_once("<configuration>").unwrap().1.to_owned();
    assert_eq!(objects(&fixture.show(&["xml", "web-rules", "l"])), objects(&other));
    assert!(fixture.show(&["xml", "www"]).contains("www-instance_attributes"));
    assert!(fixture.show(&["fencing_topology"]).contains("f2,power"), "{}", fixture.show(&[]));
}

#[test]
fn masked_values_under_different_rules_stay_different() {
    let fixture = Fixture::new("masks");
    let primitive = |sets: &str| format!("primitive r ocf:test:Counted {sets}\n");
    let sets = "params rule #uname eq n1 password=a params password=b";
    assert_eq!(fixture.crm(&["configure"], &primitive(sets)).0, 0);
    let load = |text: &str| {
        std::fs::write(fixture.0.join("f.crm"), text).unwrap();
        fixture.configure("load update f.crm")
    };
    let before = fixture.show(&["obscure:none"]);
    assert_eq!(load(&fixture.show(&["r"])).0, 0);
    assert_eq!(fixture.show(&["obscure:none"]), before);
    let (status, errors) = load(&primitive("params rule #uname eq n2 password=******"));
    assert!(status == 1 && errors.contains("several values"), "{errors}");
}
