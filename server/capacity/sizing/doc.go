// Package sizing asks the scheduler what would be: for users, and for pools that grow.
package sizing
