package awsfake

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// How long RDS takes.
const (
	createTakes = 8 * time.Minute
	modifyTakes = 6 * time.Minute
	deleteTakes = 5 * time.Minute
)

// database is an instance of RDS.
type database struct {
	values   map[string]string // as in DBInstance
	pending  map[string]string
	tags     map[string]string
	password string
	group    string   // of parameters
	network  []string // its subnets and security groups
	reboots  bool     // its group of parameters has changed since it started
	origin   string   // see Origin
	trouble  string   // a state that does not end by itself; "" for none
	at       address
	created  time.Time
	until    time.Time // while it is modified
	deleted  time.Time // zero if it is not
}

var (
	validID       = regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9-]{0,62}$`)
	validPassword = regexp.MustCompile(`^[^/"@ ]{8,41}$`)
	// The last version of each engine is the default, and is newer than the rack's tools.
	versions = map[string][]string{
		"postgres": {"14.13", "15.8", "16.4", "17.2", "18.1", "19.0"}, "mysql": {"8.0.39", "8.4.3", "9.7.0"},
		"mariadb": {"10.11.9", "11.4.3", "11.8.3"},
	}
)

// newest returns the version that AWS chooses for a prefix; "" for none.
func newest(engine, prefix string) string {
	for i := len(versions[engine]) - 1; i >= 0; i-- {
		if v := versions[engine][i]; prefix == "" || strings.HasPrefix(v+".", prefix+".") {
			return v
		}
	}
	return ""
}

// state returns the state of a database, and applies what was pending when its time has come.
func (c *Cloud) state(d *database) string {
	now := c.Now()
	switch {
	case !d.deleted.IsZero():
		return "deleting"
	case !c.Instant && now.Before(d.created.Add(createTakes)) || !c.runs(d.instance(), &d.at):
		return "creating"
	case !c.Instant && now.Before(d.created.Add(createTakes+time.Minute)):
		return "backing-up"
	case now.Before(d.until):
		return cmp.Or(d.trouble, "modifying")
	}
	if d.pending["AllocatedStorage"] != "" && d.trouble == "storage-full" {
		d.trouble = ""
	}
	maps.Copy(d.values, d.pending)
	d.pending = map[string]string{}
	return cmp.Or(d.trouble, "available")
}

func (d *database) instance() Instance {
	return Instance{ID: d.values["DBInstanceIdentifier"], Engine: d.values["Engine"], User: d.values["MasterUsername"],
		Password: d.password, Database: d.values["DBName"], Parameters: d.group}
}

// Password returns the password of a database.
func (c *Cloud) Password(id string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.databases[id].password
}

// find returns a database that is visible by now.
func (c *Cloud) find(id string) (*database, *refusal) {
	d := c.databases[id]
	if d != nil && !d.deleted.IsZero() && !c.Now().Before(d.deleted.Add(deleteTakes)) {
		delete(c.databases, id)
		d = nil
	}
	if d == nil || c.Now().Before(d.created.Add(hidden)) {
		return nil, &refusal{404, "DBInstanceNotFound", "DBInstance " + id + " not found."}
	}
	return d, nil
}

