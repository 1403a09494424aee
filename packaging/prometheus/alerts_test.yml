# What the alerts fire on, for: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: one of three servers, which led, is gone
    interval: 30s
    input_series:
      - {series: 'up{job="slipway-server",instance="a"}', values: '1x40'}
      - {series: 'up{job="slipway-server",instance="b"}', values: '1x40'}
      - {series: 'up{job="slipway-server",instance="c"}', values: '1 1 0x38'}
      - {series: 'slipway_leader{job="slipway-server",instance="a"}', values: '0 0 0 1x37'}
      - {series: 'slipway_leader{job="slipway-server",instance="b"}', values: '0x40'}
      - {series: 'slipway_leader{job="slipway-server",instance="c"}', values: '1 1 stale'}
      - {series: 'slipway_raft_applied_index{job="slipway-server",instance="a"}', values: '0+100x40'}
      - {series: 'slipway_raft_applied_index{job="slipway-server",instance="b"}', values: '0+10x40'}
    alert_rule_test:
      - {eval_time: 10m, alertname: SlipwayNoLeader}
      - {eval_time: 10m, alertname: SlipwayTwoLeaders}
      - {eval_time: 10m, alertname: SlipwayMajorityLost}
      - eval_time: 10m
        alertname: SlipwayServerDown
        exp_alerts:
          - exp_labels: {job: slipway-server, instance: c, severity: warning}
            exp_annotations:
              summary: Server c does not answer.
              runbook: The rack works while more than half of its servers do. On the machine, run `systemctl status slipway-server` and `journalctl -u slipway-server -n 50` to see why. If the machine is gone for good, remove it with `slipway rack servers remove ID` and join another.
      - eval_time: 15m
        alertname: SlipwayServerBehind
        exp_alerts:
          - exp_labels: {job: slipway-server, instance: b, severity: warning}
            exp_annotations:
              summary: Server b is 2700 entries behind.
              runbook: "It cannot replace another server that fails. Compare its disk and network with those of the others: `slipwayd check --role server --peer HOST:7422`. If you restart it, it asks for a snapshot."
  - name: two of three servers are gone
    interval: 30s
    input_series:
      - {series: 'up{job="slipway-server",instance="a"}', values: '1x20'}
      - {series: 'up{job="slipway-server",instance="b"}', values: '0x20'}
      - {series: 'up{job="slipway-server",instance="c"}', values: '0x20'}
      - {series: 'slipway_leader{job="slipway-server",instance="a"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing",alertname=~"SlipwayMajorityLost|SlipwayNoLeader|SlipwayServerDown"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 4}]
  - name: all servers are gone
    interval: 30s
    input_series:
      - {series: 'up{job="slipway-server",instance="a"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing",alertname="SlipwayMajorityLost"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]
  - name: a rack that is well, and two of ten nodes down
    interval: 30s
    input_series:
      - {series: 'up{job="slipway-server",instance="a"}', values: '1x60'}
      - {series: 'up{job="slipway-agent",instance="n1"}', values: '1x60'}
      - {series: 'up{job="slipway-router",instance="n1"}', values: '1x60'}
      - {series: 'slipway_leader{instance="a"}', values: '1x60'}
      - {series: 'slipway_raft_applied_index{instance="a"}', values: '0+10x60'}
      - {series: 'slipway_nodes{instance="a",status="ready"}', values: '8x60'}
      - {series: 'slipway_nodes{instance="a",status="down"}', values: '2x60'}
      - {series: 'slipway_services_waiting{instance="a"}', values: '0x60'}
      - {series: 'slipway_agent_attached{instance="n1"}', values: '1x60'}
      - {series: 'slipway_agent_sessions_total{instance="n1"}', values: '1x60'}
      - {series: 'slipway_router_table_version{instance="n1"}', values: '5x60'}
      - {series: 'slipway_router_requests_total{instance="n1",app="shop",service="web",code="200"}', values: '0+3000x60'}
      - {series: 'slipway_router_errors_total{instance="n1",app="shop",service="web"}', values: '0x60'}
      - {series: 'process_open_fds{job="slipway-router",instance="n1"}', values: '100x60'}
      - {series: 'process_max_fds{job="slipway-router",instance="n1"}', values: '1048576x60'}
      - {series: 'process_start_time_seconds{job="slipway-router",instance="n1"}', values: '1000x60'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 25m
        exp_samples: [{labels: '{alertname="SlipwayNodeDown"}', value: 1}]
  - name: four of ten nodes, a slow disk, a service without room, an app that fails
    interval: 30s
    input_series:
      - {series: 'slipway_leader{instance="a"}', values: '1x60'}
      - {series: 'up{job="slipway-server",instance="a"}', values: '1x60'}
      - {series: 'slipway_nodes{instance="a",status="ready"}', values: '6x60'}
      - {series: 'slipway_nodes{instance="a",status="down"}', values: '4x60'}
      - {series: 'slipway_raft_commit_seconds_bucket{instance="a",le="0.128"}', values: '0x60'}
      - {series: 'slipway_raft_commit_seconds_bucket{instance="a",le="1.024"}', values: '0+10x60'}
      - {series: 'slipway_raft_commit_seconds_bucket{instance="a",le="+Inf"}', values: '0+10x60'}
      - {series: 'slipway_loop_pass_seconds_bucket{instance="a",le="1.6384"}', values: '0x60'}
      - {series: 'slipway_loop_pass_seconds_bucket{instance="a",le="6.5536"}', values: '0+10x60'}
      - {series: 'slipway_loop_pass_seconds_bucket{instance="a",le="+Inf"}', values: '0+10x60'}
      - {series: 'slipway_services_waiting{instance="a"}', values: '1x60'}
      - {series: 'slipway_processes{instance="a",state="stopping"}', values: '1x90'}
      - {series: 'slipway_agent_attached{instance="n1"}', values: '0x60'}
      - {series: 'slipway_agent_sessions_total{instance="n1"}', values: '0+1x60'}
      - {series: 'slipway_agent_action_failures_total{instance="n1",action="pull"}', values: '0+1x60'}
      - {series: 'slipway_agent_log_bytes{instance="n1"}', values: '30000000000x60'}
      - {series: 'slipway_router_table_version{instance="n1"}', values: '5x60'}
      - {series: 'slipway_router_table_version{instance="n2"}', values: '6x60'}
      - {series: 'up{job="slipway-agent",instance="n2"}', values: '0x60'}
      - {series: 'up{job="slipway-router",instance="n2"}', values: '0x60'}
      - {series: 'slipway_router_requests_total{instance="n1",app="shop",service="web",code="200"}', values: '0+2700x60'}
      - {series: 'slipway_router_requests_total{instance="n1",app="shop",service="web",code="503"}', values: '0+300x60'}
      - {series: 'slipway_router_errors_total{instance="n1",app="shop",service="web"}', values: '0+300x60'}
      - {series: 'slipway_router_responses_cut_total{instance="n1",app="shop",service="web"}', values: '0+300x60'}
      - {series: 'process_open_fds{job="slipway-router",instance="n1"}', values: '900x60'}
      - {series: 'process_max_fds{job="slipway-router",instance="n1"}', values: '1024x60'}
      - {series: 'process_start_time_seconds{job="slipway-agent",instance="n1"}', values: '0+30x60'}
      - {series: 'slipway_backup_proved_timestamp_seconds{app="shop",resource="database"}', values: '-200000x60'}
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SlipwayNodeDown"}', value: 1}
          - {labels: '{alertname="SlipwayManyNodesDown"}', value: 1}
          - {labels: '{alertname="SlipwayAgentDown"}', value: 1}
          - {labels: '{alertname="SlipwayAgentDetached"}', value: 1}
          - {labels: '{alertname="SlipwayAgentFlaps"}', value: 1}
          - {labels: '{alertname="SlipwayActionsFail"}', value: 1}
          - {labels: '{alertname="SlipwayLogsLarge"}', value: 1}
          - {labels: '{alertname="SlipwayServicesWaiting"}', value: 1}
          - {labels: '{alertname="SlipwayProcessesStuck"}', value: 1}
          - {labels: '{alertname="SlipwayRouterDown"}', value: 1}
          - {labels: '{alertname="SlipwayRouterBehind"}', value: 1}
          - {labels: '{alertname="SlipwayRequestsFail"}', value: 1}
          - {labels: '{alertname="SlipwayAppErrors"}', value: 1}
          - {labels: '{alertname="SlipwayResponsesCut"}', value: 1}
          - {labels: '{alertname="SlipwayRestarts"}', value: 1}
          - {labels: '{alertname="SlipwayFilesShort"}', value: 1}
          - {labels: '{alertname="SlipwayCommitsSlow"}', value: 1}
          - {labels: '{alertname="SlipwayLoopSlow"}', value: 1}
          - {labels: '{alertname="SlipwayBackupMissing"}', value: 1}
  - name: an old majority has come back
    interval: 30s
    input_series:
      - {series: 'slipway_leader{instance="a"}', values: '1x20'}
      - {series: 'slipway_leader{instance="b"}', values: '0x9 1x10'}
      - {series: 'up{job="slipway-server",instance="a"}', values: '1x20'}
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: group by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="SlipwayTwoLeaders"}', value: 1}]
  - name: a service that flaps, a short trouble, and a certificate that is not renewed
    interval: 30s
    input_series:
      - {series: 'slipway_trouble{instance="a",kind="service",app="shop",object="web",state="down"}', values: '1x5 stale'}
      - {series: 'slipway_trouble{instance="b",kind="service",app="shop",object="web",state="crashing"}', values: '_x7 1x20 stale'}
      - {series: 'slipway_trouble{instance="a",kind="database",app="shop",object="db",state="down"}', values: '1x3 stale'}
      - {series: 'slipway_trouble{instance="a",kind="node",object="n1",state="away"}', values: '1x60'}
      - {series: 'slipway_certificate_expiry_timestamp_seconds{app="shop",host="shop.example.com"}', values: '87000x60'}
      - {series: 'slipway_certificate_expiry_timestamp_seconds{app="blog",host="blog.example.com"}', values: '5000000x60'}
    alert_rule_test:
      - eval_time: 6m
        alertname: SlipwayTrouble
        exp_alerts:
          - exp_labels: {kind: service, app: shop, object: web, severity: warning}
            exp_annotations:
              summary: The service web of shop has a trouble.
              runbook: "`slipway status` has the evidence and the next commands."
      - {eval_time: 20m, alertname: SlipwayTrouble}
      - {eval_time: 9m, alertname: SlipwayCertificateExpires}
    promql_expr_test:
      - expr: group by (host) (ALERTS{alertstate="firing",alertname="SlipwayCertificateExpires"})
        eval_time: 20m
        exp_samples: [{labels: '{host="shop.example.com"}', value: 1}]
  - name: a disk fills
    interval: 30s
    input_series:
      - {series: 'slipway_trouble{instance="a",kind="disk",object="n1",state="filling"}', values: '1x19 stale'}
      - {series: 'slipway_trouble{instance="a",kind="disk",object="n1",state="nearly-full"}', values: '_x20 1x20'}
    promql_expr_test:
      - expr: group by (alertname) (ALERTS{alertstate="firing",object="n1"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="SlipwayTrouble"}', value: 1}]
      - expr: group by (alertname) (ALERTS{alertstate="firing",object="n1",severity="critical"})
        eval_time: 12m
        exp_samples: [{labels: '{alertname="SlipwayDiskFull"}', value: 1}]
