package detect

import (
	"cmp"
	"slices"
)

// mongoURL returns the address of the service that mongoService adds.
func (l *detector) mongoURL() string {
	return "mongodb://app:${MONGO_ROOT_PASSWORD}@mongodb:27017/app?authSource=admin" +
		when(l.hasTransactions(), "&directConnection=true")
}

// hasTransactions reports whether the app needs them of MongoDB, which has them only as a replica set.
func (l *detector) hasTransactions() bool {
	return l.mentions(`provider\s*=\s*"mongodb"`, ".prisma")
}

// The commands for a replica set of one server. It wants a key for its members, and the first check founds it.
const (
	mongoStart = "sh -c 'head -c 48 /dev/urandom | base64 > /tmp/key && chown mongodb /tmp/key && chmod 400 /tmp/key && " +
		"exec docker-entrypoint.sh mongod --replSet rs0 --keyFile /tmp/key --bind_ip_all'"
	mongoCheck = `mongosh --quiet -u app -p "$MONGO_INITDB_ROOT_PASSWORD" --eval 'try { rs.status() } catch { ` +
		`rs.initiate({_id: "rs0", members: [{_id: 0, host: "localhost:27017"}]}) }; quit(db.hello().isWritablePrimary ? 0 : 1)'`
)

// mongoService runs MongoDB as a service with a volume, because there is no such type of resource.
func (l *detector) mongoService() {
	r := l.resource("mongodb")
	if r == nil {
		return
	}
	if p := (packageJSON{l.loosely("package.json"), "."}); older(p.version("mongoose"), "5.7") ||
		older(p.version("mongodb"), "3.3") {
		r.Version = "4.4"
		l.decide("MongoDB 4.4", "newer ones do not understand the driver in package.json")
	}
	for i := range l.Services {
		l.Services[i].After = "[mongodb]"
	}
	l.Services = append(l.Services, Service{
		Name: "mongodb", Image: "mongo:" + cmp.Or(r.Version, "7"), Port: 27017, Private: true, Memory: 1024,
		Volumes:     []string{"mongodb:/data/db", "mongodb-config:/data/configdb"},
		Environment: []string{"MONGO_INITDB_ROOT_USERNAME=app", "MONGO_INITDB_ROOT_PASSWORD=${MONGO_ROOT_PASSWORD}"},
	})
	if s := &l.Services[len(l.Services)-1]; l.hasTransactions() {
		s.Image, s.Command, s.Probe = "mongo:7", mongoStart, mongoCheck
		l.decide("MongoDB as a replica set", "the app uses transactions")
	}
	l.Resources = slices.DeleteFunc(l.Resources, func(r Resource) bool { return r.Name == "mongodb" })
	l.generate("MONGO_ROOT_PASSWORD", 0, "MongoDB")
	if !l.hasValue(l.mongoURL()) {
		l.set("MONGODB_URL", l.mongoURL(), "MongoDB")
		l.check("the app gets the address of MongoDB in MONGODB_URL: rename that in slipway.yml if it reads another")
	}
}

// hasValue reports whether a variable of the manifest has a value.
func (l *detector) hasValue(value string) bool {
	return slices.ContainsFunc(sorted(l.env), func(name string) bool { return l.env[name].value == value })
}
