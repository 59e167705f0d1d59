using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The routing state (nodes, services, tasks, DNS names, certificates) as sent to an agent.</summary>
/// <param name="Networks">the networks that were sent to the agent</param>
internal sealed record RouteView(Routes Routes, ImmutableArray<NetworkId> Networks)
{
    public static RouteView Empty { get; } = new(Routes.None, []);
}

/// <summary>Compares the routes last sent to an agent with the current ones. Pure.</summary>
internal static class NetworkDiff
{
    /// <returns>the changes to send, without the session's sequence numbers</returns>
    public static NetworkUpdate Between(RouteView sent, RouteView now)
    {
        var (services, tasks) = (new Rows<RoutedService>(), new Rows<RoutedTask>());
        foreach (var service in ChangedServices(sent, now))
        {
            var before = service.Before?.IsVisibleTo(sent.Networks) == true ? service.Before : ServiceRoutes.None;
            var after = service.After?.IsVisibleTo(now.Networks) == true ? service.After : ServiceRoutes.None;
            services.Add(new(service.Key, before.Service, after.Service));
            tasks.AddRange(MapDifference.Between(before.Tasks, after.Tasks));
        }
        foreach (var container in Changed(sent, now, static routes => routes.Containers))
            tasks.Add(new(container.Key, IfVisible(container.Before, sent), IfVisible(container.After, now)));
        var names = new Rows<RoutedName>();
        foreach (var name in Changed(sent, now, static routes => routes.Names))
            names.Add(new(name.Key, IfVisible(name.Before, sent), IfVisible(name.After, now)));
        var networks = new Rows<RoutedNetwork>();
        foreach (var network in sent.Networks.Union(now.Networks))
            networks.Add(new(network.Value, RowOf(sent, network), RowOf(now, network)));
        var nodes = new Rows<RoutedNode>();
        nodes.AddRange(MapDifference.Between(sent.Routes.Nodes, now.Routes.Nodes));
        var (old, gateway) = (sent.Routes.Gateway, now.Routes.Gateway);
        var certificates = new Rows<ServedCertificate>();
        certificates.AddRange(MapDifference.Between(old.Certificates, gateway.Certificates));
        return new NetworkUpdate
        {
            DataPort = now.Routes.DataPort,
            Nodes = nodes.Put,
            Networks = networks.Put,
            Services = services.Put,
            Tasks = tasks.Put,
            // A released node number may have been reused at once.
            RemovedNodes = [.. nodes.Removed.Select(node => node.Number).Except(nodes.Put.Select(node => node.Number))],
            RemovedNetworks = [.. networks.Removed.Select(network => network.Id)],
            RemovedServices = [.. services.Removed.Select(service => service.Id)],
            RemovedTasks = [.. tasks.Removed.Select(task => task.Id)],
            Proxy = ReferenceEquals(old.Settings, gateway.Settings) ? null : gateway.Settings ?? new ProxySettings(),
            Certificates = certificates.Put,
            RemovedCertificates = [.. certificates.Removed.Select(certificate => certificate.Host)],
            Names = names.Put,
            RemovedNames = [.. names.Removed.Select(name => name.Id)],
        };
    }

    /// <summary>Version 0.2 has no proxy, and would store the private keys and passwords unencrypted.</summary>
    public static NetworkUpdate WithoutGateway(NetworkUpdate update) => update with
    {
        Services = [.. update.Services.Select(service => service.Http is null ? service : service with { Http = null })],
        Proxy = null,
        Certificates = [],
        RemovedCertificates = [],
    };

    /// <summary>Includes the services on networks that the node has joined or left.</summary>
    private static IEnumerable<MapChange<ServiceRoutes>> ChangedServices(RouteView sent, RouteView now)
    {
        var changed = MapDifference.Between(sent.Routes.Services, now.Routes.Services);
        var others = sent.Networks.Except(now.Networks).SelectMany(sent.Routes.ServicesOn)
            .Concat(now.Networks.Except(sent.Networks).SelectMany(now.Routes.ServicesOn))
            .Select(id => new MapChange<ServiceRoutes>(
                id, sent.Routes.Services.GetValueOrDefault(id), now.Routes.Services.GetValueOrDefault(id)));
        return changed.Concat(others).DistinctBy(service => service.Key, StringComparer.Ordinal);
    }

    private static IEnumerable<MapChange<T>> Changed<T>(
        RouteView sent, RouteView now, Func<Routes, SortedMap<T>> rows)
        where T : class
    {
        var (before, after) = (rows(sent.Routes), rows(now.Routes));
        return sent.Networks.AsSpan().SequenceEqual(now.Networks.AsSpan())
            ? MapDifference.Between(before, after)
            : before.Keys.Union(after.Keys, StringComparer.Ordinal).Select(
                key => new MapChange<T>(key, before.GetValueOrDefault(key), after.GetValueOrDefault(key)));
    }

    private static RoutedTask? IfVisible(RoutedTask? container, RouteView view) =>
        container?.Addresses.Any(address => view.Networks.Contains(address.Network)) == true ? container : null;

    private static RoutedName? IfVisible(RoutedName? name, RouteView view) =>
        name is not null && view.Networks.Contains(name.Spec.Network) ? name : null;

    private static RoutedNetwork? RowOf(RouteView view, NetworkId network) =>
        view.Networks.Contains(network) ? view.Routes.Networks.GetValueOrDefault(network.Value) : null;

    private sealed class Rows<T> where T : class
    {
        private readonly ImmutableArray<T>.Builder _put = ImmutableArray.CreateBuilder<T>();

        public List<T> Removed { get; } = [];

        public ImmutableArray<T> Put => _put.ToImmutable();

        public void Add(MapChange<T> change)
        {
            if (ReferenceEquals(change.Before, change.After))
                return;
            if (change.After is not null)
                _put.Add(change.After);
            else
                Removed.Add(change.Before!);
        }

        public void AddRange(IEnumerable<MapChange<T>> changes)
        {
            foreach (var change in changes)
                Add(change);
        }
    }
}
