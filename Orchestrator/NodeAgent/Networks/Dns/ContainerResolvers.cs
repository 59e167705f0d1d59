using System.Collections.Concurrent;
using Orchestrator.NodeAgent.Networks.HelperProcess;
using Orchestrator.NodeAgent.Networks.Linux;

namespace Orchestrator.NodeAgent.Networks.Dns;

/// <summary>Installs and removes the nftables rules that send a container's DNS queries to the cluster's DNS.</summary>
internal sealed class ContainerResolvers(
    NetworkTools tools, ClientNamespaces namespaces, HelperWork work, TimeProvider time)
{
    /// <summary>Much shorter than the time that the engine takes to start a standalone container's process.</summary>
    private static readonly TimeSpan StandalonePoll = TimeSpan.FromMilliseconds(2);

    /// <summary>Tasks can wait longer: the engine forwards their queries to their gateway in the meantime.</summary>
    private static readonly TimeSpan TaskPoll = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan NamespaceTimeout = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, bool> _endpointsAwaitingNamespace = new(StringComparer.Ordinal);

    /// <summary>
    /// Handles the network driver's Join call. Docker before 28 creates a new container's namespace only after this
    /// call returns, and sends no further call, so the rules are then installed by polling.
    /// </summary>
    /// <exception cref="NetworkException">the rules cannot be installed</exception>
    internal async Task JoinAsync(
        string endpoint, string netnsPath, Attachment attachment, DnsForwarding? client, CancellationToken ct)
    {
        if (client is not null)
            namespaces.Add(endpoint, attachment.Address, netnsPath);
        var rules = ResolverRedirect.Add(attachment.Address, attachment.Gateway);
        if (Exists(netnsPath))
            await tools.NftAsync(netnsPath, rules, ct);
        else
            work.Track(InstallLaterAsync(
                endpoint, netnsPath, rules, client is { IsStandalone: true } ? StandalonePoll : TaskPoll));
    }

    internal async Task LeaveAsync(string endpoint, CancellationToken ct)
    {
        _endpointsAwaitingNamespace.TryRemove(endpoint, out _);
        // A failure means that the rules were deleted with the namespace.
        if (namespaces.Remove(endpoint) is { } left)
            await tools.TryRunAsync(left.Path, NetworkTools.Nft, ResolverRedirect.Remove(left.Address), ct);
    }

    private async Task InstallLaterAsync(string endpoint, string netnsPath, string rules, TimeSpan poll)
    {
        _endpointsAwaitingNamespace[endpoint] = true;
        var start = time.GetTimestamp();
        while (_endpointsAwaitingNamespace.ContainsKey(endpoint) && !Exists(netnsPath)
            && time.GetElapsedTime(start) < NamespaceTimeout)
            await Task.Delay(poll, time, CancellationToken.None);
        if (_endpointsAwaitingNamespace.TryRemove(endpoint, out _))
            await tools.NftAsync(netnsPath, rules, CancellationToken.None);
    }

    /// <summary>The engine creates an empty file, then mounts the namespace on it.</summary>
    private static bool Exists(string netnsPath)
    {
        if (!File.Exists(netnsPath))
            return false;
        try
        {
            NamespaceThread.Run(netnsPath, static () => { });
            return true;
        }
        catch (NetworkException)
        {
            return false;
        }
    }
}
