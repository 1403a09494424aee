package bubble

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"slipway/api"
	"slipway/api/client"
	"slipway/e2e/awsfake"
	"slipway/e2e/need"
)

// placesAre checks where the resources of an app are, and that its service has their URLs.
func (r *rack) placesAre(app api.AppName, want string) {
	r.t.Helper()
	list, err := r.Resources(r.ctx, app)
	r.must(nil, err)
	var all []string
	for _, one := range list {
		if isUsual(one.Name.Service()) {
			continue
		}
		all = append(all, fmt.Sprint(one.Name, " ", one.Place))
		if got := r.variable(app, strings.ToUpper(string(one.Name))+"_URL"); got == "" || got != one.URL {
			r.t.Errorf("%s has the URL %q, and its service gets %q", one.Name, one.URL, got)
		}
	}
	if got := strings.Join(all, ", "); got != want {
		r.t.Errorf("%s has: %s; want: %s", app, got, want)
	}
}

// TestAResourceStaysWhereItWasCreated, whatever becomes of the account and its default.
func TestAResourceStaysWhereItWasCreated(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		resources := []string{"db: {type: rds-postgres, options: {class: db.m5.large}}", "files: {type: s3}", "plain: {type: redis}"}
		images := []string{"web", "resource-db", "resource-files", "resource-plain"}
		r.must(r.CreateApp(r.ctx, "shop"))
		r.deployImages("shop", atAWS(resources...), images...)
		r.placesAre("shop", "db rack, files rack, plain rack")
		r.types("slipway resources info db -a shop", "rds-postgres", "rack")
		r.fine()

		byDefault := account
		byDefault.Default = true
		r.must(r.SetAWS(r.ctx, byDefault, awsfake.SecretKey))
		resources = append(resources, "later: {type: postgres}", "own: {type: postgres, image: postgres}")
		images = append(images, "resource-own")
		r.deployImages("shop", atAWS(resources...), images...)
		const mixed = "db rack, files rack, plain rack, later aws, own rack"
		r.placesAre("shop", mixed)
		r.fails(api.CodeConflict, "app shop has resources at AWS")(nil, r.RemoveAWS(r.ctx))

		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		r.deployImages("shop", atAWS(resources...), images...)
		succeeded(r, r.set("shop", map[string]string{"VERSION": "two"}))
		r.placesAre("shop", mixed)
		r.types("slipway apps clone shop --name staging")
		r.placesAre("staging", mixed)
		if shop, staging := r.variable("shop", "FILES_PASS"), r.variable("staging", "FILES_PASS"); shop == staging ||
			r.variable("staging", "AWS_SECRET_ACCESS_KEY") != staging ||
			!strings.Contains(r.variable("staging", "AWS_ENDPOINT_URL_S3"), "resource-files.staging.") {
			t.Errorf("the clone has no bucket of its own: %s", r.variable("staging", "FILES_URL"))
		}

		succeeded(r, r.deploy("other", atAWS(resources...)))
		r.placesAre("other", "db aws, files aws, plain rack, later rack, own rack")
	})
}

func TestALinkWithoutAURLRefusesTheDeployment(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.CreateApp(r.ctx, "shop"))
		build := client.Build{Manifest: atAWS("jobs: {type: sqs}"), ManifestFile: "slipway.yml",
			Options: api.BuildOptions{Promote: true}}
		for _, way := range []string{"slipway env set JOBS_URL=", "slipway rack aws set", "remove it from the service"} {
			r.fails(api.CodeConflict, way)(r.CreateBuild(r.ctx, "shop", build))
		}
		r.types("slipway env set JOBS_URL=https://queue.example/jobs -a shop")
		succeeded(r, r.deploy("shop", build.Manifest))
		r.placesAre("shop", "jobs ")
	})
}

// TestABucketAtAWSBringsItsKeys: also if answers are lost. They end with the bucket.
func TestABucketAtAWSBringsItsKeys(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		lost := 0
		r.cloud.SetFault(func(action string) awsfake.Fault {
			if action != "iam:CreateAccessKey" || lost == 4 {
				return awsfake.None
			}
			lost++
			return awsfake.Lost
		})
		succeeded(r, r.deploy("shop", atAWS("files: {type: s3}")))
		name := r.variable("shop", "FILES_NAME")
		keys, key := r.cloud.KeysOf(name), r.variable("shop", "AWS_ACCESS_KEY_ID")
		if keys[key] == "" || r.variable("shop", "FILES_URL") != "s3://"+name || keys[key] != r.variable("shop", "AWS_SECRET_ACCESS_KEY") ||
			r.variable("shop", "AWS_REGION") != awsfake.Region || r.variable("shop", "AWS_ENDPOINT_URL_S3") != "" {
			t.Errorf("bucket %s takes %v, and its app has %s", name, keys, r.variable("shop", "FILES_URL"))
		}
		succeeded(r, r.deployAnyway("shop", manifest(1, "")))
		r.types("slipway resources remove files --yes -a shop")
		if users := r.cloud.Users(); len(users) > 0 {
			t.Errorf("these users are left: %v", users)
		}

		r.deny("iam:")
		succeeded(r, r.deploy("old", atAWS("files: {type: s3}")))
		r.types("slipway events --last 20 -a old", "its app has no keys")
	})
}

