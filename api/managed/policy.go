package managed

import "strings"

// Statement is a part of a policy of AWS.
type Statement struct {
	Sid    string `json:"Sid"`
	Effect string `json:"Effect"`
	// Principal is whom the policy of a bucket lets in.
	Principal map[string]string `json:"Principal,omitempty"`
	Action    []string          `json:"Action"`
	Resource  []string          `json:"Resource"`
	// Condition limits the rights further: by operator and key, the value.
	Condition map[string]map[string]string `json:"Condition,omitempty"`
}

func allow(sid string, actions, resources []string) Statement {
	return Statement{Sid: sid, Effect: "Allow", Action: actions, Resource: resources}
}

// on returns a statement that is limited further.
func (s Statement) on(operator, key, value string) Statement {
	s.Condition = map[string]map[string]string{operator: {key: value}}
	return s
}

// Policy lists the rights that the keys of a rack need, as AWS reads them.
type Policy struct {
	Version   string      `json:"Version"`
	Statement []Statement `json:"Statement"`
}

// TagRack is the tag with the ID of the rack. With it, AWS can limit what the keys of a rack may change.
const TagRack = "slipway:rack"

// Partition returns what ARNs of a region have after "arn:".
func Partition(region string) string {
	for _, p := range [][2]string{{"cn-", "aws-cn"}, {"us-gov-", "aws-us-gov"}, {"eusc-", "aws-eusc"}} {
		if strings.HasPrefix(region, p[0]) {
			return p[1]
		}
	}
	return "aws"
}

// LeastPolicyIn returns the fewest rights with which everything works in a region. The rack can change only what begins
// with Prefix or has one of its tags, and read only values in its own folder.
func LeastPolicyIn(region string) Policy {
	all := []Statement{allow("SlipwayLooks", []string{
		"autoscaling:DescribeAutoScalingGroups", "autoscaling:DescribeLifecycleHooks",
		"autoscaling:DescribeScalingActivities", "ec2:DescribeNetworkInterfaces", "ec2:DescribeSecurityGroups",
		"ec2:DescribeSubnets", "ecr:GetAuthorizationToken",
		"elasticache:DescribeCacheClusters", "elasticache:DescribeReplicationGroups",
		"elasticfilesystem:DescribeBackupPolicy", "elasticfilesystem:DescribeFileSystems",
		"elasticfilesystem:DescribeMountTargets",
		"elasticloadbalancing:DescribeTargetGroups", "elasticloadbalancing:DescribeTargetHealth",
		"rds:DescribeDBInstances", "rds:DescribeDBSnapshots", "s3:ListAllMyBuckets", "sns:ListTopics", "sqs:ListQueues",
	}, []string{"*"})}
	in := partition(Partition(region))
	for _, some := range [][]Statement{in.machines(), in.databases(), in.files(), in.others(), in.serviceRoles()} {
		all = append(all, some...)
	}
	return Policy{Version: "2012-10-17", Statement: all}
}

// partition makes the statements for a partition of AWS.
type partition string

// arns completes the ends of ARNs.
func (p partition) arns(ends ...string) (all []string) {
	for _, end := range ends {
		all = append(all, "arn:"+string(p)+":"+end)
	}
	return all
}

// own matches the names of the rack.
const own = Prefix + "*"

// ownBucket matches the names that NewID returns, but not one such as slipway-backups. The right to change the policy
// or the lifecycle of the backup bucket would be enough to destroy backups.
const ownBucket = own + "-????????"

func (p partition) machines() []Statement {
	return []Statement{
		allow("SlipwayPools", []string{
			"autoscaling:CompleteLifecycleAction", "autoscaling:SetDesiredCapacity",
			"autoscaling:TerminateInstanceInAutoScalingGroup",
		}, p.arns("autoscaling:*:*:autoScalingGroup:*:autoScalingGroupName/"+own)),
		allow("SlipwayTargets", []string{
			"elasticloadbalancing:DeregisterTargets", "elasticloadbalancing:RegisterTargets",
		}, p.arns("elasticloadbalancing:*:*:targetgroup/"+own)),
	}
}

func (p partition) databases() []Statement {
	existing := []string{
		"rds:AddTagsToResource", "rds:CreateDBSnapshot", "rds:DeleteDBInstance", "rds:ModifyDBInstance",
		"rds:RestoreDBInstanceFromDBSnapshot", "rds:RestoreDBInstanceToPointInTime",
	}
	return []Statement{
		allow("SlipwayDatabases", append([]string{"rds:CreateDBInstance", "rds:CreateDBSubnetGroup"}, existing...),
			p.arns("rds:*:*:db:"+own, "rds:*:*:snapshot:"+own, "rds:*:*:snapshot:rds:"+own, "rds:*:*:subgrp:"+own,
				"rds:*:*:og:*", "rds:*:*:pg:*", "rds:*:*:subgrp:default")),
		allow("SlipwayImports", existing, p.arns("rds:*:*:db:*", "rds:*:*:snapshot:*")).
			on("Null", "aws:ResourceTag/"+TagImport, "false"),
		// An ARN must not have a wildcard in the place of the type.
		allow("SlipwayCaches", []string{
			"elasticache:AddTagsToResource", "elasticache:CreateCacheCluster", "elasticache:CreateCacheSubnetGroup",
			"elasticache:CreateReplicationGroup", "elasticache:CreateSnapshot", "elasticache:DeleteCacheCluster",
			"elasticache:DeleteReplicationGroup", "elasticache:ListTagsForResource", "elasticache:ModifyCacheCluster",
			"elasticache:ModifyReplicationGroup",
		}, p.arns("elasticache:*:*:cluster:"+own, "elasticache:*:*:replicationgroup:"+own,
			"elasticache:*:*:snapshot:"+own, "elasticache:*:*:subnetgroup:"+own, "elasticache:*:*:parametergroup:*",
			"elasticache:*:*:subnetgroup:default")),
		allow("SlipwayEviction", []string{"elasticache:CreateCacheParameterGroup", "elasticache:ModifyCacheParameterGroup"},
			p.arns("elasticache:*:*:parametergroup:"+own)),
	}
}

