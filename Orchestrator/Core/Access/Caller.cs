using System.Security.Claims;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Model;
using Orchestrator.Core.Security;

namespace Orchestrator.Core.Access;

/// <summary>The sender of a request on any listener, stored in <see cref="HttpContext.User"/>.</summary>
/// <param name="name">identifies the caller in messages and in the audit log; never a secret</param>
internal sealed class Caller(string name, ImmutableArray<Grant> grants) : ClaimsPrincipal
{
    /// <summary>A caller that has the role in the whole cluster.</summary>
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

    /// <summary>Null unless the caller presented a node certificate.</summary>
    public PeerIdentity? Node { get; init; }

    public static Caller Of(HttpContext http) => http.User as Caller ?? Anonymous;

    /// <param name="space">null keeps the namespace</param>
    public Caller In(string? space) =>
        space is null || space == Namespace ? this : new(name, grants) { Namespace = space };

    public bool Has(Permission permission) => Has(permission, Namespace);

    /// <param name="space"><see cref="Namespaces.All"/> asks for a cluster-wide grant</param>
    public bool Has(Permission permission, string space)
    {
        foreach (var grant in grants)
            if (grant.Allows(permission, space))
                return true;
        return false;
    }

    public bool HasRoleIn(string space) => grants.Any(grant =>
        grant.Role != AccessRole.Authenticated && (grant.Namespace == space || grant.Namespace == Namespaces.All));

    /// <summary>Checks that passing the grant on gives nobody more than this caller holds.</summary>
    /// <returns>a permission of the grant that this caller lacks, or null</returns>
    public Permission? LacksOf(Grant grant) => PermissionCatalog.All.FirstOrDefault(
        permission => grant.Allows(permission, grant.Namespace) && !MayGrant(permission, grant.Namespace));

    /// <summary>The message of a denial.</summary>
    public string Lacks(Permission permission, string? space = null) => $"{name} lacks the permission \"{permission}\""
        + ((space ?? Namespace) is var where && where == Namespaces.All ? " in all namespaces"
            : PermissionCatalog.IsNamespaced(permission) && grants.Any(grant => grant.Namespace != Namespaces.All)
                ? $" in namespace {where}"
                : "");

    /// <summary>
    /// Version 0.4 added <c>built-image</c> to the role <c>deployer</c>, which custom roles of version 0.3 must still
    /// grant. A build runs nothing that a caller who creates and updates services could not run from a registry.
    /// </summary>
    private bool MayGrant(Permission permission, string space) => Has(permission, space)
        || (permission.Kind == "built-image" && Has(new(Verb.Create, "service"), space)
            && Has(new(Verb.Update, "service"), space));
}
