package state

import "slipway/api"

// A log must replay under the rules that it was written under, or a server that restarts would reach a different state
// than the others. This file lists every rule that depends on the format, and no other file of this package compares
// formats. Each method reports whether the old behavior applies, and its comment describes that behavior.
//
// To change what Apply does, add a method for the newest format at the end. Never change or remove one.

// startingFormat is the format of an empty state. Every log begins with it, and a new rack raises it at once.
const startingFormat = FormatFirst

// older is a rack's format, as a set of differences from the newest one. Its methods compile to one comparison each.
type older uint32

func (v *View) older() older { return older(v.format) }

// Before format 3.

// Every app that asks for a host name gets its requests, and nobody checks for conflicts.
func (o older) hostsHaveNoOwner() bool { return o < formatHosts }

// A deleted app cannot be restored, and nodes remove its volumes together with its processes.
func (o older) deletionIsFinal() bool { return o < formatUndelete }

// Before format 5.

// A timer remembers a last run that a wrong clock dated after its next run.
func (o older) timersKeepFutureRuns() bool { return o < formatClocks }

// Before format 6.

// Two routes count as equal if only their WebSocket timeouts differ.
func (o older) routesIgnoreWebSocketTimeout() bool { return o < formatBalancers }

// Before format 12.

// Volumes have no records of their own. They are derived from processes, so they cannot be moved or restored.
func (o older) volumesHaveNoRecords() bool { return o < formatVolumes }

// A deleted app remembers where its copies had volumes, but not where its one-offs, timers and hooks had them.
func (o older) onlyCopiesLocateVolumes() bool { return o < formatLent }

// A backup does not record its retention limit, and manual backups count toward the limit of the nightly ones.
func (o older) backupsShareOneLimit() bool { return o < formatVolumes }

// The backups of deleted apps are not uploaded to the bucket.
func (o older) bucketSkipsDeletedApps() bool { return o < formatVolumes }

// A rack that was restored or recovered does not count as a copy of the original one.
func (o older) restoredRackOwnsBucket() bool { return o < formatVolumes }

// No event is recorded when the kernel kills a part of a process that keeps running.
func (o older) killsHaveNoEvent() bool { return o < formatVolumes }

// A token reaches any app that has one of its names, including a later app with the same name.
func (o older) tokensFollowNames() bool { return o < formatApart }

// A deleted app does not record that another app has used its name since.
func (o older) successorsLeaveNoMark() bool { return o < formatApart }

// When the event log is full, the oldest event is dropped, whichever user or app it belongs to.
func (o older) eventsShareOneRing() bool { return o < formatApart }

// A node accepts a process even if it has no free IP address.
func (o older) addressesAreUncounted() bool { return o < formatApart }

// The certificate limit leaves no room for added domains, and orders are not dated for the CA's rate limit.
func (o older) certificatesAreFew() bool { return o < formatDomains }

// The owner of a wildcard has no claim to the host names that it covers.
func (o older) wildcardsReserveNothing() bool { return o < formatDomains }

// The route table lists neither floating addresses nor draining nodes.
func (o older) routesOmitEdge() bool { return o < formatEdge }

// The log cannot store a node's WireGuard key.
func (o older) nodesHaveNoKeys() bool { return o < formatEncryption }

// The log cannot store a node's ProofHash.
func (o older) nodesHaveNoProof() bool { return o < formatProofs }

// agentCannotEncrypt reports whether a node was registered by an agent that is too old for WireGuard. The oldest agents
// report no format at all.
func agentCannotEncrypt(n *api.Node) bool { return agentLevel(n) < formatEncryption }

// Before format 13.

// Processes cannot have user namespaces.
func (o older) processesShareUsers() bool { return o < formatUsers }

// Commands and stored errors have a message, but no reason.
func (o older) reasonsAreOmitted() bool { return o < formatOperations }

// Which operations exclude each other is decided by olderRules, and refusals give different advice.
func (o older) operationsHaveOwnRules() bool { return o < formatOperations }

// Any open deployment and any process other than a copy holds a volume, even a lost one. A volume backup does not.
func (o older) holdersAreCoarse() bool { return o < formatOperations }

// Restores, upgrades and moves have no Course, and deleting their app does not end them.
func (o older) operationsHaveNoCourse() bool { return o < formatOperations }

// Restored data goes into use as soon as it is loaded, without waiting for the users of the old data.
func (o older) restoresSwitchAtOnce() bool { return o < formatOperations }

// A restore fails if its node has begun to drain, and only some copies may return to their data on such a node.
func (o older) drainingNodesRefuseUsers() bool { return o < formatOperations }

// No capacity is reserved for data that is on its way to a node, and tasks do not give way to it.
func (o older) dataReservesNoRoom() bool { return o < formatOperations }

// A volume counts as unused between the end of one copy and the start of its successor.
func (o older) gapsFreeVolumes() bool { return o < formatOperations }

