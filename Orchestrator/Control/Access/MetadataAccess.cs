namespace Orchestrator.Control.Access;

/// <summary>Decides whether tasks reach a cloud's metadata service, which hands out the credentials of their node. Only
/// a node's router can filter that traffic, and only overlay networks lead through it. Pure.</summary>
public static class MetadataAccess
{
    public static bool IsBlocked(ServiceSpec spec) =>
        IsolationOptions.CloudMetadata.Of(spec) is { } isAllowed ? !isAllowed : IsBlockedByDefault(spec);

    /// <summary>The label applies without replacing tasks, so the current spec decides while there is one.</summary>
    public static bool IsBlocked(StateSnapshot state, ServiceTask task) =>
        IsBlocked(state.Service(task.ServiceId)?.Spec ?? state.SpecOf(task));

    /// <summary>A task on the host's network has stated that it reaches everything that its node does.</summary>
    public static bool NeedsPermission(ServiceSpec spec) =>
        IsBlockedByDefault(spec) && (!IsBlocked(spec) || spec.UsesHostNetwork());

    /// <summary>An older service outside the default namespace that has not chosen.</summary>
    public static bool IsOpenByAge(ServiceSpec spec) => spec is { Namespace.Length: > 0, HasSafeDefaults: false }
        && !IsolationOptions.CloudMetadata.IsSet(spec) && !SharesNetwork(spec) && !spec.UsesHostNetwork()
        && spec.Template.Networks is not [{ Network: NodeNetworks.None }];

    /// <returns>why the spec's traffic cannot be filtered although it must be; null if there is no such reason
    /// </returns>
    public static string? Problem(StateSnapshot state, ServiceSpec spec)
    {
        var (option, isStated) = (IsolationOptions.CloudMetadata, IsolationOptions.CloudMetadata.IsSet(spec));
        if (!IsBlocked(spec))
            return null;
        if (SharesNetwork(spec))
            return isStated ? $"label {option.Label}: {spec.Name} shares the network of another service: set it there"
                : null;
        if (UnfilteredNetwork(state, spec) is not { } network || (network == NodeNetworks.Host && !isStated))
            return null;
        return $"service {spec.Name} could reach a cloud's metadata service, because the network {network} cannot be "
            + $"filtered: use only overlay networks, or allow the access with the label {option.Label}=allow";
    }

    private static bool IsBlockedByDefault(ServiceSpec spec) => spec.Namespace.Length > 0 && spec.HasSafeDefaults;

    private static bool SharesNetwork(ServiceSpec spec) => Dependencies.Of(spec).Any(link => link.Network);

    private static string? UnfilteredNetwork(StateSnapshot state, ServiceSpec spec)
    {
        // Only in the default namespace does a task without networks join the engine's bridge.
        if (spec is { Template.Networks.IsEmpty: true, Namespace.Length: 0 } && state.NetworksOf(spec).IsEmpty)
            return NodeNetworks.Bridge;
        foreach (var id in spec.Template.Networks.Select(attachment => attachment.Network))
            if (id is NodeNetworks.Host or NodeNetworks.Bridge)
                return id;
            else if (state.Network(new(id))?.Spec is { Driver: not NetworkSpec.Overlay } network
                && network is not { Driver: NodeNetworks.Bridge, Internal: true })
                return network.Name;
        return null;
    }
}
