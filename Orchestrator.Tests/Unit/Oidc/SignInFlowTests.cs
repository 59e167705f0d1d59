using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Orchestrator.Contracts;
using Orchestrator.Control.Store;
using Orchestrator.Control.StoredData;
using Orchestrator.Core.Security;
using Orchestrator.Core.StoredData;
using Orchestrator.Manager.Api.Oidc;
using Orchestrator.Tests.Unit.Builders;
using Orchestrator.Tests.Unit.Volumes;

namespace Orchestrator.Tests.Unit.Oidc;

/// <summary>The requests of a login, against the documented rules of providers. Only a loopback server is contacted.</summary>
internal sealed class SignInFlowTests
{
    private const string Standard = """{"scopes_supported":["profile","offline_access"]}""";
    private const string Entra = """{"scopes_supported":["profile","offline_access"],"cloud_instance_name":"cloud.test"}""";
    private const string Google = """{"scopes_supported":["profile"],"issuer":"https://accounts.google.com"}""";
    private const string Started = """{"device_code":"d","user_code":"u","verification_uri":"https://sso.test/"}""";
    private const string Pending = """{"error":"authorization_pending"}""";

    private static readonly AccessSettings Authority = ApiAuthority.Create(TimeProvider.System.GetUtcNow());

    private static readonly IdentityProvider Provider = new()
    {
        Name = "sso", Issuer = "https://127.0.0.1", Audience = "cluster", ClientSecret = "hidden", UserClaim = "email",
        GroupsClaim = "groups", CaCertificate = Authority.CaCertificate,
    };

    [TestCase(Standard, "", true, "openid profile offline_access|consent|")]
    [TestCase(Standard, "", false, "openid profile||")]
    [TestCase(Standard, "email", true, "openid email||")]
    [TestCase(Standard, "offline_access", true, "openid offline_access|consent|")]
    [TestCase(Standard, "offline_access", false, "openid||")]
    [TestCase(Entra, "", true, "openid profile offline_access||")]
    [TestCase(Google, "", true, "openid profile|consent|offline")]
    [TestCase(Google, "offline_access", true, "openid|consent|offline")]
    [TestCase(Google, "email", true, "openid email||")]
    [TestCase(Google, "", false, "openid profile||")]
    public void A_refresh_token_is_requested_as_the_provider_expects(string discovery, string scope, bool offline, string expected)
    {
        var metadata = OpenIdConnectConfiguration.Create(discovery);
        metadata.AuthorizationEndpoint = "https://sso.test/authorize";
        var flows = new SignInFlows(Provider with { Scopes = scope == "" ? [] : [scope] }, metadata, TimeProvider.System);
        var query = QueryHelpers.ParseQuery(new Uri(flows.StartWithRedirect("x", offline, new ControlPlane().Ids).Url).Query);
        Assert.That($"{query["scope"]}|{query.GetValueOrDefault("prompt")}|{query.GetValueOrDefault("access_type")}", Is.EqualTo(expected));
    }

    [TestCase(Standard, "openid email offline_access")]
    [TestCase("""{"scopes_supported":["email"]}""", "openid email")]
    public void Scopes_of_version_0_3_get_a_refresh_token_until_they_are_set_again(string discovery, string expected)
    {
        var store = new StateStore();
        store.Apply(1, new Transaction
        {
            Format = OlderState.OfVersion03,
            Changes = [Change.Create(new Cluster { Id = new("c") }), Change.Create(Provider with { SignIn = true, Scopes = ["email"] })],
        });
        store.Apply(2, FormatMigration.To(Transaction.CurrentFormat, store.Current, new NetworkId("n"), default));
        var migrated = store.Current.All(StoredKinds.IdentityProviders)["sso"];

        Assert.That(ScopeOf(migrated), Is.EqualTo(expected));
        Assert.That(ScopeOf(ProviderMapper.Apply(migrated, new() { UserClaim = "sub" }, "default")), Is.EqualTo(expected));
        Assert.That(ScopeOf(ProviderMapper.Apply(migrated, new() { Scopes = ["email"] }, "default")), Is.EqualTo("openid email"));

        string? ScopeOf(IdentityProvider provider)
        {
            var metadata = OpenIdConnectConfiguration.Create(discovery);
            metadata.AuthorizationEndpoint = "https://sso.test/authorize";
            var start = new SignInFlows(provider, metadata, TimeProvider.System).StartWithRedirect("x", true, new ControlPlane().Ids);
            return QueryHelpers.ParseQuery(new Uri(start.Url).Query)["scope"];
        }
    }