func (c *Cloud) createDatabase(in form) (node, *refusal) {
	id, engine := strings.ToLower(in.text("DBInstanceIdentifier")), in.text("Engine")
	version := newest(engine, in.text("EngineVersion"))
	password, group := in.text("MasterUserPassword"), in.text("DBSubnetGroupName")
	old, _ := c.find(id)
	if old == nil {
		old = c.databases[id] // hidden
	}
	switch {
	case !validID.MatchString(id) || strings.Contains(id, "--") || strings.HasSuffix(id, "-"):
		return nil, refuse("InvalidParameterValue", "Invalid database identifier: %s", id)
	case old != nil:
		return nil, refuse("DBInstanceAlreadyExists", "DB instance already exists")
	case version == "":
		return nil, refuse("InvalidParameterCombination", "Cannot find version %s for %s", in.text("EngineVersion"), engine)
	case !validPassword.MatchString(password):
		return nil, refuse("InvalidParameterValue", "The parameter MasterUserPassword is not a valid password.")
	case len(in.text("MasterUsername")) > 16 || in.text("MasterUsername") == "" || in.text("DBName") == "":
		return nil, refuse("InvalidParameterValue", "The user and the database need a name")
	case group != "" && c.subnets[group] == nil:
		return nil, &refusal{404, "DBSubnetGroupNotFoundFault", "DB subnet group " + group + " does not exist."}
	case in.number("AllocatedStorage") < 20:
		return nil, refuse("InvalidParameterValue", "Invalid storage size for engine name %s", engine)
	case c.Young:
		return nil, refuse("InvalidParameterValue", "Unable to create the resource. Verify that you have permission to create service linked role.")
	case c.Free && in.number("BackupRetentionPeriod") > 1:
		return nil, refuse("FreeTierRestrictionError", "The backup retention period exceeds the maximum for free tier customers.")
	case c.Quota > 0 && len(c.databases) >= c.Quota:
		return nil, refuse("InstanceQuotaExceeded", "The request cannot be processed because it would exceed the maximum number of instances.")
	}
	d := &database{created: c.Now(), password: password, tags: in.tags(), pending: map[string]string{}}
	d.values = map[string]string{
		"DBInstanceIdentifier": id, "Engine": engine, "EngineVersion": version,
		"MasterUsername": in.text("MasterUsername"),
	}
	for _, name := range []string{"DBInstanceClass", "AllocatedStorage", "MultiAZ", "StorageEncrypted",
		"DeletionProtection", "BackupRetentionPeriod", "PubliclyAccessible", "CopyTagsToSnapshot", "StorageType", "Iops",
		"DBName", "PreferredBackupWindow", "MaxAllocatedStorage", "AutoMinorVersionUpgrade"} {
		if value := in.text(name); value != "" {
			d.values[name] = value
		}
	}
	d.group = in.text("DBParameterGroupName")
	rated := d.values["Iops"] != ""
	if no := cmp.Or(c.checkGroup(d.group), checkStorage(d.values, rated), enroll(d.values, in)); no != nil {
		return nil, no
	}
	setBaseline(d.values)
	d.network = append(slices.Clone(c.subnets[group]), in.list("VpcSecurityGroupIds.VpcSecurityGroupId")...)
	if no := in.rest(); no != nil {
		return nil, no
	}
	c.databases[id] = d
	c.created++
	return node{tag("DBInstance", c.describe(d))}, nil
}

// extendedSupport is the default of EngineLifecycleSupport.
const extendedSupport = "open-source-rds-extended-support"

// enroll gives a new database the support that a call asks for. Only MySQL and PostgreSQL have Extended Support.
func enroll(values map[string]string, in form) *refusal {
	asked := in.text("EngineLifecycleSupport")
	switch {
	case values["Engine"] == "mariadb" && asked != "":
		return refuse("InvalidParameterCombination", "EngineLifecycleSupport is not supported for mariadb")
	case values["Engine"] == "mariadb":
		return nil
	case asked != "" && asked != extendedSupport && asked != extendedSupport+"-disabled":
		return refuse("InvalidParameterValue", "Invalid EngineLifecycleSupport: %s", asked)
	case asked == extendedSupport+"-disabled" && strings.HasPrefix(values["EngineVersion"], "8.0."):
		return refuse("InvalidParameterCombination", "Version 8.0 is past the end of standard support")
	}
	values["EngineLifecycleSupport"] = cmp.Or(asked, extendedSupport)
	return nil
}

