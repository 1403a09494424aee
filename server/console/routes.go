package console

import (
	"net/http"

	"slipway/api"
)

// The tables in this file have every address behind the sign-in, by its path below Path. testdata/rights.txt is made
// from them.

// view makes a page for a request.
type view func(l *call) (*page, error)

// views returns the pages.
func views() map[string]view {
	return map[string]view{
		"{$}":          showRack,
		"events":       showEvents,
		"deleted":      showDeleted,
		"nodes":        showNodes,
		"nodes/{node}": showNode,
		"pools":        showPools,
		"risks":        showRisks,
		"certificates": showCertificates,
		"alerts":       showAlerts,
		"drains":       showDrains,
		"teams":        showTeams,
		"tokens":       showTokens,

		"new":              showNewApp,
		"new/repository":   showRepositories,
		"new/templates":    showTemplates,
		"manual/{page...}": showManual,

		"apps/{app}":                           showApp,
		"apps/{app}/deployments":               showHistory,
		"apps/{app}/builds":                    showHistory, // for bookmarks, as the next one
		"apps/{app}/releases":                  showHistory,
		"apps/{app}/deployments/{id}":          showDeployment,
		"apps/{app}/builds/{id}":               showBuild,
		"apps/{app}/releases/{id}":             showRelease,
		"apps/{app}/proposals":                 showProposals,
		"apps/{app}/proposals/{id}":            showProposal,
		"apps/{app}/variables":                 showVariables,
		"apps/{app}/domains":                   showDomains,
		"apps/{app}/data":                      showData,
		"apps/{app}/databases/{resource}":      showDatabase,
		"apps/{app}/timers":                    showTimers,
		"apps/{app}/git":                       showGit,
		"apps/{app}/jobs":                      showJobs,
		"apps/{app}/logs":                      showLogs,
		"apps/{app}/why":                       showWhy,
		"apps/{app}/events":                    showEvents,
		"apps/{app}/settings":                  showSettings,
		"apps/{app}/processes/{process}/shell": showShell,
	}
}

// download answers with a file. After its first byte, an error breaks the connection.
type download func(l *call, w http.ResponseWriter) error

// downloads returns the files.
func downloads() map[string]download {
	return map[string]download{
		"cli/{file}/download":             downloadCLI,
		"apps/{app}/logs/download":        downloadLogs,
		"apps/{app}/builds/{id}/download": downloadBuildLog,
		"apps/{app}/data/download":        downloadBackup,
	}
}

// action is something that a user can do. GET shows its form, and POST does it.
type action struct {
	// needs is the least role. It only spares others a form in vain: the control API decides.
	needs string
	ask   func(l *call) (*form, error)
	// files means that the form has a source. The bodies of other forms are small.
	files bool
}

