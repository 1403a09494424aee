// Package shapes has the JSON documents that clients of Convox expect, and converts the rack's types to them.
package shapes
