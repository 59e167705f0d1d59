using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Control.Store;

/// <summary>Builds the keys of the store's secondary index. Each key maps to the object that owns it.</summary>
/// <remarks>Keys for addresses, ports and node numbers are unique constraints: a transaction that takes a used one is
/// rejected. Keys that record a reference end in their owner's key, so they never conflict. Each <c>OnX</c>
/// method returns the key prefix under which all references to one X are found.</remarks>
public static class IndexKey
{
    /// <summary>The kinds that have a key prefix. Whether they do depends on neither namespace nor target.</summary>
    private static readonly ReferenceKind[] IndexedKinds =
        [.. SpecReferences.Kinds.Where(kind => PrefixOf("", kind, "") is not null)];

    public static string Node(int number) => $"node/{number}"; // the node's number in overlay networks

    public static string Port(PortConfig port) => Port(port.Protocol, port.Published);

    /// <summary>A cluster-wide port. Per-node ports are tracked in <see cref="NodeAllocation"/>.</summary>
    public static string Port(PortProtocol protocol, uint number) => $"port/{(int)protocol}/{number}";

    public static string Address(NetworkId network, string address) => $"{OnNetwork(network)}{address}";

    public static string OnNetwork(NetworkId network) => $"network/{network.Value}/";

    /// <returns>null unless the key starts with the prefix of <see cref="OnNetwork"/></returns>
    public static NetworkId? NetworkOf(string key) =>
        key.Split('/', 3) is ["network", var id, _] ? new NetworkId(id) : null;

    /// <summary>The prefix for the services that reference this secret or config.</summary>
    public static string OnFile(FileId file) => $"file/{file.Value}/";

    public static string OnNamespace(string name) => $"namespace/{name}/";

    public static string OnRole(string name) => $"role/{name}/";

    /// <summary>The prefix for the services and revisions that share this service's network or volumes.</summary>
    /// <param name="ns">the namespace in its stored form: empty for the default one</param>
    public static string OnSharedService(string ns, string nameOrId) => $"source/{ns}/{nameOrId.ToLowerInvariant()}/";

    /// <summary>The prefix for the services and revisions that depend on this service (depends_on).</summary>
    /// <inheritdoc cref="OnSharedService"/>
    public static string OnDependency(string ns, string nameOrId) => $"awaited/{ns}/{nameOrId.ToLowerInvariant()}/";

    /// <summary>Maps the digest of a certificate or token to its user.</summary>
    public static string Credential(string digest) => $"credential/{digest}";

    /// <summary>The prefix of the keys that block the object's deletion; null for kinds without any.</summary>
    internal static string? DeletionBlockingPrefixOf(IStoreObject value) => value switch
    {
        SwarmNetwork network => OnNetwork(network.Id),
        SecretOrConfig file => OnFile(file.Id),
        ClusterNamespace ns => OnNamespace(ns.Name),
        CustomRole role => OnRole(role.Name),
        _ => null,
    };

    internal static IEnumerable<string> Of(IStoreObject value) =>
        value is INamespaced { Namespace.Length: > 0 } or IRoleHolder or SwarmNetwork { SharedWith.IsEmpty: false }
            ? OfResources(value).Concat(OfNamespacesAndRoles(value))
            : OfResources(value);

    private static IEnumerable<string> OfNamespacesAndRoles(IStoreObject value)
    {
        var owner = $"{(int)Change.TableOf(value)}/{value.Key}";
        if (value is INamespaced { Namespace: { Length: > 0 } ns })
            yield return OnNamespace(ns) + owner;
        foreach (var other in (value as SwarmNetwork)?.SharedWith ?? [])
            yield return OnNamespace(Namespaces.FromStored(other)) + owner;
        foreach (var binding in (value as IRoleHolder)?.RoleBindings ?? [])
        {
            yield return OnRole(binding.Role) + owner;
            yield return OnNamespace(binding.Namespace) + owner;
        }
    }

    private static IEnumerable<string> OfResources(IStoreObject value) => value switch
    {
        User user => user.Credentials.Select(credential => Credential(credential.Digest)),
        Node { Number: not 0 } node => [Node(node.Number)],
        Service service => OfService(service),
        ServiceRevision revision => OfRevision(revision),
        ServiceTask { Addresses.IsEmpty: false } task when TaskTable.OccupiesNode(task) => OfAddresses(task.Addresses),
        AttachedContainer container => OfAddresses([container.Address]),
        ServiceNameRecord { Address: { } address } => OfAddresses([address]),
        ServiceNameRecord name => [OnNetwork(name.Spec.Network) + name.Id],
        Volume { IsActive: true, Owner: { } owner } copy => [FeatureIndex.IndexKeyOf(copy, owner)],
        StandaloneContainer container => GatewayPorts.IndexKeysOf(container),
        _ => [],
    };

