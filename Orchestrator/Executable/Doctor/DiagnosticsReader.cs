using Orchestrator.Core.Names;
using Orchestrator.Core.Transport;
using Orchestrator.Executable.Clustering;
using Orchestrator.Executable.Composition;
using Orchestrator.Executable.DaemonHost;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Doctor;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Runtime.Usage;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;

namespace Orchestrator.Executable.Doctor;

/// <summary>Collects the host facts for a diagnosis. Its only side effect is a small temporary file.</summary>
/// <param name="openDisk">throws <see cref="LogException"/> if the disk is unsafe to use</param>
internal sealed class DiagnosticsReader(HostContext context, Func<ILogDisk> openDisk)
{
    /// <summary>Allows for up to six probes of other nodes.</summary>
    private static readonly TimeSpan NetworkTimeout = TimeSpan.FromSeconds(20);

    private readonly DiskProbe _disk = new(openDisk, context.Time);

    /// <param name="runningNode">null while this host is in no cluster</param>
    public async Task<HostDiagnostics> ReadAsync(RunningNode? runningNode, CancellationToken ct) => new()
    {
        Now = context.Now,
        Node = runningNode?.Status ?? new LocalNodeStatus(),
        Disk = await _disk.ReadAsync(context.Options.DataDirectory, ct),
        Engine = await EngineAsync(runningNode, ct),
        Certificate = runningNode?.Identity.Current.Validity is { } validity
            ? new CertificateDiagnostics(validity.NotBefore, validity.NotAfter)
            : null,
        Disconnection = runningNode?.Agent.SessionFailure is { } failure
            ? new DisconnectionDiagnostics(failure.Manager, failure.Error, failure.IsClone)
            : null,
        StaleAddress = await StaleAddressAsync(runningNode, ct),
        Group = runningNode?.Manager is { } manager
            ? await RaftGroupAsync(
                manager.Replica.Node.Status, ClusterConnector.ForNode(runningNode.Identity, context.Time), ct)
            : null,
        Networks = runningNode is null ? null : await NetworksAsync(runningNode, ct),
        Firewalls = runningNode is null ? [] : await FirewallProbe.ReadAsync(runningNode, context.Time, ct),
    };

    /// <returns>the manager's advertised address if it no longer leads to this host; otherwise empty</returns>
    private async Task<string> StaleAddressAsync(RunningNode? runningNode, CancellationToken ct) =>
        runningNode?.Manager is { Address: var advertised }
        && await AdvertisedAddress.IsLostAsync(advertised, runningNode.Identity, context.Time, ct)
            ? advertised
            : "";

    private async Task<NetworkDiagnostics?> NetworksAsync(RunningNode runningNode, CancellationToken ct)
    {
        try
        {
            return await runningNode.DiagnoseNetworksAsync(ct).WaitAsync(NetworkTimeout, context.Time, ct);
        }
        catch (Exception exception) when (exception is NetworkException or TimeoutException)
        {
            return new NetworkDiagnostics { Error = exception.Message };
        }
    }

    private async Task<GroupDiagnostics> RaftGroupAsync(
        MemberStatus status, ClusterConnector connector, CancellationToken ct) => new()
    {
        Voters = status.Membership.Members.Count(member => member.IsVoter),
        Reachable = status.Membership.Members.Count(member => member.IsVoter && (member.Id == status.Self
            ? status.Problem.Length == 0
            : status.Peers.Any(peer => peer.Member.Id == member.Id && peer.IsReachable))),
        HasLeader = !status.Leader.IsNone,
        LostData = status.LostData,
        IsStalled = status.IsStalled,
        Peers = [.. await Task.WhenAll(status.Peers.Select(peer => PeerAsync(peer, status.Self, connector, ct)))],
    };

    private async Task<PeerDiagnostics> PeerAsync(
        PeerStatus peer, MemberId self, ClusterConnector connector, CancellationToken ct)
    {
        var response = await new PeerProbe(connector, context.Time).QueryAsync(peer.Member.Address, ct);
        return new PeerDiagnostics
        {
            Address = peer.Member.Address,
            IsReachable = peer.IsReachable,
            IsStalled = peer.IsStalled,
            Problem = peer.Problem,
            Probe = response is null
                ? null
                : new PeerProbeResult(
                    response.Links.Reached.Contains(self.Value), response.ClockOffset, response.RoundTrip),
        };
    }

    private async Task<EngineDiagnostics> EngineAsync(RunningNode? runningNode, CancellationToken ct)
    {
        var diagnostics = new EngineDiagnostics { CgroupVersion = CgroupVersion(), OpenFiles = SoftOpenFileLimit() };
        if (runningNode is not null)
            return diagnostics with
            {
                Runtime = runningNode.State.Runtime, Error = runningNode.Description.RuntimeError,
                DiskFull = runningNode.Description.EngineLabels.GetValueOrDefault(LabelNames.DiskFull, ""),
                MemoryPressure = runningNode.Description.EngineLabels.GetValueOrDefault(LabelNames.MemoryPressure, ""),
            };
        try
        {
            return diagnostics with { Runtime = await NodeSetup.ChooseRuntimeAsync(context, ct) };
        }
        catch (ApiException exception)
        {
            return diagnostics with { Error = exception.Message };
        }
    }

    private static int CgroupVersion()
    {
        if (File.Exists("/sys/fs/cgroup/cgroup.controllers"))
            return 2;
        return Directory.Exists("/sys/fs/cgroup/memory") ? 1 : 0;
    }

    private static long? SoftOpenFileLimit() =>
        KernelFiles.Field(File.ReadAllText("/proc/self/limits"), "Max open files");
}
