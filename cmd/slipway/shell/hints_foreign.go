package shell

import "strings"

// foreign has words that people try, and commands and flags of heroku, flyctl and kamal, with commas between them, and
// what to do instead. One such as "pg" also stands for those below it that have no row: "pg:wait", "pg wait". Commands
// of heroku that differ only by their colon need no row.
var foreign = []struct{ commands, hint string }{
	{"cron, crons, crontab, cronjob, cronjobs, schedule, schedules, scheduler, periodic",
		"cron jobs are called timers; use: slipway timers"},
	{"cron add, cron create, timers add, timers create",
		"add it to the manifest (timers), or click Add cron job in the console; see docs/guides/cron.md"},
	{"db, dbs, database, databases, cache", "databases and caches are called resources; use: slipway resources"},
	{"db add, db create, database add, database create", "use: slipway resources add postgres"},
	{"db console, db shell, db connect, database console", "use: slipway resources console RESOURCE"},
	{"backup, snapshot, db backup, database backup", "use: slipway backups create"},
	{"backup list, snapshots, db backups, database backups", "use: slipway backups"},
	{"restore, db restore, database restore", "see: slipway backups restore --help"},
	{"undo, revert", "to undo a deployment, use slipway rollback; to undo a restore, see: slipway backups undo --help"},
	{"migrate, migrations, db migrate, db:migrate",
		"migrations run in a hook of each deployment; see docs/guides/migrations.md"},
	{"storage, disk, disks, uploads", "use: slipway volumes"},
	{"secret, vars, variables", "use: slipway env"},
	{"tls, https", "use: slipway rack certs"},
	{"dns, domain", "use: slipway domains"},
	{"worker, workers", "a worker is a service without a port; to list the services, use: slipway ps services"},
	{"worker add, workers add", "add it to the manifest or the Procfile, or click Add worker in the console"},
	{"staging", "a staging app is a clone; use: slipway apps clone APP --name APP-staging"},
	{"destroy", "use: slipway apps remove NAME"},
	{"volumes remove, volumes delete",
		"remove it from the manifest, in your source or under Settings in the console"},
	{"history", "use: slipway deployments"},
	{"tail", "use: slipway logs"},
	{"bash, sh", "use: slipway exec SERVICE -- sh"},
	{"user, users", "use: slipway rack tokens"},

	{"auth:login, auth login", "use: slipway login ADDRESS"},
	{"auth:logout, auth logout", "use: slipway context logout"},
	{"auth, auth:whoami, auth whoami", "use: slipway context whoami"},
	{"auth:token, auth token, authorizations, access, members, orgs",
		"each person and job has a token; see: slipway rack tokens --help"},
	{"dashboard", "use: slipway console"},
	{"apps:open, apps open", "use: slipway open"},
	{"launch", "write a manifest and a Dockerfile, and then deploy; begin with: slipway init"},
	{"setup, redeploy, app boot, build push, build deliver, container:release", "use: slipway deploy"},
	{"deploy --remote-only, deploy --local-only", "the rack always builds; use: slipway deploy"},
	{"deploy --detach", "use: slipway deploy --wait=false"},
	{"container, container:push", "use: slipway rack images push --help"},
	{"local, local:start", "use: slipway start"},
	{"buildpacks, stack, apps:stacks", "apps are built from a Dockerfile; to write one, use: slipway init"},
	{"pipelines", "see: slipway pipeline --help"},
	{"reviewapps", "use: slipway git previews"},
	{"config validate", "use: slipway apps validate"},
	{"config show", "use: slipway releases manifest v1"},

	{"secrets, secrets list, secrets print, config env", "use: slipway env"},
	{"config:get", "use: slipway env get NAME"},
	{"config:set, config:add, secrets set", "use: slipway env set NAME=VALUE --promote"},
	{"config:unset, config:remove, secrets unset", "use: slipway env unset NAME --promote"},
	{"config:edit", "use: slipway env edit --promote"},
	{"secrets import, env push, envify", "use: slipway env set --promote < .env"},
	{"secrets deploy", "use: slipway promote"},

	{"app details, app containers, details, machine, machines, dyno, checks", "use: slipway ps"},
	{"ps:scale, dyno:scale, scale count, scale show", "use: slipway scale SERVICE=COUNT"},
	{"ps:type, ps:resize, dyno:type, dyno:resize, scale vm, scale memory", "use: slipway scale SERVICE --memory 1024"},
	{"ps:autoscale, autoscale", "set limits and a target in the manifest (scale); see docs/reference/scheduling.md"},
	{"ps:restart, dyno:restart, apps restart, machine restart, machines restart", "use: slipway restart"},
	{"app stop, stop", "use: slipway apps stop"},
	{"app start", "use: slipway scale --reset SERVICE"},
	{"app remove", "use: slipway apps remove NAME"},
	{"app version, app images, apps releases", "use: slipway releases"},
	{"ps:exec, ssh, ssh console", "use: slipway exec SERVICE -- sh"},
	{"app exec, shell, machine run", "use: slipway run SERVICE -- COMMAND"},
	{"run:detached", "use: slipway run SERVICE --detach -- COMMAND"},
	{"ps:copy, sftp, ssh sftp", "use: slipway ps cp SERVICE:PATH TARGET"},
	{"ps:forward", "use: slipway ps proxy --help"},
	{"app logs, accessory logs", "use: slipway logs"},
	{"logs --tail, logs -t, logs --last", "new lines are always followed; use: slipway logs"}, // --tail is --last
	{"logs --no-tail", "use: slipway logs --no-follow"},
	{"logs --num, logs --lines", "use: slipway logs --last 100"},
	{"logs --dyno, logs --ps, logs --roles", "use: slipway logs --service SERVICE"},
	{"maintenance, maintenance:on, app maintenance", "use: slipway apps pause --message TEXT"},
	{"maintenance:off, app live", "use: slipway apps resume"},
	{"audit", "use: slipway events"},
	{"doctor", "use: slipway status"},

	{"addons, accessory, pg, postgres, mpg, redis, mysql",
		"databases are in the manifest (resources); see: slipway resources --help"},
	{"pg:psql, psql, redis:cli, postgres connect, pg connect, mpg connect, redis connect, accessory exec",
		"use: slipway resources console RESOURCE"},
	{"pg:info, redis:info, accessory details", "use: slipway resources info RESOURCE"},
	{"pg:credentials, redis:credentials", "use: slipway resources url RESOURCE"},
	{"pg:backups, postgres backup", "use: slipway backups"},
	{"pg:backups:capture", "use: slipway backups create RESOURCE"},
	{"pg:backups:download, pg:pull", "use: slipway resources export RESOURCE"},
	{"pg:backups:restore", "see: slipway backups restore --help"},
	{"pg:push, postgres import", "use: slipway resources import RESOURCE"},
	{"pg:upgrade", "see: slipway resources upgrade --help"},
	{"volumes create, volumes extend", "use slipway volumes add PATH; see docs/guides/volumes.md"},
	{"volumes snapshots", "use: slipway backups"},

	{"certs:auto, certs add, certs create, rack certs add, rack certs create",
		"the rack requests a certificate for each domain of an app; see: slipway rack certs"},
	{"certs:add, certs:update", "see: slipway rack certs import --help"},
	{"ips", "use: slipway domains"},
	{"regions, server, server bootstrap", "to add machines, use: slipway nodes add USER@HOST; to list them: slipway nodes"},
	{"registry login, container:login", "use: slipway rack registries add SERVER USER"},
	{"prune", "the rack removes old images and containers itself"},
}

// ForeignCommands returns the commands of other platforms that do not exist here, and what to do instead.
func ForeignCommands() map[string]string {
	out := map[string]string{}
	for _, row := range foreign {
		for command := range strings.SplitSeq(row.commands, ", ") {
			out[command] = row.hint
		}
	}
	return out
}
