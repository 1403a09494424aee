package state

// upgradeFrom converts the records that the rack's new format stores differently. It runs inside RaiseFormat, so the
// order of its steps is part of the log's meaning. If ordinary commands can do a conversion, it belongs in
// server/migrate instead.
func (c *change) upgradeFrom(from older) {
	ends := func(difference func(older) bool) bool { return difference(from) && !difference(c.older()) }
	if ends(older.hostsHaveNoOwner) {
		c.assignHosts()
	}
	if ends(older.volumesHaveNoRecords) {
		for a := range c.Apps() {
			c.adoptVolumes(a.Name)
			c.noteBackupLimits(a)
		}
	}
	if ends(older.tokensFollowNames) {
		c.bindTokens()
	}
	if ends(older.pausesHaveNoReason) {
		c.markMovePauses(from)
	}
	if ends(older.processesShareUsers) {
		c.defaultUserNamespaces()
	}
	if ends(older.encryptionIsOptional) {
		c.recallUnencrypted()
	}
	if ends(older.loginsServeAllTeams) {
		c.shareRegistriesWithPresentTeams()
	}
	if ends(older.clocksOrderRecords) {
		for a := range c.Apps() {
			c.numberDeployments(a)
		}
	}
	if ends(older.appsAreOpen) {
		c.beginClosing()
	}
}
