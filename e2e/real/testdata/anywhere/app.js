// An app that uses its resources with their usual clients, which get no setting but the variables of the rack.
const assert = require("assert"), crypto = require("crypto"), fs = require("fs"), http = require("http");
const { execFileSync } = require("child_process");
const s3 = require("@aws-sdk/client-s3"), { Upload } = require("@aws-sdk/lib-storage");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");
const env = process.env, Bucket = env.FILES_NAME;
const files = new s3.S3Client({ requestChecksumCalculation: "WHEN_REQUIRED" }), checked = new s3.S3Client();

async function sql(text, query) {
	const url = new URL(env.DATABASE_URL);
	url.search = query ?? url.search + "&uselibpqcompat=true"; // the emulator of AWS has no CA
	const client = new (require("pg").Client)({ connectionString: url.href });
	await client.connect();
	return client.query(text).then(r => r.rows).finally(() => client.end());
}

const mail = subject => require("nodemailer").createTransport(env.MAIL_URL).sendMail({
	from: "shop@example.test", to: "ann@example.test", subject, html: '<p>Thank you. <a href="https://shop.test/1">Your order</a>',
	attachments: [{ filename: "receipt.txt", content: "1 anchor" }],
});
const read = async (Key, more) => (await checked.send(new s3.GetObjectCommand({ Bucket, Key, ...more }))).Body.transformToString();
const presign = (Command, Key) => getSignedUrl(files, new Command({ Bucket, Key }), { expiresIn: 600 });

async function checkBucket() {
	await checked.send(new s3.PutObjectCommand({ Bucket, Key: "a b/ü.txt", Body: "0123456789", Metadata: { owner: "ann" }, ContentType: "text/x-note" }));
	const head = await checked.send(new s3.HeadObjectCommand({ Bucket, Key: "a b/ü.txt" }));
	assert.deepEqual([head.Metadata, head.ContentType], [{ owner: "ann" }, "text/x-note"]);
	assert.equal(await read("a b/ü.txt", { Range: "bytes=2-4" }), "234");

	const large = crypto.randomBytes(6 << 20).toString("hex");
	const parts = await new Upload({ client: checked, params: { Bucket, Key: "large", Body: large } }).done();
	assert.match(parts.ETag, /-3"$/);
	assert.ok(await read("large") === large);

	assert.equal((await fetch(await presign(s3.PutObjectCommand, "signed"), { method: "PUT", body: "by URL" })).status, 200);
	assert.equal(await (await fetch(await presign(s3.GetObjectCommand, "signed"))).text(), "by URL");

	const rclone = (...args) => execFileSync("rclone", ["--config=", "--s3-env-auth", "--s3-provider=Other", "--s3-no-check-bucket",
		"--s3-endpoint", env.FILES_ENDPOINT, "--s3-upload-cutoff=5M", "--retries=1", "--low-level-retries=1",
		...env.AWS_CA_BUNDLE ? ["--ca-cert", env.AWS_CA_BUNDLE] : [], ...args], { input: "", stdio: "pipe" }).toString();
	const dir = fs.mkdtempSync("/tmp/rclone");
	fs.writeFileSync(dir + "/large", large), fs.writeFileSync(dir + "/small", "0123456789");
	rclone("sync", dir, `:s3:${Bucket}/synced`), rclone("check", "--download", dir, `:s3:${Bucket}/synced`);
	assert.equal(rclone("cat", "--offset=2", "--count=3", `:s3:${Bucket}/synced/small`), "234");
	fs.rmSync(dir, { recursive: true });
}

const commands = {
	async migrate() {
		await sql("CREATE TABLE IF NOT EXISTS checks (at timestamptz)");
		await checked.send(new s3.PutObjectCommand({ Bucket, Key: "migrated", Body: env.SLIPWAY_REHEARSAL ? "rehearsal" : "real" }));
		await mail("migrated");
	},
	async check() {
		await sql("INSERT INTO checks VALUES (now())");
		const cache = await require("redis").createClient({ url: env.CACHE_URL }).connect();
		assert.ok(await cache.incr("checks") > 0);
		await cache.close();
		await checkBucket();
		assert.deepEqual((await mail("checked")).accepted, ["ann@example.test"]);
		return "all is well";
	},
	async tls() {
		const is = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()";
		const ssl = async query => (await sql(is, query))[0].ssl;
		assert.equal(await ssl(), false);
		assert.equal(await ssl("sslmode=require&uselibpqcompat=true"), true);
		assert.equal(await ssl("sslmode=verify-full&sslrootcert=" + env.RACK_CA_FILE), true);
		await assert.rejects(ssl("sslmode=verify-full&sslrootcert=/etc/hostname"), /certificate/);
		return "verified";
	},
	checks: async () => (await sql("SELECT count(*) FROM checks"))[0].count,
	read,
	variables: async () => `${env.GREETING} ${env.KEY}`,
	presigned: async () => await presign(s3.PutObjectCommand, "browser") + " " + await presign(s3.GetObjectCommand, "browser"),
	health: async () => "",
	serve: async () => void http.createServer((request, response) => {
		const [, name, key] = request.url.split("/");
		(commands[name] ?? commands.health)(key).then(text => response.end(text), failure => response.writeHead(500).end(failure.stack));
	}).listen(3000),
};
process.on("SIGTERM", () => process.exit());
commands[process.argv[2]](process.argv[3]).then(text => text && console.log(text));
