//! Checks that refreshing all resources needs few CIB updates.

use super::*;

#[test]
fn a_refresh_of_everything_is_one_change_for_each_node() {
    let mut cluster = Cluster::new(2);
    let start = |rsc: usize| {
        START_D
            .replace("D_start", &format!("D{rsc}_start"))
            .replace("'D'", &format!("'D{rsc}'"))
            .replace("id='1'", &format!("id='{}'", rsc + 1))
    };
    cluster.graph = (0..50).map(start).collect();
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.graph.clear();
    let execs = |cluster: &Cluster, op: &str| {
        cluster.nodes[1].executor.iter().filter(|c| c.get("lrmd_op") == Some(op)).count()
    };
    assert!(execs(&cluster, "lrmd_rsc_exec") >= 2);
    cluster.nodes[1].cib.clear();
    let request = xml::parse(
        "<m t='crmd' subt='request' crm_task='probe_again' crm_sys_to='crmd' reference='r'>\
         <crm_xml><data_for_probe_again/></crm_xml></m>",
    )
    .unwrap();
    let now = cluster.now();
    cluster.nodes[0].core.handle_input(
        now,
        Input::ClientMessage { client: "client", user: "root", message: &request },
    );
    cluster.drain(0);
    cluster.run();
    assert!(execs(&cluster, "lrmd_rsc_unregister") >= 2);
    let deletions: Vec<&CibRequest> =
        cluster.nodes[1].cib.iter().filter(|request| request.op == "cib_delete").collect();
    assert_eq!(deletions.len(), 1, "{deletions:#?}");
    assert_eq!(deletions[0].section.as_deref(), Some("/cib/status/node_state[@uname='n2']/lrm"));
}
