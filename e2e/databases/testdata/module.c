// A module of Redis that adds a record of its own to each dump. It declares the little that it needs of redismodule.h.

struct type_methods {
	unsigned long long version;
	void *rdb_load, *rdb_save, *aof_rewrite, *mem_usage, *digest, *free;
	int (*aux_load)(void *io, int encoding, int when);
	void (*aux_save)(void *io, int when);
	int aux_save_triggers;
};

static int load(void *io, int encoding, int when) { return 0; }
static void save(void *io, int when) {}

int RedisModule_OnLoad(void *ctx, void **argv, int argc) {
	int (*find)(const char *name, void *function) = *(void **)ctx;
	void (*set_attributes)(void *ctx, const char *name, int version, int api);
	void *(*create_type)(void *ctx, const char *name, int encoding, struct type_methods *methods);
	static struct type_methods methods = {.version = 2, .aux_load = load, .aux_save = save, .aux_save_triggers = 1};

	if (find("RedisModule_SetModuleAttribs", &set_attributes) || find("RedisModule_CreateDataType", &create_type))
		return 1;
	set_attributes(ctx, "mark", 1, 1);
	return !create_type(ctx, "mark-type", 0, &methods);
}
