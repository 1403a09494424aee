package stack

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"strings"
	"text/template"

	"slipway/api/managed"
	"slipway/api/pattern"
	"slipway/internal/awsjson"
	"slipway/packaging/apt"
)

var (
	//go:embed template.yml
	templateText string
	//go:embed boot.sh
	bootText string
)

// tagStack marks the stack, its machines and their snapshots. Its value is the name of the rack.
const tagStack = "slipway:stack"

// layout is what the template is made from. Without Settings, it has only the network, in which databases stay.
type layout struct {
	*Settings
	stack *Stack
	Zones []string
	// AMI is that of the servers. NodeImage leads to the newest one, unless the user has chosen one.
	AMI, NodeImage string
}

// subnet is the part of the network in one zone, and server a machine with a fixed address. Both count from 1.
type (
	subnet struct {
		Number        int
		Zone, Network string
	}
	server struct {
		Number, Subnet, After int // After is the server that must run before it; 0 for none
		Address               string
	}
)

// Subnets returns one subnet for each zone.
func (l layout) Subnets() (all []subnet) {
	for i, zone := range l.Zones {
		all = append(all, subnet{i + 1, zone, fmt.Sprintf("10.0.%d.0/20", 16*i)})
	}
	return all
}

// Machines returns the servers, spread over the zones.
func (l layout) Machines() (all []server) {
	for i := range l.Servers {
		zone := i % len(l.Zones)
		all = append(all, server{i + 1, zone + 1, i, fmt.Sprintf("10.0.%d.%d", 16*zone, 11+i)})
	}
	return all
}

// Boot returns the user data of a server by its number, or for 0 that of nodes.
func (l layout) Boot(number int) string {
	role, join := "agent", []string{}
	for _, m := range l.Machines() {
		if number == 0 || m.Number < number {
			join = append(join, m.Address+":7420")
		}
	}
	if number > 0 {
		role = "server"
	}
	s := l.stack
	var b strings.Builder
	b.WriteString("#!/bin/sh\n")
	for _, v := range [][2]string{
		{"role", role}, {"resource", fmt.Sprint("Server", number)}, {"join", strings.Join(join, ",")}, {"rack", s.Name},
		{"domain", l.Domain}, {"stack", s.id()}, {"region", s.Region}, {"account", s.number},
		{"bucket", s.aws.Address("s3") + "/" + s.files().name}, {"cloudformation", s.aws.Address("cloudformation")},
	} {
		fmt.Fprintf(&b, "%s='%s'\n", v[0], strings.ReplaceAll(v[1], "'", "%27"))
	}
	script := strings.ReplaceAll(apt.Script+bootText, "\r", "") // Git may have added them on Windows
	return b.String() + commentLine.ReplaceAllString(script, "")
}

// commentLine matches the lines that user data leaves out. A template has up to six copies of it, in 51,200 bytes.
var commentLine = pattern.New(`(?m)^(# .*)?\n`)

// Policy returns the rights of the servers or of the nodes.
func (l layout) Policy(servers bool) managed.Policy {
	s, p := l.stack, managed.Policy{Version: "2012-10-17"}
	arn := "arn:" + managed.Partition(s.Region) + ":"
	allow := func(sid, actions string, resources ...string) {
		p.Statement = append(p.Statement,
			managed.Statement{Sid: sid, Effect: "Allow", Action: strings.Fields(actions), Resource: resources})
	}
	files, backups := arn+"s3:::"+s.files().name+"/", arn+"s3:::"+s.backups().name
	here := ":" + s.Region + ":" + s.number + ":"
	allow("Join", "s3:GetObject", files+packageFile, files+agentFile)
	allow("Fail", "s3:PutObject", files+failedFolder+"*")
	allow("Logs", "logs:CreateLogGroup logs:CreateLogStream logs:PutLogEvents logs:PutRetentionPolicy",
		arn+"logs"+here+"log-group:/slipway/*")
	// The policy of AWS for Session Manager would also let nodes read every parameter.
	allow("Shell", "ssm:UpdateInstanceInformation ssmmessages:CreateControlChannel ssmmessages:CreateDataChannel "+
		"ssmmessages:OpenControlChannel ssmmessages:OpenDataChannel", "*")
	if !servers {
		return p
	}
	allow("Tokens", "s3:PutObject", files+agentFile, files+serverFile, files+adminFile, files+trustFile)
	allow("JoinAsServer", "s3:GetObject", files+serverFile)
	allow("Signal", "cloudformation:SignalResource", arn+"cloudformation"+here+"stack/"+s.id()+"/*")
	// The servers may extend locks and read old versions, but can neither delete a version nor bypass a lock.
	allow("Backups", "s3:AbortMultipartUpload s3:DeleteObject s3:GetObject s3:GetObjectRetention s3:GetObjectVersion "+
		"s3:PutObject s3:PutObjectRetention", backups+"/*")
	allow("BackupBucket", "s3:GetBucketLocation s3:GetBucketObjectLockConfiguration s3:GetBucketPublicAccessBlock "+
		"s3:GetBucketVersioning s3:GetLifecycleConfiguration s3:ListBucket s3:ListBucketVersions", backups)
	if l.HostedZone != "" {
		allow("Records", "route53:ChangeResourceRecordSets route53:ListResourceRecordSets",
			arn+"route53:::hostedzone/"+l.HostedZone)
		allow("Zones", "route53:GetChange route53:ListHostedZonesByName", "*")
	}
	p.Statement = append(p.Statement, managed.LeastPolicyIn(s.Region).Statement...)
	return p
}

// render returns the template.
func (l layout) render() (string, error) {
	s := l.stack
	ec2 := "ec2.amazonaws.com"
	if managed.Partition(s.Region) == "aws-cn" {
		ec2 = "ec2." + awsjson.Domain(s.Region)
	}
	t, err := template.New("").Funcs(template.FuncMap{
		"id": s.id, "rack": func() string { return s.Name }, "ec2": func() string { return ec2 },
		"flags": func() string { return l.flags() }, "words": strings.Fields, "join": strings.Join,
		"json": func(v any) (string, error) {
			var b strings.Builder
			to := json.NewEncoder(&b)
			to.SetEscapeHTML(false) // each & and > of a script would take six bytes
			err := to.Encode(v)
			return strings.TrimSpace(b.String()), err
		},
	}).Parse(templateText)
	if err != nil {
		return "", err
	}
	var b strings.Builder
	err = t.Execute(&b, l)
	return b.String(), err
}
