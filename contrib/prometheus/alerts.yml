# SPDX-License-Identifier: GPL-2.0-or-later
# Prometheus alert rules for the output of `mirrorlogctl metrics`; see PROMETHEUS in mirrorlog-status(7).
# Collect it on every node.
#
# The rules for verify compare the nodes that differ only in the label `instance`. If two clusters have mirrors of the same
# name, give the targets of each cluster a label of their own.
#
# A mirror that is not active has no metrics. To require one on every node that is not in standby, add a rule such as
#   mirrorlogd_up == 1 unless ignoring (mirror) mirrorlogd_usable{mirror="data"} == 1
#
# The summaries look up the names of disks. As labels, they would restart an alert whenever a disk gets another name.
groups:
  - name: mirrorlogd-nodes
    rules:
      - alert: MirrorlogDaemonDown
        expr: mirrorlogd_up == 0 unless mirrorlogd_stopped == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "mirrorlogd on {{ $labels.instance }} has failed, does not answer, or is missing under an active mirror"
          description: "Writes wait while no daemon runs. Next: mirrorlogctl check; mirrorlogctl dump"

      # Planned standby looks the same as a node whose cluster has never started.
      - alert: MirrorlogDaemonStopped
        expr: mirrorlogd_stopped == 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "mirrorlogd on {{ $labels.instance }} has been stopped for 2 hours"
          description: "No mirror is active there. Unless the node is meant to be in standby, look for the cause. Next: pcs status"

      # The textfile collector serves an old file forever, which would hide every fault.
      - alert: MirrorlogMetricsStale
        expr: time() - node_textfile_mtime_seconds{file=~"(.*/)?mirrorlogd.prom"} > 300
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The metrics of mirrorlogd on {{ $labels.instance }} are not being updated"
          description: "Check the job that writes {{ $labels.file }}. Next: mirrorlogctl metrics"

      - alert: MirrorlogNotConnected
        expr: mirrorlogd_ready == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "mirrorlogd on {{ $labels.instance }} is not connected to the cluster"
          description: "Resync, leg changes and external tables wait. Next: systemctl status corosync; mirrorlogctl status"

      - alert: MirrorlogNoQuorum
        expr: mirrorlogd_quorate == 0 and mirrorlogd_ready == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no quorum"
          description: "External tables wait, and a disk failure would stop a managed mirror. Next: corosync-quorumtool -s"

      - alert: MirrorlogOtherListener
        expr: mirrorlogd_netlink_listeners > 0 or increase(mirrorlogd_netlink_failed_requests_total[30m]) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Another program on {{ $labels.instance }} listens to the kernel's log requests, or has made some fail"
          description: "Failed requests stall writes and force a full resync. Next: mirrorlogctl status"

      # Any warning of `mirrorlogctl check` about the node that no rule above covers, such as unwritable records.
      - alert: MirrorlogNodeProblem
        expr: |
          mirrorlogd_node_health > 0
            unless on (instance) ALERTS{alertname=~"Mirrorlog(NotConnected|NoQuorum|OtherListener)"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "mirrorlogd on {{ $labels.instance }} reports a problem of the node"
          description: "The status names it. Next: mirrorlogctl status"

  - name: mirrorlogd-managed-mirrors
    rules:
      - alert: MirrorlogMirrorFailed
        expr: mirrorlogd_failed == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "I/O on mirror {{ $labels.mirror }} fails or hangs on {{ $labels.instance }}"
          description: "The status names the cause. Next: mirrorlogctl status {{ $labels.mirror }}"

      - alert: MirrorlogNodeStranded
        expr: mirrorlogd_stranded_seconds > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} cannot use mirror {{ $labels.mirror }}, which another node still serves"
          description: "Restore its paths to the disks, or fence it. Next: mirrorlogctl status {{ $labels.mirror }}"

      # The series exists while the mirror has this reason, even if no request waits.
      - alert: MirrorlogAwaitsFencing
        expr: mirrorlogd_waiting{reason="fencing"}
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Mirror {{ $labels.mirror }} on {{ $labels.instance }} waits for fencing"
          description: "Resync and leg changes wait. Next: mirrorlogctl status {{ $labels.mirror }}; dlm_tool status"

      - alert: MirrorlogRedundancyLost
        expr: mirrorlogd_legs_in_sync < 2 and ignoring (leg) mirrorlogd_leg_failed == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            Mirror {{ $labels.mirror }} on {{ $labels.instance }} has lost its redundancy
            {{- range query (printf "mirrorlogd_leg_info{instance=%q,mirror=%q} and ignoring (device, wwid) mirrorlogd_leg_failed == 1"
            $labels.instance $labels.mirror) | sortByLabel "leg" }};
            leg {{ .Labels.leg }} ({{ .Labels.device }}{{ with .Labels.wwid }}, WWID {{ . }}{{ end }}) is down{{ end }}
          description: "Another disk failure would lose the data. Next: mirrorlogctl status {{ $labels.mirror }}"

      - alert: MirrorlogNotRedundant
        expr: mirrorlogd_legs_in_sync == 1 unless ignoring (leg) mirrorlogd_leg_failed == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Mirror {{ $labels.mirror }} on {{ $labels.instance }} has only one leg in sync
            {{- range query (printf "mirrorlogd_leg_info{instance=%q,mirror=%q} and ignoring (device, wwid) mirrorlogd_leg_up == 1"
            $labels.instance $labels.mirror) }}
            ({{ .Labels.device }}{{ with .Labels.wwid }}, WWID {{ . }}{{ end }}){{ end }}
          description: "Another leg is being built, or the mirror has only one disk. Next: mirrorlogctl status {{ $labels.mirror }}"

      # A leg that is being built is not up, but has not failed. Nodes with release 0.7 have only the first metric.
      - alert: MirrorlogLegDown
        expr: mirrorlogd_leg_up == 0 unless mirrorlogd_leg_failed == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Leg {{ $labels.leg }}
            {{- range query (printf "mirrorlogd_leg_info{instance=%q,mirror=%q,leg=%q}" $labels.instance $labels.mirror $labels.leg) }}
            ({{ .Labels.device }}{{ with .Labels.wwid }}, WWID {{ . }}{{ end }}){{ end }}
            of mirror {{ $labels.mirror }} is down on {{ $labels.instance }}
          description: "Its disk is out, missing, or does not work. Next: mirrorlogctl status {{ $labels.mirror }}"

      # The series exists while the mirror has this reason, even if no request waits.
      - alert: MirrorlogLegChangeStalled
        expr: mirrorlogd_waiting{reason="leg-change"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A leg change of mirror {{ $labels.mirror }} does not complete on {{ $labels.instance }}"
          description: "A node may be unable to vote for it. Next, on each node: mirrorlogctl status {{ $labels.mirror }}"

      - alert: MirrorlogSpareUnusable
        expr: mirrorlogd_unusable_spares > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            A spare of mirror {{ $labels.mirror }} is missing or unusable on {{ $labels.instance }}
            {{- range query (printf "mirrorlogd_spare_info{instance=%q,mirror=%q}" $labels.instance $labels.mirror) }}
            ({{ .Labels.spare_text }}){{ end }}
          description: "It could not replace a leg that fails. Next: mirrorlogctl status {{ $labels.mirror }}"

      - alert: MirrorlogLegSlow
        expr: mirrorlogd_leg_wait_seconds >= 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Leg {{ $labels.leg }}
            {{- range query (printf "mirrorlogd_leg_info{instance=%q,mirror=%q,leg=%q}" $labels.instance $labels.mirror $labels.leg) }}
            ({{ .Labels.device }}{{ with .Labels.wwid }}, WWID {{ . }}{{ end }}){{ end }}
            of mirror {{ $labels.mirror }} is slow or hangs on {{ $labels.instance }}
          description: "Every write waits for it. Check the paths to its disk. Next: mirrorlogctl status {{ $labels.mirror }}"

      # While a leg is out, the amount only grows.
      - alert: MirrorlogResyncStalled
        expr: |
          mirrorlogd_out_of_sync_bytes > 0 and delta(mirrorlogd_out_of_sync_bytes[15m]) >= 0
            unless ignoring (reason) mirrorlogd_waiting{reason="leg-out"}
            unless ignoring (mirror) mirrorlogd_copy_paused == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The resync of mirror {{ $labels.mirror }} makes no progress on {{ $labels.instance }}"
          description: "{{ $value | humanize1024 }}B remain. Next: mirrorlogctl status {{ $labels.mirror }}"

      - alert: MirrorlogResyncPaused
        expr: mirrorlogd_out_of_sync_bytes > 0 and ignoring (mirror) mirrorlogd_copy_paused == 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: "The resync of mirror {{ $labels.mirror }} has been paused for 2 hours on {{ $labels.instance }}"
          description: "{{ $value | humanize1024 }}B remain. Next: mirrorlogctl copy resume"

      - alert: MirrorlogLostWrites
        expr: mirrorlogd_lost_writes_timestamp_seconds > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "Mirror {{ $labels.mirror }} may have lost writes with a disk's cache, or by failed fencing"
          description: "Applications may not have seen an error. Next, on {{ $labels.instance }}: mirrorlogctl status {{ $labels.mirror }}"

      - alert: MirrorlogMismatch
        expr: mirrorlogd_mismatched_regions > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The legs of mirror {{ $labels.mirror }} differ in {{ $value }} regions"
          description: "Discarded blocks may differ, or a disk may be worn. Next, on {{ $labels.instance }}: mirrorlogctl status {{ $labels.mirror }}"

      # Any warning of `mirrorlogctl check` about the mirror that no other rule covers, such as a disk that is too small.
      - alert: MirrorlogMirrorProblem
        expr: |
          mirrorlogd_health > 0
            unless on (instance, mirror) ALERTS{alertname=~"Mirrorlog.+", alertname!~".+(MirrorProblem|NeverVerified|VerifyOverdue)"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "Mirror {{ $labels.mirror }} needs an administrator on {{ $labels.instance }}"
          description: "The status names the problem. Next: mirrorlogctl status {{ $labels.mirror }}"

  - name: mirrorlogd-verify
    rules:
      # The timer verifies each mirror about every 4 weeks.
      - alert: MirrorlogVerifyOverdue
        expr: time() - (max without (instance) (mirrorlogd_last_complete_verify_timestamp_seconds) > 0) > 6 * 7 * 86400
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "Mirror {{ $labels.mirror }} has had no complete verify for 6 weeks"
          description: "Check the timer with systemctl list-timers. Next: mirrorlogctl verify {{ $labels.mirror }}"

      # A new mirror gets the same 6 weeks.
      - alert: MirrorlogNeverVerified
        expr: max without (instance) (mirrorlogd_last_complete_verify_timestamp_seconds) == 0
        for: 6w
        labels:
          severity: warning
        annotations:
          summary: "Mirror {{ $labels.mirror }} has never had a complete verify"
          description: "Check the timer with systemctl list-timers. Next: mirrorlogctl verify {{ $labels.mirror }}"

      # Only the newest verify of all nodes counts. This covers what MirrorlogMismatch forgets when the daemon restarts.
      - alert: MirrorlogVerifyFoundDifferences
        expr: |
          mirrorlogd_last_verify_different_regions > 0
            and mirrorlogd_last_verify_timestamp_seconds
              == ignoring (instance) group_left max without (instance) (mirrorlogd_last_verify_timestamp_seconds)
            unless ignoring (instance) (mirrorlogd_mismatched_regions > 0 or mirrorlogd_verifying == 1)
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The last verify of mirror {{ $labels.mirror }} found {{ $value }} differing regions"
          description: "A repair, or a verify that finds none, ends this alert. Next: mirrorlogctl verify {{ $labels.mirror }} --repair"

      - alert: MirrorlogUnreadable
        expr: mirrorlogd_unreadable_regions > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "No leg of mirror {{ $labels.mirror }} can be read in {{ $value }} regions"
          description: "Restore or overwrite that data. Next, on {{ $labels.instance }}: mirrorlogctl verify {{ $labels.mirror }} --list"

  - name: mirrorlogd-external-tables
    rules:
      - alert: MirrorlogTableFailed
        expr: mirrorlogd_log_failed == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "External table {{ or $labels.refused $labels.uuid }} has failed, hangs or was refused on {{ $labels.instance }}"
          description: "See FAILURES in mirrorlog-external(7). Next: mirrorlogctl status"

      - alert: MirrorlogLogDeviceFailed
        expr: mirrorlogd_log_device_dead == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            The log device
            {{- range query (printf "mirrorlogd_log_device_info{instance=%q,uuid=%q,refused=''}" $labels.instance $labels.uuid) }}
            ({{ .Labels.device }}){{ end }}
            of external table {{ $labels.uuid }} has failed on {{ $labels.instance }}
          description: "Replace it as mirrorlog-external(7) describes. Next: mirrorlogctl status"

      - alert: MirrorlogTablesAwaitNode
        expr: mirrorlogd_awaited_nodes > 0 and mirrorlogd_logs > 0 and mirrorlogd_quorate == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The external tables on {{ $labels.instance }} wait for an absent node"
          description: "Resync, and writes if it was the leader, wait until it returns or is fenced. Next: mirrorlogctl status"

      - alert: MirrorlogTableLegSlow
        expr: mirrorlogd_log_leg_wait_seconds >= 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Leg {{ $labels.leg }}
            {{- range query (printf "mirrorlogd_log_leg_info{instance=%q,uuid=%q,leg=%q,refused=''}" $labels.instance $labels.uuid $labels.leg) }}
            ({{ .Labels.device }}{{ with .Labels.wwid }}, WWID {{ . }}{{ end }}){{ end }}
            of external table {{ $labels.uuid }} is slow or hangs on {{ $labels.instance }}
          description: "Every write waits for it. Check the paths to its disk. Next: mirrorlogctl status"

      - alert: MirrorlogTableLegError
        expr: mirrorlogd_log_leg_write_failed == 1 or mirrorlogd_log_leg_copy_failed == 1 or mirrorlogd_log_leg_read_failed == 1
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: >-
            I/O on leg {{ $labels.leg }}
            {{- range query (printf "mirrorlogd_log_leg_info{instance=%q,uuid=%q,leg=%q,refused=''}" $labels.instance $labels.uuid $labels.leg) }}
            ({{ .Labels.device }}{{ with .Labels.wwid }}, WWID {{ . }}{{ end }}){{ end }}
            of external table {{ $labels.uuid }} has failed on {{ $labels.instance }}
          description: "Do not drop the leg before you know that another is complete. Next: mirrorlogctl status"

      # The count of a pvmove starts again with each segment.
      - alert: MirrorlogTableResyncStalled
        expr: |
          mirrorlogd_log_regions - mirrorlogd_log_synced_regions > 0 and delta(mirrorlogd_log_synced_regions[15m]) <= 0
            and mirrorlogd_log_members > 0
            unless (mirrorlogd_log_pvmove == 1 and changes(mirrorlogd_log_synced_regions[15m]) > 0)
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The resync of external table {{ $labels.uuid }} is paused or makes no progress on {{ $labels.instance }}"
          description: "{{ $value }} regions remain. Next: mirrorlogctl status"

      # Any warning of `mirrorlogctl check` about the table that no other rule covers, such as a failed table on another node.
      - alert: MirrorlogTableProblem
        expr: |
          mirrorlogd_log_health > 0
            unless on (instance, uuid) ALERTS{alertname=~"Mirrorlog.+", alertname!="MirrorlogTableProblem"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "External table {{ $labels.uuid }} needs an administrator on {{ $labels.instance }}"
          description: "The status names the problem. Next: mirrorlogctl status"