// describe returns a database as DescribeDBInstances does. It has no endpoint while it is created.
func (c *Cloud) describe(d *database) node {
	state := c.state(d)
	out := node{tag("DBInstanceStatus", state), tag("TagList", tagList(d.tags)),
		tag("DBInstanceArn", rdsARN+"db:"+d.values["DBInstanceIdentifier"])}
	if d.reboots {
		out = append(out, tag("DBParameterGroups", tag("DBParameterGroup",
			node{tag("DBParameterGroupName", d.group), tag("ParameterApplyStatus", "pending-reboot")})))
	}
	for name, value := range d.values {
		out = append(out, tag(name, value))
	}
	var pending node
	for name, value := range d.pending {
		pending = append(pending, tag(name, value))
	}
	out = append(out, tag("PendingModifiedValues", pending))
	if state != "creating" {
		port := map[string]int{"postgres": 5432}[d.values["Engine"]]
		if port == 0 {
			port = 3306
		}
		host := d.values["DBInstanceIdentifier"] + ".abcdefghijkl." + Region + ".rds.amazonaws.com"
		if d.at.host != "" {
			host, port = d.at.host, d.at.port
		}
		out = append(out, tag("Endpoint", node{tag("Address", host), tag("Port", port)}))
	}
	return out
}

func (c *Cloud) listDatabases(in form) (node, *refusal) {
	if id := in.text("DBInstanceIdentifier"); id != "" {
		d, no := c.find(id)
		if no != nil {
			return nil, no
		}
		return node{tag("DBInstances", tag("DBInstance", c.describe(d)))}, nil
	}
	var ids []string
	for id := range c.databases {
		if _, no := c.find(id); no == nil {
			ids = append(ids, id)
		}
	}
	some, next := pageOf(ids, in.text("Marker"))
	var all node
	for _, id := range some {
		all = append(all, tag("DBInstance", c.describe(c.databases[id])))
	}
	out := node{tag("DBInstances", all)}
	if next != "" {
		out = append(out, tag("Marker", next))
	}
	return out, nil
}

func atoi(s string) int {
	n, _ := strconv.Atoi(s) // only numbers are stored
	return n
}

func (c *Cloud) deleteDatabase(in form) (node, *refusal) {
	id, snapshot := in.text("DBInstanceIdentifier"), in.text("FinalDBSnapshotIdentifier")
	d, no := c.find(id)
	skip := in.flag("SkipFinalSnapshot")
	switch {
	case no != nil:
		return nil, no
	case d.values["DeletionProtection"] == "true":
		return nil, refuse("InvalidParameterCombination", "Cannot delete protected DB Instance, please disable deletion protection and try again.")
	case !skip && snapshot == "":
		return nil, refuse("InvalidParameterCombination", "FinalDBSnapshotIdentifier is required unless SkipFinalSnapshot is specified.")
	case c.snapshots[snapshot] != nil:
		return nil, refuse("DBSnapshotAlreadyExists", "Cannot create the snapshot because a snapshot with the identifier %s already exists.", snapshot)
	case c.state(d) == "deleting" || c.state(d) == "creating":
		return nil, refuse("InvalidDBInstanceState", "Instance %s is being created or deleted.", id)
	case !skip && (d.trouble == "failed" || d.trouble == "stopped" || d.trouble == "storage-full" ||
		strings.HasPrefix(d.trouble, "incompatible-")):
		return nil, refuse("InvalidDBInstanceState", "No final snapshot can be made in the state %s.", d.trouble)
	}
	in.flag("DeleteAutomatedBackups")
	if no := in.rest(); no != nil {
		return nil, no
	}
	if !skip {
		c.snapshot(d, snapshot)
		in.needs("CreateDBSnapshot")
	}
	d.deleted = c.Now()
	return node{tag("DBInstance", c.describe(d))}, nil
}

func (c *Cloud) createSubnetGroup(in form) (node, *refusal) {
	name, subnets := in.text("DBSubnetGroupName"), in.list("SubnetIds.SubnetIdentifier")
	in.text("DBSubnetGroupDescription")
	in.tags()
	switch {
	case c.subnets[name] != nil:
		return nil, refuse("DBSubnetGroupAlreadyExists", "The DB subnet group %s already exists.", name)
	case len(subnets) < 2:
		return nil, refuse("DBSubnetGroupDoesNotCoverEnoughAZs", "The DB subnet group doesn't meet Availability Zone (AZ) coverage requirement.")
	}
	c.subnets[name] = subnets
	return node{tag("DBSubnetGroup", node{tag("DBSubnetGroupName", name)})}, nil
}
