package api

import "encoding/json"

// SessionArgument is the argument of a build for development that has variables for its releases alone, as an object in
// JSON.
const SessionArgument = "SLIPWAY_START_VARIABLES"

// SyncGatePath is the path of the program that holds back the command of a one-off with RunSpec.AwaitsFiles. Running
// "SyncGatePath synced" in the process lets the command start. With a reason as a further argument, the process fails.
const SyncGatePath = "/.slipway-sync"

// SessionVariables returns the variables that a developer has sent with the arguments of a build.
func SessionVariables(args map[string]string) (session map[string]string, err error) {
	if text := args[SessionArgument]; text != "" && json.Unmarshal([]byte(text), &session) != nil {
		return nil, Errorf(CodeInvalid, "the build argument %s is for slipway start", SessionArgument)
	}
	return session, nil
}