    private static IEnumerable<string> OfService(Service service) =>
    [
        .. IndexedKinds.SelectMany(kind => OfReferences(service.Spec, kind, service.Key)),
        .. OfAddresses(service.VirtualAddresses.AddRange(service.PrimaryAddresses)),
        .. service.IngressPorts.Select(Port),
        .. RouteIndex.IndexKeysOf(service),
        .. RouteIndexKeys.Of(service),
        .. FeatureIndex.IndexKeysOf(service), // lets controllers find services by feature
    ];

    /// <summary>Revisions outlive their service, so these keys also find dependents that are being removed.</summary>
    private static IEnumerable<string> OfRevision(ServiceRevision revision)
    {
        var keys = OfReferences(revision.Spec, ReferenceKind.SharedService, revision.Key)
            .Concat(OfReferences(revision.Spec, ReferenceKind.Dependency, revision.Key));
        if (revision.DeferredStop is { } stop) // a removed service keeps its addresses until its dependents stop
            keys = keys.Concat(OfAddresses(stop.VirtualAddresses.AddRange(stop.PrimaryAddresses)));
        return FeatureIndex.IndexKeyOf(revision) is { } feature ? keys.Append(feature) : keys;
    }

    private static IEnumerable<string> OfReferences(ServiceSpec spec, ReferenceKind indexedKind, string owner) =>
        SpecReferences.Of(spec, indexedKind).Select(target => PrefixOf(spec.Namespace, indexedKind, target) + owner);

    /// <returns>null for the kinds that need no index</returns>
    private static string? PrefixOf(string ns, ReferenceKind kind, string target) => kind switch
    {
        ReferenceKind.FileVersion => OnFile(new(target)),
        ReferenceKind.DomainSecret => RouteIndex.OnSecret(ns, target),
        ReferenceKind.DomainConfig => RouteIndexKeys.OnConfig(ns, target),
        ReferenceKind.Network => OnNetwork(new(target)),
        ReferenceKind.SharedService => OnSharedService(ns, target),
        ReferenceKind.Dependency => OnDependency(ns, target),
        ReferenceKind.AuthServer => RouteIndexKeys.OnForwardAuth,
        ReferenceKind.PullSecret or ReferenceKind.Image or ReferenceKind.Volume or ReferenceKind.ServiceAccount => null,
    };

    private static IEnumerable<string> OfAddresses(ImmutableArray<NetworkAddress> addresses)
    {
        foreach (var address in addresses)
        {
            yield return Address(address.Network, address.Address);
            if (address.Address6.Length > 0)
                yield return Address(address.Network, address.Address6);
        }
    }
}

/// <summary>The secondary index, copied on write while a transaction is applied.</summary>
internal sealed class IndexBuilder(SortedMap<string> keys)
{
    private SortedMapBuilder<string>? _keys;

    private SortedMapBuilder<string> Builder => _keys ??= keys.ToBuilder();

    public SortedMap<string> ToImmutable() => _keys?.ToImmutable() ?? keys;

    public bool HasAny(string prefix) => ToImmutable().StartingWith(prefix).Any();

    /// <param name="old">the stored object; null if it is new</param>
    /// <returns>a key that another object holds; null on success</returns>
    public string? Replace(IStoreObject? old, IStoreObject value)
    {
        // Fast path: tasks change most often, but their index keys rarely do.
        if (value is ServiceTask task && HaveSameKeys(old as ServiceTask, task))
            return null;
        if (old is not null)
            Remove(old);
        foreach (var key in IndexKey.Of(value))
        {
            if (Builder.TryGetValue(key, out var other) && other != value.Key)
                return key;
            Builder[key] = value.Key;
        }
        return null;
    }

    public void Remove(IStoreObject value)
    {
        foreach (var key in IndexKey.Of(value))
            if (Builder.GetValueOrDefault(key) == value.Key)
                Builder.Remove(key);
    }

    private static bool HaveSameKeys(ServiceTask? old, ServiceTask task) => old is null
        ? task.Addresses.IsEmpty
        : TaskTable.OccupiesNode(old) == TaskTable.OccupiesNode(task) && old.Addresses.SequenceEqual(task.Addresses);
}
