package convox

import "slices"

// routes returns the table: all routes that this API serves, and all routes of Convox that it answers with 501.
func routes() []route {
	return slices.Concat(
		systemRoutes(), appRoutes(), buildRoutes(), releaseRoutes(), processRoutes(), fileRoutes(), serviceRoutes(),
		resourceRoutes(), sharedRoutes(), instanceRoutes(), proxyRoutes(), registryRoutes(), certificateRoutes(),
		serviceCertificateRoutes(), metricsRoutes(), measuresRoutes(), workflowRoutes(), unsupportedRoutes(),
	)
}
