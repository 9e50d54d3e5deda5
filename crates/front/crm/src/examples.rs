//! An example for each command, as it is typed after `crm`, for `help` and the manual page.

const EXAMPLES: &[&str] = &[
    // root
    "report -f 14:00 -t 14:30 web-outage",
    "status full",
    "verify",
    // assist
    "configure assist template web1 web2",
    "configure assist weak-bond web mail",
    // cib
    "cib commit my-shadow",
    "cib delete my-shadow",
    "cib diff",
    "cib import pe-input-45.bz2 outage",
    "cib list",
    "cib new my-shadow",
    "cib reset my-shadow",
    "cib use my-shadow",
    // cibstatus
    "cibstatus load shadow:outage",
    "cibstatus node node1 unclean",
    "cibstatus op monitor:10s web not_running",
    "cibstatus origin",
    "cibstatus quorum false",
    "cibstatus run",
    "cibstatus save after.xml",
    "cibstatus show changed",
    "cibstatus simulate",
    "cibstatus ticket paris revoke",
    // cluster
    "cluster copy /etc/drbd.d/web.res",
    "cluster crash_test --kill-corosync",
    "cluster diff /etc/hosts",
    "cluster disable --all",
    "cluster enable --all",
    "cluster geo_init -a 10.3.0.9 -s 'paris=10.1.0.9 rome=10.2.0.9' -t web",
    "cluster geo_init_arbitrator -c 10.1.0.1",
    "cluster geo_join -c 10.1.0.1 -s 'paris=10.1.0.9 rome=10.2.0.9'",
    "cluster health",
    "cluster init -y -n web -i eth1",
    "cluster join -y -c node1",
    "cluster remove node3",
    "cluster rename shop",
    "cluster restart node2",
    "cluster run 'uptime'",
    "cluster start --all",
    "cluster status",
    "cluster stop node2",
    "cluster wait_for_startup 60",
    // configure
    "configure acl_group operators operator",
    "configure acl_target jane operator",
    "configure alert mail /usr/local/bin/alert.sh to admin@example.com",
    "configure bundle httpd podman image=httpd:2.4 replicas=2 network ip-range-start=10.0.0.20 host-netmask=24",
    "configure clone dlm-clone dlm meta interleave=true",
    "configure colocation web-with-vip inf: web vip",
    "configure commit",
    "configure default-timeouts web",
    "configure delete web",
    "configure edit web",
    "configure erase",
    "configure fencing_topology node1: ipmi1 pdu node2: ipmi2 pdu",
    "configure filter 'sed s/10.0.0.5/10.0.0.6/' vip",
    "configure get_property stonith-enabled",
    "configure graph dot cluster.svg svg",
    "configure group shop vip web",
    "configure load update web.crm",
    "configure location web-on-node1 web 100: node1",
    "configure modgroup shop add mail after vip",
    "configure monitor web 30s:20s",
    "configure ms db-ms db meta notify=true",
    "configure node node1 attributes site=paris",
    "configure op_defaults timeout=60s",
    "configure order vip-before-web Mandatory: vip web",
    "configure primitive vip ocf:heartbeat:IPaddr2 params ip=10.0.0.5 op monitor interval=10s",
    "configure property no-quorum-policy=stop",
    "configure ptest scores",
    "configure refresh",
    "configure rename web shop-web",
    "configure role operator write meta:web:target-role read xpath:/cib",
    "configure rsc_defaults resource-stickiness=100",
    "configure rsc_template vm ocf:heartbeat:VirtualDomain op monitor interval=30s",
    "configure rsc_ticket web-in-paris paris: web loss-policy=stop",
    "configure rsctest vip web node2",
    "configure save web.crm",
    "configure schema pacemaker-3.9",
    "configure set vip.ip 10.0.0.6",
    "configure show related:web",
    "configure tag shop-parts vip web",
    "configure upgrade force",
    "configure validate-all vip",
    "configure verify",
    "configure xml '<rsc_location id=\"l\" rsc=\"web\" node=\"node1\" score=\"10\"/>'",
    // corosync
    "corosync add-node 10.0.0.13 node3",
    "corosync del-node node3",
    "corosync diff",
    "corosync edit",
    "corosync get totem.token",
    "corosync link add node1=10.0.1.11 node2=10.0.1.12",
    "corosync link remove 1",
    "corosync link show",
    "corosync link update 1 options knet_link_priority=10",
    "corosync log",
    "corosync pull node1",
    "corosync push",
    "corosync reload",
    "corosync set totem.token 5000",
    "corosync show",
    "corosync status",
    // history
    "history detail 1",
    "history diff -1 0",
    "history events",
    "history exclude kernel.*ocfs2",
    "history graph 0 dot outage.svg svg",
    "history incident",
    "history info",
    "history latest",
    "history limit 14:00 14:30",
    "history log node1",
    "history node node1",
    "history peinputs 40:45 v",
    "history refresh",
    "history resource web",
    "history session save friday",
    "history setnodes node1 node2",
    "history show pe-input-45",
    "history source web-outage.tar.bz2",
    "history transition 0",
    "history transitions",
    "history wdiff -1 0",
    // maintenance
    "maintenance action web monitor",
    "maintenance off",
    "maintenance on",
    // node
    "node attribute node1 set site paris",
    "node clearstate node1",
    "node delete node3",
    "node fence node1",
    "node maintenance node1",
    "node online node1",
    "node ready node1",
    "node server",
    "node show",
    "node standby node1",
    "node status-attr node1 show pingd",
    "node utilization node1 set memory 16384",
    // options
    "options add-quotes yes",
    "options check-frequency always",
    "options check-mode relaxed",
    "options colorscheme yellow,normal,blue",
    "options editor nano",
    "options manage-children never",
    "options output plain",
    "options pager less",
    "options reset",
    "options save",
    "options set core.wait yes",
    "options show all",
    "options skill-level operator",
    "options sort-elements no",
    "options user hacluster",
    "options wait yes",
    // ra
    "ra classes",
    "ra info IPaddr2",
    "ra list ocf heartbeat",
    "ra providers IPaddr2",
    "ra validate IPaddr2 ip=10.0.0.5",
    // resource
    "resource ban web node1",
    "resource cleanup web",
    "resource clear web",
    "resource constraints web",
    "resource demote db-clone",
    "resource failcount web show node1",
    "resource locate web",
    "resource maintenance web on",
    "resource manage web",
    "resource meta web set priority 10",
    "resource move web node2",
    "resource operations web",
    "resource param vip set ip 10.0.0.6",
    "resource promote db-clone",
    "resource refresh web",
    "resource restart web",
    "resource scores",
    "resource secret ipmi1 set passwd secret",
    "resource start web",
    "resource status web",
    "resource stop web",
    "resource trace web start",
    "resource unmanage web",
    "resource untrace web",
    "resource utilization web set memory 1024",
    // sbd
    "sbd configure watchdog-timeout=30",
    "sbd device add /dev/disk/by-id/wwn-0x5001",
    "sbd purge",
    "sbd status",
    // script
    "script json '[\"list\"]'",
    "script list",
    "script run virtual-ip id=vip ip=10.0.0.5",
    "script show virtual-ip",
    "script verify virtual-ip id=vip ip=10.0.0.5",
    // site
    "site ticket grant paris",
    // template
    "configure template apply web",
    "configure template delete web",
    "configure template edit web",
    "configure template list",
    "configure template load web",
    "configure template new web apache",
    "configure template show web",
];