    [Test]
    public void Scopes_of_version_0_4_stay_exact()
    {
        var store = new StateStore();
        store.Apply(1, new Transaction
        {
            Format = Formats.DataSafety,
            Changes = [Change.Create(new Cluster { Id = new("c") }), Change.Create(Provider with { Scopes = ["email"] })],
        });
        Assert.That(FormatMigration.To(Transaction.CurrentFormat, store.Current, new NetworkId("n"), default).Changes, Is.Empty);
    }

    [Test]
    public Task Okta_gets_the_client_only_once() => DeviceLoginAsync(request =>
        request.Headers.Authorization.Count > 0 == request.Form.ContainsKey("client_id") ? "multiple client credentials" : null);

    [Test]
    public Task Authentik_gets_the_client_in_the_device_request_and_no_verifier() => DeviceLoginAsync(request =>
        (request.Path == "/device" && request.Form["client_id"] != "cluster") || request.Form.ContainsKey("code_verifier") ? "refused" : null);

    [Test]
    public Task Keycloak_gets_PKCE_in_the_device_flow()
    {
        string? challenge = null;
        return DeviceLoginAsync(request =>
        {
            if (request.Path == "/token")
                return Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes($"{request.Form["code_verifier"]}"))) == challenge ? null : "wrong verifier";
            challenge = request.Form["code_challenge"];
            return request.Form["code_challenge_method"] == "S256" ? null : "Missing parameter: code_challenge_method";
        });
    }

    [Test]
    public Task A_refusal_of_offline_access_names_the_remedy() => Assert.ThatAsync(
        () => DeviceLoginAsync(_ => "Offline tokens not allowed for the user or client"),
        Throws.Exception.Message.Contains("'swarmnet identity-provider update sso --scope openid --scope profile'"));

    [TestCase("""{"email":"a@b","xms_edov":true}""", "sso:a@b has no role")]
    [TestCase("""{"email":"a@b","xms_edov":false}""", "update sso --user-claim sub")]
    [TestCase("""{"email":"a@b","email_verified":false}""", "update sso --user-claim sub")]
    [TestCase("""{"email":"a@b","xms_edov":true,"_claim_names":{"groups":"src1"}}""", "too many groups")]
    public void A_refused_token_is_explained(string claims, string expected) =>
        Assert.That(new TokenClaims(JsonElement.Parse(claims), default).RejectionFor(Provider), Does.Contain(expected));

    /// <param name="refusal">the provider's reason to refuse a request, or null</param>
    private static async Task DeviceLoginAsync(Func<HttpRequest, string?> refusal)
    {
        await using var issuer = await LoopbackServer.StartAsync(Authority, async http =>
        {
            await http.Request.ReadFormAsync();
            var accepted = http.Request.Path == "/device" ? Started : Pending;
            await http.Response.WriteAsync(refusal(http.Request) is { } reason ? $$"""{"error":"invalid_request","error_description":"{{reason}}"}""" : accepted);
        });
        var metadata = OpenIdConnectConfiguration.Create(Standard);
        metadata.DeviceAuthorizationEndpoint = $"https://{issuer.Authority}/device";
        metadata.TokenEndpoint = $"https://{issuer.Authority}/token";
        var flows = new SignInFlows(Provider, metadata, TimeProvider.System);
        var start = await flows.StartWithDeviceCodeAsync(offline: true, new ControlPlane().Ids, default);
        var result = await flows.RedeemAsync(new SignInGrantDto { DeviceCode = start.DeviceCode, Verifier = start.Verifier }, default);
        Assert.That(result.Pending);
    }
}
