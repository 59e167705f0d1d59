using Orchestrator.Core.Model;

namespace Orchestrator.Core.Access;

/// <summary>A role in one namespace, or in <see cref="Namespaces.All"/>.</summary>
public sealed record Grant(AccessRole Role, string Namespace)
{
    public bool Allows(Permission permission, string ns) => Role.Allows(permission)
        && (Namespace == Namespaces.All || (Namespace == ns && PermissionCatalog.IsNamespaced(permission)));
}
