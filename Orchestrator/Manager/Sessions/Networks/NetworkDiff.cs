using Orchestrator.Core.Primitives.Collections;

namespace Orchestrator.Manager.Sessions.Networks;

/// <summary>The routing state (nodes, services, tasks, DNS names, certificates) as sent to an agent.</summary>
internal sealed record RouteView(Routes Routes, ImmutableArray<NetworkId> Networks)
{
    public static RouteView Empty { get; } = new(Routes.None, []);
}

/// <summary>Computes the delta between the routing state last sent to an agent and the current one. Pure.</summary>
internal static class NetworkDiff
{
    /// <returns>the changes to send, without the session's sequence numbers</returns>
    public static NetworkUpdate Between(RouteView sent, RouteView now)
    {
        var (services, tasks) = (new Delta<RoutedService>(), new Delta<RoutedTask>());
        foreach (var service in ChangedServices(sent, now))
        {
            var before = service.Before?.IsVisibleTo(sent.Networks) == true ? service.Before : ServiceRoutes.None;
            var after = service.After?.IsVisibleTo(now.Networks) == true ? service.After : ServiceRoutes.None;
            services.Add(new(service.Key, before.Service, after.Service));
            tasks.AddRange(MapDifference.Between(before.Tasks, after.Tasks));
        }
        foreach (var container in Changed(sent, now, static routes => routes.Containers))
            tasks.Add(new(container.Key, IfVisible(container.Before, sent), IfVisible(container.After, now)));
        var names = new Delta<RoutedName>();
        foreach (var name in Changed(sent, now, static routes => routes.Names))
            names.Add(new(name.Key, IfVisible(name.Before, sent), IfVisible(name.After, now)));
        var networks = new Delta<RoutedNetwork>();
        foreach (var network in sent.Networks.Union(now.Networks))
            networks.Add(new(network.Value, IfVisible(network, sent), IfVisible(network, now)));
        var nodes = new Delta<RoutedNode>();
        nodes.AddRange(MapDifference.Between(sent.Routes.Nodes, now.Routes.Nodes));
        var (old, gateway) = (sent.Routes.Gateway, now.Routes.Gateway);
        var certificates = new Delta<ServedCertificate>();
        certificates.AddRange(MapDifference.Between(old.Certificates, gateway.Certificates));
        return new NetworkUpdate
        {
            DataPort = now.Routes.DataPort,
            OpenPorts = now.Routes.OpenPorts,
            Nodes = nodes.Upserted.ToImmutableArray(),
            Networks = networks.Upserted.ToImmutableArray(),
            Services = services.Upserted.ToImmutableArray(),
            Tasks = tasks.Upserted.ToImmutableArray(),
            // Agents identify nodes by number, and a new node may already have reused the number of a removed one.
            RemovedNodes = [.. nodes.Removed.Select(n => n.Number).Except(nodes.Upserted.Select(n => n.Number))],
            RemovedNetworks = [.. networks.Removed.Select(network => network.Id)],
            RemovedServices = [.. services.Removed.Select(service => service.Id)],
            RemovedTasks = [.. tasks.Removed.Select(task => task.Id)],
            Proxy = ReferenceEquals(old.Settings, gateway.Settings) ? null : gateway.Settings ?? new ProxySettings(),
            Certificates = certificates.Upserted.ToImmutableArray(),
            RemovedCertificates = [.. certificates.Removed.Select(certificate => certificate.Host)],
            Names = names.Upserted.ToImmutableArray(),
            RemovedNames = [.. names.Removed.Select(name => name.Id)],
        };
    }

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
        RouteView sent, RouteView now, Func<Routes, SortedMap<T>> mapOf)
        where T : class
    {
        var (before, after) = (mapOf(sent.Routes), mapOf(now.Routes));
        return sent.Networks.AsSpan().SequenceEqual(now.Networks.AsSpan())
            ? MapDifference.Between(before, after)
            : before.Keys.Union(after.Keys, StringComparer.Ordinal).Select(
                key => new MapChange<T>(key, before.GetValueOrDefault(key), after.GetValueOrDefault(key)));
    }

    private static RoutedTask? IfVisible(RoutedTask? container, RouteView view) =>
        container?.Addresses.Any(address => view.Networks.Contains(address.Network)) == true ? container : null;

    private static RoutedName? IfVisible(RoutedName? name, RouteView view) =>
        name is not null && view.Networks.Contains(name.Spec.Network) ? name : null;

    private static RoutedNetwork? IfVisible(NetworkId network, RouteView view) =>
        view.Networks.Contains(network) ? view.Routes.Networks.GetValueOrDefault(network.Value) : null;

    private sealed class Delta<T> where T : class
    {
        public List<T> Upserted { get; } = [];

        public List<T> Removed { get; } = [];

        public void Add(MapChange<T> change)
        {
            if (ReferenceEquals(change.Before, change.After))
                return;
            if (change.After is not null)
                Upserted.Add(change.After);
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