// A dump that finishes after its backup was cancelled or deleted is still recorded.
func (o older) cancelledBackupsResume() bool { return o < formatOperations }

// An undeleted database keeps the archive failures that its deletion caused.
func (o older) undeletedArchivesKeepProblems() bool { return o < formatOperations }

// Tasks do not wait for their database, and a task that fails because the rack stopped its database uses up a try.
func (o older) tasksIgnoreDatabases() bool { return o < formatOperations }

// A job records neither the individual tries of its tasks nor the nodes on which they ran.
func (o older) triesAreUnrecorded() bool { return o < formatOperations }

// The log cannot store which of its peers a node fails to reach.
func (o older) pathsAreUnrecorded() bool { return o < formatOperations }

// A revert cannot go to a standby that has newer data than the primary.
func (o older) revertsSkipStandbys() bool { return o < formatForgotten }

// A deployment does not back up a volume before it gives the volume to a different image.
func (o older) deploymentsSkipVolumeBackups() bool { return o < formatWayBack }

// The rack forgets its old domain when a server is configured with a new one.
func (o older) formerDomainsAreDropped() bool { return o < formatHeld }

// A person who matches several login rules gets only the highest role.
func (o older) tokensHaveOneRole() bool { return o < formatCompany }

// Removing a person neither revokes the other tokens that they know nor withdraws their proposals and approvals.
func (o older) removalLeavesTokens() bool { return o < formatCompany }

// A git connection does not remember the last commit that was deployed or rejected.
func (o older) commitsNeverSettle() bool { return o < formatCompany }

// Previews are not deleted to make room in a team's quota.
func (o older) previewsNeverYield() bool { return o < formatCompany }

// A preview needs no login once its app has stopped making previews.
func (o older) orphanedPreviewsArePublic() bool { return o < formatCompany }

// A pipeline's wait gate only counts time, whether or not any copy is ready.
func (o older) waitGateIgnoresCopies() bool { return o < formatCompany }

// Before format 14.

// The wait gate counts copies of any build, exempts more services, and opens even if nothing runs.
func (o older) waitGateIsLenient() bool { return o < FormatV05 }

// An app's folder of secrets at AWS is that of its current name, even after a rename or if the name was used before.
func (o older) secretFoldersFollowNames() bool { return o < FormatV05 }

// A new app does not get ShortAddresses.
func (o older) appsLackShortAddresses() bool { return o < FormatV05 }

// A rename is not recorded as an operation, and no operation has an app to itself.
func (o older) appsHaveNoOperations() bool { return o < FormatV05 }

// A rename does not update references to the app, and forgets the processes whose files could still be rescued.
func (o older) renamesDropReferences() bool { return o < FormatV05 }

// A build does not store the files and edits of a held manifest, so a rollback or a failure cannot bring them back.
func (o older) buildsKeepNoEdits() bool { return o < FormatV05 }

// A deployment that stops an app does not back up its data.
func (o older) stopsSkipFinalBackup() bool { return o < FormatV05 }

// Backups and volume generations are ranked by their dates, even if a wrong clock put those in the future.
func (o older) datesAreTrusted() bool { return o < FormatV05 }

// An operation may replace restored data before its database has started on it.
func (o older) unstartedDataIsReplaceable() bool { return o < FormatV05 }

// A password change records apps by name instead of by ID, and does not work for a bucket.
func (o older) passwordsAreBasic() bool { return o < FormatV05 }

// The rack deletes no builds or backups to free disk space.
func (o older) nothingIsSpare() bool { return o < FormatV05 }

// The log cannot store the results of a node's self-tests.
func (o older) nodesHaveNoConditions() bool { return o < FormatV05 }

// A node that stops its processes for a shutdown is not marked as Stopping.
func (o older) shutdownsLeaveNoMark() bool { return o < FormatV05 }

// A node whose agent has lost its store keeps the processes that were assigned to it.
func (o older) newStoresKeepProcesses() bool { return o < FormatV05 }

// The sizes of a node's processes cannot add up to more than the node has.
func (o older) nodesNeverOvercommit() bool { return o < FormatV05 }

// A singleton runs without a lease, even if another node could take it over.
func (o older) singletonsHaveNoLease() bool { return o < FormatV05 }

// A build, hook, timer run or one-off is not started again when its node is lost.
func (o older) lostWorkIsFinal() bool { return o < FormatV05 }

// Only files that a node has reported can be rescued from an ended process.
func (o older) rescuesNeedReports() bool { return o < FormatV05 }

// A volume that is not shared is used only by the service that it is named after.
func (o older) servicesKeepTheirNames() bool { return o < FormatV05 }

// Removing a team leaves its shared variables to a later team with the same name.
func (o older) sharedVariablesOutliveTeams() bool { return o < FormatV05 }

