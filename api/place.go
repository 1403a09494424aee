package api

// Place is where a resource is.
type Place string

// The places.
const (
	PlaceRack Place = "rack"
	PlaceAWS  Place = "aws"
)
