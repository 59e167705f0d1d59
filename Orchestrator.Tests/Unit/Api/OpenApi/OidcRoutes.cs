using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

internal static class OidcRoutes
{
    private const string Providers = "/swarmnet/v1/identity-providers";
    private const string SignIn = "/swarmnet/v1/sign-in";

    private static readonly RouteParameter Name = new("name", "Name of the identity provider.");
    private static readonly RouteBody Provider = RouteBody.Of(OidcJson.Wire.IdentityProviderDto);

    public static RouteRow[] Rows =>
    [
        new($"GET {Providers}", "listIdentityProviders", "List the identity providers")
        {
            Response = RouteBody.Of(OidcJson.Wire.IReadOnlyListIdentityProviderDto),
        },
        new($"POST {Providers}", "createIdentityProvider", "Trust an OpenID Connect provider")
        {
            Description = "Needs `Name`, `Issuer`, and either `ClientID` or `Audience`. The issuer must be reachable.",
            Request = Provider, Successes = [201], Errors = [400, 409, 502],
        },
        new($"GET {Providers}/{{name}}", "inspectIdentityProvider", "Get an identity provider, without its client secret")
        {
            Parameters = [Name], Response = Provider, Errors = [404],
        },
        new($"POST {Providers}/{{name}}/update", "updateIdentityProvider", "Update an identity provider")
        {
            Description = "Absent fields keep their value, and a list replaces the stored list.",
            Parameters = [Name], Request = Provider, Errors = [400, 404, 502],
        },
        new($"DELETE {Providers}/{{name}}", "removeIdentityProvider", "Remove an identity provider")
        {
            Parameters = [Name], Successes = [204], Errors = [404],
        },
        new($"GET {SignIn}", "listSignInProviders", "List the identity providers that offer a login")
        {
            Description = "Send no credential to this route and those below it.",
            Response = RouteBody.Of(OidcJson.Wire.SignInProvidersDto),
        },
        new($"POST {SignIn}/{{name}}/start", "startSignIn", "Start a login")
        {
            Description = "Starts the authorization code flow, or the device flow if `RedirectUri` is absent.",
            Parameters = [Name], Request = RouteBody.Of(OidcJson.Wire.SignInRequestDto),
            Response = RouteBody.Of(OidcJson.Wire.SignInStartDto), Errors = [400, 404, 429, 502],
        },
        new($"POST {SignIn}/{{name}}/token", "redeemSignIn", "Exchange a code or a refresh token for a bearer token")
        {
            Parameters = [Name], Request = RouteBody.Of(OidcJson.Wire.SignInGrantDto),
            Response = RouteBody.Of(OidcJson.Wire.SignInResultDto), Errors = [400, 404, 429, 502],
        },
    ];
}
