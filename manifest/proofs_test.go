package manifest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// proofs names the test that shows what a key does, for the keys of resources, timers, volumes, files and hooks. It is
// a function or a transcript. The kernel's client for NFS servers has a test of its own, which needs such a server.
var proofs = map[string]string{
	"configMounts[].dir":                                            "e2e/rack/files_test.go filesAreGiven",
	"configMounts[].executable":                                     "manifest/testdata/attributes.txt",
	"initContainer.configMounts[].executable":                       "manifest/testdata/attributes.txt",
	"resources.NAME.configMounts[].executable":                      "manifest/testdata/attributes.txt",
	"volumes.NAME.sync":                                             "manifest/testdata/attributes.txt",
	"volumes.NAME.config":                                           "manifest/testdata/attributes.txt",
	"configMounts[].filename":                                       "e2e/rack/files_test.go filesAreGiven",
	"configMounts[].id":                                             "e2e/rack/files_test.go filesAreGiven",
	"configMounts[].writable":                                       "e2e/rack/values_test.go TestDescribedFiles",
	"configs[].file":                                                "e2e/rack/values_test.go TestDescribedFiles",
	"configs[].id":                                                  "e2e/rack/files_test.go filesAreGiven",
	"configs[].name":                                                "manifest/testdata/attributes.txt",
	"configs[].template":                                            "e2e/rack/values_test.go TestDescribedFiles",
	"configs[].value":                                               "e2e/rack/files_test.go filesAreGiven",
	"hooks.after-promote":                                           "server/testdata/stories/hooks.txt",
	"hooks.before-promote":                                          "server/testdata/stories/hooks.txt",
	"hooks.rehearse":                                                "e2e/rack/rehearsal_test.go",
	"initContainer.command":                                         "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.configMounts[].dir":                              "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.configMounts[].filename":                         "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.configMounts[].id":                               "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.configMounts[].writable":                         "manifest/testdata/attributes.txt",
	"initContainer.image":                                           "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.volumeOptions[].awsEfs.accessMode":               "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].awsEfs.id":                       "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].awsEfs.mountPath":                "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].awsEfs.volumeHandle":             "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].azureFiles.accessMode":           "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].azureFiles.id":                   "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].azureFiles.mountPath":            "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].azureFiles.volumeHandle":         "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].persistentVolumeClaim.id":        "e2e/rack/storage_test.go claimsAreKept",
	"initContainer.volumeOptions[].persistentVolumeClaim.mountPath": "e2e/rack/storage_test.go claimsAreKept",
	"initContainer.volumeOptions[].persistentVolumeClaim.size":      "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].emptyDir.id":                     "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.volumeOptions[].emptyDir.medium":                 "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.volumeOptions[].emptyDir.mountPath":              "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.volumeOptions[].emptyDir.sizeLimit":              "e2e/rack/files_test.go copiesArePrepared",
	"initContainer.volumeOptions[].nfs.id":                          "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].nfs.mountPath":                   "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].nfs.path":                        "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].nfs.readOnly":                    "manifest/testdata/attributes.txt",
	"initContainer.volumeOptions[].nfs.server":                      "manifest/testdata/attributes.txt",
	"lifecycle.postStart":                                           "e2e/rack/files_test.go copiesArePrepared",
	"lifecycle.preStop":                                             "e2e/rack/files_test.go copiesArePrepared",
	"resources.NAME.aliases":                                        "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.isolated":                                       "manifest/allow_test.go",
	"resources.NAME.networks":                                       "manifest/allow_test.go",
	"resources.NAME.allow":                                          "manifest/allow_test.go",
	"resources.NAME.arguments":                                      "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.configMounts[].dir":                             "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.configMounts[].filename":                        "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.configMounts[].id":                              "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.configMounts[].writable":                        "manifest/testdata/attributes.txt",
	"resources.NAME.environment":                                    "manifest/resource_server_test.go",
	"resources.NAME.image":                                          "manifest/read_test.go TestResourcesAreServices",
	"resources.NAME.login.database":                                 "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.login.password":                                 "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.login.rootPassword":                             "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.login.user":                                     "e2e/rack/values_test.go TestDescribedDatabases",
	"resources.NAME.options":                                        "e2e/rack/resources_test.go TestResourcesKeepTheirData",
	"resources.NAME.provider":                                       "e2e/bubble/aws_test.go TestAWSHoldsWhatAnAppNeeds",
	"resources.NAME.renamedFrom":                                    "e2e/bubble/renames_test.go TestRenamesKeepTheData",
	"volumes.NAME.renamedFrom":                                      "e2e/bubble/renames_test.go TestRenamesKeepTheData",
	"resources.NAME.type":                                           "e2e/rack/resources_test.go TestResourcesKeepTheirData",
	"secrets":                                                       "e2e/rack/files_test.go filesAreGiven",
	"stateful":                                                      "e2e/rack/kept_test.go copiesKeepTheirVolumes",
	"timers.NAME.command":                                           "cmd/slipway/testdata/timers.txtar",
	"timers.NAME.concurrency":                                       "server/testdata/stories/timer_rules.txt",
	"timers.NAME.job":                                               "e2e/bubble/jobs_test.go TestJobsOfTheManifest",
	"timers.NAME.parameters":                                        "e2e/bubble/jobs_test.go TestJobsOfTheManifest",
	"timers.NAME.lease":                                             "e2e/bubble/alone_test.go TestExclusiveProcessesEndWithTheirLease",
	"timers.NAME.parallelCount":                                     "server/testdata/stories/timer_rules.txt",
	"timers.NAME.schedule":                                          "cmd/slipway/testdata/timers.txtar",
	"timers.NAME.service":                                           "cmd/slipway/testdata/timers.txtar",
	"timers.NAME.timezone":                                          "server/testdata/stories/timer_rules.txt",
	"volumeOptions[].awsEfs.accessMode":                             "manifest/testdata/attributes.txt",
	"volumeOptions[].awsEfs.id":                                     "manifest/testdata/attributes.txt",
	"volumeOptions[].awsEfs.mountPath":                              "manifest/testdata/attributes.txt",
	"volumeOptions[].awsEfs.volumeHandle":                           "manifest/testdata/attributes.txt",
	"volumeOptions[].azureFiles.accessMode":                         "manifest/testdata/attributes.txt",
	"volumeOptions[].azureFiles.id":                                 "manifest/testdata/attributes.txt",
	"volumeOptions[].azureFiles.mountPath":                          "manifest/testdata/attributes.txt",
	"volumeOptions[].azureFiles.volumeHandle":                       "manifest/testdata/attributes.txt",
	"volumeOptions[].emptyDir.id":                                   "e2e/rack/files_test.go copiesArePrepared",
	"volumeOptions[].emptyDir.medium":                               "e2e/rack/files_test.go copiesArePrepared",
	"volumeOptions[].emptyDir.mountPath":                            "e2e/rack/files_test.go copiesArePrepared",
	"volumeOptions[].emptyDir.sizeLimit":                            "e2e/rack/files_test.go copiesArePrepared",
	"volumeOptions[].nfs.id":                                        "manifest/testdata/attributes.txt",
	"volumeOptions[].nfs.mountPath":                                 "manifest/testdata/attributes.txt",
	"volumeOptions[].nfs.path":                                      "manifest/testdata/attributes.txt",
	"volumeOptions[].nfs.readOnly":                                  "manifest/testdata/attributes.txt",
	"volumeOptions[].nfs.server":                                    "manifest/testdata/attributes.txt",
	"volumeOptions[].persistentVolumeClaim.id":                      "e2e/rack/storage_test.go claimsAreKept",
	"volumeOptions[].persistentVolumeClaim.mountPath":               "e2e/rack/storage_test.go claimsAreKept",
	"volumeOptions[].persistentVolumeClaim.size":                    "manifest/testdata/attributes.txt",
	"volumes": "e2e/rack/kept_test.go copiesKeepTheirVolumes",
}

