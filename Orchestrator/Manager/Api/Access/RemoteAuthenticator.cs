using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Http;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Authenticates callers of the API's TLS listener by client certificate or bearer token.</summary>
internal sealed class RemoteAuthenticator(ApiContext context) : IAuthenticator
{
    /// <remarks>A browser would present an installed certificate on behalf of any site.</remarks>
    public ValueTask<Caller> AuthenticateAsync(HttpContext http) => UserAuthentication.AuthenticateAsync(
        http, context, UserAuthentication.BearerToken(http),
        http.Request.Headers.Origin.Count == 0 ? http.Connection.ClientCertificate : null);

    public Task DenyAsync(HttpContext http, Caller caller) =>
        UserAuthentication.RejectAsync(http) ?? ApiAuthenticator.ForbidAsync(http, caller);
}
