// A provider that takes any password. Arguments: its port, and the address of the console.
import Provider from 'oidc-provider';

const [port, console] = process.argv.slice(2);
const claims = {
  dana: {email: 'dana@example.test', email_verified: true, groups: ['shop']},
  // Entra does not say whether an address is verified.
  ann: {email: 'ann@example.test', preferred_username: 'a.smith@corp.test', groups: ['release']},
};
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{
    client_id: 'slipway', client_secret: 'secret', redirect_uris: [`${console}/console/login/callback`],
    grant_types: ['authorization_code', 'refresh_token'],
  }],
  claims: {email: ['email', 'email_verified'], groups: ['groups'], profile: ['preferred_username']},
  findAccount: (_, sub) => ({accountId: sub, claims: () => ({sub, ...claims[sub]})}),
});
provider.use(async (page, next) => {
  await next();
  if (typeof page.body === 'string') page.body = page.body.replace(/@import url\(.*?\);/, ''); // a font from elsewhere
});
provider.listen(port, '127.0.0.1');
