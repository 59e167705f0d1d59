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

/// <summary>Makes a node a member of the managers' group, and takes it back. The caller has the node's turn.</summary>
internal sealed partial class ManagerPromotion(HostContext context, ILogger logger)
{
    /// <summary>Whoever holds the node's turn keeps other commands waiting.</summary>
    private static readonly TimeSpan AskLimit = TimeSpan.FromSeconds(5);

    private readonly string _log = new DataPaths(context.Options.DataDirectory).Log;

    /// <summary>
    /// Opens the log of a new member, or the one that is there, and listens. It asks to be taken in by itself, for as
    /// long as it is not: <see cref="ManagerReplica.JoinAsync"/> waits for it.
    /// </summary>
    /// <param name="options"><see cref="ManagerOptions.IfNew"/> is found out here</param>
    /// <exception cref="GroupException">no manager that leads answers</exception>
    /// <exception cref="IOException">the address cannot be listened on</exception>
    /// <exception cref="LogException">the log cannot be used</exception>
    public async Task<RunningManager> BeginAsync(ManagerOptions options, LiveIdentity identity, CancellationToken ct)
    {
        var member = await GroupStart.PrepareAsync(_log, ClientOf(identity), options.Managers(), context.Ids, ct);
        var side = await RunningManager.OpenAsync(options with { IfNew = member }, identity, context);
        LogBegun(logger, options.Addresses.AdvertisedFrom(side.EndPoint));
        return side;
    }

    /// <summary>A log may be discarded only while the other managers have a quorum without it.</summary>
    /// <exception cref="GroupException">no leader confirms that</exception>
    public Task RequireQuorumAsync(LiveIdentity identity, IEnumerable<string> others, CancellationToken ct) =>
        ClientOf(identity).AskAsync(others, ct);

    /// <summary>Removes what an earlier time as a manager has left: its member never comes back.</summary>
    public void Forget()
    {
        foreach (var path in new[] { new DataPaths(context.Options.DataDirectory).History, _log })
            if (Directory.Exists(path))
                Directory.Delete(path, recursive: true);
    }

    public async Task EndAsync(RunningManager side)
    {
        await side.DisposeAsync();
        Forget();
        LogEnded(logger);
    }

    /// <summary>Where this host listens as a manager, when nobody has said so.</summary>
    /// <param name="state">what was said when it joined</param>
    /// <exception cref="GroupException">it cannot be found out</exception>
    public async Task<AddressChoice> FindAddressesAsync(
        StoredNode state, IEnumerable<string> managers, CancellationToken ct)
    {
        var host = AddressChoice.OfThisHost();
        var said = state.AdvertiseAddress.Length > 0 ? state.AdvertiseAddress : context.Options.Advertise;
        try
        {
            if (said.Length > 0)
                return AddressChoice.From(state.ListenAddress, said, context.Options.Listen, host);
            var found = new List<IPEndPoint>();
            foreach (var manager in managers)
                found.AddRange(await ResolveAsync(manager, ct));
            // A loopback address may be this host's own agent's way to its manager: it says least.
            foreach (var manager in found.OrderBy(known => IPAddress.IsLoopback(known.Address)))
                if (TryTowards(manager, state.ListenAddress, host) is { } choice)
                    return choice;
        }
        catch (FormatException e)
        {
            throw new GroupException(GroupFailure.Refused, e.Message);
        }
        throw new GroupException(GroupFailure.Refused, "the address at which other managers can reach this host is "
            + "unknown: set it with --advertise-addr when the host joins, or in the daemon's settings");
    }

    private GroupClient ClientOf(LiveIdentity identity) =>
        new(ClusterConnector.ForNode(identity, context.Time), context.Time) { Limit = AskLimit };

    private AddressChoice? TryTowards(IPEndPoint manager, string listen, IReadOnlyList<HostAddress> host)
    {
        try
        {
            return AddressChoice.Towards(manager, listen, context.Options.Listen, host);
        }
        catch (SocketException)
        {
            return null; // no way there; perhaps to the next one
        }
    }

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
    private static partial void LogBegun(ILogger logger, string address);

    [LoggerMessage(LogLevel.Information, "this host is no longer a member of the Raft group")]
    private static partial void LogEnded(ILogger logger);
}
