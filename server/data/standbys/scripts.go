package standbys

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"slipway/api"
	"slipway/server/steps/standbys"
)

// The scripts use only what the official images have, also those with Alpine.
var (
	//go:embed scripts/common.sh
	commonScript string
	//go:embed scripts/role.sh
	roleScript string
	//go:embed scripts/examine.sh
	examineScript string
	//go:embed scripts/inherit.sh
	inheritScript string
	//go:embed scripts/standby.sh
	standbyScript string
)

// The exit codes of an order, beside api.ExitWasPrimary.
const (
	exitNewer      = 67 // its copy has a newer revision; the script writes that, and its timeline
	exitWasStandby = 68 // it is for a primary that has become a standby; the script writes its timeline
	exitUnfit      = 69 // no standby can copy the primary
)

// Command returns the command of a standby, from the explicit command of its primary.
func Command(status api.StandbyStatus, server []string) []string {
	return slices.Concat([]string{"sh", "-c", commonScript + standbyScript, "standby", string(status)}, server)
}

// script returns the script that calls a function for an order.
func script(function string, o standbys.Order) string {
	first, primary := "", ""
	if !o.Safe && (len(o.Sync) > 0 || o.Strict) {
		first = "yes"
	}
	if o.Primary != nil {
		primary = o.Primary.Observed.Addr
	}
	return fmt.Sprintf("%s%s%s%swrite=%s within=%d\nrevision=%d first=%s safe=%t primary=%s settings=%s\n%s", commonScript,
		roleScript, examineScript, inheritScript, quote(writeQuery), standbys.WriteMax/time.Second, o.Revision, first, o.Safe,
		quote(primary), quote(settings(o)), function)
}

func quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// namePrefix and the number of a standby are the name by which it is known to its primary.
const namePrefix = "slipway_"

// waitsFor returns the value of synchronous_standby_names. A standby has one that nobody matches, so that it
// acknowledges nothing alone in the moment after its promotion. So has a strict primary without standbys.
func waitsFor(o standbys.Order) string {
	if o.Standby != 0 || o.Strict && len(o.Sync) == 0 {
		return namePrefix + "nobody"
	}
	var names []string
	for _, number := range o.Sync {
		names = append(names, fmt.Sprint(namePrefix, number))
	}
	if len(names) == 0 {
		return ""
	}
	return "ANY 1 (" + strings.Join(names, ", ") + ")"
}

// primaryMark tells the settings of a strict primary from those of a standby; see refuse_primary.
const primaryMark = "# primary"

// settings returns the settings that an order gives a copy.
//
// Standbys have no slots on the primary. The next one would lack them, and that of a dead standby would fill the disk.
// Each copy keeps some WAL instead, and a standby that needs more is cloned anew.
//
// The WAL receiver ignores connect_timeout. Without tcp_user_timeout, one attempt to connect would last for two minutes
// during a partition, with ever longer waits between its packets.
func settings(o standbys.Order) string {
	source := ""
	if o.Primary != nil {
		source = fmt.Sprintf(
			"host=%s user=slipway_standby passfile=slipway-standby.pass application_name=%s%d connect_timeout=2 "+
				"tcp_user_timeout=6000 options=-cwal_sender_timeout=10s",
			o.Primary.Observed.Addr, namePrefix, o.Standby)
	}
	text := fmt.Sprintf("slipway.revision = '%d'\nsynchronous_standby_names = '%s'\nprimary_conninfo = '%s'\n", o.Revision,
		waitsFor(o), source)
	if o.Standby == 0 {
		text += primaryMark + "\n"
	}
	if o.Refusing {
		text += "default_transaction_read_only = on\n"
	}
	if o.Alone {
		return text
	}
	return text + fmt.Sprintf("wal_keep_size = '%dMB'\n", kept(o.Process.Ask.Disk)/api.MiB) + `wal_log_hints = on
hot_standby_feedback = on
recovery_target_timeline = 'latest'
wal_receiver_timeout = '6s'
wal_retrieve_retry_interval = '200ms'
`
}

// kept returns how much WAL a copy keeps for others: a tenth of its storage, within limits.
func kept(storage api.Bytes) api.Bytes {
	if storage == 0 {
		return api.GiB
	}
	return min(max(storage/10, 128*api.MiB), 4*api.GiB)
}
