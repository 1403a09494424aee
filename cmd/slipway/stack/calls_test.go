package stack

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file finds the calls to AWS in source code. What it does not understand fails the test.

// iamNames are the names in IAM of the services and calls that have another one in the SDK.
var iamNames = map[string]string{
	"elasticloadbalancingv2": "elasticloadbalancing",
	"s3:ListBuckets":         "s3:ListAllMyBuckets", "s3:PutBucketCors": "s3:PutBucketCORS",
	"s3:PutPublicAccessBlock":            "s3:PutBucketPublicAccessBlock",
	"s3:PutBucketLifecycleConfiguration": "s3:PutLifecycleConfiguration",
	"s3:GetBucketLifecycleConfiguration": "s3:GetLifecycleConfiguration",
	"s3:ListObjectsV2":                   "s3:ListBucket",
	"s3:ListObjectVersions":              "s3:ListBucketVersions",
	"s3:DeleteObjects":                   "s3:DeleteObjectVersion",
}

// pathCalls are the actions of EFS, by the method and the constants in the path.
var pathCalls = map[string]string{
	"Post fileSystems": "CreateFileSystem", "Get fileSystems": "DescribeFileSystems",
	"Delete fileSystems": "DeleteFileSystem", "Post mountTargets": "CreateMountTarget",
	"Get mountTargets": "DescribeMountTargets", "Delete mountTargets": "DeleteMountTarget",
	"Get fileSystems backupPolicies": "DescribeBackupPolicy", "Put fileSystems backupPolicies": "PutBackupPolicy",
}

// minioCalls are the actions that the methods of MinIO's client need, the fields of their options, and the queries of
// requests that are made without it.
var minioCalls = map[string]string{
	"PutObject": "PutObject AbortMultipartUpload", "GetObject": "GetObject", "RemoveObject": "DeleteObject",
	"ListObjectsIter": "ListBucket GetBucketLocation", "GetBucketLifecycle": "GetLifecycleConfiguration",
	"GetBucketVersioning": "GetBucketVersioning", "GetObjectLockConfig": "GetBucketObjectLockConfiguration",
	"GetObjectRetention": "GetObjectRetention", "PutObjectRetention": "PutObjectRetention",

	"PutObjectOptions.DisableContentSha256": "", "PutObjectOptions.SendContentMd5": "",
	"ListObjectsOptions.Prefix": "", "ListObjectsOptions.Recursive": "",
	"ListObjectsOptions.WithVersions": "ListBucketVersions", "GetObjectOptions.VersionID": "GetObjectVersion",
	"PutObjectRetentionOptions.Mode": "", "PutObjectRetentionOptions.RetainUntilDate": "",
	"RemoveObjectOptions.VersionID": "DeleteObjectVersion",

	"?publicAccessBlock=": "GetBucketPublicAccessBlock",
}

var (
	actionName  = regexp.MustCompile(`^[A-Z][a-z]+([A-Z][A-Za-z]*)?$`)
	subresource = regexp.MustCompile(`\?[A-Za-z-]+=?$`)
)

// finder collects the actions that one package needs.
type finder struct {
	t       *testing.T
	set     *token.FileSet
	files   []*ast.File
	actions []string
}

