using System.Collections.Concurrent;
using System.Net;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Names;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>
/// The cluster's networks as the engine knows them: made when a task or a person's container needs them, known by their
/// labels, removed when nobody does.
/// </summary>
internal sealed partial class EngineNetworks(EngineClient client, ClusterId cluster, ILogger log)
{
    /// <summary>The driver of overlay networks; its socket is <c>/run/docker/plugins/swarmnet.sock</c>.</summary>
    internal const string Driver = "swarmnet";

    /// <summary>An engine looks for a driver that is away for 15 s.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(50);

    /// <summary>Many tasks that start together need the same network.</summary>
    private readonly KeyedGate _making = new();

    /// <summary>By the engine's name: how to make it again.</summary>
    private readonly ConcurrentDictionary<string, RuntimeNetwork> _known = new(StringComparer.Ordinal);

    /// <summary>By the engine's id, as it last told.</summary>
    private readonly ConcurrentDictionary<string, NetworkId> _ids = new(StringComparer.Ordinal);

    /// <summary>Ids of those that are to stay without tasks; null until told.</summary>
    private volatile ImmutableHashSet<NetworkId>? _kept;

    /// <summary>Some are not wanted any more, and containers are still on them.</summary>
    private volatile bool _untidy;

    /// <returns>what the engine calls each of them</returns>
    /// <exception cref="RuntimeException">
    /// Unavailable: the driver does not answer; Rejected: the engine cannot carry such a network
    /// </exception>
    public async Task<ImmutableArray<string>> MakeAsync(
        ImmutableArray<RuntimeNetwork> networks, CancellationToken ct)
    {
        if (networks.IsEmpty)
            return [];
        var there = await ListAsync(ct);
        var names = ImmutableArray.CreateBuilder<string>(networks.Length);
        foreach (var network in networks)
            names.Add(await MakeAsync(network, there, ct));
        return names.MoveToImmutable();
    }

    /// <summary>Makes what is missing of the networks that a container is to join: somebody has removed it.</summary>
    /// <returns>whether something was missing</returns>
    /// <exception cref="RuntimeException">NotYet: this node has not been told yet how to make one</exception>
    public async Task<bool> RestoreAsync(IEnumerable<string> names, CancellationToken ct)
    {
        var there = (await ListAllAsync(ct)).Select(network => network.Name).ToHashSet();
        var missing = names.Where(name => !there.Contains(name)).ToArray();
        foreach (var name in missing)
        {
            if (!_known.TryGetValue(name, out var network))
                throw new RuntimeException(
                    RuntimeFailure.NotYet, $"waiting for network {name}, which is not on this node's Docker engine");
            await MakeAsync(network, ct);
        }
        return missing.Length > 0;
    }

    /// <summary>
    /// Has these on the engine, and removes all others of the cluster that no task's container is on.
    /// </summary>
    public async Task KeepAsync(ImmutableArray<RuntimeNetwork> networks, CancellationToken ct)
    {
        _kept = [.. networks.Select(network => network.Id)];

        // First, since a network that was removed and created again needs its predecessor's name.
        await TidyAsync(ct);
        var there = networks.IsEmpty ? [] : await ListAsync(ct);
        foreach (var network in networks)
        {
            try
            {
                await MakeAsync(network, there, ct);
            }
            catch (RuntimeException e) when (e.Failure == RuntimeFailure.Rejected)
            {
                LogNotMade(network.Name, e.Message); // tasks that need it will say so too
            }
        }
    }

    /// <summary>
    /// Asks the engine only when it is one that was never seen: while it waits for the driver, it may not answer.
    /// </summary>
    public async Task<NetworkId?> FindAsync(string engineId, CancellationToken ct)
    {
        if (!_ids.ContainsKey(engineId))
            await ListAsync(ct);
        return _ids.TryGetValue(engineId, out var network) ? network : null;
    }

    /// <summary>A container is gone: perhaps a network that was left because of it can go.</summary>
    public async Task ReleaseAsync(CancellationToken ct)
    {
        if (!_untidy)
            return;
        try
        {
            await TidyAsync(ct);
        }
        catch (RuntimeException e)
        {
            LogNotTidied(e.Message); // the next one that goes makes another try
        }
    }

    private async Task TidyAsync(CancellationToken ct)
    {
        if (_kept is not { } kept)
            return;
        var left = (await ListAsync(ct)).Where(network => !kept.Contains(network.Key)).ToArray();
        var used = left.Length == 0 ? [] : await UsedAsync(ct);
        _untidy = false;
        foreach (var (_, network) in left)
        {
            // A container that was not started yet is on it only by name: the engine would let it go.
            if (used.Contains(network.Name) || !await RemoveAsync(network, ct))
                _untidy = true;
        }
    }

    private async Task<bool> RemoveAsync(NetworkResponse network, CancellationToken ct)
    {
        try
        {
            await client.AskAsync(
                (docker, token) => docker.Networks.DeleteNetworkAsync(network.ID, token), Patience, ct);
        }
        catch (RuntimeException e) when (e.Status() == HttpStatusCode.NotFound)
        {
            // Somebody was faster.
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            return false; // somebody's container is on it
        }
        _known.TryRemove(network.Name, out _);
        _ids.TryRemove(network.ID, out _);
        return true;
    }