/// The example for a command of a level.
pub fn of(level: &str, command: &str) -> Option<&'static str> {
    let is_match = |line: &&&str| {
        let mut words = line.split(' ').take(3);
        if level.is_empty() {
            return words.next() == Some(command);
        }
        words.any(|word| word == level)
            && line.split(' ').skip_while(|w| *w != level).nth(1) == Some(command)
    };
    EXAMPLES.iter().find(is_match).copied()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::levels::{ALL, COMMON};
    use crm_language::grammar::{self, AgentResolver};
    use crm_language::words;

    struct AnyAgent;

    impl AgentResolver for AnyAgent {
        fn resolve_agent(&self, agent: &str) -> Option<(String, Option<String>, String)> {
            let kind = agent.rsplit(':').next()?;
            Some(("ocf".into(), Some("heartbeat".into()), kind.to_owned()))
        }
    }

    #[test]
    fn every_command_has_an_example_and_every_example_a_command() {
        let mut used = Vec::new();
        for level in ALL {
            for command in level.commands {
                let example = of(level.name, command.name);
                used.extend(example);
                assert!(example.is_some(), "{} {}", level.name, command.name);
            }
        }
        for line in EXAMPLES {
            assert!(used.contains(line), "{line}");
        }
        assert!(COMMON.iter().all(|command| of("", command.name).is_none()));
    }

    #[test]
    fn example_definitions_parse() {
        // Skip the `configure` commands that do not define an object.
        let is_definition = |word: &str| grammar::Keyword::parse(word).is_some();
        let mut tried = 0;
        for line in EXAMPLES.iter().filter_map(|line| line.strip_prefix("configure ")) {
            let words = words::split(line).unwrap();
            if is_definition(&words[0]) {
                tried += 1;
                assert!(grammar::parse(&words, &AnyAgent).is_ok(), "{line}");
            }
        }
        assert!(tried > 20, "{tried}");
    }
}
