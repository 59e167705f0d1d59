using System.Collections.Concurrent;
using System.Net;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>Creates the cluster's networks in the engine, finds them by label, and removes unused ones.</summary>
internal sealed partial class EngineNetworks(EngineClient client, ClusterId cluster, ILogger log)
{
    /// <summary>The driver of overlay networks; its socket is <c>/run/docker/plugins/swarmnet.sock</c>.</summary>
    internal const string Driver = "swarmnet";

    /// <summary>Well above the 15 s that an engine waits for an unreachable driver.</summary>
    private static readonly TimeSpan DriverTimeout = TimeSpan.FromSeconds(50);

    /// <summary>Many tasks that start together need the same network.</summary>
    private readonly KeyedLock _creating = new();

    /// <summary>The definitions for recreating networks, by their name in the engine.</summary>
    private readonly ConcurrentDictionary<string, RuntimeNetwork> _known = new(StringComparer.Ordinal);

    /// <summary>Cluster network IDs by engine network ID, as last listed.</summary>
    private readonly ConcurrentDictionary<string, NetworkId> _ids = new(StringComparer.Ordinal);

    /// <summary>The networks to keep even without tasks; null until the first sync.</summary>
    private volatile ImmutableHashSet<NetworkId>? _desired;

    /// <summary>Some obsolete networks could not be removed: containers use them, or the engine failed.</summary>
    private volatile bool _needsPrune;

    /// <returns>each network's name in the engine</returns>
    /// <exception cref="RuntimeException">Unavailable: the driver is down; Rejected: the engine refuses it</exception>
    public async Task<ImmutableArray<string>> CreateAsync(
        ImmutableArray<RuntimeNetwork> networks, CancellationToken ct)
    {
        var existing = await ListAsync(ct);
        var names = ImmutableArray.CreateBuilder<string>(networks.Length);
        foreach (var network in networks)
            names.Add(await EnsureAsync(network, existing, ct));
        return names.MoveToImmutable();
    }

    /// <summary>Recreates those of a container's networks that were removed externally.</summary>
    /// <returns>whether any network was missing</returns>
    /// <exception cref="RuntimeException">Pending: this node has not received a network's definition yet</exception>
    public async Task<bool> RestoreAsync(IEnumerable<string> names, CancellationToken ct)
    {
        var existing = (await client.QueryNetworksAsync(query: null, ct)).Select(network => network.Name).ToHashSet();
        var missing = names.Where(name => !existing.Contains(name)).ToArray();
        foreach (var name in missing)
        {
            if (!_known.TryGetValue(name, out var network))
                throw RuntimeException.Pending(
                    $"waiting for network {name}, which is not on this node's Docker engine");
            await CreateOnceAsync(network, ct);
        }
        return missing.Length > 0;
    }

