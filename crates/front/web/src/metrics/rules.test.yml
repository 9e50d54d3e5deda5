# For `promtool test rules`. A test without `exp_alerts` expects no alert.
rule_files: [../../../../../share/usr/share/quorate/quorate.rules.yml]
evaluation_interval: 1m

tests:
- name: one host is off, then the cluster stops on the other
  interval: 1m
  input_series:
  - series: 'up{job="shop",instance="a:9664"}'
    values: 0x10
  - series: 'up{job="shop",instance="b:9664"}'
    values: 1x10
  - series: 'ha_cluster_scrape_success{job="shop",instance="b:9664",collector="pacemaker"}'
    values: 1x4 0x5
  alert_rule_test:
  - alertname: ClusterDown
    eval_time: 4m
  - alertname: ClusterDown
    eval_time: 7m
    exp_alerts:
    - exp_labels: {job: shop, severity: page}
      exp_annotations:
        summary: "shop: the cluster runs on no node"
        description: "No node reports a running cluster. Check that the hosts are up, read 'journalctl -u corosync -u pacemaker', then run 'crm cluster start' on each node."

- name: all hosts are off
  interval: 1m
  input_series:
  - series: 'up{job="shop",instance="a:9664"}'
    values: 0x5
  - series: 'up{job="shop",instance="b:9664"}'
    values: 0x5
  alert_rule_test:
  - alertname: ClusterDown
    eval_time: 2m
    exp_alerts:
    - exp_labels: {job: shop, severity: page}
      exp_annotations:
        summary: "shop: the cluster runs on no node"
        description: "No node reports a running cluster. Check that the hosts are up, read 'journalctl -u corosync -u pacemaker', then run 'crm cluster start' on each node."

- name: a minority raises no alert until the majority loses quorum
  interval: 1m
  input_series:
  - series: 'ha_cluster_corosync_quorate{job="shop",instance="a:9664"}'
    values: 0x10
  - series: 'ha_cluster_corosync_quorate{job="shop",instance="b:9664"}'
    values: 1x4 0x5
  - series: 'ha_cluster_pacemaker_nodes{job="shop",instance="a:9664",node="b",status="unclean"}'
    values: 1x10
  - series: 'quorate_problem{job="shop",instance="a:9664",kind="resource_blocked",level="act",subject="web"}'
    values: 1x10
  - series: 'quorate_problem{job="shop",instance="c:9664",kind="cluster_down",level="act",subject="c"}'
    values: 1x10
  alert_rule_test:
  - alertname: NoQuorum
    eval_time: 4m
  - alertname: NodeNotFenced
    eval_time: 4m
  - alertname: ServiceDown
    eval_time: 4m
  - alertname: NoQuorum
    eval_time: 7m
    exp_alerts:
    - exp_labels: {job: shop, severity: page}
      exp_annotations:
        summary: "shop: no partition has quorum"
        description: "Too many votes are missing. Start the missing nodes or repair the network; 'corosync-quorumtool' shows the votes."

- name: two nodes that report the same raise one alert
  interval: 1m
  input_series:
  - series: 'quorate_problem{job="shop",instance="a:9664",kind="resource_stopped",level="act",subject="web"}'
    values: 1x5
  - series: 'quorate_problem{job="shop",instance="b:9664",kind="resource_stopped",level="act",subject="web"}'
    values: 1x5
  - series: 'quorate_problem{job="shop",instance="b:9664",kind="resource_stopped",level="wait",subject="db"}'
    values: 1x5
  - series: 'ha_cluster_pacemaker_nodes{job="shop",instance="a:9664",node="c",status="unclean"}'
    values: 1x5
  - series: 'ha_cluster_pacemaker_nodes{job="shop",instance="b:9664",node="c",status="unclean"}'
    values: 1x5
  alert_rule_test:
  - alertname: ServiceDown
    eval_time: 2m
    exp_alerts:
    - exp_labels: {job: shop, severity: page, kind: resource_stopped, subject: web}
      exp_annotations:
        summary: "shop: web: resource_stopped"
        description: "The cluster cannot solve this problem by itself. 'crm status problems' on a node shows the cause and what to do."
  - alertname: NodeNotFenced
    eval_time: 1m
  - alertname: NodeNotFenced
    eval_time: 3m
    exp_alerts:
    - exp_labels: {job: shop, severity: page, node: c}
      exp_annotations:
        summary: "shop: c is lost and not fenced; its resources cannot move"
        description: "'stonith_admin --history=*' shows the attempts to fence. If they fail, power the node off by hand, and only then run 'stonith_admin --confirm NODE'."

