//! Healthy configurations, after the manual's recipes and the guides of vendors.

use crate::whole::mix::{Cloned, Fencing, Follows, Mix, Votes};

pub(super) struct Configuration {
    pub name: &'static str,
    pub mix: Mix,
    /// Added to the resources of `mix`. `DUMMY` stands for an agent with a monitor.
    pub text: &'static str,
    /// The resource that commands name, and one of its primitives.
    pub subject: (&'static str, &'static str),
}

fn plain(nodes: usize) -> Mix {
    Mix { expires: false, token_ms: 1000, ..Mix::plain(nodes) }
}

fn promotable(nodes: usize) -> Mix {
    Mix { cloned: Cloned::Promotable, ..plain(nodes) }
}

pub(super) fn all() -> Vec<Configuration> {
    let of = |name, mix, text, subject| Configuration { name, mix, text, subject };
    vec![
        of(
            "a web server with an address",
            plain(3),
            "primitive ip DUMMY\nprimitive server DUMMY\ngroup web ip server\nlocation home web 5: n1",
            ("web", "server"),
        ),
        of(
            "two nodes whose devices avoid their targets",
            Mix { fencing: Fencing::PowerEach(500), ..plain(2) },
            "",
            ("a", "a"),
        ),
        of(
            "a witness and a watchdog",
            Mix { votes: Votes::Ffsplit, fencing: Fencing::Watchdog, ..plain(2) },
            "",
            ("a", "a"),
        ),
        of(
            "a database whose agent sets the scores",
            Mix {
                has_scores: true,
                notifies: true,
                follows: Some(Follows::Promoted),
                ..promotable(3)
            },
            "",
            ("k", "c"),
        ),
        of(
            "a file server on a replicated disk",
            promotable(2),
            "primitive files DUMMY\nprimitive exports DUMMY\ngroup nfs files exports\n\
             colocation on-disk inf: nfs k:Promoted\norder after-disk Mandatory: k:promote nfs:start",
            ("nfs", "files"),
        ),
        of(
            "a shared file system without interleave",
            plain(3),
            "primitive lock DUMMY\nprimitive share DUMMY\nclone locks lock\nclone shares share\n\
             order first Mandatory: locks shares\norder then Mandatory: shares a",
            ("a", "a"),
        ),
        of("a virtual machine that migrates", Mix { migrates: true, ..plain(3) }, "", ("a", "a")),
        of(
            "containers on every node, and a single one",
            plain(3),
            "bundle proxy podman image=proxy replicas=3 network=host\n\
             bundle box podman image=box replicas=1 network=host\nlocation home box 5: n1",
            ("box", "box-podman-0"),
        ),
        of(
            "a database with mounts for each node",
            promotable(2),
            "primitive data1 DUMMY\nprimitive data2 DUMMY\n\
             location own1 data1 resource-discovery=never rule -inf: #uname ne n1\n\
             location own2 data2 resource-discovery=exclusive 0: n2",
            ("a", "a"),
        ),
        of(
            "a test system that gives way",
            plain(2),
            "primitive test DUMMY meta quorate-expendable=true critical=false\n\
             location never test -inf: n1\ncolocation apart -inf: test a\norder first Optional: test:stop a:start",
            ("a", "a"),
        ),
        of(
            "an instance and a link monitor for each node",
            promotable(2),
            "primitive own1 DUMMY\nprimitive link1 DUMMY\nprimitive own2 DUMMY\nprimitive link2 DUMMY\n\
             group host1 link1 own1 meta quorate-expendable=true\nlocation not2 host1 -inf: n2\n\
             group host2 link2 own2 meta quorate-expendable=true\nlocation not1 host2 -inf: n1",
            ("a", "a"),
        ),
        of(
            "a crash dump before the power switch",
            plain(2),
            "primitive dump stonith:fence_kdump params mood=fails pcmk_reboot_action=off \
             pcmk_host_list=\"n1 n2\"\nfencing_topology dump f",
            ("a", "a"),
        ),
        of("a remote node", Mix { has_remote: true, ..plain(3) }, "", ("a", "a")),
        of(
            "a lock server that avoids its replica",
            plain(4),
            "primitive replica DUMMY\ncolocation apart -5000: replica a\n\
             order handover Optional: a:start replica:stop symmetrical=false",
            ("a", "a"),
        ),
    ]
}
