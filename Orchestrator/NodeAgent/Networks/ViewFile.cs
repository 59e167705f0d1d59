using Orchestrator.Core.Serialization;

namespace Orchestrator.NodeAgent.Networks;

/// <summary>Saves the node's routing state (view), for a host that boots while no manager is reachable. It is written
/// periodically and may be stale. It holds the gateway's private keys, so autolock encrypts it.</summary>
internal sealed class ViewFile(NodeNetworkSettings settings)
{
    private readonly string _path = Path.Combine(settings.Directory, "view");
    private NetworkView? _saved;
    private NetworkView _attempted = NetworkView.Empty;

    /// <returns>null if the file is missing or unreadable</returns>
    internal NetworkView? Load()
    {
        try
        {
            if (!File.Exists(_path))
                return null;
            var saved = RecordSerializer.Deserialize<NetworkUpdate>(settings.ReadSecret(_path));
            // The daemon's setting may have changed since the managers sent it.
            var nodes = saved.Nodes.Select(node => node.Number == saved.Self && node.AllowsPlainOverlay is not null
                ? node with { AllowsPlainOverlay = settings.AllowsPlainOverlay }
                : node);
            return NetworkView.Empty.With(saved with { Nodes = [.. nodes] });
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Whether nodes, certificates or access rules changed. Unlike tasks, they are saved at once.</summary>
    internal bool IsUrgent(NetworkView view) => !ReferenceEquals(view.Certificates, _attempted.Certificates)
        || !ReferenceEquals(view.Proxy, _attempted.Proxy) || view.OpenPorts != _attempted.OpenPorts
        || !ReferenceEquals(view.Nodes, _attempted.Nodes)
        || (!ReferenceEquals(view.Services, _attempted.Services) && !HttpOf(view).SequenceEqual(HttpOf(_attempted)));

    internal void Save(NetworkView view)
    {
        _attempted = view;
        if (ReferenceEquals(view, _saved))
            return;
        Directory.CreateDirectory(settings.Directory);
        settings.WriteSecret(_path, RecordSerializer.Serialize(view.ToFullUpdate()));
        _saved = view;
    }

    private static IEnumerable<HttpService> HttpOf(NetworkView view) =>
        view.Services.Values.Select(service => service.Http).OfType<HttpService>();
}
