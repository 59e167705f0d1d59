using System.Security.Cryptography.X509Certificates;
using Orchestrator.Core.Access;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Api.Http;
using Orchestrator.Manager.Api.Oidc;
using Orchestrator.Manager.Api.ServiceAccounts;

namespace Orchestrator.Manager.Api.Access;

/// <summary>A request feature: the credential of a caller that <see cref="UserAuthentication"/> has accepted.</summary>
internal sealed record UserSession(CredentialCheck Check, Principal Principal);

/// <summary>Authenticates users on the TLS listener, in the web UI and in its commands.</summary>
internal static class UserAuthentication
{
    private const string BearerScheme = "Bearer ";

    public static bool IsFromUser(this HttpContext http) => http.Features.Get<UserSession>() is not null;

    public static string BearerToken(HttpContext http)
    {
        var header = http.Request.Headers.Authorization.ToString();
        var isBearer = header.StartsWith(BearerScheme, StringComparison.OrdinalIgnoreCase);
        return isBearer ? header[BearerScheme.Length..].Trim() : "";
    }

    /// <returns><see cref="Caller.Anonymous"/> after a failure, which <see cref="RejectAsync"/> then reports</returns>
    public static async ValueTask<Caller> AuthenticateAsync(
        HttpContext http, ApiContext api, string token, X509Certificate2? certificate = null)
    {
        try
        {
            var manager = api.Manager ?? throw ApiException.Unavailable(
                "this node is not an active manager: connect to a manager", ErrorCodes.NotManager);
            CredentialCheck? check = null;
            if (token.Length > 0)
                check = await CheckOfAsync(manager, token, http.RequestAborted);
            else if (certificate is not null)
                check = UserCredentials.CheckOf(CredentialDigest.Of(certificate));
            if (check?.Invoke(manager.Store.Current, manager.Time.GetUtcNow()) is null)
                api.FailedLogins.Charge(http, manager.Time);
            if (check is null)
                throw Unauthenticated(token.Length > 0
                    ? "the token is not valid"
                    : "authentication is required: use a client certificate or a bearer token");
            // A read barrier: a lagging or partitioned manager would miss a revocation or a new credential.
            await ReadBarrierMiddleware.RunBarrierAsync(manager, http.RequestAborted);
            var state = manager.Store.Current;
            var principal = check(state, manager.Time.GetUtcNow()) ?? throw Unauthenticated(
                $"the {(token.Length > 0 ? "token" : "client certificate")} is unknown, has expired or was revoked");
            http.Features.Set(new UserSession(check, principal));
            return principal.ToCaller(state, NamespacePrefix.Selected(http));
        }
        catch (Exception e) when (e is ApiException or ProposalException)
        {
            http.Features.Set(new Failure(RequestMiddleware.ToApiError(e)!));
            return Caller.Anonymous;
        }
    }

    /// <summary>Counts a failed login of another kind. <see cref="RejectAsync"/> reports an exceeded limit.</summary>
    public static void CountFailure(HttpContext http, ApiContext api)
    {
        try
        {
            api.FailedLogins.Charge(http, api.Time);
        }
        catch (ApiException e)
        {
            http.Features.Set(new Failure(e));
        }
    }

    /// <returns>null unless authentication has failed for this request</returns>
    public static Task? RejectAsync(HttpContext http)
    {
        if (http.Features.Get<Failure>() is not { Error: var error })
            return null;
        if (error.Status == StatusCodes.Status401Unauthorized)
            http.Response.Headers.WWWAuthenticate = "Bearer";
        return Respond.ErrorAsync(http, error);
    }

    public static ApiException Unauthenticated(string message) => new(StatusCodes.Status401Unauthorized, message);

    /// <returns>null when the text is not a token of any known kind</returns>
    private static ValueTask<CredentialCheck?> CheckOfAsync(ManagerContext manager, string token, CancellationToken ct)
    {
        if (token.StartsWith(UserCredentials.TokenPrefix, StringComparison.Ordinal))
            return new(UserCredentials.CheckOf(CredentialDigest.Of(token)));
        if (token.StartsWith(ServiceAccountTokens.Prefix, StringComparison.Ordinal))
            return new(ServiceAccountTokens.CreateCheck(token));
        return OidcTokens.CreateCheckAsync(manager, token, ct);
    }

    private sealed record Failure(ApiException Error);
}
