# Alert rules for Prometheus. Scrape port 9664 of all nodes of a cluster in one job.
#
# Every node reports the whole cluster, so the rules combine the nodes: a failed node neither hides
# nor repeats an alert. A partition without quorum has an outdated view and is left out.
groups:
- name: quorate
  rules:
  # These need an administrator now.
  - alert: ClusterDown
    expr: max by (job) (ha_cluster_scrape_success{collector="pacemaker"} or up{instance=~".*:9664"} * 0) == 0
    for: 1m
    labels: {severity: page}
    annotations:
      summary: "{{ $labels.job }}: the cluster runs on no node"
      description: "No node reports a running cluster. Check that the hosts are up, read 'journalctl -u corosync -u pacemaker', then run 'crm cluster start' on each node."
  - alert: NoQuorum
    expr: max by (job) (ha_cluster_corosync_quorate) == 0
    for: 30s
    labels: {severity: page}
    annotations:
      summary: "{{ $labels.job }}: no partition has quorum"
      description: "Too many votes are missing. Start the missing nodes or repair the network; 'corosync-quorumtool' shows the votes."
  - alert: ServiceDown
    expr: >-
      max by (job, subject, kind) (
        quorate_problem{level="act", kind!~"cluster_down|no_quorum|node_lost|not_ready"}
        unless on (job, instance) ha_cluster_corosync_quorate == 0
      ) == 1
    for: 1m
    labels: {severity: page}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.subject }}: {{ $labels.kind }}"
      description: "The cluster cannot solve this problem by itself. 'crm status problems' on a node shows the cause and what to do."
  - alert: NodeNotFenced
    expr: >-
      max by (job, node) (
        ha_cluster_pacemaker_nodes{status="unclean"}
        unless on (job, instance) ha_cluster_corosync_quorate == 0
      ) == 1
    for: 2m
    labels: {severity: page}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.node }} is lost and not fenced; its resources cannot move"
      description: "'stonith_admin --history=*' shows the attempts to fence. If they fail, power the node off by hand, and only then run 'stonith_admin --confirm NODE'."

  # These can wait for working hours.
  - alert: NodeFenced
    expr: max by (job, target) (increase(quorate_fencing_total{result="ok"}[15m])) > 0
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.target }} was fenced"
      description: "'quorate incident' shows what failed, what moved and for how long it was down."
  - alert: NodeOffline
    expr: max by (job, node) (ha_cluster_pacemaker_nodes{status="online", type="member"} unless on (job, instance) ha_cluster_corosync_quorate == 0) == 0
    for: 30m
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.node }} is offline"
      description: "Check that the host is up, then run 'crm cluster start' on it."
  - alert: NodeLossNotSurvived
    expr: min by (job, node) (quorate_node_loss_survived) == 0
    for: 30m
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: if {{ $labels.node }} fails, a resource stays down"
      description: "'quorate whatif --node-fail NODE' shows which resources stay down. Check the constraints, the capacity and the quorum of the other nodes."
  - alert: NotReady
    expr: max by (job, kind, subject) (quorate_problem{kind=~"not_ready|would_not_rejoin|fence_device_unusable|resource_unsafe"})
    for: 30m
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: a readiness check of {{ $labels.subject }} has failed"
      description: "'quorate status problems' names the node and the cause."
  - alert: FencingOff
    expr: min by (job) (ha_cluster_pacemaker_stonith_enabled) == 0
    for: 1h
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: fencing is disabled; two nodes may write to the same disk"
      description: "Configure a fence device for each node, then run 'crm configure property stonith-enabled=true'."
  - alert: FenceDeviceDown
    expr: max by (job, resource) (ha_cluster_pacemaker_resources{agent=~"stonith:.*", status="active"}) == 0
    for: 10m
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: the fence device {{ $labels.resource }} does not run"
      description: "Check the device, its parameters and its constraints, then run 'crm resource cleanup DEVICE'."
  - alert: LinkDown
    expr: max by (job, instance) (ha_cluster_corosync_ring_errors) > 0
    for: 5m
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.instance }} has lost a link"
      description: "'corosync-cfgtool -s' on that node shows the link. Check its cable, switch and firewall."
  - alert: KeepsFailing
    expr: sum by (job, resource) (max by (job, resource, node) (increase(quorate_resource_recoveries_total[1h]))) >= 3
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.resource }} failed {{ $value | printf \"%.0f\" }} times in an hour"
      description: "'crm status problems' shows the last failure. Fix the cause, then run 'crm resource cleanup RESOURCE'."
  - alert: ActionNearTimeout
    expr: max by (job, resource, task) (quorate_action_duration_seconds / quorate_action_timeout_seconds) > 0.8
    for: 15m
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: {{ $labels.task }} of {{ $labels.resource }} took {{ $value | humanizePercentage }} of its timeout"
      description: "The action fails if it reaches its timeout. Find out why it is slow, or raise the timeout with 'crm configure edit RESOURCE'."
  - alert: MaintenanceForgotten
    expr: max by (job) (ha_cluster_pacemaker_maintenance_mode_enabled) == 1
    for: 8h
    labels: {severity: ticket}
    annotations:
      summary: "{{ $labels.job }}: the cluster is in maintenance mode and recovers nothing"
      description: "Maintenance mode has been on for 8 hours or more. If the work is done, run 'crm maintenance off'."
