using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Networks;

/// <summary>Authorizes network requests whose effects reach beyond the caller's namespace.</summary>
internal static class NetworkPrivileges
{
    private static readonly Permission HostNetworking = new(Verb.Use, "host-namespace");

    /// <summary>Docker's local networks, such as bridge, have no namespace. Only the default one lists them.</summary>
    public static bool MayReadLocal(Caller caller) => caller.Namespace == Namespaces.Default
        && (caller.Has(new Permission(Verb.Read, "engine")) || HasHostAccess(caller)
            || caller.Grants.Any(grant => grant.Role == AccessRole.WebUiViewer));

    public static bool MayChangeLocal(Caller caller) =>
        caller.Namespace == Namespaces.Default && HasHostAccess(caller);

    /// <exception cref="ApiException">the caller must not create a network on this host's engine</exception>
    public static void RequireLocal(Caller caller)
    {
        Require(caller, "a network of one engine; use --driver overlay");
        if (caller.Namespace != Namespaces.Default)
            throw ApiException.Bad($"Driver: a network of one engine cannot belong to namespace {caller.Namespace}: "
                + "use --driver overlay");
    }

    /// <summary>A subnet's route takes precedence on the nodes, so a chosen subnet can capture any traffic.</summary>
    public static void RequireToCreate(Caller caller, NetworkSpec spec)
    {
        if (spec.Ingress)
            Require(caller, "the ingress network");
        if (spec.Driver != NetworkSpec.Overlay)
            Require(caller, $"a network with driver {spec.Driver}");
        if (spec.Pools.Any(pool => pool.Subnet.Length > 0))
            Require(caller, "a chosen subnet; omit it to get a free one");
        if (spec.Ingress && caller.Namespace != Namespaces.Default)
            throw ApiException.Bad($"Ingress: the ingress network belongs to the namespace {Namespaces.Default}");
    }

    public static void RequireToRemove(Caller caller, SwarmNetwork network)
    {
        var owner = Namespaces.FromStored(network.Namespace);
        if (owner != caller.Namespace)
            throw ApiException.Forbidden(
                $"network {network.Spec.Name} belongs to namespace {owner}, and can be removed only there");
        if (network.Spec.Ingress)
            Require(caller, "the ingress network");
    }

    private static bool HasHostAccess(Caller caller) =>
        caller.Has(HostNetworking, Namespaces.All) || caller.Has(new Permission(Verb.Create, "container"));

    private static void Require(Caller caller, string subject)
    {
        if (!HasHostAccess(caller))
            throw ApiException.Forbidden(
                $"{caller.DenialMessage(HostNetworking, Namespaces.All)}: needed for {subject}");
    }
}
