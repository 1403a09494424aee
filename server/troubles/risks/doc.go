// Package risks says what would happen if a node, a zone or a server vanished now: what would be down, what would not
// fit, and how much data would be lost. It also says what a release makes worse. All of it is pure.
package risks