    /// <summary>Names of the networks that containers of tasks are on or are to join, whatever their state.</summary>
    private async Task<HashSet<string>> UsedAsync(CancellationToken ct)
    {
        var containers = await client.ListContainersAsync(cluster, ct);
        return [.. containers.SelectMany(container => container.NetworkSettings?.Networks?.Keys.AsEnumerable() ?? [])];
    }

    private async Task<Dictionary<NetworkId, NetworkResponse>> ListAsync(CancellationToken ct)
    {
        var ours = new NetworksListParameters { Filters = Filters.Of(("label", [Filters.Label(cluster)])) };
        return Ours(await client.AskAsync((docker, token) => docker.Networks.ListNetworksAsync(ours, token), ct));
    }

    private Task<IList<NetworkResponse>> ListAllAsync(CancellationToken ct) =>
        client.AskAsync((docker, token) => docker.Networks.ListNetworksAsync(null, token), ct);

    private Dictionary<NetworkId, NetworkResponse> Ours(IEnumerable<NetworkResponse> listed)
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

    /// <param name="there">what the engine told before</param>
    private async Task<string> MakeAsync(
        RuntimeNetwork network, Dictionary<NetworkId, NetworkResponse> there, CancellationToken ct)
    {
        var name = there.GetValueOrDefault(network.Id)?.Name ?? await MakeAsync(network, ct);
        _known[name] = network;
        return name;
    }

    private async Task<string> MakeAsync(RuntimeNetwork network, CancellationToken ct)
    {
        using var turn = await _making.EnterAsync(network.Name, ct);
        var there = await ListAllAsync(ct);
        if (Ours(there).TryGetValue(network.Id, out var made))
            return made.Name;
        var wanted = network.ForeignDriver.Length == 0 ? OfOurDriver(network) : OfAnother(network, there);
        // An engine before API 1.44 would make a second network of the same name. A worker in Swarm mode has Swarm's
        // networks only while a task uses them, and could start none on a network whose name was taken meanwhile.
        if (there.Any(other => other.Name == network.Name || other.Scope == "swarm"))
            wanted.Name = OtherName(network);
        try
        {
            await MakeAsync(wanted, network, ct);
        }
        catch (RuntimeException e) when (e.Status() is not null)
        {
            // There is nothing in a network of our driver that an engine could object to.
            throw new RuntimeException(
                network.ForeignDriver.Length == 0 ? RuntimeFailure.Unavailable : RuntimeFailure.Rejected,
                $"cannot create network {network.Name} on this node's Docker engine: {e.Message}", e);
        }
        return wanted.Name;
    }

    private async Task MakeAsync(NetworksCreateParameters wanted, RuntimeNetwork network, CancellationToken ct)
    {
        try
        {
            var made = await client.AskAsync(
                (docker, token) => docker.Networks.CreateNetworkAsync(wanted, token), Patience, ct);
            _ids[made.ID] = network.Id;
        }
        catch (RuntimeException e) when (e.Status() is HttpStatusCode.Conflict or HttpStatusCode.Forbidden
            && wanted.Name == network.Name)
        {
            // The name was taken just now, or is one of the engine's own.
            wanted.Name = OtherName(network);
            await MakeAsync(wanted, network, ct);
        }
    }

    private static string OtherName(RuntimeNetwork network) => $"{network.Name}-{network.Id}";

    private NetworksCreateParameters OfOurDriver(RuntimeNetwork network) => new()
    {
        Name = network.Name,
        Driver = Driver,
        IPAM = new IPAM { Driver = "null" },
        Labels = LabelsOf(network),
    };

    /// <summary>
    /// With the settings of this node's own network that holds them. They are copied: a network that refers to another
    /// one may have no labels, and would not be known as ours.
    /// </summary>
    private NetworksCreateParameters OfAnother(RuntimeNetwork network, IList<NetworkResponse> there)
    {
        var options = network.Options.ToDictionary();
        var wanted = new NetworksCreateParameters
        {
            Name = network.Name,
            Driver = network.ForeignDriver,
            Options = options,
            Labels = LabelsOf(network),
        };
        if (network.ConfigFrom.Length == 0)
            return wanted;
        var settings = there.FirstOrDefault(other => other.ConfigOnly && other.Name == network.ConfigFrom)
            ?? throw new RuntimeException(
                RuntimeFailure.Rejected,
                $"network {network.Name} takes its settings from {network.ConfigFrom}, but this node's Docker engine "
                + "has no such network: create it on this node with 'docker network create --config-only'");
        wanted.EnableIPv6 = settings.EnableIPv6;
        wanted.IPAM = settings.IPAM;
        foreach (var (name, value) in settings.Options ?? StringMap.Empty)
            options[name] = value;
        return wanted;
    }

    private Dictionary<string, string> LabelsOf(RuntimeNetwork network) => new()
    {
        [LabelNames.ClusterId] = cluster.Value,
        [LabelNames.NetworkId] = network.Id.Value,
    };

    [LoggerMessage(LogLevel.Warning, "Containers cannot join network {Name} on this node: {Reason}")]
    private partial void LogNotMade(string name, string reason);

    [LoggerMessage(LogLevel.Information, "Cannot remove unused networks from the Docker engine yet: {Reason}")]
    private partial void LogNotTidied(string reason);
}