    /// <summary>Creates these networks, and removes the cluster's other networks that no task uses.</summary>
    public async Task ReconcileAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct)
    {
        _desired = [.. networks.Select(network => network.Id)];

        // First, since a network that was removed and created again needs its predecessor's name.
        await PruneAsync(ct);
        var existing = networks.IsEmpty ? [] : await ListAsync(ct);
        foreach (var network in networks)
        {
            try
            {
                await EnsureAsync(network, existing, ct);
            }
            catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
            {
                LogCreateFailed(network.Name, e.Message); // tasks that need the network also report this error
            }
        }
    }

    /// <summary>Queries the engine only for an unknown ID: it may block while it waits for the driver.</summary>
    public async Task<NetworkId?> FindAsync(string engineId, CancellationToken ct)
    {
        if (!_ids.ContainsKey(engineId))
            await ListAsync(ct);
        return _ids.TryGetValue(engineId, out var network) ? network : null;
    }

    /// <summary>After a container is removed, retries the removal of obsolete networks.</summary>
    public async Task RetryPruneAsync(CancellationToken ct)
    {
        if (!_needsPrune)
            return;
        try
        {
            await PruneAsync(ct);
        }
        catch (RuntimeException e)
        {
            LogPruneFailed(e.Message); // retried after the next container removal
        }
    }

    private async Task PruneAsync(CancellationToken ct)
    {
        if (_desired is not { } desired)
            return;
        var obsolete = (await ListAsync(ct)).Where(network => !desired.Contains(network.Key)).ToArray();
        var used = obsolete.Length == 0 ? [] : await ListUsedAsync(ct);
        _needsPrune = false;
        try
        {
            // The engine would remove a network that only a created, unstarted container refers to.
            foreach (var (_, network) in obsolete)
                if (used.Contains(network.Name) || !await RemoveAsync(network, ct))
                    _needsPrune = true;
        }
        catch
        {
            _needsPrune = true;
            throw;
        }
    }

    private async Task<bool> RemoveAsync(NetworkResponse network, CancellationToken ct)
    {
        try
        {
            await client.RequestUnlessMissingAsync(
                (docker, token) => docker.Networks.DeleteNetworkAsync(network.ID, token), DriverTimeout, ct);
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            return false; // a container still uses the network
        }
        _known.TryRemove(network.Name, out _);
        _ids.TryRemove(network.ID, out _);
        return true;
    }

    /// <summary>The networks that task containers in any state have joined or are configured to join.</summary>
    private async Task<HashSet<string>> ListUsedAsync(CancellationToken ct)
    {
        var containers = await client.ListContainersAsync(cluster, ct);
        return [.. containers.SelectMany(container => container.NetworkSettings?.Networks?.Keys.AsEnumerable() ?? [])];
    }

    private async Task<Dictionary<NetworkId, NetworkResponse>> ListAsync(CancellationToken ct)
    {
        var query = new NetworksListParameters { Filters = Filters.Of(("label", [Filters.Label(cluster)])) };
        return IndexClusterNetworks(await client.QueryNetworksAsync(query, ct));
    }

    private Dictionary<NetworkId, NetworkResponse> IndexClusterNetworks(IEnumerable<NetworkResponse> listed)
    {
        var found = new Dictionary<NetworkId, NetworkResponse>();
        foreach (var network in listed)
        {
            if (ContainerLabels.Find(network.Labels, LabelNames.ClusterId) != cluster.Value
                || ContainerLabels.Find(network.Labels, LabelNames.NetworkId) is not { Length: > 0 } label)
                continue;
            var id = _ids[network.ID] = new NetworkId(label);
            found.TryAdd(id, network);
        }
        return found;
    }

    private async Task<string> EnsureAsync(
        RuntimeNetwork network, Dictionary<NetworkId, NetworkResponse> existing, CancellationToken ct)
    {
        var name = existing.GetValueOrDefault(network.Id)?.Name ?? await CreateOnceAsync(network, ct);
        _known[name] = network;
        return name;
    }

    private async Task<string> CreateOnceAsync(RuntimeNetwork network, CancellationToken ct)
    {
        using var nameLock = await _creating.EnterAsync(network.Name, ct);
        var existing = await client.QueryNetworksAsync(query: null, ct);
        if (IndexClusterNetworks(existing).TryGetValue(network.Id, out var created))
            return created.Name;
        var request = network.IsOverlay ? OverlayRequest(network) : OtherDriverRequest(network, existing);
        try
        {
            if (MayBeTaken(network.Name, existing))
                return await SendCreateAsync(request, FallbackName(network), network.Id, ct);
            return await CreateWithFallbackAsync(request, network, ct);
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            // An engine has no reason to reject a network of swarmnet's own driver, so that error is transient.
            throw new RuntimeException(
                network.IsOverlay ? RuntimeFailure.Unavailable : RuntimeFailure.Rejected,
                $"cannot create network {network.Name} on this node's Docker engine: {e.Message}", e);
        }
    }

    /// <summary>An engine before API 1.44 would create a second network of the same name. In Docker's Swarm mode, any
    /// name may be taken: a worker lists a Swarm network only while a task uses it, and Swarm could no longer start
    /// tasks on that network if swarmnet took its name.</summary>
    private static bool MayBeTaken(string name, IList<NetworkResponse> existing) =>
        existing.Any(other => other.Name == name || other.Scope == "swarm");

    private async Task<string> CreateWithFallbackAsync(
        NetworksCreateParameters request, RuntimeNetwork network, CancellationToken ct)
    {
        try
        {
            return await SendCreateAsync(request, network.Name, network.Id, ct);
        }
        catch (RuntimeException e) when (e.Status() is HttpStatusCode.Conflict or HttpStatusCode.Forbidden)
        {
            // The name was taken just now, or is one of the engine's own.
            return await SendCreateAsync(request, FallbackName(network), network.Id, ct);
        }
    }

    private async Task<string> SendCreateAsync(
        NetworksCreateParameters request, string name, NetworkId id, CancellationToken ct)
    {
        request.Name = name;
        var created = await client.RequestAsync(
            (docker, token) => docker.Networks.CreateNetworkAsync(request, token), DriverTimeout, ct);
        _ids[created.ID] = id;
        return name;
    }

    private static string FallbackName(RuntimeNetwork network) => $"{network.Name}-{network.Id}";

    private NetworksCreateParameters OverlayRequest(RuntimeNetwork network) => new()
    {
        Driver = Driver,
        IPAM = new IPAM { Driver = "null" },
        Labels = LabelsOf(network),
    };

    /// <summary>Copies a config-only network's settings: a network that refers to it cannot have our labels.</summary>
    private NetworksCreateParameters OtherDriverRequest(RuntimeNetwork network, IList<NetworkResponse> existing)
    {
        var options = network.Options.ToDictionary();
        var request = new NetworksCreateParameters
        {
            Driver = network.EngineDriver,
            Options = options,
            Labels = LabelsOf(network),
        };
        if (network.ConfigFrom.Length == 0)
            return request;
        var settings = existing.FirstOrDefault(other => other.ConfigOnly && other.Name == network.ConfigFrom)
            ?? throw RuntimeException.Rejected(
                $"network {network.Name} takes its settings from {network.ConfigFrom}, but this node's Docker engine "
                + "has no such network: create it on this node with 'docker network create --config-only'");
        request.EnableIPv6 = settings.EnableIPv6;
        request.IPAM = settings.IPAM;
        foreach (var (name, value) in settings.Options ?? StringMap.Empty)
            options[name] = value;
        return request;
    }

    private Dictionary<string, string> LabelsOf(RuntimeNetwork network) => new()
    {
        [LabelNames.ClusterId] = cluster.Value,
        [LabelNames.NetworkId] = network.Id.Value,
    };

    [LoggerMessage(LogLevel.Warning, "Containers cannot join network {Name} on this node: {Reason}")]
    private partial void LogCreateFailed(string name, string reason);

    [LoggerMessage(LogLevel.Information, "Cannot remove unused networks from the Docker engine yet: {Reason}")]
    private partial void LogPruneFailed(string reason);
}
