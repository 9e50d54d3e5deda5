//! Compares packets and `--json` output with what released versions write. Other nodes and scripts
//! depend on these formats, so they must not change when a type or a field is renamed.

use crate::finding::{self, Kind, Problem};
use crate::packet::{Packet, Signature, hash};
use crate::report::Sent;

const REQUEST: &str = "\
    51444f4301000500070000000000000008000000000000000000000000000000030000000000000000000000\
    000000000000000000000000000000000000000000000000020158006e3356338090a176eeb3000000000000";
const SIGNED_REPLY: &str = "\
    51444f4301010e0007000000000000000800000000000000090000000000000003000000d77fb10274f99400\
    40615f19e570e8ea065eb098d6f4130c61b7d6b4e9ce8f4c020158006e3356338090a176eeb3000000000000";

#[test]
fn packets() {
    let request = Packet {
        is_reply: false,
        got_replies: true,
        multicast: false,
        engine: true,
        nonce: 7,
        sent: 8,
        echoed: 0,
        node: 3,
        name: "n3".into(),
        settings: vec![(hash("totem.token"), hash("3000"))],
        length: 88,
    };
    let reply = Packet {
        is_reply: true,
        got_replies: false,
        multicast: true,
        echoed: 9,
        ..request.clone()
    };
    for (packet, key, expected, recorded) in [
        (request, None, Signature::None, REQUEST),
        (reply, Some(&b"secret"[..]), Signature::SameKey, SIGNED_REPLY),
    ] {
        let bytes = packet.encode(key);
        let hex: Vec<String> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex.concat(), recorded);
        assert_eq!(Packet::decode(&bytes, key), Some((packet, expected)));
    }
}

#[test]
fn json_output() {
    let findings = [
        Problem::good(Kind::Key, "a"),
        Problem::note(Kind::Ring, "b"),
        Problem::warning(Kind::Votes, "c", "d"),
        Problem::error(Kind::Names, "e", "f"),
    ];
    let mut json = finding::json("n1", &findings, None);
    // These fields are not released yet.
    for finding in json["findings"].as_array_mut().unwrap() {
        finding
            .as_object_mut()
            .unwrap()
            .retain(|name, _| name != "status_level" && name != "manual");
    }
    assert_eq!(
        json.to_string().replace([' ', '\n'], ""),
        concat!(
            r#"{"format":"quorate-doctor","version":1,"node":"n1","findings":["#,
            r#"{"level":"ok","check":"key","what":"a","advice":"","kind":"key"},"#,
            r#"{"level":"note","check":"ring","what":"b","advice":"","kind":"ring"},"#,
            r#"{"level":"warning","check":"votes","what":"c","advice":"d","kind":"votes"},"#,
            r#"{"level":"problem","check":"names","what":"e","advice":"f","kind":"names"}]}"#
        )
    );
}

#[test]
fn results_between_nodes() {
    for level in ["Good", "Note", "Warning", "Problem"] {
        let recorded = format!(r#"{{"level":"{level}","check":"new","what":"a","advice":"b"}}"#);
        let received = Problem::from(serde_json::from_str::<Sent>(&recorded).unwrap());
        // An earlier release ignores the fields that follow.
        let sent = serde_json::to_string(&Sent::from(received)).unwrap();
        assert_eq!(sent, recorded.replace('}', r#","kind":"unknown","urgency":"watch"}"#));
    }
}
