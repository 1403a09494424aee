package detect

import (
	"slices"
	"strings"
)

// selfReaders are packages that read variables which the source need not name. An app does not run without the required
// ones. It may do without the others, or pass the value by hand.
var selfReaders = []struct{ name, required, others string }{
	{"@clerk/nextjs", "NEXT_PUBLIC_CLERK_PUBLISHABLE_KEY CLERK_SECRET_KEY", ""},
	{"@clerk/astro", "PUBLIC_CLERK_PUBLISHABLE_KEY CLERK_SECRET_KEY", ""},
	{"@clerk/react-router", "VITE_CLERK_PUBLISHABLE_KEY CLERK_SECRET_KEY", ""},
	{"@clerk/nuxt", "NUXT_PUBLIC_CLERK_PUBLISHABLE_KEY NUXT_CLERK_SECRET_KEY", ""},
	{"@clerk/remix", "CLERK_PUBLISHABLE_KEY CLERK_SECRET_KEY", ""},
	{"@clerk/express", "CLERK_PUBLISHABLE_KEY CLERK_SECRET_KEY", ""},
	{"@clerk/fastify", "CLERK_PUBLISHABLE_KEY CLERK_SECRET_KEY", ""},
	{"@kinde-oss/kinde-auth-nextjs", "KINDE_CLIENT_ID KINDE_CLIENT_SECRET KINDE_ISSUER_URL KINDE_SITE_URL", ""},
	{"@workos-inc/authkit-nextjs", "WORKOS_API_KEY WORKOS_CLIENT_ID WORKOS_COOKIE_PASSWORD",
		"NEXT_PUBLIC_WORKOS_REDIRECT_URI"},
	{"@auth0/nextjs-auth0", "", "AUTH0_CLIENT_ID AUTH0_CLIENT_SECRET AUTH0_SECRET"},
	{"uploadthing", "", "UPLOADTHING_TOKEN UPLOADTHING_SECRET UPLOADTHING_APP_ID"},
	{"@aws-sdk/client-s3", "", "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"},
	{"@vercel/blob", "", "BLOB_READ_WRITE_TOKEN"},
	{"@vercel/edge-config", "", "EDGE_CONFIG"},
	{"@vercel/kv", "", "KV_REST_API_URL KV_REST_API_TOKEN"},
	{"@upstash/redis", "", "UPSTASH_REDIS_REST_URL UPSTASH_REDIS_REST_TOKEN"},
	{"@edgestore/server", "", "EDGE_STORE_ACCESS_KEY EDGE_STORE_SECRET_KEY"},
	{"next-cloudinary", "", "NEXT_PUBLIC_CLOUDINARY_CLOUD_NAME"},
	{"@nuxtjs/supabase", "", "SUPABASE_URL SUPABASE_KEY"},
	{"@ai-sdk/google", "", "GOOGLE_GENERATIVE_AI_API_KEY"},
	{"@langchain/openai", "", "OPENAI_API_KEY"},
	{"langchain-openai", "", "OPENAI_API_KEY"},
	{"anthropic", "", "ANTHROPIC_API_KEY"},
	{"groq", "", "GROQ_API_KEY"},
	{"replicate", "", "REPLICATE_API_TOKEN"},
	{"aws-sdk-s3", "", "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"},
	{"boto3", "", "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"},
	{"ex_aws", "", "AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"},
	{"openai", "", "OPENAI_API_KEY"},
	{"@ai-sdk/openai", "", "OPENAI_API_KEY"},
	{"@anthropic-ai/sdk", "", "ANTHROPIC_API_KEY"},
	{"@ai-sdk/anthropic", "", "ANTHROPIC_API_KEY"},
}

// packageVariables notes the variables of selfReaders, as if the source read them.
func (l *detector) packageVariables(list string, has func(name string) bool) {
	for _, p := range selfReaders {
		if !has(p.name) {
			continue
		}
		required := strings.Fields(p.required)
		for _, name := range slices.Concat(required, strings.Fields(p.others)) {
			u := l.about(name, p.name+" in "+list)
			if strict := slices.Contains(required, name); strict || !u.read {
				u.read, u.bare, u.strict = true, true, strict
			}
		}
	}
}
