//! The daemon of one node of a `two_node` cluster, while the other node comes and goes.

use super::*;
use crate::Fencing;
use crate::replica::Manager::{self, Joined, NotJoined, WithoutFencing};

const PEER: Process = Process { node: NodeId(2), pid: 2 };

#[derive(Clone, Copy, Debug)]
enum Step {
    /// The other node joins with its daemon.
    Joins,
    StopsDaemon,
    Lost,
    Down,
    Own(Manager),
}

fn has_quorum(is_two_node: bool, steps: &[Step]) -> bool {
    let mut alone = Alone::new();
    let mut input = |input| alone.input(Input::Cluster(input));
    input(ClusterInput::Configuration(Configuration {
        identity: Default::default(),
        nodes: [PROCESS.node, PEER.node].into(),
        has_quorum_provider: true,
        is_two_node,
    }));
    for (number, step) in (5..).zip(steps) {
        let ring = |all: &[Process]| {
            ClusterInput::Ring(Ring { number, members: all.iter().map(|it| it.node).collect() })
        };
        let quorum = ClusterInput::Quorum { ring: number, is_quorate: true };
        let group = |all: &[Process]| ClusterInput::Group(all.iter().copied().collect());
        let batch = match *step {
            Step::Joins => vec![ring(&[PROCESS, PEER]), group(&[PROCESS, PEER]), quorum],
            Step::StopsDaemon => vec![group(&[PROCESS])],
            Step::Lost => vec![group(&[PROCESS]), ring(&[PROCESS]), quorum],
            Step::Down => {
                vec![ClusterInput::Fencing(Fencing { is_enabled: true, down: [PEER.node].into() })]
            }
            Step::Own(manager) => vec![ClusterInput::Manager(manager)],
        };
        batch.into_iter().for_each(|it| alone.node.handle_input(alone.now, Input::Cluster(it)));
        alone.drain();
    }
    assert_ne!(alone.node.availability(), Availability::Changing, "{steps:?}");
    alone.node.availability() == Availability::Serving
}

#[test]
fn a_node_that_would_not_be_fenced_withdraws_until_the_other_is_down() {
    use Step::*;
    for (steps, expected) in [
        (&[Joins, Own(Joined), Lost][..], true),
        (&[Joins, Lost], true),
        (&[Joins, Own(NotJoined), Lost], false),
        (&[Joins, Own(Joined), Lost, Own(NotJoined)], false),
        (&[Joins, Own(NotJoined), Lost, Down], false),
        (&[Joins, Own(NotJoined), Lost, Own(Joined)], false),
        (&[Joins, Own(NotJoined), Lost, Own(Joined), Down], true),
        (&[Joins, Own(NotJoined), Lost, Own(WithoutFencing)], true),
        (&[Joins, Own(Joined), Lost, Down, Own(NotJoined)], true),
        (&[Joins, Own(Joined), Lost, Down, Joins, Own(NotJoined), Lost], false),
        (&[Joins, Own(NotJoined), StopsDaemon, Lost], true),
        (&[Joins, Own(NotJoined), StopsDaemon, Joins, Lost], false),
        // The daemon starts while the other node is absent.
        (&[Own(NotJoined)], false),
    ] {
        assert_eq!(has_quorum(true, steps), expected, "{steps:?}");
    }
    assert!(has_quorum(false, &[Joins, Own(NotJoined), Lost]));
}
