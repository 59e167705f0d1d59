using Orchestrator.Core.Plugins;

namespace Orchestrator.NodeAgent.Discovery;

internal static class DiscoverySources
{
    /// <summary>Does no I/O. The caller disposes of a source that is <see cref="IAsyncDisposable"/>.</summary>
    public static IDiscoverySource Create(DiscoverySettings settings, IPlugins plugins, TimeProvider time) =>
        settings.Scheme switch
        {
            "nodes" => new StaticSource(settings.Addresses),
            "file" => new FileSource(settings.Location),
            "dns" or "dns+srv" => new DnsSource(settings, time),
            "etcd" => new EtcdSource(settings, time),
            "consul" => new ConsulSource(settings, time),
            _ => new PluginSource(settings, plugins),
        };

    private sealed class StaticSource(ImmutableArray<string> addresses) : IDiscoverySource
    {
        public Task<DiscoveredAddresses> ListAsync(CancellationToken ct) =>
            Task.FromResult(new DiscoveredAddresses(addresses));
    }
}
