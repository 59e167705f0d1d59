using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.Configuration;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Clustering;
using Orchestrator.Raft.Log;

namespace Orchestrator.Executable.Clustering;

/// <summary>Adds this node to the Raft group, and removes it. The caller holds the node's command lock.</summary>
internal sealed partial class ManagerPromotion(HostContext context, ILogger logger)
{
    /// <summary>Short, because other commands wait while the command lock is held.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Opens or creates the Raft log, and listens. The manager then requests to join the group until it is a
    /// member: <see cref="ManagerReplica.JoinAsync"/> waits for that.</summary>
    /// <exception cref="GroupException">no leader responds</exception>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    /// <exception cref="LogException">the log cannot be used</exception>
    public async Task<RunningManager> StartAsync(ManagerOptions options, LiveIdentity identity, CancellationToken ct)
    {
        // A new Raft log needs a member ID and the group's identity. The result is null if the log has a member.
        var member = await GroupStart.PrepareAsync(
            context.Paths.Log, ClientOf(identity), options.Managers(), context.Ids, ct);
        var running = await RunningManager.OpenAsync(options with { InitialMember = member }, identity, context);
        LogStarted(logger, options.Addresses.AdvertisedFrom(running.EndPoint));
        return running;
    }

    /// <summary>Call before discarding the Raft log: the other managers must have a quorum without it.</summary>
    /// <exception cref="GroupException">none of them responds as the leader, which would prove the quorum</exception>
    public Task RequireQuorumAsync(LiveIdentity identity, IEnumerable<string> others, CancellationToken ct) =>
        ClientOf(identity).RequestGroupAsync(others, ct);

    /// <summary>Deletes the data of an earlier period as a manager. That Raft member never rejoins.</summary>
    public void DeleteData()
    {
        DurableFile.DeleteDirectory(context.Paths.History);
        DurableFile.DeleteDirectory(context.Paths.Archive);
        DurableFile.DeleteDirectory(context.Paths.Log);
    }

    public async Task StopAndDeleteDataAsync(RunningManager running)
    {
        await running.DisposeAsync();
        DeleteData();
        LogStopped(logger);
    }

    /// <summary>The listen and advertise addresses: as configured, or else by the route to another manager.</summary>
    /// <param name="state">the settings given when this host joined</param>
    /// <exception cref="GroupException">the addresses cannot be determined</exception>
    public async Task<AddressChoice> FindAddressesAsync(
        StoredNode state, IEnumerable<string> managers, CancellationToken ct)
    {
        var hostAddresses = AddressChoice.OfThisHost();
        var configured = state.AdvertiseAddress.Length > 0 ? state.AdvertiseAddress : context.Options.Advertise;
        try
        {
            if (configured.Length > 0)
                return AddressChoice.From(state.ListenAddress, configured, context.Options.Listen, hostAddresses);
            var found = new List<IPEndPoint>();
            foreach (var manager in managers)
                found.AddRange(await ResolveAsync(manager, ct));
            // Loopback addresses come last: they may be the local agent's address for this host's own manager.
            foreach (var manager in found.OrderBy(known => IPAddress.IsLoopback(known.Address)))
                try
                {
                    return AddressChoice.FromRouteTo(
                        manager, state.ListenAddress, context.Options.Listen, hostAddresses);
                }
                catch (SocketException)
                {
                    // There is no route to this manager, so try the next one.
                }
        }
        catch (FormatException e)
        {
            throw new GroupException(GroupFailure.Rejected, e.Message);
        }
        throw new GroupException(GroupFailure.Rejected, "the address at which other managers can reach this host is "
            + "unknown: set it with --advertise-addr when the host joins, or in the daemon's settings");
    }

    private GroupClient ClientOf(LiveIdentity identity) =>
        new(ClusterConnector.ForNode(identity, context.Time), context.Time) { TotalTimeout = RequestTimeout };

    /// <param name="manager">as the user wrote it: an address or a name, and a port</param>
    private static async Task<IEnumerable<IPEndPoint>> ResolveAsync(string manager, CancellationToken ct)
    {
        if (IPEndPoint.TryParse(manager, out var known))
            return [known];
        if (!Uri.TryCreate($"https://{manager}", UriKind.Absolute, out var uri))
            return [];
        try
        {
            var addresses = await Dns.GetHostAddressesAsync(uri.DnsSafeHost, ct);
            return addresses.Select(address => new IPEndPoint(address, uri.Port));
        }
        catch (SocketException)
        {
            return [];
        }
    }

    [LoggerMessage(LogLevel.Information, "this host is a member of the Raft group, at {Address}")]
    private static partial void LogStarted(ILogger logger, string address);

    [LoggerMessage(LogLevel.Information, "this host is no longer a member of the Raft group")]
    private static partial void LogStopped(ILogger logger);
}
