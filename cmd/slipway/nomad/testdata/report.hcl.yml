# Written from report.nomad.hcl.
# Line 6, meta_required, changed: it is the parameter NOMAD_META_customer.
# Line 7, meta_optional, changed: it is the parameter NOMAD_META_format.
# Line 30, command, changed: sh starts it, to put in what only the process knows; the image must have sh.
# Line 30, command, changed: if the image has an ENTRYPOINT that does not just run its arguments, write that as entrypoint into the job file, and import it again.
services:
  report:
    image: busybox:1
    command: [sh, "-c", "export \"NOMAD_ALLOC_INDEX=$${SLIPWAY_TASK}\"; export \"FILE=report.$${NOMAD_META_format}\"; exec \"sh\" \"/local/print.sh\" \"part $${NOMAD_ALLOC_INDEX}\" \"$${NOMAD_META_customer}\"", sh]
    init: false
    termination:
      grace: 5
    scale:
      count: 0
      cpu: 25
      memory: 32
    configMounts:
      - {id: report-print-sh, dir: /local, filename: print.sh}
    volumeOptions:
      - {emptyDir: {id: local, mountPath: /local}}
jobs:
  report:
    service: report
    parameters: [NOMAD_META_customer, "NOMAD_META_format=csv"]
    tasks: 3
    tries: 1
    timeout: 604800
configs:
  - id: report-print-sh
    value: |
      echo "result: $1 for $2 in $FILE"; sleep 3
