using System.Runtime.CompilerServices;
using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Parses and resolves role bindings, and checks that the caller is authorized to grant them.</summary>
internal static class RoleBindings
{
    public const int MaxCount = 100;

    private static readonly ConditionalWeakTable<CustomRole, AccessRole> Resolved = [];

    public static AccessRole? FindRole(StateSnapshot state, string name) => BuiltInRoles.Find(name)
        ?? (state.All(StoredKinds.Roles).TryGetValue(name, out var custom) ? Resolved.GetValue(custom, Resolve) : null);

    public static AccessRole Resolve(CustomRole role) =>
        new(role.Permissions.Select(PermissionCatalog.Find).OfType<Permission>());

    public static IEnumerable<Grant> GrantsOf(StateSnapshot state, IEnumerable<RoleBinding> bindings)
    {
        foreach (var binding in bindings)
            if (FindRole(state, binding.Role) is { } role)
                yield return new Grant(role, binding.Namespace);
    }

    /// <param name="texts"><c>ROLE</c>, <c>ROLE:NAMESPACE</c> or <c>ROLE:*</c></param>
    /// <param name="ns">for a role without a namespace, unless that role is cluster-wide by default</param>
    public static ImmutableArray<RoleBinding> Parse(IEnumerable<string?>? texts, string ns)
    {
        ImmutableArray<RoleBinding> bindings = [.. (texts ?? []).Select(text => Parse(text ?? "", ns)).Distinct()];
        return bindings.Length <= MaxCount ? bindings : throw TooMany();
    }

    public static ApiException TooMany() => ApiException.Bad($"Roles: at most {MaxCount} role bindings are allowed");

    /// <summary>Checks that the roles and namespaces exist, and that the caller has all their permissions.</summary>
    /// <returns>preconditions that reject the transaction if a role or namespace is changed or removed</returns>
    public static List<Change> RequireGrantable(Caller caller, StateSnapshot state, IEnumerable<RoleBinding> bindings)
    {
        List<Change> required = [];
        foreach (var binding in bindings)
        {
            if (FindRole(state, binding.Role) is null)
                throw ApiException.Bad($"role {binding.Role} does not exist: see swarmnet role ls");
            RequireCallerHas(caller, state, [binding], $"it is part of the role {binding}");
            if (state.All(StoredKinds.Roles).TryGetValue(binding.Role, out var role))
                required.Add(Change.Precondition(role));
            if (binding.Namespace is not (Namespaces.All or Namespaces.Default))
                required.Add(Change.Precondition(state.All(StoredKinds.Namespaces).GetValueOrDefault(binding.Namespace)
                    ?? throw ApiException.Bad(
                        $"namespace {binding.Namespace} does not exist: create it with swarmnet namespace create")));
        }
        return required;
    }

    /// <summary>Prevents privilege escalation: a caller can grant, use or revoke only permissions it has.</summary>
    /// <param name="reason">why the caller needs these permissions, for the error message</param>
    public static void RequireCallerHas(
        Caller caller, StateSnapshot state, IEnumerable<RoleBinding> bindings, string reason)
    {
        foreach (var grant in GrantsOf(state, bindings))
            RequireCallerHas(caller, grant, reason);
    }

    public static void RequireCallerHas(Caller caller, Grant grant, string reason)
    {
        if (caller.FirstMissingPermission(grant) is { } missing)
            throw ApiException.Forbidden($"{caller.DenialMessage(missing, grant.Namespace)}: {reason}");
    }

    private static RoleBinding Parse(string text, string ns)
    {
        var parts = text.Split(':', 2);
        var defaultScope = BuiltInRoles.IsClusterWide(text) ? Namespaces.All : ns;
        var binding = new RoleBinding { Role = parts[0], Namespace = parts is [_, var named] ? named : defaultScope };
        var hasValidScope = binding.Namespace == Namespaces.All || Namespaces.IsValid(binding.Namespace);
        if (!Namespaces.IsValid(binding.Role) || !hasValidScope)
            throw ApiException.Bad($"'{text}' is not a valid role binding: expected ROLE, ROLE:NAMESPACE or ROLE:*");
        return binding is { Role: BuiltInRoles.AdminName, Namespace: not Namespaces.All }
            ? throw ApiException.Bad("the role admin controls the nodes, so it cannot be limited to a namespace: use "
                + $"operator:{binding.Namespace} or a custom role")
            : binding;
    }
}
