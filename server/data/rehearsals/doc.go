// Package rehearsals runs the hooks before-promote of a deployment on copies of the databases, before anything of the
// release starts.
//
// The copies are one-offs without volumes. They end with the rehearsal by a rule of the state, so nothing depends on
// this loop to clean up. Package dispatch keeps the processes of a rehearsal from the real data.
//
// makePlan, judge and longest decide, and are pure. The rest carries that out.
package rehearsals
