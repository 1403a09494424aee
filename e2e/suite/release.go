package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// stage is a part of the release check. Its packages run at the same time, and the stages one after the other.
type stage struct {
	name  string
	tests []string // each a package and a test, as suite list prints them
	skip  string   // subtests to leave out, as for go test -skip
}

// releaseCheck has the long tests that must pass before a release. They are chosen by what users would lose, and must
// fit into 100 minutes on two cores.
var releaseCheck = []stage{
	{name: "programs", tests: []string{
		"e2e/programs TestEachVersionIsBuilt",
		"packaging TestTheCLIBuildsForOtherSystems",
	}},
	{name: "data and failover", tests: []string{
		"e2e/rack TestAnAppIsRestoredWhole",
		"e2e/rack TestDrill",
		"e2e/rack TestUpgradeOfPostgres",
		"e2e/rack TestEverydayCommands",
		"e2e/rack TestDataOutlivesEverything",
		"e2e/rack TestVolumesOfImagesAndTheirWriters",
		"e2e/rack TestADroppedTableOfMariaDBIsBackFromOneSecondBefore",
		"e2e/databases TestMariaDBBackupIsWhole",
		"e2e/buckets TestWhatWasAcknowledgedSurvivesALossOfPower",
		"e2e/cluster TestADatabaseComesBackOnItsOnlyNode",
		"e2e/cluster TestAnAppSurvivesTheLossOfItsMachine",
		"e2e/cluster TestANewAppSurvivesAPowerCut",
		"e2e/cluster TestOneMachineRecoversItsLog",
		"e2e/failover TestASampleOfFaults",
	}},
	{name: "secrets and isolation", tests: []string{
		"e2e/rack TestBuildsAndImagesKeepTheirSecrets",
		"e2e/cluster TestAnotherAppReachesOnlyWhatIsDeclared",
	}},
	{name: "upgrades", tests: []string{
		"e2e/rack TestReleasedVersions",
		"e2e/rack TestReleasedData",
		"e2e/rack TestEverydayAppsAreUpgraded",
		"e2e/cluster TestUpgradeKeepsCallsBetweenApps",
		"e2e/cluster TestUpgradeWithADatabase",
		"e2e/cluster TestBackToAnOlderFormat",
	}},
	// The remaining stages count slow requests as failures, or emulate a processor, so each has the machine to itself.
	{name: "visitors", tests: []string{"e2e/visitors TestASampleOfFaults"}},
	{name: "package", tests: []string{"e2e/machines TestUpgradeAndRebootUnderLoad"}},
	{name: "Debian 13", skip: "^TestHost$/^bookworm$", tests: []string{
		"e2e/vm TestOneLineInstall",
		"e2e/vm TestHost",
		"e2e/vm TestRacksOnDebian13",
	}},
}

// checkRelease runs all stages, or a part of them. A test that is skipped has not passed, as in CI.
func checkRelease(all packages, stages []stage, part string, out io.Writer) error {
	jobs, err := releaseJobs(all, stages)
	if err != nil {
		return err
	}
	if jobs, err = choose(jobs, "", part); err != nil {
		return err
	}
	return runRecorded(jobs, all, false, out)
}

func releaseJobs(all packages, stages []stage) (jobs []job, err error) {
	long := all.having(func(t test) bool { return t.inLong })
	for _, s := range stages {
		var tests []test
		for _, name := range s.tests {
			pkg, function, _ := strings.Cut(name, " ")
			at := slices.IndexFunc(long, func(t test) bool { return t.pkg == pkg && t.name == function })
			if at < 0 {
				return nil, fmt.Errorf("the release check names %s, which is not a long test; change e2e/suite/release.go", name)
			}
			tests = append(tests, long[at])
		}
		j := atLength(named("release "+s.name, tests))
		j.target = inLong
		j.flags = append(j.flags, together(), "-timeout=80m", "-skip="+s.skip)
		j.env = append(j.env, "CI=true")
		jobs = append(jobs, j)
	}
	return jobs, nil
}
