// Package bucket describes the S3 server that the rack brings. The server itself is in cmd/slipbox.
package bucket

import (
	"fmt"

	"slipway/api"
	"slipway/internal/engines/engine"
)

// Port is the server's port.
const Port = 9000

// NameVariable tells the server the name of its bucket.
const NameVariable = "BUCKET_NAME"

// PublicVariable tells the server which objects need no signature. It is set only if the manifest has the option.
const PublicVariable = "BUCKET_PUBLIC"

// Bucket returns the type s3.
func Bucket() *engine.Engine {
	return &engine.Engine{
		Type: api.TypeBucket, Title: "Bucket (S3)", Family: api.TypeBucket, DefaultName: "files",
		Image: api.BoxImage,

		Scheme: "s3", Port: Port, User: "app", Data: "/data", Memory: 128 * api.MiB,
		Options: []string{"backups", "cpu", "limit", "mem", "public", "schedule", "storage"},

		Env: env, Command: command, Abilities: abilities(),
	}
}

func env(password string) map[string]string {
	return map[string]string{NameVariable: api.BucketName, "BUCKET_USER": "app", "BUCKET_PASSWORD": password}
}

func command(string, int64) []string {
	return []string{api.BoxProgram, "bucket", fmt.Sprint(":", Port), "/data"}
}

func abilities() engine.Abilities {
	files := engine.No("its files are backed up and checked as a volume")
	builtIn := engine.No(engine.IsBuiltIn)
	noSessions := engine.No(engine.NoSessions)
	return engine.Abilities{
		Console:     engine.No("any S3 client can open it"),
		Dump:        engine.Dump{Ability: files},
		Prove:       files,
		Archive:     engine.Archive{Ability: files},
		Standbys:    engine.No(engine.NoStandbys),
		NewPassword: engine.NewPassword{Ability: engine.Yes(), Command: []string{api.BoxProgram, "keys"}},
		Upgrade:     engine.Upgrade{Ability: builtIn},
		TLS:         engine.TLS{Ability: engine.No("the router serves it over HTTPS")},
		Pooler:      noSessions,
		Connections: noSessions,
		Activity:    noSessions,
		Locks:       noSessions,
		Settings:    engine.Settings{Ability: builtIn},
		OwnLogin:    engine.OwnLogin{Ability: builtIn},
		Compose:     engine.Compose{Ability: builtIn},
	}
}