// Only its maintenance page shows that a pause belongs to a move to or from AWS.
func (o older) pausesHaveNoReason() bool { return o < FormatV05 }

// Before format 15.

// The rack may delete the only copy of an old backup to free disk space. Format 14 alone allows that.
func (o older) onlyCopiesAreSpare() bool { return o == FormatV05 }

// Deleted apps do not keep their host names, and an app has no first claim to its own addresses.
func (o older) hostsAreUnreserved() bool { return o < FormatV06 }

// Checks for conflicting host names consider only the rack's current domain.
func (o older) formerDomainsAreOpen() bool { return o < FormatV06 }

// Only SetDomain settles the host names below a new domain. ConfigureRack does not.
func (o older) onlySetDomainClaims() bool { return o < FormatV06 }

// A deleted app does not keep its deployments.
func (o older) deletedAppsLoseHistory() bool { return o < FormatV06 }

// A deployment does not pull the images that its build lacks.
func (o older) missingImagesStayMissing() bool { return o < FormatV06 }

// A release that only has resources at AWS cannot be deployed.
func (o older) releasesNeedServices() bool { return o < FormatV06 }

// A certificate does not record when its last order failed.
func (o older) certificateFailuresAreUndated() bool { return o < FormatV06 }

// A task on a silent node is not taken back when the node returns.
func (o older) strandedTasksAreLost() bool { return o < FormatV06 }

// A silent node gets a recovery event when its conditions are cleared.
func (o older) silentNodesRecover() bool { return o < FormatV06 }

// A process does not record why the rack stopped it.
func (o older) stopsHaveNoCause() bool { return o < FormatV06 }

// A successful restore does not keep the notes from loading its backup.
func (o older) restoresDropNotes() bool { return o < FormatV06 }

// Before format 16.

// Builds, deployments, proposals and jobs have no Sequence. They are ordered by their times, and then by their IDs.
func (o older) clocksOrderRecords() bool { return o < FormatV07 }

// Apps are open to each other unless a manifest, a team or an admin closes them.
func (o older) appsAreOpen() bool { return o < FormatV07 }

// A rack encrypts only on request, does not record that it should not, and gives work to a node that it cannot reach.
// Only balancers are kept off the default port of WireGuard.
func (o older) encryptionIsOptional() bool { return o < FormatV07 }

// The builds of all teams use every registry login, and an app that moves keeps using the private images it has pulled.
func (o older) loginsServeAllTeams() bool { return o < FormatV07 }

// A preview with a copy of real data needs a login only if its settings say so.
func (o older) previewsWithDataAreOpen() bool { return o < FormatV07 }

// A rollback keeps the number of copies, even if they then write to one volume without permission.
func (o older) rollbacksKeepWriters() bool { return o < FormatV07 }

// The errors that Apply stores advise commands by the names that the help no longer lists; see older_advice.go.
func (o older) adviceHasHiddenNames() bool { return o < FormatV07 }

// The words of a message count as its reason if the record states none; see older_reasons.go.
func (o older) reasonsAreInMessages() bool { return o < FormatV07 }

// The volumes of a service with a copy on every node have no backups.
func (o older) perNodeVolumesLackBackups() bool { return o < FormatV07 }

// The rack does not record that an admin has decided against a backup bucket.
func (o older) bucketCannotBeDeclined() bool { return o < FormatV07 }

// The data of a locked preview or trial is disposable, unless the lock was set by LockData.
func (o older) onlyDataLocksProtectCopies() bool { return o < FormatV07 }

// A restore of a database or of whole volumes goes ahead even if the backup that was to precede it cannot be made.
func (o older) restoresGoAheadUnsaved() bool { return o < FormatV07 }

// A restore loads nothing until the backup that precedes it has ended, with its proof. The generation that it replaces
// expires whatever the result of that proof is.
func (o older) restoresAwaitProofs() bool { return o < FormatV07 }

// The strays of an ended copy stay on record after a new volume has taken them.
func (o older) takenStraysStay() bool { return o < FormatV07 }

// The strays of an ended copy can be rescued for a day, and not after its app was deleted.
func (o older) straysStayForADay() bool { return o < FormatV07 }

// The files of a copy on a cordoned node cannot move into a new volume.
func (o older) cordonsPreventHandovers() bool { return o < FormatV07 }

// The hook after a promotion counts as a user of data even while it waits for old copies to end.
func (o older) heldHooksUseData() bool { return o < FormatV07 }

// A drain's move keeps new users from its data while a one-off uses it, although that may never end.
func (o older) drainsClaimBesideOneOffs() bool { return o < FormatV07 }

// The database that proves a backup counts as a user of the first generation on its node.
func (o older) proofsHoldTheFirstGeneration() bool { return o < FormatV07 }

// Retrying a job does not reopen the jobs that were skipped for it.
func (o older) skippedJobsStaySkipped() bool { return o < FormatV07 }