// actionsIn returns the actions that the files of a package need.
func actionsIn(t *testing.T, sources map[string]string) []string {
	f := &finder{t: t, set: token.NewFileSet()}
	for name, text := range sources {
		file, err := parser.ParseFile(f.set, name, text, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		f.files = append(f.files, file)
	}
	f.each(func(file *ast.File, in *ast.FuncDecl, n ast.Node) {
		f.sdk(file, n)
		f.ownClient(in, n)
		if len(imports(file, "github.com/minio/minio-go/")) > 0 {
			f.minio(n)
		}
	})
	slices.Sort(f.actions)
	return slices.Compact(f.actions)
}

// each visits every node in every function.
func (f *finder) each(visit func(*ast.File, *ast.FuncDecl, ast.Node)) {
	for _, file := range f.files {
		for _, d := range file.Decls {
			if in, ok := d.(*ast.FuncDecl); ok {
				for n := range ast.Preorder(in) {
					visit(file, in, n)
				}
			}
		}
	}
}

func (f *finder) add(service, action string) {
	if other := iamNames[service]; other != "" {
		service = other
	}
	action = service + ":" + action
	if other := iamNames[action]; other != "" {
		action = other
	}
	f.actions = append(f.actions, action)
}

func (f *finder) unknown(n ast.Node, what string) {
	f.t.Errorf("%s: cannot tell which IAM action %s needs; add it to calls_test.go", f.set.Position(n.Pos()), what)
}

// imports returns the packages with a prefix that a file imports, by their names in the file.
func imports(file *ast.File, prefix string) map[string]string {
	all := map[string]string{}
	for _, i := range file.Imports {
		if from := literal(i.Path); strings.HasPrefix(from, prefix) {
			name := path.Base(from)
			if i.Name != nil {
				name = i.Name.Name
			}
			all[name] = path.Base(from)
		}
	}
	return all
}

// literal returns the text of a string literal; "" for all else.
func literal(n ast.Node) string {
	lit, ok := n.(*ast.BasicLit)
	if !ok {
		return ""
	}
	text, _ := strconv.Unquote(lit.Value) // a number gives ""
	return text
}

// sdk finds the calls of the SDK's modules by the types of their inputs.
func (f *finder) sdk(file *ast.File, n ast.Node) {
	const modules = "github.com/aws/aws-sdk-go-v2/service/"
	switch n := n.(type) {
	case *ast.SelectorExpr:
		if action, ok := strings.CutSuffix(n.Sel.Name, "Input"); ok {
			if service := imports(file, modules)[types.ExprString(n.X)]; service != "" {
				f.add(service, action)
			}
		}
	case *ast.CallExpr:
		method, ok := n.Fun.(*ast.SelectorExpr)
		if ok && method.Sel.IsExported() && len(n.Args) == 2 && types.ExprString(n.Args[1]) == "nil" &&
			len(imports(file, modules)) > 0 {
			f.unknown(n, method.Sel.Name+" without an input")
		}
	}
}

// ownClient finds the calls of internal/awsjson.
func (f *finder) ownClient(in *ast.FuncDecl, n ast.Node) {
	switch n := n.(type) {
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok && method.Sel.Name == "Query" && len(n.Args) == 5 {
			f.named(in, literal(n.Args[1]), n.Args[2])
		}
	case *ast.CompositeLit:
		if n.Type == nil || !slices.Contains([]string{"awsjson.Call", "awsjson.Request"}, types.ExprString(n.Type)) {
			return
		}
		switch fields := fieldsOf(n); {
		case fields["Action"] != nil:
			f.named(in, literal(fields["Service"]), fields["Action"])
		case literal(fields["Service"]) == "elasticfilesystem":
			f.callers(in, "method", func(_ *ast.FuncDecl, args []ast.Expr) { f.byPath(args[0], args[1]) })
		default:
			f.unknown(n, "this request")
		}
	}
}

func fieldsOf(n *ast.CompositeLit) map[string]ast.Expr {
	fields := map[string]ast.Expr{}
	for _, e := range n.Elts {
		if pair, ok := e.(*ast.KeyValueExpr); ok {
			fields[types.ExprString(pair.Key)] = pair.Value
		}
	}
	return fields
}

// named follows the name of an action to its literals: through the parameters of helpers, or to a table in the function.
func (f *finder) named(in *ast.FuncDecl, service string, action ast.Expr) {
	if sum, ok := action.(*ast.BinaryExpr); ok { // the name of the API comes first
		action = sum.Y
	}
	before := len(f.actions)
	switch n := action.(type) {
	case *ast.BasicLit:
		name := literal(n)
		f.add(service, name[strings.LastIndexByte(name, '.')+1:])
	case *ast.Ident:
		f.callers(in, n.Name, func(caller *ast.FuncDecl, args []ast.Expr) { f.named(caller, service, args[0]) })
	case *ast.SelectorExpr:
		for n := range ast.Preorder(in) {
			row, ok := n.(*ast.CompositeLit)
			for i := 0; ok && i < len(row.Elts); i++ {
				if name := literal(row.Elts[i]); actionName.MatchString(name) {
					f.add(service, name)
				}
			}
		}
	}
	if service == "" || len(f.actions) == before {
		f.unknown(action, types.ExprString(action))
	}
}

// callers visits the calls of a helper, with their arguments from a parameter on.
func (f *finder) callers(helper *ast.FuncDecl, parameter string, visit func(*ast.FuncDecl, []ast.Expr)) {
	var names []string
	for _, field := range helper.Type.Params.List {
		for _, name := range field.Names {
			names = append(names, name.Name)
		}
	}
	at := slices.Index(names, parameter)
	f.each(func(_ *ast.File, in *ast.FuncDecl, n ast.Node) {
		call, ok := n.(*ast.CallExpr)
		if ok && at >= 0 && len(call.Args) >= len(names) &&
			strings.HasSuffix("."+types.ExprString(call.Fun), "."+helper.Name.Name) {
			visit(in, call.Args[at:])
		}
	})
}

// byPath adds a call to EFS.
func (f *finder) byPath(method, at ast.Expr) {
	words := []string{strings.TrimPrefix(types.ExprString(method), "http.Method")}
	for _, part := range strings.Split(types.ExprString(at), " + ") {
		if part != "id" && !strings.ContainsAny(part, ".") && part != `"/"` && part != `"?"` {
			words = append(words, part)
		}
	}
	if action := pathCalls[strings.Join(words, " ")]; action != "" {
		f.add("elasticfilesystem", action)
	} else {
		f.unknown(method, strings.Join(words, " "))
	}
}

// minio finds the calls to the backup bucket.
func (f *finder) minio(n ast.Node) {
	var keys []string
	switch n := n.(type) {
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok && method.Sel.IsExported() && len(n.Args) > 1 &&
			strings.HasSuffix(types.ExprString(n.Args[1]), ".Bucket") && types.ExprString(method.X) != "url" {
			keys = append(keys, method.Sel.Name)
		}
	case *ast.CompositeLit:
		if name, ok := n.Type.(*ast.SelectorExpr); ok && strings.Contains(name.Sel.Name, "Object") &&
			strings.HasSuffix(name.Sel.Name, "Options") {
			for field := range fieldsOf(n) {
				keys = append(keys, name.Sel.Name+"."+field)
			}
		}
	case *ast.BasicLit:
		keys = subresource.FindAllString(literal(n), 1)
	}
	for _, key := range keys {
		actions, known := minioCalls[key]
		if !known {
			f.unknown(n, key)
		}
		for action := range strings.FieldsSeq(actions) {
			f.add("s3", action)
		}
	}
}

// TestCallsAreFound: each way to call AWS is recognised.
func TestCallsAreFound(t *testing.T) {
	got := actionsIn(t, map[string]string{"a.go": `package a
import (
	lb "github.com/aws/aws-sdk-go-v2/service/elasticloadbalancingv2"
	"github.com/minio/minio-go/v7"
)
func helper(ctx C, action string) { c.Do(ctx, awsjson.Call{Service: "logs", Action: "Logs_20140328." + action}) }
func all() {
	api.DeleteTargetGroup(ctx, &lb.DeleteTargetGroupInput{})
	helper(ctx, "DeleteLogGroup")
	c.Query(ctx, "ec2", "RunInstances", nil, nil)
	b.client.RemoveObject(ctx, b.at.Bucket, name, minio.RemoveObjectOptions{VersionID: id})
}`})
	want := "ec2:RunInstances elasticloadbalancing:DeleteTargetGroup logs:DeleteLogGroup s3:DeleteObject s3:DeleteObjectVersion"
	if strings.Join(got, " ") != want {
		t.Errorf("found %q, want %s", got, want)
	}
}
