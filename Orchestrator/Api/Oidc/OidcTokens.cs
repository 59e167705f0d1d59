using Orchestrator.Api.Access;

namespace Orchestrator.Api.Oidc;

internal static class OidcTokens
{
    public static ValueTask<CredentialCheck?> CheckOfAsync(
        ApiContext api, ManagerContext manager, string token, CancellationToken ct) => new((CredentialCheck?)null);
}
