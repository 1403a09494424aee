# Alerts for a Slipway rack. They expect the jobs of docs/reference/metrics.md: slipway-server, slipway-agent
# and slipway-router. Each runbook says what to do first; docs/rack/troubleshoot.md has the details.
groups:
  - name: slipway-servers
    rules:
      - alert: SlipwayServerDown
        expr: up{job="slipway-server"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Server {{ $labels.instance }} does not answer.
          runbook: The rack works while more than half of its servers do. On the machine, run `systemctl status slipway-server` and `journalctl -u slipway-server -n 50` to see why. If the machine is gone for good, remove it with `slipway rack servers remove ID` and join another.
      - alert: SlipwayMajorityLost
        expr: count(up{job="slipway-server"} == 1) * 2 <= count(up{job="slipway-server"}) or absent(up{job="slipway-server"} == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: Half of the servers or more do not answer; the rack accepts no changes.
          runbook: Apps keep running. Start enough servers to have a majority again. If they are lost for good, recover from one survivor (docs/reference/recover.md, "Recover from one survivor").
      - alert: SlipwayNoLeader
        expr: sum(slipway_leader) < 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The rack has no leader; it places no processes, and deployments stand still.
          runbook: Apps keep running. Check whether the servers reach each other on port 7422 with `slipwayd check --role server --peer HOST:7422`. Look for full or hanging disks in `journalctl -u slipway-server`.
      - alert: SlipwayTwoLeaders
        expr: sum(slipway_leader) > 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} servers say that they lead the rack."
          runbook: Only one of them can change anything. Maybe one job scrapes two racks, or old servers came back after a recovery. Run `slipway rack servers` at each address to see which servers belong together, and stop the others.
      - alert: SlipwayServerBehind
        expr: max(slipway_raft_applied_index) - on () group_right () slipway_raft_applied_index > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Server {{ $labels.instance }} is {{ $value }} entries behind.
          runbook: "It cannot replace another server that fails. Compare its disk and network with those of the others: `slipwayd check --role server --peer HOST:7422`. If you restart it, it asks for a snapshot."
      - alert: SlipwayCommitsSlow
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(slipway_raft_commit_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One in a hundred changes takes {{ $value | humanizeDuration }} on {{ $labels.instance }}.
          runbook: A change waits until a majority of the servers has written it to disk. `slipwayd check --role server` measures the disk. Move other programs that write to it to another disk.
      - alert: SlipwayLoopSlow
        expr: histogram_quantile(0.99, sum by (le, instance) (rate(slipway_loop_pass_seconds_bucket[5m]))) > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One in a hundred passes of the leader {{ $labels.instance }} takes {{ $value | humanizeDuration }}.
          runbook: Placement and deployments are slow. Check whether other programs use the CPU, and whether commits are slow. Servers of large racks need more cores (docs/rack/install.md, "Capacity").
  - name: slipway-nodes
    rules:
      - alert: SlipwayNodeDown
        expr: max(slipway_nodes{status="down"}) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} nodes are down; their processes run elsewhere, or wait."
          runbook: "`slipway nodes` lists them. A machine that comes back continues by itself. Remove one that is gone for good with `slipway nodes remove NODE`."
      - alert: SlipwayManyNodesDown
        expr: max(slipway_nodes{status="down"}) / max(sum by (instance) (slipway_nodes)) > 0.3
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the nodes are down."
          runbook: When so many fail at once, it is usually a network or a zone. Look first at what they have in common. `slipway rack capacity` shows how much room is left.
      - alert: SlipwayAgentDown
        expr: up{job="slipway-agent"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The agent on {{ $labels.instance }} does not answer.
          runbook: Its containers and its router keep running. On the machine, run `systemctl status slipway-agent` and `journalctl -u slipway-agent -n 50` to see why. Restarting the agent does not affect them.
      - alert: SlipwayAgentDetached
        expr: slipway_agent_attached == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The agent on {{ $labels.instance }} reaches no server.
          runbook: Its apps keep running, but the node gets no changes. On the machine, run `slipwayd check --role agent --peer HOST:7420` with the address of a server to find the problem.
      - alert: SlipwayAgentFlaps
        expr: increase(slipway_agent_sessions_total[15m]) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The agent on {{ $labels.instance }} began {{ $value | humanize }} sessions in a quarter of an hour.
          runbook: The connection to the servers breaks again and again, or the servers restart. Look at `journalctl -u slipway-agent`, and check for packet loss with `ping`.
      - alert: SlipwayActionsFail
        expr: sum by (instance, action) (increase(slipway_agent_action_failures_total[15m])) > 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Action {{ $labels.action }} failed {{ $value | humanize }} times on {{ $labels.instance }}.
          runbook: "`journalctl -u slipway-agent` has each failure. If only this node has the problem, `slipway nodes cordon NODE` keeps new processes away while you look."
      - alert: SlipwayLogsLarge
        expr: slipway_agent_log_bytes > 20 * 1024 * 1024 * 1024
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Logs take {{ $value | humanize1024 }}B on {{ $labels.instance }}.
          runbook: Find the service that writes so much with `slipway logs -s SERVICE -a APP`, and make it log less. Images and volumes use the same disk.
      - alert: SlipwayServicesWaiting
        expr: max(slipway_services_waiting) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} services have copies that fit on no node."
          runbook: "`slipway nodes explain SERVICE -a APP` shows what each node lacks. `slipway rack what-if node add --cpu 4 --memory 8192` shows whether another node would help."
      - alert: SlipwayBackupMissing
        expr: time() - max by (app, resource) (slipway_backup_proved_timestamp_seconds) > 30 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last proved backup of {{ $labels.resource }} of {{ $labels.app }} is {{ $value | humanizeDuration }} old."
          runbook: "`slipway backups -a APP` shows what happened to the last ones. `slipway backups create RESOURCE -a APP` makes one now."
      - alert: SlipwayTrouble
        # Machines have alerts of their own, which also work without a leader. An upgrade may wait for days on purpose.
        expr: max by (kind, app, object) (max_over_time(slipway_trouble{kind!~"node|server|upgrade"}[1m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.kind }} {{ $labels.object }} of {{ or $labels.app "the rack" }} has a trouble.'
          runbook: "`slipway status` has the evidence and the next commands."
      - alert: SlipwayDiskFull
        # SlipwayTrouble comes first, at 80 %.
        expr: max by (object) (slipway_trouble{kind="disk",state=~"nearly-full|full"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of node {{ $labels.object }} is full, or nearly.
          runbook: "New processes avoid the node, and databases on it fail when they cannot write. `slipway rack disk` shows what uses the space. Enlarge the disk, or add `--free`."
      - alert: SlipwayCertificateExpires
        # SlipwayTrouble comes first, when a renewal is late. This one is the last call.
        expr: max by (app, host) (slipway_certificate_expiry_timestamp_seconds) - time() < 86400
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The certificate of {{ $labels.host }} expires within a day, or has expired.
          runbook: "`slipway rack certs` says what is in the way. When that is repaired, `slipway rack certs renew HOST` requests a new one at once. An imported one is replaced with `slipway rack certs import FILE`."
      - alert: SlipwayProcessesStuck
        expr: min_over_time(max by (state) (slipway_processes{state=~"assigned|pulling|starting|stopping"})[30m:1m]) > 0
        labels: {severity: info}
        annotations:
          summary: For half an hour, there was always a process that is {{ $labels.state }}.
          runbook: This is normal if you deploy often. Otherwise, find the process with `slipway ps -a APP`; `slipway why PROCESS -a APP` shows what it waits for.
  - name: slipway-traffic
    rules:
      - alert: SlipwayRouterDown
        expr: up{job="slipway-router"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The router of {{ $labels.instance }} does not answer.
          runbook: The agent restarts it, if the agent runs. Look at `systemctl status slipway-agent` and at router.log in the data directory. Until it works, take the node out of the balancer in front of the routers.
      - alert: SlipwayRouterBehind
        expr: max(slipway_router_table_version) - on () group_right () slipway_router_table_version > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The router of {{ $labels.instance }} is {{ $value }} route tables behind.
          runbook: Deployments wait for it. Its agent has lost the connection to the servers, see SlipwayAgentDetached. If the node is gone for good, remove it with `slipway nodes remove NODE`.
      - alert: SlipwayRequestsFail
        expr: sum by (app, service) (rate(slipway_router_errors_total[5m])) / sum by (app, service) (rate(slipway_router_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.app }}/{{ $labels.service }} find no process that answers."
          runbook: "`slipway ps -a APP` shows whether it runs, and `slipway why SERVICE -a APP` why not. The metric slipway_router_upstream_errors_total has the reason: connect, timeout or broken."
      - alert: SlipwayAppErrors
        expr: sum by (app, service) (rate(slipway_router_requests_total{code=~"5.."}[5m])) / sum by (app, service) (rate(slipway_router_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the answers of {{ $labels.app }}/{{ $labels.service }} are errors."
          runbook: If SlipwayRequestsFail does not fire, the errors come from the app itself. Look at `slipway logs -s SERVICE -a APP`. To go back to an earlier release, run `slipway rollback RELEASE -a APP`.
      - alert: SlipwayResponsesCut
        expr: sum by (app, service) (rate(slipway_router_responses_cut_total[5m])) / sum by (app, service) (rate(slipway_router_requests_total[5m])) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the responses of {{ $labels.app }}/{{ $labels.service }} are incomplete."
          runbook: Processes end while they answer. `slipway ps -a APP` shows restarts, and `slipway logs -s SERVICE -a APP` their last log lines. If it happens at each deployment, the drain limit is too short.
  - name: slipway-programs
    rules:
      - alert: SlipwayRestarts
        expr: changes(process_start_time_seconds{job=~"slipway-.*"}[1h]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} on {{ $labels.instance }} started {{ $value }} times in an hour."
          runbook: "`journalctl -u slipway-server` or `journalctl -u slipway-agent` has the last log lines of each run. A server whose disk hangs exits, so that it is restarted."
      - alert: SlipwayFilesShort
        expr: process_open_fds{job=~"slipway-.*"} / process_max_fds{job=~"slipway-.*"} > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} on {{ $labels.instance }} has {{ $value | humanizePercentage }} of its files open."
          runbook: Each connection is an open file. The systemd units set LimitNOFILE to 1048576. If you do not use them, raise the limit for the program and restart it.
