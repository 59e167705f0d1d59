using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Oidc;
using Orchestrator.Tests.Support.Contexts;
using Orchestrator.Tests.Unit.Builders;

namespace Orchestrator.Tests.Unit.Oidc;

/// <summary>The API against a scripted issuer. <c>OidcLoginTests</c> uses a real one.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OidcTokenTests : IDisposable
{
    private const string Providers = "/swarmnet/v1/identity-providers";
    private const string WhoAmI = "/swarmnet/v1/whoami";

    private static readonly AccessSettings Authority = ApiAuthority.Create(TimeProvider.System.GetUtcNow());

    private readonly FakeTimeProvider _time = new();
    private ECDsaSecurityKey _key = NewKey("first");
    private LoopbackServer _issuer = null!;
    private ApiHost _host = null!;
    private readonly UserHome _home = new();

    private string Issuer => $"https://{_issuer.Authority}";

    [SetUp]
    public async Task StartAsync()
    {
        _issuer = await LoopbackServer.StartAsync(Authority, http => http.Response.WriteAsync(http.Request.Path == "/keys"
            ? KeySet()
            : $$"""{"issuer":"{{Issuer}}","jwks_uri":"{{Issuer}}/keys","token_endpoint":"{{Issuer}}/token","authorization_endpoint":"javascript:1"}"""));
        _host = await ApiHost.StartManagerAsync();
        _home.Variables["SWARMNET_HOST"] = $"tcp://{new Uri(_host.Address).Authority}";
        await _host.CreateNamespaceAsync("blue");
        await _home.SucceedAsync(
            "identity-provider", "create", "sso", "--issuer", Issuer, "--client-id", "cluster", "--client-secret-file", _home.Write("secret", "hidden\n"),
            "--ca-cert", _home.Write("ca", Authority.CaCertificate), "--group", "cn=dev,o=acme=deployer:blue",
            "--rule", "repository=acme/*,ref=refs/heads/main,role=viewer:blue");
        _issuer.Requests.Clear();
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _host.DisposeAsync();
        await _issuer.DisposeAsync();
    }

    public void Dispose() => _home.Dispose();

    [TestCase("{}", 200, """sso:dev","Namespace":"blue","Roles":["deployer:blue"]""")]
    [TestCase("""{"groups":"cn=dev,o=acme","aud":["other","cluster"]}""", 200, "deployer:blue")]
    [TestCase("""{"groups":null,"repository":"acme/shop","ref":"refs/heads/main"}""", 200, """["viewer:blue"]""")]
    [TestCase("""{"groups":null,"repository":"acme/shop","ref":"refs/heads/main2"}""", 403, "has no role")]
    [TestCase("""{"groups":null,"repository":"acme-evil/shop","ref":"refs/heads/main"}""", 403, "has no role")]
    [TestCase("""{"groups":{"a":1}}""", 403, "has no role")]
    [TestCase("""{"sub":null}""", 403, "lacks the claim sub")]
    [TestCase("""{"sub":"a\nb"}""", 200, "sso:a?b~")]
    [TestCase("""{"aud":"other"}""", 401, "another audience")]
    [TestCase("""{"aud":null}""", 401, "another audience")]
    [TestCase("""{"exp":null}""", 401, "no expiry")]
    [TestCase("""{"exp":-5}""", 200, "sso:dev")]
    [TestCase("""{"exp":-120}""", 401, "expired")]
    [TestCase("""{"nbf":30}""", 200, "sso:dev")]
    [TestCase("""{"nbf":300}""", 401, "check the clocks")]
    public async Task The_claims_decide(string changes, int status, string text)
    {
        var answer = await UserWith(changes).GetAsync(WhoAmI);
        Assert.That((answer.Status, answer.Body.Contains(text)), Is.EqualTo((status, true)), answer.Body);
    }

    [Test]
    public async Task Forged_tokens_are_refused_and_cause_few_requests()
    {
        UseFakeTime();
        var claims = Claims("""{"exp":-120,"aud":"other"}""");
        string[] forged =
        [
            new JsonWebTokenHandler().CreateToken(Claims("{}")),
            new JsonWebTokenHandler().CreateToken(Claims("{}"), new SigningCredentials(
                new SymmetricSecurityKey(_key.ECDsa.ExportSubjectPublicKeyInfo()) { KeyId = _key.KeyId }, "HS256")),
            Sign(Claims("{}"), NewKey("first")), Sign(Claims("{}"), NewKey("unknown")), Sign(claims, NewKey("first")),
            Sign(claims, NewKey("unknown")),
        ];
        foreach (var token in forged)
            Assert.That(TestUsers.Expect(401, await new TestUser(_host, token).GetAsync(WhoAmI)).Message, Is.EqualTo("the token is not valid"));
        Assert.That(_issuer.Requests, Has.Count.EqualTo(2));
    }

    [TestCase("cluster", 200), TestCase("other", 401)]
    public async Task A_login_token_must_have_been_issued_to_this_client(string client, int status) =>
        TestUsers.Expect(status, await UserWith($$"""{"aud":["other","cluster"],"azp":"{{client}}"}""").GetAsync(WhoAmI));

    [Test]
    public async Task Malformed_tokens_and_unknown_issuers_cause_no_request()
    {
        string[] payloads = ["[]", "{", """{"iss":1}""", """{"iss":{}}""", """{"aud":[{}]}""", """{"exp":"x"}""", """{"exp":1e99}""", """{"iss":"\ud800"}"""];
        string[] tokens =
        [
            "a.b.c", "a.b.c.d.e", "..", UserWith($$"""{"iss":"{{Issuer}}/other"}""").Token,
            .. payloads.Select(payload => $"e30.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(payload))}.AA"),
        ];
        foreach (var token in tokens)
            Assert.That((await new TestUser(_host, token).GetAsync(WhoAmI)).Status, Is.EqualTo(401), token);
        Assert.That(_issuer.Requests, Is.Empty);
    }

    [Test]
    public async Task A_rotated_key_is_fetched_and_the_withdrawn_one_is_dropped()
    {
        UseFakeTime();
        var old = UserWith("""{"exp":900}""");
        TestUsers.Expect(200, await old.GetAsync(WhoAmI));
        _key = NewKey("second");
        _time.Advance(IssuerCache.MinInterval);
        TestUsers.Expect(200, await UserWith("""{"exp":900}""").GetAsync(WhoAmI));
        TestUsers.Expect(401, await old.GetAsync(WhoAmI));
    }

    [Test]
    public async Task Cached_keys_outlast_an_outage_of_the_issuer_for_a_day()
    {
        UseFakeTime();
        var user = UserWith("""{"exp":900}""");
        TestUsers.Expect(200, await user.GetAsync(WhoAmI));
        var asked = new TaskCompletionSource();
        _issuer.Respond = http =>
        {
            asked.TrySetResult();
            return Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, http.RequestAborted);
        };
        _time.Advance(IssuerCache.RefreshAge);
        var refreshing = user.GetAsync(WhoAmI);
        await asked.Task.WaitAsync(ApiHost.Patience);
        TestUsers.Expect(200, await user.GetAsync(WhoAmI));
        _time.Advance(TimeSpan.FromSeconds(5));
        TestUsers.Expect(200, await refreshing);

        _issuer.Respond = http => http.Response.WriteAsync("<html>");
        _time.Advance(IssuerCache.MaxAge);
        Assert.That(TestUsers.Expect(503, await user.GetAsync(WhoAmI)).Message, Does.Contain("identity provider sso"));
    }

    [Test]
    public async Task Changes_to_a_provider_apply_to_issued_tokens_and_open_streams()
    {
        var user = UserWith("""{"email":"dev@example.com","realm":{"roles":["ops"]}}""");
        await _home.SucceedAsync("identity-provider", "update", "sso", "--groups-claim", "realm.roles", "--group-add", "ops=operator",
            "--group-rm", "cn=dev,o=acme", "--rule-rm", "ref=refs/heads/main,repository=acme/*");
        Assert.That((await user.GetAsync(WhoAmI)).Json["Roles"]!.ToJsonString(), Is.EqualTo("""["operator:*"]"""));
        Assert.That(await _home.SucceedAsync("identity-provider", "inspect", "sso"), Does.Contain("HasClientSecret").And.Not.Contain("hidden"));
        Assert.That(await _home.SucceedAsync("identity-provider", "inspect", "--pretty", "sso"), Does.Contain("ops=operator:*").And.Not.Contain("acme"));

        await _home.SucceedAsync("identity-provider", "update", "sso", "--user-claim", "email");
        Assert.That(TestUsers.Expect(403, await user.GetAsync(WhoAmI)).Message, Does.Contain("no verified e-mail"));
        user = UserWith("""{"email":"dev@example.com","email_verified":true,"realm":{"roles":["ops"]}}""");
        using var events = await user.OpenAsync("GET", "/events");
        Assert.That(events.IsSuccessStatusCode);
        await _home.SucceedAsync("identity-provider", "rm", "sso");
        TestUsers.Expect(401, await user.GetAsync(WhoAmI));
        await Assert.ThatAsync(() => events.Content.ReadAsStringAsync().WaitAsync(ApiHost.Patience), Throws.InstanceOf<HttpRequestException>());
    }

    [Test]
    public async Task Nobody_grants_or_redirects_more_than_they_hold()
    {
        await _host.CreateRoleAsync("trust", "*:identity-provider");
        var user = await _host.CreateUserAsync("ops", "trust:*", "viewer:*");
        TestUsers.Expect(403, await user.PostAsync($"{Providers}/sso/update", """{"GroupsClaim":"name"}"""));
        TestUsers.Expect(403, await user.SendAsync("DELETE", $"{Providers}/sso"));
        TestUsers.Expect(403, await user.PostAsync(Providers, Request("admin")));
        Assert.That(_issuer.Requests, Is.Empty);
        TestUsers.Expect(201, await user.PostAsync(Providers, Request("viewer")));
        TestUsers.Expect(403, await user.PostAsync($"{Providers}/ci/update", """{"Groups":[{"Group":"g","Roles":["admin"]}]}"""));
        TestUsers.Expect(409, await _host.SendAsync("DELETE", "/swarmnet/v1/namespaces/blue"));

        string Request(string role) => JsonSerializer.Serialize(new
        {
            Name = "ci", Issuer, Audience = "ci", Authority.CaCertificate, Groups = new[] { new { Group = "g", Roles = new[] { role } } },
        });
    }

    [TestCase("role=viewer", "every customer")]
    [TestCase("ref=refs/heads/main,aud=cluster,role=viewer", "every customer")]
    [TestCase("sub=repo:*,role=viewer", "every customer")]
    [TestCase("sub=spiffe://*,role=viewer", "every customer")]
    [TestCase("sub=*,role=viewer", "only allowed at the end")]
    [TestCase("repository=acme*,role=viewer", "only allowed at the end")]
    [TestCase("repository=*/shop,role=viewer", "only allowed at the end")]
    [TestCase("repository=,role=viewer", "expected 1 to")]
    [TestCase("repository=acme/shop", "a role is missing")]
    [Category("Slow")]
    public async Task A_rule_must_name_an_owner(string rule, string message) =>
        Assert.That((await _home.RunAsync("identity-provider", "update", "sso", "--rule-add", rule)).Error, Does.Contain(message));

    [Test]
    public async Task Unusable_settings_are_refused_when_they_are_made()
    {
        Assert.That(await CreateAsync($"{Issuer}/", "--ca-cert", "ca"), Does.Contain("must be identical"));
        Assert.That(await CreateAsync(Issuer), Does.Contain("certificate"));
        Assert.That(await CreateAsync(Issuer, "--client-secret-file", "secret"), Does.Contain("apply only to logins"));
        Assert.That(IssuerClient.IsSecure(new Uri("http://sso.example")), Is.False);
        Assert.That(TestUsers.Expect(400, await _host.PostAsync($"{Providers}/sso/update", $$"""{"Issuer":"{{Issuer}}/other"}""")).Message, Does.Contain("cannot change"));
        TestUsers.Expect(400, await _host.PostAsync($"{Providers}/sso/update", """{"Rules":[null]}"""));
        Assert.That(_host.State.All(Control.Store.StoredKinds.IdentityProviders), Has.Count.EqualTo(1));

        async Task<string> CreateAsync(string issuer, params string[] flags) =>
            (await _home.RunAsync(["identity-provider", "create", "ci", "--issuer", issuer, "--audience", "ci", .. flags])).Error;
    }

    [Test]
    public async Task A_login_refuses_unsafe_URLs_and_tokens_of_other_logins_and_is_rate_limited()
    {
        const string route = "/swarmnet/v1/sign-in/sso";
        UseFakeTime();
        Assert.That((await _host.PostAsync($"{route}/start", """{"RedirectUri":"x"}""")).Message, Does.Contain("not an https URL"));
        _issuer.Respond = http => http.Response.WriteAsync($$"""{"id_token":"{{UserWith("""{"nonce":"other"}""").Token}}"}""");
        Assert.That((await _host.PostAsync($"{route}/token", """{"Code":"c","Verifier":"v","RedirectUri":"x"}""")).Message, Does.Contain("another login"));
        Assert.That((await _host.PostAsync($"{route}/token", """{"Code":"c","Issuer":"other"}""")).Message, Does.Contain("did not come from"));
        for (var i = 3; i < Orchestrator.Manager.Api.Access.LoginLimiter.Burst; i++)
            TestUsers.Expect(400, await _host.PostAsync($"{route}/token", "{}"));
        TestUsers.Expect(429, await _host.PostAsync($"{route}/token", "{}"));
    }

    [Test]
    public void Long_names_are_bounded_and_stay_distinct() => Assert.That(
        "ab".Select(last => TokenClaims.Sanitize(new string('x', 5000) + last)), Is.Unique.And.All.Length.LessThan(210));

    private static ECDsaSecurityKey NewKey(string id) => new(ECDsa.Create(ECCurve.NamedCurves.nistP256)) { KeyId = id };

    private static string Sign(string claims, SecurityKey key) =>
        new JsonWebTokenHandler { SetDefaultTimesOnTokenCreation = false }.CreateToken(claims, new SigningCredentials(key, "ES256"));

    private void UseFakeTime() => _host.Context.Manager = _host.Context.Manager! with { Time = _time };

    private string KeySet()
    {
        var point = _key.ECDsa.ExportParameters(includePrivateParameters: false).Q;
        return $$"""{"keys":[{"kty":"EC","crv":"P-256","kid":"{{_key.KeyId}}","x":"{{Base64Url.EncodeToString(point.X)}}","y":"{{Base64Url.EncodeToString(point.Y)}}"}]}""";
    }

    private TestUser UserWith(string changes) => new(_host, Sign(Claims(changes), _key));

    /// <param name="changes">null removes a claim; times are in seconds from now</param>
    private string Claims(string changes)
    {
        var claims = JsonNode.Parse($$"""{"iss":"{{Issuer}}","aud":"cluster","sub":"dev","exp":600,"groups":["cn=dev,o=acme"]}""")!.AsObject();
        foreach (var (name, value) in JsonNode.Parse(changes)!.AsObject())
            claims[name] = value?.DeepClone();
        return new JsonObject(claims.Where(claim => claim.Value is not null).Select(claim => KeyValuePair.Create<string, JsonNode?>(
            claim.Key, claim.Key is "exp" or "nbf" ? (long)claim.Value! + TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() : claim.Value!.DeepClone())))
            .ToJsonString();
    }
}