const mailing = `resources: {mail: {type: smtp}}
services:
  web: {image: app, port: 3000, resources: [mail], environment: ["*", "RELAY=${MAIL_HOST}"]}
`

func TestACloneGetsTheMailboxWhateverIsSet(t *testing.T) {
	const provider = "smtp://shop:secret@mail.example:587"
	inBubble(t, []string{"n1"}, func(r *rack) {
		sendsTo := func(app api.AppName, want string) {
			t.Helper()
			at, _ := url.Parse(r.variable(app, "MAIL_URL"))
			if at.Hostname() != want || r.variable(app, "RELAY") != want {
				t.Errorf("%s sends to %s and %s, want %s", app, at, r.variable(app, "RELAY"), want)
			}
			time.Sleep(time.Minute) // virtual time
			runs := len(r.processes(app)) == 2
			if runs != (want == "resource-mail") {
				t.Errorf("%s runs %s", app, r.picture())
			}
		}
		r.must(r.CreateApp(r.ctx, "shop"))
		r.types("slipway env set MAIL_URL=" + provider + " -a shop")
		r.deployImages("shop", mailing, "web", "resource-mail")
		sendsTo("shop", "mail.example")
		r.fine()

		r.types("slipway apps clone shop --name staging")
		sendsTo("staging", "resource-mail")
		if env, _, err := r.Env(r.ctx, "staging", ""); err != nil || env["MAIL_URL"] != "" {
			t.Errorf("the clone has %v: %v", env, err)
		}
		r.types("slipway env set MAIL_URL="+provider+" --promote -a staging", "MAIL_URL has no effect here")
		sendsTo("staging", "resource-mail")

		r.types("slipway env unset MAIL_URL --promote -a shop", "delivers nothing")
		sendsTo("shop", "resource-mail")
	})
}

func TestTheVariablesOfASessionEndWithIt(t *testing.T) {
	inBubble(t, []string{"n1"}, func(r *rack) {
		const text = `services: {web: {image: app, port: 3000, environment: [GREETING=default, KEY=none]}}`
		succeeded(r, r.deploy("shop", text))
		succeeded(r, r.set("shop", map[string]string{"KEY": "of the app"}))
		succeeded(r, r.deployWith("shop", text, api.BuildOptions{Development: true,
			Args: map[string]string{api.SessionArgument: `{"GREETING": "mine", "KEY": "mine"}`}}))
		has := func(want string) {
			t.Helper()
			if got := r.variable("shop", "GREETING") + ", " + r.variable("shop", "KEY"); got != want {
				t.Errorf("the process has %s, want %s", got, want)
			}
		}
		has("mine, mine")
		succeeded(r, r.set("shop", map[string]string{"OTHER": "1"}))
		has("mine, mine")
		succeeded(r, r.deploy("shop", text))
		has("default, of the app")
	})
}

func TestAFileSystemInTheRackIsASharedVolume(t *testing.T) {
	need.Root(t) // the agent mounts a subdirectory
	inBubble(t, []string{"n1", "n2"}, func(r *rack) {
		const text = `resources: {shared: {type: efs}}
services:
  web: {image: app, port: 3000, scale: 2, volumeOptions: [{nfs: {server: shared, path: /, mountPath: /data}}]}
  worker: {image: app, resources: [shared], volumeOptions: [{nfs: {server: shared, path: /in, mountPath: /in}}]}
`
		succeeded(r, r.deploy("shop", text))
		v := r.together("shop", 3)
		r.put(v, "efs-shared/a", "kept")
		r.must(r.SetAWS(r.ctx, account, awsfake.SecretKey))
		succeeded(r, r.deploy("shop", text))
		r.has(r.together("shop", 3), "efs-shared/a", "kept")
		if names := r.cloud.Names(); len(names) > 0 {
			t.Errorf("AWS has got %v", names)
		}
	})
}
