using System.Globalization;
using Orchestrator.Core.Names;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Clustering;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Executable.Doctor;

/// <summary>Collects the host facts for a diagnosis. Its only side effect is a small temporary file.</summary>
/// <param name="openDisk">throws <see cref="LogException"/> if the disk is unsafe to use</param>
internal sealed class FactsReader(HostContext context, Func<ILogDisk> openDisk)
{
    /// <summary>Allows for up to six probes of other nodes.</summary>
    private static readonly TimeSpan NetworkTimeout = TimeSpan.FromSeconds(20);

    private readonly DiskProbe _disk = new(openDisk, context.Time);

    /// <param name="membership">null while this host is in no cluster</param>
    public async Task<HostFacts> ReadAsync(RunningNode? membership, CancellationToken ct) => new()
    {
        Now = context.Now,
        Node = membership?.Status ?? new LocalNodeStatus(),
        Disk = await _disk.ReadAsync(context.Options.DataDirectory, ct),
        Engine = await EngineAsync(membership, ct),
        Certificate = membership?.Identity.Current.Validity is { } validity
            ? new CertificateFacts(validity.NotBefore, validity.NotAfter)
            : null,
        Disconnection = membership?.Agent.SessionFailure is { } failure
            ? new DisconnectionFacts(failure.Manager, failure.Error, failure.IsClone)
            : null,
        StaleAddress = await LostAddressAsync(membership, ct),
        Group = membership?.Manager is { } manager
            ? await GroupAsync(
                manager.Replica.Node.Status, ClusterConnector.ForNode(membership.Identity, context.Time), ct)
            : null,
        Networks = membership is null ? null : await NetworksAsync(membership, ct),
        Firewalls = membership is null ? [] : await FirewallProbe.ReadAsync(membership, context.Time, ct),
    };

    /// <returns>the manager's advertised address if it no longer leads to this host; otherwise empty</returns>
    private async Task<string> LostAddressAsync(RunningNode? membership, CancellationToken ct) =>
        membership?.Manager is { Address: var advertised }
        && await AdvertisedAddress.IsLostAsync(advertised, membership.Identity, context.Time, ct)
            ? advertised
            : "";

    private async Task<NetworkFacts?> NetworksAsync(RunningNode membership, CancellationToken ct)
    {
        try
        {
            return await membership.DiagnoseNetworksAsync(ct).WaitAsync(NetworkTimeout, context.Time, ct);
        }
        catch (Exception exception) when (exception is NetworkException or TimeoutException)
        {
            return new NetworkFacts { Error = exception.Message };
        }
    }

    private async Task<GroupFacts> GroupAsync(
        MemberStatus status, ClusterConnector connector, CancellationToken ct) => new()
    {
        Voters = status.Membership.Members.Count(member => member.Votes),
        Reachable = status.Membership.Members.Count(member => member.Votes && (member.Id == status.Self
            || status.Peers.Any(peer => peer.Member.Id == member.Id && peer.IsReachable))),
        HasLeader = !status.Leader.IsNone,
        LostData = status.LostData,
        Peers = [.. await Task.WhenAll(status.Peers.Select(peer => PeerAsync(peer, status.Self, connector, ct)))],
    };

    private async Task<PeerFacts> PeerAsync(
        PeerStatus peer, MemberId self, ClusterConnector connector, CancellationToken ct)
    {
        var response = await new PeerProbe(connector, context.Time).QueryAsync(peer.Member.Address, ct);
        return new PeerFacts
        {
            Address = peer.Member.Address,
            IsReachable = peer.IsReachable,
            Problem = peer.Problem,
            Probe = response is null
                ? null
                : new PeerAnswer(response.Links.Reached.Contains(self.Value), response.ClockOffset, response.RoundTrip),
        };
    }

    private async Task<EngineFacts> EngineAsync(RunningNode? membership, CancellationToken ct)
    {
        var facts = new EngineFacts { CgroupVersion = CgroupVersion(), OpenFiles = OpenFiles() };
        if (membership is not null)
            return facts with
            {
                Runtime = membership.State.Runtime, Error = membership.Description.RuntimeError,
                DiskFull = membership.Description.EngineLabels.GetValueOrDefault(LabelNames.DiskFull, ""),
                MemoryPressure = membership.Description.EngineLabels.GetValueOrDefault(LabelNames.MemoryPressure, ""),
            };
        try
        {
            return facts with { Runtime = await NodeSetup.ChooseRuntimeAsync(context, ct) };
        }
        catch (ApiException exception)
        {
            return facts with { Error = exception.Message };
        }
    }

    private static int CgroupVersion()
    {
        if (File.Exists("/sys/fs/cgroup/cgroup.controllers"))
            return 2;
        return Directory.Exists("/sys/fs/cgroup/memory") ? 1 : 0;
    }

    private static long? OpenFiles()
    {
        var line = File.ReadLines("/proc/self/limits")
            .FirstOrDefault(text => text.StartsWith("Max open files", StringComparison.Ordinal), "");
        var columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return columns.Length > 3 && long.TryParse(columns[3], CultureInfo.InvariantCulture, out var limit)
            ? limit
            : null;
    }
}