// files are for file systems. They have no names, so the rights are for those with the tag of a rack.
func (p partition) files() []Statement {
	return []Statement{
		allow("SlipwayNewFiles", []string{"ec2:CreateNetworkInterface", "elasticfilesystem:CreateFileSystem"},
			[]string{"*"}),
		allow("SlipwayFileTags", []string{"elasticfilesystem:TagResource"}, []string{"*"}).
			on("StringEquals", "elasticfilesystem:CreateAction", "CreateFileSystem"),
		allow("SlipwayFiles", []string{
			"elasticfilesystem:CreateMountTarget", "elasticfilesystem:DeleteFileSystem", "elasticfilesystem:DeleteMountTarget",
			"elasticfilesystem:PutBackupPolicy",
		}, []string{"*"}).on("Null", "aws:ResourceTag/"+TagRack, "false"),
		// The interface of a mount target has no tags. EFS deletes it in the name of the rack.
		allow("SlipwayFileInterfaces", []string{"ec2:DeleteNetworkInterface"}, []string{"*"}).
			on("Bool", "aws:ViaAWSService", "true"),
	}
}

func (p partition) others() []Statement {
	return []Statement{
		allow("SlipwayBuckets", []string{
			"s3:CreateBucket", "s3:DeleteBucket", "s3:GetBucketTagging", "s3:GetBucketVersioning",
			"s3:GetLifecycleConfiguration", "s3:PutBucketCORS", "s3:PutBucketPolicy",
			"s3:PutBucketPublicAccessBlock", "s3:PutBucketVersioning", "s3:PutLifecycleConfiguration", "s3:TagResource",
		}, p.arns("s3:::"+ownBucket)),
		allow("SlipwayBucketUsers", []string{
			"iam:CreateAccessKey", "iam:CreateUser", "iam:DeleteAccessKey", "iam:DeleteUser", "iam:ListAccessKeys",
		}, p.arns("iam::*:user"+UserPath+own)),
		allow("SlipwayQueues", []string{
			"sqs:CreateQueue", "sqs:DeleteQueue", "sqs:GetQueueAttributes", "sqs:GetQueueUrl", "sqs:ListQueueTags",
			"sqs:SetQueueAttributes", "sqs:TagQueue",
		}, p.arns("sqs:*:*:"+own)),
		allow("SlipwayValues", []string{"secretsmanager:GetSecretValue", "ssm:GetParameters"},
			p.arns("secretsmanager:*:*:secret:"+valuesFolder+"/*", "ssm:*:*:parameter/"+valuesFolder+"/*",
				"secretsmanager:*:*:secret:"+teamsFolder+"/*", "ssm:*:*:parameter/"+teamsFolder+"/*")),
		allow("SlipwayTopics", []string{"sns:CreateTopic", "sns:DeleteTopic", "sns:Subscribe", "sns:TagResource"},
			p.arns("sns:*:*:"+own)),
	}
}

// UserPath is the path of the users that the rack creates, one for each bucket. The rack's own user is not there.
const UserPath = "/slipway-buckets/"

// BucketPolicy returns the policy of a bucket, which lets its user work with its objects.
func BucketPolicy(region, account, bucket string) Policy {
	p := partition(Partition(region))
	app := allow("SlipwayApp", []string{
		"s3:AbortMultipartUpload", "s3:DeleteObject*", "s3:GetBucketLocation", "s3:GetObject*", "s3:ListBucket*",
		"s3:ListMultipartUploadParts", "s3:PutObject*",
	}, p.arns("s3:::"+bucket, "s3:::"+bucket+"/*"))
	app.Principal = map[string]string{"AWS": p.arns("iam::" + account + ":user" + UserPath + bucket)[0]}
	return Policy{Version: "2012-10-17", Statement: []Statement{app}}
}

// serviceRoles let AWS create the roles that it needs for the first database, cache and file system of an account.
func (p partition) serviceRoles() (all []Statement) {
	for _, s := range [][2]string{{"Databases", "rds"}, {"Caches", "elasticache"}, {"Files", "elasticfilesystem"}} {
		name := s[1] + ".amazonaws.com"
		all = append(all, allow("SlipwayRoleFor"+s[0], []string{"iam:CreateServiceLinkedRole"},
			p.arns("iam::*:role/aws-service-role/"+name+"/*")).on("StringEquals", "iam:AWSServiceName", name))
	}
	return all
}
