package detect

import (
	"slices"

	"slipway/internal/upstream"
)

// MongoName is the name of the service or the resource that runs MongoDB.
const MongoName = "mongodb"

// needsMongoService reports whether the app's driver needs MongoDB 4.4, which is too old to run as a resource. A live
// app keeps what it has, because its data would not follow.
func (l *detector) needsMongoService() bool {
	if l.MongoService != nil {
		return *l.MongoService
	}
	p := packageJSON{l.loosely("package.json"), "."}
	return older(p.version("mongoose"), "5.7") || older(p.version("mongodb"), "3.3")
}

// mongoURL returns the value for a variable from which the app reads MongoDB's address.
func (l *detector) mongoURL() string {
	if l.needsMongoService() {
		return "mongodb://app:${MONGO_ROOT_PASSWORD}@mongodb:27017/app?authSource=admin"
	}
	return "${MONGODB_URL}"
}

// checkMongoDB makes sure that the app can find its MongoDB and talk to it.
func (l *detector) checkMongoDB() {
	if l.resource("mongodb") == nil {
		return
	}
	if !l.reads("MONGODB_URL") && !l.hasValue(l.mongoURL()) {
		l.declare("MONGODB_URL", variable{value: l.mongoURL()})
		l.check("the app gets MongoDB's address in MONGODB_URL: if it reads another variable, add NAME=%s under "+
			"environment in slipway.yml", l.mongoURL())
	}
	if l.needsMongoService() {
		l.runOldMongoDB()
	}
}

// runOldMongoDB replaces the resource with a service that has a volume.
func (l *detector) runOldMongoDB() {
	if l.MongoService == nil {
		l.check("the driver in package.json needs MongoDB 4.4, which runs as a service and is backed up only as files: " +
			"to get a resource with tested backups, update the driver before the first deployment")
	}
	for i := range l.Services {
		l.Services[i].After = "[mongodb]"
	}
	l.Services = append(l.Services, Service{
		Name: "mongodb", Image: upstream.OldMongo, Port: 27017, Private: true, Memory: 1024,
		Volumes:     []string{"mongodb:/data/db", "mongodb-config:/data/configdb"},
		Environment: []string{"MONGO_INITDB_ROOT_USERNAME=app", "MONGO_INITDB_ROOT_PASSWORD=${MONGO_ROOT_PASSWORD}"},
	})
	l.Resources = slices.DeleteFunc(l.Resources, func(r Resource) bool { return r.Name == "mongodb" })
	l.generate("MONGO_ROOT_PASSWORD", 0, "MongoDB")
}

// hasValue reports whether a variable of the manifest has a value.
func (l *detector) hasValue(value string) bool {
	return slices.ContainsFunc(sorted(l.env), func(name string) bool { return l.env[name].value == value })
}
