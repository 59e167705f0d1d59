using Orchestrator.Core.Model;

namespace Orchestrator.Core.Access;

/// <summary>A role in one namespace, or in <see cref="Namespaces.All"/>.</summary>
internal sealed record Grant(AccessRole Role, string Namespace)
{
    public bool Allows(Permission permission, string space) => Role.Allows(permission)
        && (Namespace == Namespaces.All || (Namespace == space && PermissionCatalog.IsNamespaced(permission)));
}