- name: risks
  interval: 1m
  input_series:
  - series: 'ha_cluster_pacemaker_nodes{job="shop",instance="a:9664",node="c",status="online",type="member"}'
    values: 0x70
  - series: 'quorate_node_loss_survived{job="shop",instance="a:9664",node="a"}'
    values: 0x70
  - series: 'quorate_node_loss_survived{job="shop",instance="a:9664",node="b"}'
    values: 1x70
  - series: 'quorate_problem{job="shop",instance="a:9664",kind="not_ready",level="watch",subject="web"}'
    values: 1x70
  - series: 'ha_cluster_pacemaker_stonith_enabled{job="shop",instance="a:9664"}'
    values: 0x70
  - series: 'ha_cluster_pacemaker_resources{job="shop",instance="a:9664",agent="stonith:fence_ipmilan",resource="ipmi",status="active"}'
    values: 0x70
  - series: 'ha_cluster_pacemaker_resources{job="shop",instance="a:9664",agent="ocf:heartbeat:apache",resource="web",status="active"}'
    values: 0x70
  - series: 'ha_cluster_corosync_ring_errors{job="shop",instance="a:9664"}'
    values: 1x70
  - series: 'quorate_resource_recoveries_total{job="shop",instance="a:9664",node="a",resource="web"}'
    values: 0x30 2x5 4x40
  - series: 'quorate_resource_recoveries_total{job="shop",instance="b:9664",node="a",resource="web"}'
    values: 0x30 2x5 4x40
  - series: 'quorate_action_duration_seconds{job="shop",instance="a:9664",node="a",resource="db",task="start"}'
    values: 18x70
  - series: 'quorate_action_timeout_seconds{job="shop",instance="a:9664",node="a",resource="db",task="start"}'
    values: 20x70
  - series: 'ha_cluster_pacemaker_maintenance_mode_enabled{job="shop",instance="a:9664"}'
    values: 1x490
  alert_rule_test:
  - alertname: NodeOffline
    eval_time: 31m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, node: c}
      exp_annotations:
        summary: "shop: c is offline"
        description: "Check that the host is up, then run 'crm cluster start' on it."
  - alertname: NodeLossNotSurvived
    eval_time: 31m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, node: a}
      exp_annotations:
        summary: "shop: if a fails, a resource stays down"
        description: "'quorate whatif --node-fail NODE' shows which resources stay down. Check the constraints, the capacity and the quorum of the other nodes."
  - alertname: NotReady
    eval_time: 31m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, kind: not_ready, subject: web}
      exp_annotations:
        summary: "shop: a readiness check of web has failed"
        description: "'quorate status problems' names the node and the cause."
  - alertname: FencingOff
    eval_time: 61m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket}
      exp_annotations:
        summary: "shop: fencing is disabled; two nodes may write to the same disk"
        description: "Configure a fence device for each node, then run 'crm configure property stonith-enabled=true'."
  - alertname: FenceDeviceDown
    eval_time: 11m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, resource: ipmi}
      exp_annotations:
        summary: "shop: the fence device ipmi does not run"
        description: "Check the device, its parameters and its constraints, then run 'crm resource cleanup DEVICE'."
  - alertname: LinkDown
    eval_time: 6m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, instance: "a:9664"}
      exp_annotations:
        summary: "a:9664 has lost a link"
        description: "'corosync-cfgtool -s' on that node shows the link. Check its cable, switch and firewall."
  - alertname: KeepsFailing
    eval_time: 35m
  - alertname: KeepsFailing
    eval_time: 60m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, resource: web}
      exp_annotations:
        summary: "shop: web failed 4 times in an hour"
        description: "'crm status problems' shows the last failure. Fix the cause, then run 'crm resource cleanup RESOURCE'."
  - alertname: ActionNearTimeout
    eval_time: 16m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, resource: db, task: start}
      exp_annotations:
        summary: "shop: start of db took 90% of its timeout"
        description: "The action fails if it reaches its timeout. Find out why it is slow, or raise the timeout with 'crm configure edit RESOURCE'."
  - alertname: MaintenanceForgotten
    eval_time: 7h
  - alertname: MaintenanceForgotten
    eval_time: 8h1m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket}
      exp_annotations:
        summary: "shop: the cluster is in maintenance mode and recovers nothing"
        description: "Maintenance mode has been on for 8 hours or more. If the work is done, run 'crm maintenance off'."

- name: a node is fenced
  interval: 1m
  input_series:
  - series: 'quorate_fencing_total{job="shop",instance="a:9664",target="b",result="ok"}'
    values: 0x3 1x30
  alert_rule_test:
  - alertname: NodeFenced
    eval_time: 5m
    exp_alerts:
    - exp_labels: {job: shop, severity: ticket, target: b}
      exp_annotations:
        summary: "shop: b was fenced"
        description: "'quorate incident' shows what failed, what moved and for how long it was down."
  - alertname: NodeFenced
    eval_time: 25m
