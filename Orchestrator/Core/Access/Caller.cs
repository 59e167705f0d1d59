using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Model;
using Orchestrator.Core.Security;

namespace Orchestrator.Core.Access;

/// <summary>The sender of a request on any listener, stored in <see cref="HttpContext.User"/>.</summary>
/// <param name="name">identifies the caller in messages and in the audit log; never a secret</param>
public sealed class Caller(string name, ImmutableArray<Grant> grants) : ClaimsPrincipal
{
    public Caller(string name, AccessRole role) : this(name, [new Grant(role, Namespaces.All)])
    {
    }

    public static Caller Anonymous { get; } = new("anonymous", AccessRole.Anonymous);

    /// <summary>A caller on the host's own socket, and the daemon's own loops.</summary>
    public static Caller Local { get; } = new("local administrator", AccessRole.Admin);

    public string Name => name;

    public ImmutableArray<Grant> Grants => grants;

    /// <summary>The namespace of the request. The caller need not have any permission in it.</summary>
    public string Namespace { get; init; } = Namespaces.Default;

    /// <summary>For a web UI token, its name in histories, which includes its creator; otherwise null.</summary>
    public string? TokenAuthor { get; init; }

    /// <summary>Null unless the caller presented a node certificate.</summary>
    public PeerIdentity? Node { get; init; }

    public static Caller Of(HttpContext http) => http.User as Caller ?? Anonymous;

    /// <param name="ns">null keeps the namespace</param>
    public Caller In(string? ns) =>
        ns is null || ns == Namespace ? this : new(name, grants) { Namespace = ns, TokenAuthor = TokenAuthor };

    public bool Has(Permission permission) => Has(permission, Namespace);

    /// <param name="ns"><see cref="Namespaces.All"/> requires a cluster-wide grant</param>
    public bool Has(Permission permission, string ns)
    {
        foreach (var grant in grants)
            if (grant.Allows(permission, ns))
                return true;
        return false;
    }

    public bool HasRoleIn(string ns) => grants.Any(grant =>
        grant.Role != AccessRole.Authenticated && (grant.Namespace == ns || grant.Namespace == Namespaces.All));

    /// <summary>Prevents privilege escalation: a caller may grant only permissions that the caller has.</summary>
    /// <returns>a permission of the grant that this caller lacks, or null</returns>
    public Permission? FirstMissingPermission(Grant grant) => PermissionCatalog.All.FirstOrDefault(
        permission => grant.Allows(permission, grant.Namespace) && !MayGrant(permission, grant.Namespace));

    public string DenialMessage(Permission permission, string? ns = null)
    {
        var (message, scope) = ($"{name} lacks the permission \"{permission}\"", ns ?? Namespace);
        if (scope == Namespaces.All)
            return $"{message} in all namespaces";
        var hasScopedGrant = grants.Any(grant => grant.Namespace != Namespaces.All);
        return PermissionCatalog.IsNamespaced(permission) && hasScopedGrant
            ? $"{message} in namespace {scope}"
            : message;
    }

    /// <summary>Permission to create and update services suffices to grant <c>built-image</c>. The role <c>deployer</c>
    /// has that permission, and older custom roles, which lack it, must still be able to grant the role.</summary>
    /// <remarks>This is safe: such a caller can already run any image from a registry.</remarks>
    private bool MayGrant(Permission permission, string ns) => Has(permission, ns)
        || (permission.Kind == "built-image" && Has(new(Verb.Create, "service"), ns)
            && Has(new(Verb.Update, "service"), ns));
}