// actions returns what users can do.
func actions() map[string]action {
	deployer := func(ask func(l *call) (*form, error)) action { return action{needs: api.RoleDeployer, ask: ask} }
	admin := func(ask func(l *call) (*form, error)) action { return action{needs: api.RoleAdmin, ask: ask} }
	governor := func(ask func(l *call) (*form, error)) action { return action{needs: api.RoleTeamAdmin, ask: ask} }
	return map[string]action{
		"new/upload":   {needs: api.RoleDeployer, ask: askNewUpload, files: true},
		"new/compose":  {needs: api.RoleDeployer, ask: askNewCompose, files: true},
		"new/template": {needs: api.RoleDeployer, ask: askNewTemplate, files: true},
		"new/connect":  deployer(askNewRepository),
		"new/image":    deployer(askNewImage),
		"new/database": deployer(askNewDatabase),
		"new/host":     admin(askAddGitHost),

		"apps/{app}/manifest/edit":     deployer(askEditManifest),
		"apps/{app}/manifest/database": deployer(askAddDatabase),
		"apps/{app}/manifest/volume":   deployer(askAddVolume),
		"apps/{app}/manifest/port":     deployer(askSetPort),
		"apps/{app}/manifest/variable": deployer(askDeliver),

		"apps/{app}/manifest/worker":           deployer(askAddWorker),
		"apps/{app}/manifest/cron":             deployer(askAddCronJob),
		"apps/{app}/manifest/migration":        deployer(askSetMigration),
		"apps/{app}/manifest/edit-worker":      deployer(askEditWorker),
		"apps/{app}/manifest/edit-cron":        deployer(askEditCronJob),
		"apps/{app}/manifest/remove-worker":    deployer(askRemoveWorker),
		"apps/{app}/manifest/remove-cron":      deployer(askRemoveCronJob),
		"apps/{app}/manifest/remove-migration": deployer(askRemoveMigration),

		"apps/{app}/deploy": {needs: api.RoleDeployer, ask: askDeploy, files: true},

		"apps/{app}/rollback": deployer(askRollback),
		"apps/{app}/promote":  deployer(askPromote),
		"apps/{app}/cancel":   deployer(askCancel),
		"apps/{app}/continue": deployer(askContinue),
		"apps/{app}/scale":    deployer(askScale),
		"apps/{app}/reset":    deployer(askReset),
		"apps/{app}/restart":  deployer(askRestart),
		"apps/{app}/stop":     deployer(askStop),

		"apps/{app}/operations/cancel": deployer(askCancelOperation),

		"apps/{app}/approve":      deployer(askApprove),
		"apps/{app}/reject":       deployer(askReject),
		"apps/{app}/promote-from": deployer(askPromoteFrom),

		"apps/{app}/variables/set":    deployer(askSetVariables),
		"apps/{app}/variables/change": deployer(askChangeVariable),
		"apps/{app}/variables/remove": deployer(askRemoveVariable),
		"apps/{app}/variables/show":   deployer(askShowVariables),

		"apps/{app}/domains/add":    deployer(askAddDomains),
		"apps/{app}/domains/remove": deployer(askRemoveDomain),

		"apps/{app}/data/url":            deployer(askShowURL),
		"apps/{app}/data/end-session":    deployer(askEndSession),
		"apps/{app}/data/backup":         deployer(askBackUp),
		"apps/{app}/data/restore":        deployer(askRestore),
		"apps/{app}/data/restore-time":   deployer(askRestoreTime),
		"apps/{app}/data/backup-volume":  deployer(askBackUpVolume),
		"apps/{app}/data/restore-volume": deployer(askRestoreVolume),
		"apps/{app}/data/backup-all":     deployer(askBackUpApp),
		"apps/{app}/data/restore-all":    deployer(askRestoreApp),
		"apps/{app}/data/revert":         deployer(askRevert),

		"apps/{app}/git/connect":    deployer(askConnectGit),
		"apps/{app}/git/disconnect": deployer(askDisconnectGit),
		"apps/{app}/git/now":        deployer(askDeployGit),
		"apps/{app}/git/pause":      deployer(askPauseGit(true)),
		"apps/{app}/git/resume":     deployer(askPauseGit(false)),
		"apps/{app}/git/previews":   deployer(askPreviews),
		"apps/{app}/git/approve":    deployer(askApprovePreview),

		"apps/{app}/timers/run":     deployer(askRunTimer),
		"apps/{app}/timers/suspend": deployer(askSuspendTimer(true)),
		"apps/{app}/timers/resume":  deployer(askSuspendTimer(false)),
		"apps/{app}/jobs/cancel":    deployer(askCancelJob),
		"apps/{app}/jobs/retry":     deployer(askRetryJob),

		"apps/{app}/stop-all": deployer(askStopApp),
		"apps/{app}/start":    deployer(askStartApp),
		"apps/{app}/rename":   deployer(askRename),
		"apps/{app}/pause":    deployer(askPause),
		"apps/{app}/resume":   deployer(askResume),
		"apps/{app}/clone":    deployer(askClone),
		"apps/{app}/expire":   deployer(askExpire),
		"apps/{app}/delete":   deployer(askDelete),
		"apps/{app}/lock":     governor(askLock(true)),
		"apps/{app}/unlock":   governor(askLock(false)),
		"deleted/undelete":    deployer(askUndelete),

		"nodes/{node}/cordon":   admin(askCordon),
		"nodes/{node}/uncordon": admin(askUncordon),
		"nodes/{node}/drain":    admin(askDrainNode),
		"nodes/{node}/change":   admin(askChangeNode),
		"nodes/{node}/remove":   admin(askRemoveNode),
		"pools/change":          admin(askChangePool),

		"certificates/authority": admin(askAuthority),
		"certificates/import":    admin(askImportCertificate),
		"certificates/renew":     admin(askRenewCertificate),
		"certificates/remove":    admin(askRemoveCertificate),

		"alerts/add":         deployer(askAddChannel), // of the rack: admins
		"alerts/edit":        deployer(askEditChannel),
		"alerts/test":        deployer(askTestChannel),
		"alerts/remove":      deployer(askRemoveChannel),
		"alerts/silence":     deployer(askSilence),
		"alerts/end-silence": deployer(askEndSilence),

		"drains/add":    admin(askAddDrain),
		"drains/edit":   admin(askEditDrain),
		"drains/test":   admin(askTestDrain),
		"drains/remove": admin(askRemoveDrain),

		"tokens/invite": governor(askInvite),
		"tokens/create": governor(askCreateToken),
		"tokens/remove": governor(askRemoveToken),
	}
}
