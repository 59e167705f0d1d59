using Orchestrator.Control.Networks;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Rejects network policies that cannot be enforced, and warns about likely mistakes.</summary>
internal static class NetworkPolicyChecks
{
    private static string Label => NetworkPolicyOptions.AllowFrom.Label;

    /// <param name="spec">with its networks resolved to ids</param>
    /// <exception cref="ApiException">the policy could not be applied to all traffic of the tasks</exception>
    public static void RequireEnforceable(StateSnapshot state, ServiceSpec spec)
    {
        if (FirstPolicyOption(spec) is not { } option)
            return;
        if (ServiceOptions.NetworkFrom.Of(spec) is [var owner])
            throw ApiException.Bad(
                $"label {option.Label}: this service shares the network of {owner.Service}: set it on that service");
        var overlays = state.NetworksOf(spec);
        if (spec.Template.Networks.FirstOrDefault(one => overlays.All(network => network.Id.Value != one.Network))
            is { } other)
            throw ApiException.Bad($"label {option.Label}: cannot be enforced on the network "
                + $"{state.Network(new(other.Network))?.Spec.Name ?? other.Network}: use only overlay networks");

        // A stack's dry run lacks the networks that are not created yet, so Admit checks a stack's services instead.
        if (!spec.Labels.ContainsKey(StackLabels.Namespace))
            RequireNetwork(state, spec);
    }

    /// <exception cref="ApiException">a new revision has a policy but no network</exception>
    public static void Admit(StateSnapshot state, ImmutableArray<Change> changes)
    {
        foreach (var change in changes)
            if (change is { BaseVersion: 0, Value: ServiceRevision revision }) // 0: the object is being created
                RequireNetwork(state, revision.Spec);
    }

    /// <param name="state">the view of the spec's namespace, before the spec is stored</param>
    public static IEnumerable<string> Warnings(ServiceSpec spec, StateSnapshot state)
    {
        var (option, stored) = (NetworkPolicyOptions.AllowFrom, state.ServiceNamed(spec.Name)?.Spec);
        var wasSet = stored is not null && option.IsSet(stored);
        if (!option.IsSet(spec))
            return wasSet ? [$"{spec.Name} no longer has an allow-list: every task on its networks may call it"] : [];

        var oldEntries = wasSet ? option.Of(stored!) : [];
        var scoped = spec with { Namespace = state.Scope ?? "" };
        var warnings = option.Of(spec).Except(oldEntries).DistinctBy(name => name.Name)
            .Select(name => WarningOf(state, scoped, name)).OfType<string>().ToList();
        if (option.Of(spec) is [{ IsNone: true }] && oldEntries is [{ IsNone: false }, ..])
            warnings.Add($"{spec.Name} now allows no other service; to allow all, remove the label {Label}");
        if (Publishes(spec) && !(wasSet && Publishes(stored!)))
            warnings.Add($"{Label} does not protect the published ports of {spec.Name}: they are open to every "
                + "client and task that can reach a node");
        return warnings;
    }

    /// <summary>Reports the allow-list entries that name no service, for <c>doctor</c>.</summary>
    public static IEnumerable<string> UnknownCallers(StateSnapshot state, ServiceSpec spec) =>
        NetworkPolicyOptions.AllowFrom.Of(spec).DistinctBy(name => name.Name)
            .Where(name => NamesOtherServiceInNamespace(spec, name)
                && NetworkPolicies.Resolve(state, spec, name).IsEmpty)
            .Select(name => UnknownCallerWarning(spec, name, SpellingHint(state, spec, name)));

    private static ServiceOption? FirstPolicyOption(ServiceSpec spec) =>
        OptionRules.Active(spec).FirstOrDefault(NetworkPolicyOptions.All.Contains);

    private static void RequireNetwork(StateSnapshot state, ServiceSpec spec)
    {
        if (FirstPolicyOption(spec) is { } option && state.NetworksOf(spec).IsEmpty)
            throw ApiException.Bad($"label {option.Label}: requires an overlay network: attach the service to one");
    }

    private static string? WarningOf(StateSnapshot state, ServiceSpec spec, CallerName name)
    {
        if (!NamesOtherServiceInNamespace(spec, name))
            return null;
        if (NetworkPolicies.Resolve(state, spec, name) is [var caller, ..])
            return ServiceOptions.NetworkFrom.Of(caller.Spec) is [var owner]
                ? $"{spec.Name}: {Label}: {name.Name} shares the network of {owner.Service}, which is therefore "
                    + "allowed too"
                : null;

        // A stack's services are created one by one, and callers usually come last.
        var hint = SpellingHint(state, spec, name);
        return hint is null && spec.Labels.ContainsKey(StackLabels.Namespace)
            ? null
            : UnknownCallerWarning(spec, name, hint);
    }

    /// <summary>Warnings cover only the spec's own namespace, so that they reveal no service of another one.</summary>
    private static bool NamesOtherServiceInNamespace(ServiceSpec spec, CallerName name) => !name.IsNone
        && !name.IsAnyone && (name.Namespace is null || Namespaces.ToStored(name.Namespace) == spec.Namespace)
        && !name.Service.Equals(spec.Name, StringComparison.OrdinalIgnoreCase);

    private static string? SpellingHint(StateSnapshot state, ServiceSpec spec, CallerName name)
    {
        var prefix = spec.Labels.TryGetValue(StackLabels.Namespace, out var stack) ? $"{stack}_" : "";
        var otherNames = state.In(spec.Namespace).Services.Values
            .Select(service => service.Spec.Name).Where(other => other != spec.Name)
            .Select(other => other.StartsWith(prefix, StringComparison.Ordinal) ? other[prefix.Length..] : other);
        return Suggestions.Nearest(name.Service, otherNames) is [var nearest, ..] ? $". Did you mean {nearest}?" : null;
    }

    private static string UnknownCallerWarning(ServiceSpec spec, CallerName name, string? hint) =>
        $"{spec.Name}: {Label}: there is no service {name.Name}; it is allowed once it exists{hint}";

    private static bool Publishes(ServiceSpec spec) => spec.Endpoint is { Ports.IsEmpty: false };
}
