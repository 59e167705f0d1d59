using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Access;

/// <summary>
/// Evaluates a credential whose signature or digest is known. Pure and cheap: it runs again after the read barrier, and
/// several times a second while a stream is open.
/// </summary>
/// <returns>null when the credential is unknown, expired or revoked</returns>
internal delegate Principal? CredentialCheck(StateSnapshot state, DateTimeOffset now);

/// <summary>An authenticated user, service account or subject of an identity provider.</summary>
/// <param name="Name">as in the audit log; it contains a colon unless the principal is a user</param>
internal sealed record Principal(string Name, ImmutableArray<RoleBinding> Bindings, DateTimeOffset ExpiresAt)
{
    /// <summary>For requests that select no namespace; null for the namespace of the first binding.</summary>
    public string? Namespace { get; init; }

    public Caller ToCaller(StateSnapshot state, string? selected) => new(
        Name, [new Grant(AccessRole.Authenticated, Namespaces.All), .. RoleBindings.GrantsOf(state, Bindings)])
    {
        Namespace = selected ?? Namespace
            ?? (Bindings is [{ Namespace: not Namespaces.All and var first }, ..] ? first : Namespaces.Default),
    };
}