// TestProofs: for each of these keys that docs/reference/manifest.md lists, a test uses it.
func TestProofs(t *testing.T) {
	t.Parallel()
	var active []string
	proved := regexp.MustCompile(`^(resources|timers|volumes|volumeOptions|configs|configMounts|secrets|stateful|hooks|` +
		`lifecycle|initContainer)\b`)
	for _, k := range referenceKeys() {
		switch {
		case !proved.MatchString(k.path):
		case k.acts == "yes":
			active = append(active, k.path)
		case k.acts == "not yet":
			t.Errorf("%s has no effect yet", k.path)
		}
	}
	for _, key := range active {
		below := func(k string) bool { return strings.HasPrefix(k, key+".") || strings.HasPrefix(k, key+"[]") }
		if _, ok := proofs[key]; !ok && !slices.ContainsFunc(active, below) {
			t.Errorf("no test is named for %s", key)
		}
	}
	for key, proof := range proofs {
		file, function, _ := strings.Cut(proof, " ")
		source, err := os.ReadFile("../" + file)
		name := key[strings.LastIndexAny(key, ".]")+1:]
		if err != nil || !slices.Contains(active, key) || !strings.Contains(string(source), "func "+function+"(") && function != "" ||
			!strings.Contains(string(source), name) {
			t.Errorf("%s: %s does not show what it does: %v", key, proof, err)
		}
	}
}
