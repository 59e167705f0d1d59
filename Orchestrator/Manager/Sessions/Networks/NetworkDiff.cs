using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>What a node's agent has been told of the networks.</summary>
/// <param name="Carried">the networks that it was told of</param>
internal sealed record ToldRoutes(Routes Routes, ImmutableArray<NetworkId> Carried)
{
    public static ToldRoutes Nothing { get; } = new(Routes.None, []);
}

/// <summary>Compares what an agent was told with what there is to tell. Pure.</summary>
internal static class NetworkDiff
{
    /// <returns>what is to be told, without the numbers of the session</returns>
    public static NetworkSet Between(ToldRoutes told, ToldRoutes now)
    {
        var (services, tasks) = (new Rows<RoutedService>(), new Rows<RoutedTask>());
        foreach (var service in ChangedServices(told, now))
        {
            var before = service.Before?.IsToldWith(told.Carried) == true ? service.Before : ServiceRoutes.None;
            var after = service.After?.IsToldWith(now.Carried) == true ? service.After : ServiceRoutes.None;
            services.Add(new(service.Key, before.Service, after.Service));
            tasks.AddRange(MapDifference.Between(before.Tasks, after.Tasks));
        }
        foreach (var container in Changed(told, now, static routes => routes.Containers))
            tasks.Add(new(container.Key, Seen(container.Before, told), Seen(container.After, now)));
        var names = new Rows<RoutedName>();
        foreach (var name in Changed(told, now, static routes => routes.Names))
            names.Add(new(name.Key, Seen(name.Before, told), Seen(name.After, now)));
        var networks = new Rows<RoutedNetwork>();
        foreach (var network in told.Carried.Union(now.Carried))
            networks.Add(new(network.Value, RowOf(told, network), RowOf(now, network)));
        var nodes = new Rows<RoutedNode>();
        nodes.AddRange(MapDifference.Between(told.Routes.Nodes, now.Routes.Nodes));
        var (old, gateway) = (told.Routes.Gateway, now.Routes.Gateway);
        var certificates = new Rows<ServedCertificate>();
        certificates.AddRange(MapDifference.Between(old.Certificates, gateway.Certificates));
        return new NetworkSet
        {
            DataPort = now.Routes.DataPort,
            Nodes = nodes.Put,
            Networks = networks.Put,
            Services = services.Put,
            Tasks = tasks.Put,
            // A number that was free may have been taken at once.
            GoneNodes = [.. nodes.Gone.Select(node => node.Number).Except(nodes.Put.Select(node => node.Number))],
            GoneNetworks = [.. networks.Gone.Select(network => network.Id)],
            GoneServices = [.. services.Gone.Select(service => service.Id)],
            GoneTasks = [.. tasks.Gone.Select(task => task.Id)],
            Proxy = ReferenceEquals(old.Settings, gateway.Settings) ? null : gateway.Settings ?? new ProxySettings(),
            Certificates = certificates.Put,
            GoneCertificates = [.. certificates.Gone.Select(certificate => certificate.Host)],
            Names = names.Put,
            GoneNames = [.. names.Gone.Select(name => name.Id)],
        };
    }

    /// <summary>For an agent without a proxy, which would store the private keys and passwords unsealed.</summary>
    public static NetworkSet WithoutGateway(NetworkSet set) => set with
    {
        Services = [.. set.Services.Select(service => service.Http is null ? service : service with { Http = null })],
        Proxy = null,
        Certificates = [],
        GoneCertificates = [],
    };

    /// <summary>And those on networks that the node has joined or left.</summary>
    private static IEnumerable<MapChange<ServiceRoutes>> ChangedServices(ToldRoutes told, ToldRoutes now)
    {
        var changed = MapDifference.Between(told.Routes.Services, now.Routes.Services);
        var others = told.Carried.Except(now.Carried).SelectMany(told.Routes.ServicesOn)
            .Concat(now.Carried.Except(told.Carried).SelectMany(now.Routes.ServicesOn))
            .Select(id => new MapChange<ServiceRoutes>(
                id, told.Routes.Services.GetValueOrDefault(id), now.Routes.Services.GetValueOrDefault(id)));
        return changed.Concat(others).DistinctBy(service => service.Key, StringComparer.Ordinal);
    }

    /// <summary>With the same networks only what has changed counts; else all may.</summary>
    private static IEnumerable<MapChange<T>> Changed<T>(
        ToldRoutes told, ToldRoutes now, Func<Routes, SortedMap<T>> rows)
        where T : class
    {
        var (before, after) = (rows(told.Routes), rows(now.Routes));
        return told.Carried.AsSpan().SequenceEqual(now.Carried.AsSpan())
            ? MapDifference.Between(before, after)
            : before.Keys.Union(after.Keys, StringComparer.Ordinal).Select(
                key => new MapChange<T>(key, before.GetValueOrDefault(key), after.GetValueOrDefault(key)));
    }

    private static RoutedTask? Seen(RoutedTask? container, ToldRoutes view) =>
        container?.Addresses.Any(address => view.Carried.Contains(address.Network)) == true ? container : null;

    private static RoutedName? Seen(RoutedName? name, ToldRoutes view) =>
        name is not null && view.Carried.Contains(name.Spec.Network) ? name : null;

    private static RoutedNetwork? RowOf(ToldRoutes view, NetworkId network) =>
        view.Carried.Contains(network) ? view.Routes.Networks.GetValueOrDefault(network.Value) : null;

    private sealed class Rows<T> where T : class
    {
        private readonly ImmutableArray<T>.Builder _put = ImmutableArray.CreateBuilder<T>();

        public List<T> Gone { get; } = [];

        public ImmutableArray<T> Put => _put.ToImmutable();

        public void Add(MapChange<T> change)
        {
            if (ReferenceEquals(change.Before, change.After))
                return;
            if (change.After is not null)
                _put.Add(change.After);
            else
                Gone.Add(change.Before!);
        }

        public void AddRange(IEnumerable<MapChange<T>> changes)
        {
            foreach (var change in changes)
                Add(change);
        }
    }
}
