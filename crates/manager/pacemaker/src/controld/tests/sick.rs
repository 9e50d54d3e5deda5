//! The answer about a sick node, and controllers that do not run.

use super::*;

impl Cluster {
    fn suspect(&mut self, node: Option<u32>) {
        for at in 0..self.nodes.len() {
            let now = self.now();
            self.nodes[at].core.handle_input(now, Input::Suspect(node.map(NodeId)));
            self.drain(at);
        }
    }

    fn answers(&self) -> Vec<Option<Drain>> {
        self.nodes.iter().filter(|it| it.up).map(|it| it.answer).collect()
    }
}

fn asked(drain: Drain) -> Cluster {
    let mut cluster = Cluster::new(3);
    cluster.start();
    cluster.wait(Duration::from_secs(1));
    cluster.answer = drain;
    cluster.suspect(Some(3));
    assert_eq!(cluster.answers(), [Some(drain), None, None]);
    cluster
}

#[test]
fn each_dc_answers_until_the_suspicion_ends() {
    let mut cluster = asked(Drain::Empty);
    cluster.crash(0);
    cluster.wait(Duration::from_secs(1));
    assert_eq!(cluster.answers(), [Some(Drain::Empty), None]);
    cluster.suspect(None);
    assert_eq!(cluster.answers(), [None, None]);
}

#[test]
fn a_refusal_lasts_until_the_next_ring() {
    let mut cluster = asked(Drain::Needed);
    let planned = cluster.next_graph;
    cluster.answer = Drain::Empty;
    cluster.wait(Duration::from_secs(1000));
    assert!(cluster.next_graph > planned);
    assert_eq!(cluster.answers()[0], Some(Drain::Needed));
    cluster.membership(&[]);
    assert_eq!(cluster.answers()[0], Some(Drain::Empty));
}

#[test]
fn a_frozen_controller_is_reported_and_calls_the_sick_node_back() {
    let mut cluster = asked(Drain::Empty);
    cluster.wait(Duration::from_secs(60));
    assert!(cluster.nodes.iter().all(|it| it.silent.is_empty()));
    cluster.nodes[1].up = false;
    cluster.wait(Duration::from_secs(21));
    assert!(cluster.nodes[0].silent == ["n2"] && cluster.nodes[2].silent == ["n2"]);
    assert!(cluster.nodes[1].silent.is_empty());
    assert_eq!(cluster.answers(), [Some(Drain::Needed); 2]);
    cluster.crash(1);
    assert!(cluster.nodes[0].silent.is_empty());
}

#[test]
fn a_controller_that_was_frozen_from_the_start_is_reported_for_not_voting() {
    let mut cluster = Cluster::new(3);
    for at in 0..3 {
        let now = cluster.now();
        cluster.nodes[at].core.handle_input(now, Input::Start);
        cluster.drain(at);
    }
    cluster.membership(&[]);
    cluster.nodes[2].up = false;
    cluster.wire.retain(|(from, _)| *from != 2);
    cluster.wait(Duration::from_secs(25));
    assert!(cluster.nodes[0].silent == ["n3"] && cluster.nodes[1].silent == ["n3"]);
}
