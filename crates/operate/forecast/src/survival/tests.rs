use super::*;

/// Every fifth conformance input. No resource may remain on a failed node.
#[test]
#[ignore = "long"]
fn long_single_node_failures_are_explained() {
    let Some(folder) = needs::cases("scheduler/xml") else { return };
    let mut all = Vec::from_iter(std::fs::read_dir(folder).unwrap().map(|it| it.unwrap().path()));
    all.sort();
    assert!(all.len() > 600, "only {} inputs", all.len());
    let mut tried = 0;
    for path in all.into_iter().step_by(5) {
        let name = path.file_stem().unwrap().to_string_lossy().into_owned();
        let Ok(cib) = xml::parse(&std::fs::read_to_string(&path).unwrap()) else { continue };
        let input = Input { now: 1_500_000_000, ..Input::default() };
        let study = Baseline::new(&Arc::new(cib), input, Facts::default());
        let sets = study.sets(1);
        let most = if study.nodes.len() > 1 { study.nodes.len() } else { 0 };
        assert_eq!(sets.len(), most, "{name}");
        for set in sets.iter().take(2) {
            let verdict = study.simulate(|it| it.try_set(set));
            tried += 1;
            let at_lost = |(node, _): &(EcoString, _)| verdict.failed.contains(node);
            assert!(!verdict.placement.0.values().flatten().any(at_lost), "{name}");
            for loss in &verdict.lost {
                assert!(!loss.why.is_empty(), "{name}: {} without a reason", loss.resource);
                assert!(!study.exempt.contains_key(&loss.resource), "{name}: {}", loss.resource);
            }
        }
    }
    assert!(tried > 150, "only {tried} failures were tried");
}
