using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Executable.Configuration;
using Orchestrator.Manager.Upgrades;
using Orchestrator.Raft;

namespace Orchestrator.Tests.Benchmarks.Sessions;

/// <summary>Adds workers to the log of a stopped manager, because a running one admits only 20 per second.</summary>
internal static class OfflineJoin
{
    /// <param name="manager">the only one of its cluster; it is restarted</param>
    /// <param name="address">of that manager, <c>ip:port</c></param>
    public static async Task<ImmutableArray<SimulatedNode>> RunAsync(
        DaemonProcess manager, string address, int count, CancellationToken ct)
    {
        var self = new NodeId((string)(await manager.Api.ReadAsync("/info"))["Swarm"]!["NodeID"]!);
        var rows = SimulatedNodes.Rows(count, knowsNetworks: false);
        await manager.TerminateAsync();
        var options = new DaemonOptions { DataDirectory = manager.DataDirectory, Hostname = manager.Hostname };
        var cluster = await AppendAsync(options.RaftOf(new DataPaths(manager.DataDirectory).Log, self, address), rows, ct);
        await manager.StartAgainAsync();
        return [.. rows.Chunk(SimulatedNodes.RowsAtOnce).AsParallel().AsOrdered().SelectMany(part => Issue(cluster, part))];
    }

    private static async Task<Cluster> AppendAsync(RaftNodeOptions options, Node[] rows, CancellationToken ct)
    {
        var store = new StateStore();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var log = RaftNode.Open(options, new RaftContext(store, NullLogger.Instance, TimeProvider.System));
        var running = log.RunAsync(stop.Token);
        try
        {
            await log.ReadyAsync(ct);
            foreach (var part in rows.Chunk(SimulatedNodes.RowsAtOnce))
            {
                var applied = await new FormatGuard(store, log).ProposeAsync(Transaction.Of([.. part.Select(Change.Create)]), ct);
                Assert.That(applied.Rejection, Is.Null);
            }
            return store.Current.Cluster!;
        }
        finally
        {
            await stop.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>The nodes share a key, which saves time here and none for the leader.</summary>
    private static IEnumerable<SimulatedNode> Issue(Cluster cluster, Node[] rows)
    {
        using var ca = CertificateAuthority.IssuerOf(cluster);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var (publicKey, now) = (new PublicKey(key), TimeProvider.System.GetUtcNow());
        foreach (var row in rows)
        {
            var peer = new PeerIdentity(row.Id, NodeRole.Worker, cluster.Id);
            var certificate = ca.Issue(peer, publicKey, now, cluster.Spec.CertificateLifetime);
            yield return new(row.Description, NodeIdentity.Of(certificate, key, cluster.CaCertificate));
        }
    }
}
